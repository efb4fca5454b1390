/**
 * `npm test`: types, lint, format, build, then the tests that take 3 minutes together (test/short-run.ts).
 * `npm test -- <part of a path> …`: build, then those tests. `npm test -- --all`: everything, which is what CI runs;
 * the tests of test/cluster on a Kubernetes cluster of their own.
 *
 * The last line of the output is `N passed, N failed` or `N passed, N failed, N skipped` and nothing else, and the exit
 * status is 0 only when nothing failed and at least one test ran. Types, lint and build count as one each. A step that
 * fails does not stop the next one, so that one run shows everything. retry.ts has the retry policy, and
 * skips.ts the skip policy.
 */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { SHORT_RUN } from "../../test/short-run.ts";
import { type Ended, run } from "./spawn.ts";
import { nameOf, secondTries, withoutFailures } from "./retry.ts";
import { countByReason, isAllowedInCi, reasonOf } from "./skips.ts";
import type { Failure, SkippedTest, TestSummary } from "./reporter.ts";

const ROOT = dirname(dirname(import.meta.dirname));
const BIN = join(ROOT, "node_modules", ".bin");

/** How many files are named with their times. */
const SLOWEST = 20;

interface Step {
  readonly name: string;
  readonly program: string;
  readonly args: readonly string[];
}

export interface Outcome {
  readonly name: string;
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  readonly seconds: number;
}

const TYPES: Step = { name: "types", program: join(BIN, "tsc"), args: ["--noEmit"] };
/** Code for browsers, which knows no Node. */
const PAGE_TYPES: Step = { ...TYPES, name: "pages", args: ["--noEmit", "-p", "playground"] };
const LINT: Step = { name: "lint", program: join(BIN, "oxlint"), args: ["--type-aware", "--deny-warnings", "."] };
const SOURCES = "{src,test,bench,demo,playground,scripts,examples,clients}/**/*.{ts,mjs,css}";
const FORMAT: Step = { name: "format", program: join(BIN, "prettier"), args: ["--check", "--log-level=warn", SOURCES] };
const BUILD: Step = { name: "build", program: process.execPath, args: [join(ROOT, "scripts", "build.ts")] };
const STALE_BUILD: Step = { ...BUILD, args: [...BUILD.args, "--if-stale"] };
/** Runs the rest of its arguments on a new cluster, or without one where none can be had. */
const ON_CLUSTER = [join(ROOT, "test", "cluster", "machine", "cluster"), "run", "--"];

async function runStep({ name, program, args }: Step, isAlone: boolean): Promise<Outcome> {
  const { succeeded, seconds } = await run({ name, command: [program, ...args], isAlone });
  return { name, passed: succeeded ? 1 : 0, failed: succeeded ? 0 : 1, skipped: 0, seconds };
}

function readSummary(path: string): TestSummary | null {
  try {
    // Written a moment ago by reporter.ts.
    return JSON.parse(readFileSync(path, "utf8")) as TestSummary;
  } catch {
    return null;
  }
}

interface Judgement {
  readonly outcome: Outcome;
  readonly skipped: readonly SkippedTest[];
  /** Failed once, and passed alone. */
  readonly triedAgain?: readonly Failure[];
  readonly files?: TestSummary["files"];
}

interface Facts {
  readonly name: string;
  readonly succeeded: boolean;
  /** A name pattern was given. */
  readonly byName: boolean;
  /** So many tests must have run, or have said why not. */
  readonly least: number;
  readonly seconds: number;
}

/** What a run of vitest comes to. `summary` is null when it ended without one. */
export function judge(summary: TestSummary | null, { name, succeeded, byName, least, seconds }: Facts): Judgement {
  if (summary === null) return { outcome: { name, passed: 0, failed: 1, skipped: 0, seconds }, skipped: [] };
  // Tests that a name pattern leaves out count as skipped in vitest; they were not asked for.
  const skipped = summary.skipped.filter(({ reason }) => !byName || reason !== null);
  const tooFew = summary.passed + summary.failed + skipped.length < least;
  // Vitest may fail with no failed test, for one because a file pattern matches nothing: still a failure.
  const failed = summary.failed === 0 && (!succeeded || tooFew) ? 1 : summary.failed;
  return { outcome: { name, passed: summary.passed, failed, skipped: skipped.length, seconds }, skipped };
}

interface Tests {
  readonly name: string;
  /** For vitest. */
  readonly args: readonly string[];
  readonly wrapper?: readonly string[];
  readonly least?: number;
}

/** The tests of SHORT_RUN. */
function shortRun(): Tests {
  const files = new Set(SHORT_RUN.map(([file]) => `test/process/${file}.test.ts`));
  const titles = SHORT_RUN.map(([, title]) => title).join("|");
  return {
    name: "process",
    args: ["--project=process", ...files, `--testNamePattern=${titles}`],
    least: SHORT_RUN.length,
  };
}

/**
 * Lanes run concurrently, and the entries of a lane run in order. The process tests use short leases, so they start
 * only after the CPU-bound tests have finished. Running those at low priority instead would starve them on a busy
 * machine.
 */
function lanesOf(options: readonly string[]): readonly (readonly Tests[])[] {
  if (options.includes("--all")) {
    return [
      [
        { name: "tests", args: ["--project=fast", "--project=computing"] },
        { name: "process", args: ["--project=process"] },
      ],
      [{ name: "cluster", args: ["--project=cluster", "--project=nodes"], wrapper: ON_CLUSTER }],
    ];
  }
  if (options.length > 0) return [[{ name: "tests", args: options }]];
  return [[{ name: "tests", args: ["--project=fast"] }, shortRun()]];
}

interface FirstRun extends VitestRun {
  readonly tests: Tests;
}

async function runLane(lane: readonly Tests[], isAlone: boolean): Promise<readonly FirstRun[]> {
  const runs: FirstRun[] = [];
  for (const tests of lane) runs.push({ tests, ...(await runVitest(tests, tests.args, isAlone)) });
  return runs;
}

/** Tries again what failed and deserves it. Nothing else may run now. */
async function finish({ tests, ...first }: FirstRun): Promise<Judgement> {
  const { name, args, least = 1 } = tests;
  const triedAgain: Failure[] = [];
  const skippedInRetries: SkippedTest[] = [];
  let { seconds } = first;
  for (const next of first.summary === null ? [] : secondTries(first.summary)) {
    const again = await runVitest({ ...tests, name: `${name}, once more: ${next.name}` }, next.args);
    seconds += again.seconds;
    if (again.succeeded && again.summary !== null && again.summary.passed > 0) {
      triedAgain.push(...next.failures);
      skippedInRetries.push(...again.summary.skipped.filter(({ reason }) => reason !== null));
    }
  }
  const rest = first.summary === null ? null : withoutFailures(first.summary, triedAgain);
  const summary = rest === null ? null : { ...rest, skipped: [...rest.skipped, ...skippedInRetries] };
  const succeeded = first.succeeded || (triedAgain.length > 0 && summary?.failed === 0);
  const byName = args.some((argument) => /^(?:-t|--testNamePattern)/u.test(argument));
  return {
    ...judge(summary, { name, succeeded, byName, least, seconds }),
    triedAgain,
    files: first.summary?.files ?? [],
  };
}

interface VitestRun extends Ended {
  readonly summary: TestSummary | null;
}

async function runVitest(
  { name, wrapper = [] }: Tests,
  filters: readonly string[],
  isAlone = true,
): Promise<VitestRun> {
  const directory = mkdtempSync(join(tmpdir(), "tenure-test-"));
  const summaryFile = join(directory, "summary.json");
  const reporters = ["--reporter=default", `--reporter=${join(ROOT, "scripts", "test", "reporter.ts")}`];
  const vitest = [process.execPath, join(ROOT, "node_modules", "vitest", "vitest.mjs"), "run"];
  const command = [...wrapper, ...vitest, ...reporters, ...filters];
  const ended = await run({ name, command, env: { TEST_SUMMARY_FILE: summaryFile }, isAlone });
  const summary = readSummary(summaryFile);
  rmSync(directory, { recursive: true });
  return { ...ended, summary };
}

/** Where to look for time that can be saved. */
function printSlowest(files: TestSummary["files"]): void {
  console.log("\nslowest:");
  for (const { file, seconds } of files.toSorted((a, b) => b.seconds - a.seconds).slice(0, SLOWEST)) {
    console.log(`${seconds.toFixed(0).padStart(6)} s  ${file}`);
  }
}

function printTable(outcomes: readonly Outcome[], totalSeconds: number): void {
  const row = (name: string, ...cells: readonly (string | number)[]): string =>
    name.padEnd(8) + cells.map((cell) => String(cell).padStart(10)).join("");
  console.log(`\n${row("step", "passed", "failed", "skipped", "seconds")}`);
  for (const { name, passed, failed, skipped, seconds } of outcomes) {
    console.log(row(name, passed, failed, skipped, seconds.toFixed(1)));
  }
  // Less than the sum where some ran at the same time.
  console.log(row("all", "", "", "", totalSeconds.toFixed(1)));
}

/** In CI, each skip that is not allowed counts as a failure. */
function checkSkips(skipped: readonly SkippedTest[]): Outcome {
  const forbidden = skipped.filter((test) => !isAllowedInCi(test));
  if (forbidden.length > 0)
    console.log("\nFAILED: CI allows only the skip reasons in scripts/test/skips.ts, not these:");
  for (const test of forbidden) console.log(`  ${test.name}: ${reasonOf(test)}`);
  return { name: "skips", passed: 0, failed: forbidden.length, skipped: 0, seconds: 0 };
}

const total = (outcomes: readonly Outcome[], key: "passed" | "failed" | "skipped"): number =>
  outcomes.reduce((sum, outcome) => sum + outcome[key], 0);

/** The closing line, which other programs read. */
export function closingLine(outcomes: readonly Outcome[]): string {
  const skipped = total(outcomes, "skipped");
  const tail = skipped > 0 ? `, ${skipped} skipped` : "";
  return `${total(outcomes, "passed")} passed, ${total(outcomes, "failed")} failed${tail}`;
}

async function main(options: readonly string[]): Promise<void> {
  const isPart = options.length > 0 && !options.includes("--all");
  const startedMs = performance.now();
  const steps = isPart ? [STALE_BUILD] : [TYPES, PAGE_TYPES, LINT, FORMAT, BUILD];
  const outcomes = await Promise.all(steps.map((step) => runStep(step, isPart)));
  const lanes = lanesOf(options);
  const firstRuns = await Promise.all(lanes.map((lane) => runLane(lane, lanes.length === 1)));
  const judgements: Judgement[] = [];
  for (const firstRun of firstRuns.flat()) judgements.push(await finish(firstRun));
  outcomes.push(...judgements.map(({ outcome }) => outcome));
  const skipped = judgements.flatMap((judgement) => judgement.skipped);
  if (skipped.length > 0) console.log(["\nskipped:", ...countByReason(skipped)].join("\n"));
  if (process.env["CI"] === "true" && options.includes("--all")) outcomes.push(checkSkips(skipped));
  const triedAgain = judgements.flatMap((judgement) => judgement.triedAgain ?? []);
  if (triedAgain.length > 0) console.log("\ntimed out once and passed when retried; fix the cause of each timeout:");
  for (const failure of triedAgain) console.log(`  ${nameOf(failure)}`);
  if (options.includes("--all")) printSlowest(judgements.flatMap(({ files = [] }) => files));
  printTable(outcomes, (performance.now() - startedMs) / 1000);
  console.log(`\n${closingLine(outcomes)}`);
  if (total(outcomes, "failed") > 0) process.exitCode = 1;
}

if (import.meta.main) await main(process.argv.slice(2));
