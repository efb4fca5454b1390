/**
 * Parses the arguments of a script command: positional arguments and `key=value` options. An unused argument is an
 * error.
 */
import { type Member, memberId } from "../../../src/base/types.ts";
import type { Configuration } from "../../../src/core/raft/entry.ts";

/** An invalid script, or a failed expectation. */
export class ScriptError extends Error {
  override readonly name = "ScriptError";
}

export class Args {
  readonly #positionals: string[] = [];
  readonly #options = new Map<string, string>();

  constructor(text: string) {
    for (const part of text.split(/\s+/).filter((argument) => argument !== "")) {
      const at = part.indexOf("=");
      if (at > 0) this.#options.set(part.slice(0, at), part.slice(at + 1));
      else this.#positionals.push(part);
    }
  }

  /** Consumes the next positional argument. `name` describes it in the error if it is missing. */
  positional(name: string): string {
    const argument = this.#positionals.shift();
    if (argument === undefined) throw new ScriptError(`missing argument: ${name}`);
    return argument;
  }

  optionalPositional(): string | null {
    return this.#positionals.shift() ?? null;
  }

  option(key: string): string | null {
    const value = this.#options.get(key);
    this.#options.delete(key);
    return value ?? null;
  }

  number(key: string, fallback: number): number {
    const value = this.option(key);
    return value === null ? fallback : numberOf(value);
  }

  /** Returns null if the option is absent or is `-`. */
  numberOrNull(key: string): number | null {
    const value = this.option(key);
    return value === null || value === "-" ? null : numberOf(value);
  }

  flag(key: string, fallback: boolean): boolean {
    const value = this.option(key);
    return value === null ? fallback : booleanOf(value);
  }

  /** Parses a comma-separated list, which is empty if the option is absent. */
  numbers(key: string): readonly number[] {
    return numbersOf(this.option(key) ?? "");
  }

  /** Throws if any argument has not been consumed. */
  done(): void {
    const unused = [...this.#positionals, ...this.#options.keys()];
    if (unused.length > 0) throw new ScriptError(`unexpected arguments: ${unused.join(" ")}`);
  }
}

export function numberOf(text: string): number {
  const value = Number(text);
  if (text === "" || !Number.isFinite(value)) throw new ScriptError(`expected a number, got ${text}`);
  return value;
}

export function booleanOf(text: string): boolean {
  if (text !== "true" && text !== "false") throw new ScriptError(`expected true or false, got ${text}`);
  return text === "true";
}

/** Parses a list such as `1,1,2`. `1*250` repeats 1 250 times. */
export function numbersOf(text: string): readonly number[] {
  if (text === "" || text === "-") return [];
  return text.split(",").flatMap((part) => {
    const [number = "", times = "1"] = part.split("*");
    return Array<number>(numberOf(times)).fill(numberOf(number));
  });
}

/** Returns 3 for `m3`. */
export function positionOf(name: string): number {
  if (!/^m\d+$/.test(name)) throw new ScriptError(`expected a member name such as m0, got ${name}`);
  return Number(name.slice(1));
}

/** Parses a configuration such as `m0,m1+m3`: the voters, then the learners after a plus sign. */
export function configurationNamed(text: string): Configuration {
  const [voters = "", learners = ""] = text.split("+");
  const membersOf = (names: string): readonly Member[] => names.split(",").filter(Boolean).map(memberNamed);
  return { voters: membersOf(voters), learners: membersOf(learners) };
}

/** Returns the member with this name, whether or not it is in the group. */
export function memberNamed(name: string): Member {
  return { id: memberId(String(positionOf(name)).padStart(32, "0")), name };
}
