/**
 * Searches for seeds that kill one mutant: `node test/mutants/search.ts <seconds> <kills> [<check>]`, run in a mutated
 * copy of the tree.
 *
 * It cycles through the profiles until enough seeds have failed or the CPU time is used up, and prints one line of
 * JSON. An exception during a simulation counts as a kill, unless it shows that the mutant is not a valid program.
 */
import { outsideMicrotasks } from "../simulation/microtasks.ts";
import { PROFILES } from "../simulation/profiles.ts";
import { simulate } from "../simulation/simulate.ts";
import { isChecked, checkOnly, RULES } from "../simulation/violation.ts";

export interface Kill {
  readonly seed: number;
  readonly profile: string;
  readonly rule: string;
  /** Cumulative over all seeds of the search. */
  readonly afterEvents: number;
  readonly afterSeconds: number;
}

export interface SearchResult {
  readonly seeds: number;
  readonly kills: readonly Kill[];
}

/** Sorted so that the profiles that kill the most mutants fastest come first. */
const ORDER = [
  "swarm",
  "members",
  "healing",
  "recovery",
  "disk",
  "network",
  "scale",
  "clocks",
  "processes",
  "formation",
  "churn",
  "quiet",
] as const;

async function search(seconds: number, wanted: number): Promise<SearchResult> {
  // Measures CPU time, so that a busy machine makes the search slower but not weaker.
  const passed = (): number => process.cpuUsage().user / 1e6;
  const kills: Kill[] = [];
  let [seeds, events] = [0, 0];
  while (kills.length < wanted && passed() < seconds) {
    const profile = ORDER[seeds % ORDER.length] ?? "swarm";
    seeds += 1;
    let rule: string | null = null;
    let ran = 0;
    try {
      const outcome = await outsideMicrotasks(() => simulate(seeds, PROFILES[profile]));
      ran = outcome.events;
      rule = outcome.violation?.rule ?? null;
    } catch (error) {
      if (error instanceof ReferenceError || error instanceof SyntaxError) throw error;
      // The simulator itself has failed.
      rule = isChecked("assertion") ? (error instanceof Error ? error.name : "error") : null;
    }
    events += ran;
    if (rule !== null) {
      kills.push({ seed: seeds, profile, rule, afterEvents: events, afterSeconds: passed() });
    }
  }
  return { seeds, kills };
}

const [seconds = "20", wanted = "3", only] = process.argv.slice(2);
if (only !== undefined) checkOnly(RULES.find((rule) => rule === only) ?? null);
console.log(JSON.stringify(await search(Number(seconds), Number(wanted))));
