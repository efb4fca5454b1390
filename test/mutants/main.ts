/**
 * `npm run verify -- mutants` applies each mutant to a copy of the source and reports what kills it: several simulation
 * seeds or a directed test. With `--checks` it verifies each simulation check on its own. `--help` lists the options.
 *
 * The exit status is 0 only if every mutant applies, compiles, starts and is killed, and the unchanged source passes.
 */
import { type Rule, RULES } from "../simulation/violation.ts";
import { readOptions } from "../support/options.ts";
import { HarnessError, evaluate, ROOT, type Verdict } from "./evaluate.ts";
import { KILLED_BY } from "./checks.ts";
import { compileErrors } from "./compile.ts";
import type { Kill } from "./search.ts";
import { allMutants, faultOf, type Mutant } from "./mutant.ts";

const { values, number } = readOptions({
  name: "mutants",
  about: `
Applies each mutant in test/mutants/*.txt to a copy of the source and reports what kills it: failing simulation seeds
or failing directed tests. The unchanged source runs first and must pass.
`,
  options: {
    only: { type: "string", takes: "TEXT", default: "", about: "run only the mutants with this text in their names" },
    skip: { type: "string", takes: "N", default: "0", about: "skip the first N mutants" },
    kills: {
      type: "string",
      takes: "N",
      default: "3",
      about: "failing seeds needed for a kill, unless a directed test fails",
    },
    seconds: { type: "string", takes: "S", default: "20", about: "CPU seconds of simulation for each mutant" },
    workers: { type: "string", takes: "N", default: "2", about: "number of mutants to run concurrently" },
    checks: {
      type: "boolean",
      default: false,
      about: "verify that each simulation check detects its mutant alone; accepts --only and --seconds",
    },
  },
  exit: "0 if every mutant applies, compiles, starts and is killed and the unchanged source passes, otherwise 1",
});

const UNCHANGED: Mutant = { name: "(the unchanged source)", breaks: "nothing", patches: [] };

/** Directed tests and seeds that fail on the unchanged source do not count as kills. */
const failingTests = new Set<string>();
const failingSeeds = new Set<string>();

function seedOf({ profile, seed }: Kill): string {
  return `${profile} ${seed}`;
}

function killsOf({ search }: Verdict): readonly Kill[] {
  return search.kills.filter((kill) => !failingSeeds.has(seedOf(kill)));
}

function failuresOf({ directed }: Verdict): readonly string[] {
  return (directed ?? []).filter((name) => !failingTests.has(name));
}

function isKilled(verdict: Verdict, kills: number): boolean {
  return killsOf(verdict).length >= kills || failuresOf(verdict).length > 0;
}

function rowOf(verdict: Verdict, kills: number): string {
  const { mutant, search, directed } = verdict;
  const first = search.kills[0];
  const rules = [...new Set(search.kills.map(({ rule }) => rule))].join(", ");
  const bySeeds =
    first === undefined
      ? `no seed of ${search.seeds}`
      : `${search.kills.length} of ${search.seeds} seeds (${rules}), first after ${first.afterEvents} events, ` +
        `${first.afterSeconds.toFixed(1)} s`;
  const failures = failuresOf(verdict);
  const byTests =
    directed === null ? "" : `; ${failures.length} directed tests${failures[0] ? `: ${failures[0]}` : ""}`;
  const isUnchanged = mutant === UNCHANGED;
  const state = isUnchanged ? "        " : isKilled(verdict, kills) ? "killed  " : "SURVIVES";
  return `${state} ${mutant.name.padEnd(56)} ${mutant.breaks.padEnd(40)} ${bySeeds}${byTests}`;
}

function reportHarnessError({ name }: Mutant, message: string): void {
  console.log(`HARNESS ERROR ${name}: ${message}`);
  process.exitCode = 1;
}

/** Returns the mutants that apply and compile, and reports the others. */
function runnable(mutants: readonly Mutant[]): readonly Mutant[] {
  const applicable = mutants.filter((mutant) => {
    const faults = mutant.patches.flatMap((patch) => faultOf(ROOT, patch) ?? []);
    for (const fault of faults) reportHarnessError(mutant, `does not apply: ${fault}`);
    return faults.length === 0;
  });
  const invalid = compileErrors(ROOT, applicable);
  for (const [mutant, errors] of invalid) reportHarnessError(mutant, `does not compile: ${errors.join("; ")}`);
  return applicable.filter((mutant) => !invalid.has(mutant));
}

/** Resolves to null, after reporting the error, if the mutant could not be run. */
async function verdictOf(mutant: Mutant, kills: number, seconds: number, only?: Rule): Promise<Verdict | null> {
  try {
    return await evaluate(mutant, kills, seconds, only);
  } catch (error) {
    if (!(error instanceof HarnessError)) throw error;
    reportHarnessError(mutant, error.message);
    return null;
  }
}

async function verifyChecks(kills: number, seconds: number): Promise<void> {
  const mutants = allMutants();
  for (const rule of RULES.filter((each) => each.includes(values.only))) {
    const mutant = mutants.find(({ name }) => name === KILLED_BY[rule]);
    if (mutant === undefined) throw new Error(`unknown mutant "${KILLED_BY[rule]}"`);
    const verdict = runnable([mutant]).length === 0 ? null : await verdictOf(mutant, kills, seconds, rule);
    if (verdict === null) continue;
    const { search } = verdict;
    const first = search.kills[0];
    const isSeen = search.kills.length >= kills && first?.seed !== 0;
    const where = isSeen ? `${first?.profile} ${first?.seed}, after ${first?.afterEvents} events` : "";
    console.log(`${isSeen ? "seen to fail" : "NEVER FAILS "} ${rule.padEnd(20)} ${mutant.name.padEnd(56)} ${where}`);
    if (!isSeen) process.exitCode = 1;
  }
}

async function main(): Promise<void> {
  const [skip, workers] = [number("skip", 0), number("workers", 1)];
  const [kills, seconds] = [number("kills", 1), number("seconds", 1, "any")];
  const mutants = allMutants()
    .filter(({ name }) => name.includes(values.only))
    .slice(skip);
  const queue = [...runnable(mutants)];
  const startedAtMs = performance.now();
  // No seed should fail, so this uses the full search time and also runs all directed tests.
  const unchanged = await evaluate(UNCHANGED, kills, seconds);
  console.log(rowOf(unchanged, kills));
  for (const name of unchanged.directed ?? []) failingTests.add(name);
  for (const kill of unchanged.search.kills) failingSeeds.add(seedOf(kill));
  const baselineFailures = [...failingTests, ...unchanged.search.kills.map((kill) => `${seedOf(kill)}: ${kill.rule}`)];
  const verdicts: Verdict[] = [];
  const work = async (): Promise<void> => {
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
      const verdict = await verdictOf(next, kills, seconds);
      if (verdict === null) continue;
      console.log(rowOf(verdict, kills));
      verdicts.push(verdict);
    }
  };
  await Promise.all(Array.from({ length: workers }, work));
  const killed = verdicts.filter((verdict) => isKilled(verdict, kills));
  const bySeeds = verdicts.filter((verdict) => killsOf(verdict).length >= kills);
  const rules = new Set(bySeeds.flatMap(({ search }) => search.kills.map(({ rule }) => rule)));
  const minutes = ((performance.now() - startedAtMs) / 60_000).toFixed(1);
  console.log(`\nchecks that were seen to fail: ${[...rules].toSorted((a, b) => a.localeCompare(b)).join(", ")}`);
  const often = `${bySeeds.length} of them by ${kills} seeds or more`;
  console.log(`${killed.length} of ${mutants.length} mutants killed, ${often}, in ${minutes} min`);
  for (const failure of baselineFailures) console.log(`FAILURE on the unchanged source: ${failure}`);
  if (baselineFailures.length > 0 || killed.length < mutants.length) process.exitCode = 1;
}

if (values.checks) await verifyChecks(1, number("seconds", 1, "any"));
else await main();
