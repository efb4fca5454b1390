/**
 * `npm run verify -- mutants` checks that a test or a simulation seed kills each mutant, and records which one does.
 * With `--checks` it verifies each simulation check on its own. `--help` lists the options.
 */
import { RULES } from "../simulation/invariants/violation.ts";
import { readOptions } from "../support/options.ts";
import { failsWith, findKiller, findViolation, HarnessError, ROOT } from "./evaluate.ts";
import { KILLED_BY } from "./checks.ts";
import { compileErrors } from "./compile.ts";
import { describeKiller, type Killer, readKillers, writeKillers } from "./killers.ts";
import { allMutants, faultOf, type Mutant } from "./mutant.ts";

const { values, number } = readOptions({
  name: "mutants",
  about: `
Applies each mutant in test/mutants/*.txt to a copy of the source, and runs the test or seed that killers.json records
for it. If there is none, or it passes, searches for another and records that.
`,
  options: {
    only: { type: "string", takes: "TEXT", default: "", about: "run only the mutants with this text in their names" },
    new: { type: "boolean", default: false, about: "run only the mutants without a recorded killer" },
    seconds: { type: "string", takes: "S", default: "20", about: "CPU seconds of simulation for each mutant" },
    workers: { type: "string", takes: "N", default: "2", about: "number of mutants to run concurrently" },
    checks: {
      type: "boolean",
      default: false,
      about: "verify that each simulation check detects its mutant alone; accepts --only and --seconds",
    },
  },
  exit: "0 if every mutant applies, compiles, starts and is killed, otherwise 1",
});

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

/** Reports the error if the mutant cannot be run. */
async function attempt(mutant: Mutant, check: () => Promise<void>): Promise<void> {
  try {
    await check();
  } catch (error) {
    if (!(error instanceof HarnessError)) throw error;
    reportHarnessError(mutant, error.message);
  }
}

async function verifyChecks(seconds: number): Promise<void> {
  const mutants = allMutants();
  for (const rule of RULES.filter((each) => each.includes(values.only))) {
    const mutant = mutants.find(({ name }) => name === KILLED_BY[rule]);
    if (mutant === undefined) throw new Error(`unknown mutant "${KILLED_BY[rule]}"`);
    if (runnable([mutant]).length === 0) continue;
    await attempt(mutant, async () => {
      const kill = await findViolation(mutant, seconds, rule);
      const where = kill === null ? "" : `${kill.profile} ${kill.seed}`;
      console.log(`${kill ? "seen to fail" : "NEVER FAILS "} ${rule.padEnd(20)} ${mutant.name.padEnd(56)} ${where}`);
      if (kill === null) process.exitCode = 1;
    });
  }
}

async function verifyMutants(seconds: number, workers: number): Promise<void> {
  const all = allMutants();
  const killers = new Map<string, Killer>(readKillers());
  const mutants = all.filter(({ name }) => name.includes(values.only) && !(values.new && killers.has(name)));
  // The workers share this iterator.
  const pending = runnable(mutants).values();
  let killed = 0;
  const check = async (mutant: Mutant): Promise<void> => {
    const recorded = killers.get(mutant.name);
    const killer =
      recorded && (await failsWith(mutant.patches, recorded)) ? recorded : await findKiller(mutant, seconds);
    console.log(killer ? `killed   ${mutant.name.padEnd(56)} ${describeKiller(killer)}` : `SURVIVES ${mutant.name}`);
    if (killer === null) killers.delete(mutant.name);
    else {
      killers.set(mutant.name, killer);
      killed += 1;
    }
    writeKillers(all, killers);
  };
  const work = async (): Promise<void> => {
    for (const mutant of pending) await attempt(mutant, () => check(mutant));
  };
  await Promise.all(Array.from({ length: workers }, work));
  console.log(`${killed} of ${mutants.length} mutants killed`);
  if (killed < mutants.length) process.exitCode = 1;
}

if (values.checks) await verifyChecks(number("seconds", 1, "any"));
else await verifyMutants(number("seconds", 1, "any"), number("workers", 1));
