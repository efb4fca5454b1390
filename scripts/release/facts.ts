/** The `Fact` type, and helpers that navigate parsed YAML or JSON of unknown shape. */

export type Fact = readonly [subject: string, value: string];

/** A fact without a value only requires that its subject continues to exist. */
export function fact(subject: string, value = ""): Fact {
  return [subject, value];
}

export function entriesOf(node: unknown): readonly (readonly [string, unknown])[] {
  return typeof node === "object" && node !== null ? Object.entries(node) : [];
}

/** Returns the value at a path of keys, or undefined if there is none. */
export function at(node: unknown, ...keys: readonly string[]): unknown {
  let value = node;
  for (const key of keys) value = entriesOf(value).find(([name]) => name === key)?.[1];
  return value;
}

export function textOf(value: unknown): string {
  return typeof value === "string" ? value : (JSON.stringify(value) ?? "nothing");
}
