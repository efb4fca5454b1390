/**
 * The interfaces and the peer frames of all releases. Most are the same in many releases, so each is stored once, with
 * the range of releases that have it.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export const RELEASED = join(import.meta.dirname, "../../test/compat/released");

/** An item, the first release that has it, and the first later one that does not. */
export interface Entry {
  readonly since: string;
  readonly until?: string;
  readonly item: unknown;
}

type Part = "surface" | "frames";

/** Returns the checksum of each recorded release, oldest first. */
export function checksums(): Readonly<Record<string, string>> {
  return JSON.parse(readFileSync(join(RELEASED, "checksums.json"), "utf8")) as Record<string, string>;
}

/** @param versions all releases, oldest first */
export function itemsOf(entries: readonly Entry[], version: string, versions: readonly string[]): unknown[] {
  if (!versions.includes(version)) throw new Error(`${version} is not a recorded release`);
  const reached = new Set(versions.slice(0, versions.indexOf(version) + 1));
  return entries.filter(({ since, until = "" }) => reached.has(since) && !reached.has(until)).map(({ item }) => item);
}

/** Adds a release that is newer than all others. `itemsOf` will return its items in the given order. */
export function withRelease(entries: readonly Entry[], version: string, items: readonly unknown[]): Entry[] {
  const keys = entries.map(({ until, item }) => (until === undefined ? JSON.stringify(item) : null));
  const end = ({ since, until = version, item }: Entry): Entry => ({ since, until, item });
  const result: Entry[] = [];
  let next = 0;
  for (const item of items) {
    const index = keys.indexOf(JSON.stringify(item), next);
    if (index >= 0) {
      result.push(...entries.slice(next, index).map(end));
      next = index + 1;
    }
    result.push(entries[index] ?? { since: version, item });
  }
  return [...result, ...entries.slice(next).map(end)];
}

function readEntries(part: Part): readonly Entry[] {
  return JSON.parse(readFileSync(join(RELEASED, `${part}.json`), "utf8")) as Entry[];
}

/** Writes one entry on each line, so that the diff of a release shows what it has added and removed. */
export function record(part: Part, version: string, items: readonly unknown[]): void {
  const lines = withRelease(readEntries(part), version, items).map((entry) => JSON.stringify(entry));
  writeFileSync(join(RELEASED, `${part}.json`), `[\n${lines.join(",\n")}\n]\n`);
}

export function recorded(part: Part, version: string): unknown[] {
  return itemsOf(readEntries(part), version, Object.keys(checksums()));
}

/** Returns the facts of a release's public interface, as subjects and values. */
export function recordedSurface(version: string): ReadonlyMap<string, string> {
  return new Map(recorded("surface", version) as [string, string][]);
}
