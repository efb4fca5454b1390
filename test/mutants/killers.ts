/** Records the test or simulation seed that kills each mutant, so that checking the mutant again takes seconds. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Mutant } from "./mutant.ts";

export interface TestKiller {
  readonly file: string;
  /** The titles of the test and of its suites. */
  readonly test: string;
}

/** What a seed does depends on the source, so a change to the protocol can make it pass. */
export interface SeedKiller {
  readonly seed: number;
}

export type Killer = TestKiller | SeedKiller;

const PATH = join(import.meta.dirname, "killers.json");

/** Returns the killers by the name of their mutant. */
export function readKillers(): ReadonlyMap<string, Killer> {
  // Only writeKillers writes this file.
  return new Map(Object.entries(JSON.parse(readFileSync(PATH, "utf8")) as Record<string, Killer>));
}

/** Writes one line for each of the mutants that has a killer. */
export function writeKillers(mutants: readonly Mutant[], killers: ReadonlyMap<string, Killer>): void {
  const lines = mutants
    .filter(({ name }) => killers.has(name))
    .map(({ name }) => `  ${JSON.stringify(name)}: ${JSON.stringify(killers.get(name))}`);
  writeFileSync(PATH, `{\n${lines.join(",\n")}\n}\n`);
}

export function describeKiller(killer: Killer): string {
  return "seed" in killer ? `seed ${killer.seed}` : `${killer.file}: ${killer.test}`;
}
