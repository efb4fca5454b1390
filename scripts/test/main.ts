/**
 * The test runner. CONTRIBUTING.md describes its runs.
 *
 * - `npm test` runs the type check, linter, format check and build, and then the fast tests.
 * - `npm test -- FILTER...` builds, and then runs the tests whose path contains a filter.
 * - `npm test -- --gate` adds the other parts of the gate to `npm test`.
 * - `npm test -- --full`, or `--all`, runs everything, and starts a Kubernetes cluster for test/cluster.
 * - `npm test -- --changed=COMMIT` runs the tests outside the gate for the paths changed since the commit.
 * - `npm test -- --part=NAME` runs one part. The static checks belong to the part `fast`.
 *
 * The last line of output is exactly `N passed, N failed` or `N passed, N failed, N skipped`. The exit status is 0 only
 * if nothing failed. Each static check and the build count as one test, and an inconclusive test (verdict.ts) counts as
 * skipped. A failed step does not stop later steps, so that one run reports every problem.
 */
import { randomInt } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { IS_FULL_SIZE } from "../../test/support/full-size.ts";
import { type Plan, planOf, type Tests } from "./plan.ts";
import { closingLine, failureLines, inconclusiveLines, tableLines, timeLines } from "./report.ts";
import type { SkippedTest, TestSummary } from "./reporter.ts";
import { countByReason, isAllowedInCi, reasonOf } from "./skips.ts";
import { CLUSTER, ROOT, run } from "./spawn.ts";
import { type Sample, sampleMachine, stallsOf } from "./stalls.ts";
import { judge, type Outcome, type Verdict } from "./verdict.ts";

const BIN = join(ROOT, "node_modules", ".bin");

interface Step {
  readonly name: string;
  readonly program: string;
  readonly args: readonly string[];
}

const TYPES: Step = { name: "types", program: join(BIN, "tsc"), args: ["--noEmit"] };
/** Browser code is a separate TypeScript project, without the Node.js types. */
const PAGE_TYPES: Step = { ...TYPES, name: "pages", args: ["--noEmit", "-p", "playground"] };
const LINT: Step = { name: "lint", program: join(BIN, "oxlint"), args: ["--type-aware", "--deny-warnings", "."] };
const SOURCES = "{src,test,bench,demo,playground,scripts,examples,clients}/**/*.{ts,mjs,css}";
const FORMAT: Step = { name: "format", program: join(BIN, "oxfmt"), args: ["--check", SOURCES] };
const BUILD: Step = { name: "build", program: process.execPath, args: [join(ROOT, "scripts", "build.ts")] };
const STALE_BUILD: Step = { ...BUILD, args: [...BUILD.args, "--if-stale"] };
const VITEST = [process.execPath, join(ROOT, "node_modules", "vitest", "vitest.mjs"), "run"];
/** Without this cache, every process that a test starts strips the types from its sources again. */
const COMPILE_CACHE = join(ROOT, ".cache", "node");
/** Maven runs for only a few seconds, in which the JVM's optimizing compiler costs more than it gains. */
const MAVEN_OPTS = `${process.env["MAVEN_OPTS"] ?? ""} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC`;
/** The number of seeds that a full run adds to the fixed ones, for each profile of the simulation. */
const FRESH_SEEDS = { swarm: 20, compare: 60 };

/** The step's name contains the first seed, so that the end of the output suffices to repeat it. */
function freshSeeds(profile: string, seeds: number): Step {
  const first = randomInt(1_000_000, 1_000_000_000);
  const args = [`--profile=${profile}`, `--first=${first}`, `--seeds=${seeds}`];
  const main = join(ROOT, "test", "simulation", "main.ts");
  return { name: `${profile} seeds from ${first}`, program: process.execPath, args: [main, ...args] };
}

async function runStep({ name, program, args }: Step, inheritsOutput: boolean): Promise<Outcome> {
  const { succeeded, seconds } = await run({ name, command: [program, ...args], inheritsOutput });
  return { name, passed: succeeded ? 1 : 0, failed: succeeded ? 0 : 1, skipped: 0, seconds };
}

function readSummary(path: string): TestSummary | null {
  try {
    // The cast is safe because reporter.ts has just written the file.
    return JSON.parse(readFileSync(path, "utf8")) as TestSummary;
  } catch {
    return null;
  }
}

async function runVitest(tests: Tests, isAlone: boolean, samples: readonly Sample[]): Promise<Verdict> {
  const { name, args, needsCluster = false, isRequested = false } = tests;
  const directory = mkdtempSync(join(tmpdir(), "tenure-test-"));
  const summaryFile = join(directory, "summary.json");
  // The fast tests print a dot for each test, and the others a line for each file.
  const reporters = [name === "fast" ? "dot" : "default", join(ROOT, "scripts", "test", "reporter.ts")];
  const command = [
    ...(needsCluster ? [join(ROOT, CLUSTER), "try", "--"] : []),
    ...VITEST,
    ...reporters.map((reporter) => `--reporter=${reporter}`),
    ...args,
  ];
  const env = { TEST_SUMMARY_FILE: summaryFile, NODE_COMPILE_CACHE: COMPILE_CACHE, MAVEN_OPTS };
  const result = await run({ name, command, env, inheritsOutput: isAlone });
  const summary = readSummary(summaryFile);
  rmSync(directory, { recursive: true });
  const byName = args.some((argument) => /^(?:-t|--testNamePattern)/u.test(argument));
  return judge(summary, { ...result, name, byName, isRequested, stalls: stallsOf(samples) });
}

/** In CI, each skip that is not allowed counts as a failure. */
function checkSkips(skipped: readonly SkippedTest[]): Outcome {
  const forbidden = skipped.filter((test) => !isAllowedInCi(test));
  if (forbidden.length > 0)
    console.log("\nFAILED: CI allows only the skip reasons in scripts/test/skips.ts, not these:");
  for (const test of forbidden) console.log(`  ${test.name}: ${reasonOf(test)}`);
  return { name: "skips", passed: 0, failed: forbidden.length, skipped: 0, seconds: 0 };
}

async function runPlan({ hasStaticChecks, stages, hasFreshSeeds, hasTools }: Plan): Promise<void> {
  const startedMs = performance.now();
  const steps = hasStaticChecks ? [TYPES, PAGE_TYPES, LINT, FORMAT, BUILD] : [STALE_BUILD];
  const outcomes = await Promise.all(steps.map((step) => runStep(step, !hasStaticChecks)));
  const samples = sampleMachine();
  const verdicts: Verdict[] = [];
  for (const stage of stages) {
    verdicts.push(...(await Promise.all(stage.map((tests) => runVitest(tests, stage.length === 1, samples)))));
  }
  if (stages.length === 0) console.log("\nno test outside the gate concerns the changed paths");
  outcomes.push(...verdicts.map(({ outcome }) => outcome));
  for (const [profile, seeds] of hasFreshSeeds ? Object.entries(FRESH_SEEDS) : [])
    outcomes.push(await runStep(freshSeeds(profile, seeds), true));

  const skipped = verdicts.flatMap((verdict) => verdict.skipped);
  if (skipped.length > 0) console.log(["\nskipped:", ...countByReason(skipped)].join("\n"));
  if (process.env["CI"] === "true" && hasTools) outcomes.push(checkSkips(skipped));
  const setupSeconds = process.env["TEST_SETUP_SECONDS"];
  const lines = [
    ...(hasTools ? timeLines(verdicts.flatMap(({ files }) => files)) : []),
    ...inconclusiveLines(
      verdicts.flatMap(({ inconclusive }) => inconclusive),
      IS_FULL_SIZE,
    ),
    ...failureLines(verdicts.flatMap(({ failures }) => failures)),
    ...(setupSeconds === undefined ? [] : [`\n.ci/run installed the tools in ${setupSeconds} s`]),
    ...tableLines(outcomes, (performance.now() - startedMs) / 1000),
    `\n${closingLine(outcomes)}`,
  ];
  console.log(lines.join("\n"));
  if (outcomes.some(({ failed }) => failed > 0)) process.exitCode = 1;
}

function readPlan(options: readonly string[]): Plan {
  try {
    return planOf(options);
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    process.exit(2);
  }
}

await runPlan(readPlan(process.argv.slice(2)));
