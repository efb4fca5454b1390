/**
 * Kinds of values: how a text is read, and what is allowed, in one object, so that message, help and check agree.
 */
import { MAX_PATH_BYTES } from "../base/limits.ts";

export interface SettingType<T> {
  /** What is allowed, to stand after "allowed:". */
  readonly allowed: string;
  /** Accepts exactly what `allowed` says; throws what is wrong with any other text. */
  parse(text: string): T;
}

export function must(condition: boolean, problem: string): asserts condition {
  if (!condition) throw new Error(problem);
}

/** One of a few words, written exactly so. */
export function choice<const T extends string>(words: readonly T[]): SettingType<T> {
  return {
    allowed: `${words.slice(0, -1).join(", ")} or ${words.slice(-1).join("")}`,
    parse(text) {
      const word = words.find((candidate) => candidate === text);
      must(word !== undefined, "not one of the words known here");
      return word;
    },
  };
}

export const booleanType: SettingType<boolean> = {
  allowed: "true or false",
  parse: (text) => choice(["true", "false"]).parse(text) === "true",
};

/** A whole number in decimal digits, both bounds included. */
export function integer(min: number, max: number): SettingType<number> {
  return {
    allowed: `a whole number from ${min} to ${max}`,
    parse(text) {
      must(/^[+-]?\d{1,15}$/.test(text), "not a whole number");
      must(Number(text) >= min, `less than ${min}`);
      must(Number(text) <= max, `more than ${max}`);
      return Number(text);
    },
  };
}

/** A decimal fraction between two bounds, neither included. */
export function fractionBetween(min: number, max: number): SettingType<number> {
  return {
    allowed: `a decimal number above ${min} and below ${max}, such as 0.10 for 10 %`,
    parse(text) {
      must(/^[+-]?(\d{1,15}(\.\d{0,15})?|\.\d{1,15})$/.test(text), "not a decimal number");
      must(Number(text) > min, `not above ${min}`);
      must(Number(text) < max, `not below ${max}`);
      return Number(text);
    },
  };
}

/** A path of the file system, absolute or from the working directory. */
export function path(what: string, maxBytes: number = MAX_PATH_BYTES): SettingType<string> {
  return {
    allowed: `${what}, of at most ${maxBytes} bytes`,
    parse(text) {
      must(!text.includes("\0"), "a path cannot hold a zero byte");
      must(Buffer.byteLength(text) <= maxBytes, `${Buffer.byteLength(text)} bytes long`);
      return text;
    },
  };
}
