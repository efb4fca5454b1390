/**
 * Structure-aware JSON mutation. It usually mutates the value, so that the result still parses, and occasionally the
 * text. An input that is not JSON is mutated as bytes.
 */
import { bytesMutator, MAX_INPUT_BYTES } from "./bytes.ts";
import type { Prng } from "./prng.ts";
import type { Mutator } from "./target.ts";

type Path = readonly (string | number)[];

const NUMBERS = [0, 1, 2, -1, 0.5, 255, 4_294_967_296, 2 ** 53 - 1, 2 ** 53, -(2 ** 53), 3_600_000, 3_600_002, 1e308];
const STRINGS = [
  "",
  "a",
  "app-0",
  "x".repeat(254),
  "0".repeat(32),
  "f".repeat(32),
  `${"0".repeat(31)}\n`,
  "\u0000",
  "\u001b[2J\u009b31m",
  "\u202e\u2028",
  "\ud800",
  "é漢🦀",
  "__proto__",
  "constructor",
  "1",
] as const;
const KEYS = ["kind", "id", "name", "term", "index", "more", "__proto__", "constructor", "length", "toJSON"] as const;
/** Fragments that JSON.stringify would never produce. */
const TEXTS = [
  "1e999",
  "-0",
  "1E2",
  "01",
  "1.0",
  "NaN",
  "[[[[]]]]",
  "{}",
  '{"a":1,"a":2}',
  '"\\ud800"',
  "\ufeff",
  "// x\n1",
];

const mutateBytes = bytesMutator(['"', "{", "}", "[", "]", ",", ":", "null", "true", "\\u0000", ...TEXTS]);

export const mutateJson: Mutator = (input, prng, others) => {
  const value = tryParseJson(input);
  if (value === undefined || prng.oneIn(12)) return mutateBytes(input, prng, others);
  let result = value.value;
  for (let left = prng.oneIn(2) ? 1 : 1 + prng.below(3); left > 0; left -= 1)
    result = mutateValue(result, prng, others);
  const text = JSON.stringify(result) ?? "null";
  const written = prng.oneIn(20) ? mutateText(text, prng) : text;
  return Buffer.from(written).subarray(0, MAX_INPUT_BYTES);
};

/** Returns undefined if the input is not JSON. */
export function tryParseJson(input: Buffer): { readonly value: unknown } | undefined {
  try {
    return { value: JSON.parse(input.toString()) as unknown };
  } catch {
    return undefined;
  }
}

/** The paths of all nested values, starting with the empty path of the root. */
export function pathsOf(value: unknown, at: Path = []): readonly Path[] {
  if (typeof value !== "object" || value === null) return [at];
  const keys: readonly (string | number)[] = Array.isArray(value) ? [...value.keys()] : Object.keys(value);
  return [at, ...keys.flatMap((key) => pathsOf(Reflect.get(value, key), [...at, key]))];
}

/** Returns a copy with `change` applied to the value at `path`. A result of undefined removes that value. */
function replaced(value: unknown, path: Path, change: (old: unknown) => unknown): unknown {
  const [key, ...rest] = path;
  if (key === undefined) return change(value);
  if (Array.isArray(value)) {
    return value.flatMap((item: unknown, at) => {
      if (at !== key) return [item];
      const next = replaced(item, rest, change);
      return next === undefined ? [] : [next];
    });
  }
  if (typeof value !== "object" || value === null) return value;
  const entries = Object.entries(value).map(([name, item]: [string, unknown]): [string, unknown] => [
    name,
    name === key ? replaced(item, rest, change) : item,
  ]);
  return Object.fromEntries(entries.filter(([, item]) => item !== undefined));
}

function mutateValue(whole: unknown, prng: Prng, others: readonly Buffer[]): unknown {
  const path = prng.pickOr(pathsOf(whole), []);
  return replaced(whole, path, (old) => newValue(old, whole, prng, others));
}

function newValue(old: unknown, whole: unknown, prng: Prng, others: readonly Buffer[]): unknown {
  switch (prng.below(12)) {
    case 0:
      return undefined;
    case 1:
      return prng.pickOr(NUMBERS, 0);
    case 2:
      return prng.pick(STRINGS);
    case 3:
      return prng.pickOr<unknown>([null, true, false, [], {}], null);
    case 4:
      return partOf(tryParseJson(prng.pickOr(others, Buffer.from("null")))?.value, prng);
    case 5:
      return partOf(whole, prng);
    default:
      return mutateInType(old, whole, prng);
  }
}

/** A mutation that preserves the type of the value. */
function mutateInType(old: unknown, whole: unknown, prng: Prng): unknown {
  if (typeof old === "number") return prng.oneIn(3) ? prng.pickOr(NUMBERS, old) : old + prng.pickOr([1, -1, 2, 0.5], 1);
  if (typeof old === "boolean") return !old;
  if (typeof old === "string") {
    const at = prng.below(old.length + 1);
    return old.slice(0, at) + prng.pick(STRINGS).slice(0, 3) + old.slice(at + prng.below(3));
  }
  if (Array.isArray(old)) {
    const items: readonly unknown[] = old;
    const item = prng.pickOr(items, partOf(whole, prng));
    const copies = prng.oneIn(40) ? 130 : 1 + prng.below(2);
    return prng.oneIn(3) ? items.toReversed() : [...items, ...Array.from({ length: copies }, () => item)];
  }
  if (typeof old === "object" && old !== null) return { ...old, [prng.pick(KEYS)]: partOf(whole, prng) };
  return prng.pickOr<unknown>([0, 1, "", false], 0);
}

function partOf(value: unknown, prng: Prng): unknown {
  const path = prng.pickOr(pathsOf(value), []);
  return path.reduce<unknown>(
    (part, key) => (typeof part === "object" && part !== null ? Reflect.get(part, key) : part),
    value,
  );
}

/** Nests the text deeply, or replaces one value with an unusual fragment such as a duplicate key. */
function mutateText(text: string, prng: Prng): string {
  if (prng.oneIn(8)) {
    const depth = 1 + prng.below(1_000);
    return `${"[".repeat(depth)}${text}${"]".repeat(depth)}`;
  }
  const spots = [...text.matchAll(/:(?:"[^"]*"|[\w.+-]+)/gu)];
  const spot = prng.pickOr(spots, undefined);
  if (spot === undefined) return ` ${text}\n`;
  return `${text.slice(0, spot.index)}:${prng.pickOr(TEXTS, "0")}${text.slice(spot.index + spot[0].length)}`;
}
