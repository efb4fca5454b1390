/**
 * Searches for a seed that kills a mutant: `node test/mutants/search.ts <seconds> <first> [<check>]`, run in a mutated
 * copy of the tree.
 *
 * It cycles through the profiles until a seed has failed or the CPU time is used up, and prints one line of
 * JSON. An exception during a simulation counts as a kill, unless it shows that the mutant is not a valid program.
 */
import { outsideMicrotasks } from "../simulation/engine/microtasks.ts";
import { PROFILES } from "../simulation/configuration/profiles.ts";
import { simulate } from "../simulation/engine/simulate.ts";
import { isChecked, checkOnly, RULES } from "../simulation/invariants/violation.ts";

export interface Kill {
  readonly seed: number;
  readonly profile: string;
  readonly rule: string;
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

/** Returns the first seed that fails, or null. */
async function search(seconds: number, first: number): Promise<Kill | null> {
  // Measures CPU time, so that a busy machine makes the search slower but not weaker.
  for (let seed = first; seed === first || process.cpuUsage().user / 1e6 < seconds; seed += 1) {
    const profile = ORDER[(seed - 1) % ORDER.length] ?? "swarm";
    try {
      const { violation } = await outsideMicrotasks(() => simulate(seed, PROFILES[profile]));
      if (violation) return { seed, profile, rule: violation.rule };
    } catch (error) {
      if (error instanceof ReferenceError || error instanceof SyntaxError) throw error;
      // The simulator itself has failed.
      if (isChecked("assertion")) return { seed, profile, rule: "assertion" };
    }
  }
  return null;
}

const [seconds = "20", first = "1", only] = process.argv.slice(2);
if (only !== undefined) checkOnly(RULES.find((rule) => rule === only) ?? null);
console.log(JSON.stringify({ kill: await search(Number(seconds), Number(first)) }));
