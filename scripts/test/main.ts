/**
 * The test runner.
 *
 * - `npm test` runs the type check, linter, format check and build, and then the fast tests (test/short-run.ts).
 * - `npm test -- FILTER...` builds, and then runs the tests whose path contains a filter.
 * - `npm test -- --all` runs everything, as CI does, and starts a Kubernetes cluster for test/cluster.
 * - `npm test -- --part=NAME` runs one part of that. The static checks belong to the part `fast`.
 *
 * The last line of output is exactly `N passed, N failed` or `N passed, N failed, N skipped`. The exit status is 0 only
 * if nothing failed and at least one test ran. Each static check and the build count as one test. A failed step does
 * not stop later steps, so that one run reports every problem. The retry policy is in retry.ts, and the skip policy is
 * in skips.ts.
 */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { SHORT_RUN } from "../../test/short-run.ts";
import { createBackgroundCgroup } from "./background.ts";
import { type ExitResult, run } from "./spawn.ts";
import { nameOf, planRetries, withoutFailures } from "./retry.ts";
import { countByReason, isAllowedInCi, reasonOf } from "./skips.ts";
import type { Failure, FileTime, SkippedTest, TestSummary } from "./reporter.ts";

const ROOT = dirname(dirname(import.meta.dirname));
const BIN = join(ROOT, "node_modules", ".bin");

/** The parts of CI, each of which is one project of vitest.config.ts. .ci/run and the test workflow list them too. */
export const PARTS: readonly string[] = [
  "fast",
  "sockets",
  "process",
  "clients",
  "cluster",
  "nodes",
  "extended",
  "capacity",
  "building",
  "computing",
];

/** The number of files in each part's list of slowest tests. */
const SLOWEST_FILE_COUNT = 10;
/** These limits keep the repeated failures to a few screens. */
const REPEATED_FAILURE_COUNT = 10;
const REPEATED_LINE_LENGTH = 300;
const REPEATED_MESSAGE_LENGTH = 3_000;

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
/** Browser code is a separate TypeScript project, without the Node.js types. */
const PAGE_TYPES: Step = { ...TYPES, name: "pages", args: ["--noEmit", "-p", "playground"] };
const LINT: Step = { name: "lint", program: join(BIN, "oxlint"), args: ["--type-aware", "--deny-warnings", "."] };
const SOURCES = "{src,test,bench,demo,playground,scripts,examples,clients}/**/*.{ts,mjs,css}";
const FORMAT: Step = { name: "format", program: join(BIN, "oxfmt"), args: ["--check", SOURCES] };
const BUILD: Step = { name: "build", program: process.execPath, args: [join(ROOT, "scripts", "build.ts")] };
const STALE_BUILD: Step = { ...BUILD, args: [...BUILD.args, "--if-stale"] };
/** Without this cache, every process that a test starts strips the types from its sources again. */
const COMPILE_CACHE = join(ROOT, ".cache", "node");
/** Maven runs for only a few seconds, in which the JVM's optimizing compiler costs more than it gains. */
const MAVEN_OPTS = `${process.env["MAVEN_OPTS"] ?? ""} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC`;
/** A command prefix that runs its arguments on a new cluster, or without one if the host cannot start it. */
const ON_CLUSTER = [join(ROOT, "test", "cluster", "machine", "cluster"), "run", "--"];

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

interface Evaluation {
  readonly outcome: Outcome;
  readonly skipped: readonly SkippedTest[];
  /** The failures that passed when they were retried. */
  readonly retried?: readonly Failure[];
  readonly failures?: readonly Failure[];
}

interface RunInfo {
  readonly name: string;
  readonly succeeded: boolean;
  /** Whether the run was filtered by a test name pattern. */
  readonly byName: boolean;
  /** The minimum number of tests that must have run or been skipped. */
  readonly minTests: number;
  readonly seconds: number;
}

/** Computes the outcome of a vitest run. `summary` is null if vitest exited without writing one. */
export function evaluateRun(
  summary: TestSummary | null,
  { name, succeeded, byName, minTests, seconds }: RunInfo,
): Evaluation {
  if (summary === null) return { outcome: { name, passed: 0, failed: 1, skipped: 0, seconds }, skipped: [] };
  // Vitest reports tests that a name pattern excludes as skipped. They were not requested, so they are not counted.
  const skipped = summary.skipped.filter(({ reason }) => !byName || reason !== null);
  const tooFew = summary.passed + summary.failed + skipped.length < minTests;
  // Vitest can fail without a failed test, for example if a file pattern matches nothing. That counts as one failure.
  const failed = summary.failed === 0 && (!succeeded || tooFew) ? 1 : summary.failed;
  return { outcome: { name, passed: summary.passed, failed, skipped: skipped.length, seconds }, skipped };
}

interface Tests {
  readonly name: string;
  /** The arguments for vitest. */
  readonly args: readonly string[];
  readonly wrapper?: readonly string[];
  readonly minTests?: number;
  /** Prints a dot for each test instead of a line for each file. */
  readonly isBrief?: boolean;
}

/** The sequences of a stage run concurrently. */
type Stage = readonly (readonly Tests[])[];

/** Selects parts that run in one vitest process, and therefore share a cluster. */
function testsOf(...parts: readonly string[]): Tests {
  return {
    name: parts.join("+"),
    args: parts.map((part) => `--project=${part}`),
    wrapper: parts.includes("cluster") || parts.includes("nodes") ? ON_CLUSTER : [],
    isBrief: parts.includes("fast"),
  };
}

function partOf(options: readonly string[]): string | undefined {
  return options.find((option) => option.startsWith("--part="))?.slice("--part=".length);
}

/** Selects the process tests that SHORT_RUN lists. */
function shortRun(): Tests {
  const files = new Set(SHORT_RUN.map(([file]) => `test/process/${file}.test.ts`));
  const titles = SHORT_RUN.map(([, title]) => title).join("|");
  return {
    name: "process",
    args: ["--project=process", ...files, `--testNamePattern=${titles}`],
    minTests: SHORT_RUN.length,
    isBrief: true,
  };
}

/**
 * Stages run in order. The socket, process, client and capacity tests include real timeouts of a second or less, so
 * they share the machine with neither the cluster nor the compilers. The tests that measure no real time run at the
 * lowest priority, and use the CPU time that the others leave.
 */
export function stagesOf(options: readonly string[]): readonly Stage[] {
  const alone = (tests: Tests): Stage => [[tests]];
  const part = partOf(options);
  if (part !== undefined) return [alone(testsOf(part))];
  if (options.includes("--all")) {
    const inRealTime = [
      testsOf("process", "clients"),
      testsOf("cluster", "nodes"),
      testsOf("extended"),
      testsOf("capacity"),
    ];
    return [alone(testsOf("fast", "sockets")), [inRealTime, [testsOf("building", "computing")]]];
  }
  return options.length > 0 ? [alone({ name: "tests", args: options })] : [alone(testsOf("fast")), alone(shortRun())];
}

interface FirstRun extends VitestRun {
  readonly tests: Tests;
}

async function runStage(stage: Stage): Promise<readonly FirstRun[]> {
  const runSequence = async (sequence: readonly Tests[]): Promise<readonly FirstRun[]> => {
    const runs: FirstRun[] = [];
    for (const tests of sequence) runs.push({ tests, ...(await runVitest(tests, tests.args, stage.length === 1)) });
    return runs;
  };
  return (await Promise.all(stage.map(runSequence))).flat();
}

/** Retries the eligible failures and evaluates the result. No other tests may be running at the same time. */
async function retryAndEvaluate({ tests, ...first }: FirstRun): Promise<Evaluation> {
  const { name, args, minTests = 1 } = tests;
  const retried: Failure[] = [];
  const skippedInRetries: SkippedTest[] = [];
  let { seconds } = first;
  for (const next of first.summary === null ? [] : planRetries(first.summary)) {
    const retry = await runVitest({ ...tests, name: `${name}, retry: ${next.name}` }, next.args);
    seconds += retry.seconds;
    if (retry.succeeded && retry.summary !== null && retry.summary.passed > 0) {
      retried.push(...next.failures);
      skippedInRetries.push(...retry.summary.skipped.filter(({ reason }) => reason !== null));
    }
  }
  const rest = first.summary === null ? null : withoutFailures(first.summary, retried);
  const summary = rest === null ? null : { ...rest, skipped: [...rest.skipped, ...skippedInRetries] };
  const succeeded = first.succeeded || (retried.length > 0 && summary?.failed === 0);
  const byName = args.some((argument) => /^(?:-t|--testNamePattern)/u.test(argument));
  return {
    ...evaluateRun(summary, { name, succeeded, byName, minTests, seconds }),
    retried,
    failures: summary?.failures ?? [],
  };
}

interface VitestRun extends ExitResult {
  readonly summary: TestSummary | null;
}

async function runVitest(
  { name, wrapper = [], isBrief = false }: Tests,
  filters: readonly string[],
  inheritsOutput = true,
): Promise<VitestRun> {
  const directory = mkdtempSync(join(tmpdir(), "tenure-test-"));
  const summaryFile = join(directory, "summary.json");
  const reporters = [isBrief ? "dot" : "default", join(ROOT, "scripts", "test", "reporter.ts")].map(
    (reporter) => `--reporter=${reporter}`,
  );
  const vitest = [process.execPath, join(ROOT, "node_modules", "vitest", "vitest.mjs"), "run"];
  const command = [...wrapper, ...vitest, ...reporters, ...filters];
  const env = { TEST_SUMMARY_FILE: summaryFile, NODE_COMPILE_CACHE: COMPILE_CACHE, MAVEN_OPTS };
  const result = await run({ name, command, env, inheritsOutput });
  const summary = readSummary(summaryFile);
  rmSync(directory, { recursive: true });
  return { ...result, summary };
}

/** Lists the time of each part, followed by its slowest files. */
export function timeLines(files: readonly FileTime[]): readonly string[] {
  return [...Map.groupBy(files, ({ project }) => project)].flatMap(([part, own]) => {
    const elapsedMs = Math.max(...own.map(({ endMs }) => endMs)) - Math.min(...own.map(({ startMs }) => startMs));
    const slowest = own
      .map(({ file, startMs, endMs }) => ({ file, seconds: (endMs - startMs) / 1000 }))
      .toSorted((a, b) => b.seconds - a.seconds)
      .slice(0, SLOWEST_FILE_COUNT);
    return [
      `\n${part} took ${(elapsedMs / 1000).toFixed(0)} s; its slowest files:`,
      ...slowest.map(({ file, seconds }) => `${seconds.toFixed(0).padStart(6)} s  ${file}`),
    ];
  });
}

/** Cuts out the middle, because the cause of a failure often follows a long command line or a long output. */
function shorten(text: string, length: number): string {
  return text.length <= length ? text : `${text.slice(0, length / 2)} [...] ${text.slice(-length / 2)}`;
}

function summaryOf(message: string): string {
  const lines = stripVTControlCharacters(message).split("\n");
  return shorten(lines.map((line) => shorten(line, REPEATED_LINE_LENGTH)).join("\n"), REPEATED_MESSAGE_LENGTH);
}

/** Repeats the failures at the end of the output, which may be the only part that a CI system keeps. */
export function failureLines(failures: readonly Failure[]): readonly string[] {
  return failures
    .slice(0, REPEATED_FAILURE_COUNT)
    .flatMap((failure) => [
      `\nFAILED: ${nameOf(failure) || "an error outside any test"}`,
      ...(failure.messages ?? []).slice(0, 2).map((message) => summaryOf(message).replaceAll(/^/gmu, "  ")),
    ]);
}

function printTable(outcomes: readonly Outcome[], totalSeconds: number): void {
  const row = (name: string, ...cells: readonly (string | number)[]): string =>
    name.padEnd(16) + cells.map((cell) => String(cell).padStart(10)).join("");
  console.log(`\n${row("step", "passed", "failed", "skipped", "seconds")}`);
  for (const { name, passed, failed, skipped, seconds } of outcomes) {
    console.log(row(name, passed, failed, skipped, seconds.toFixed(1)));
  }
  // The total is less than the sum of the rows if steps ran concurrently.
  console.log(row("total", "", "", "", totalSeconds.toFixed(1)));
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

/** Formats the last line of output, which other programs parse. */
export function closingLine(outcomes: readonly Outcome[]): string {
  const skipped = total(outcomes, "skipped");
  const tail = skipped > 0 ? `, ${skipped} skipped` : "";
  return `${total(outcomes, "passed")} passed, ${total(outcomes, "failed")} failed${tail}`;
}

async function main(options: readonly string[]): Promise<void> {
  const part = partOf(options);
  if (part !== undefined && (!PARTS.includes(part) || options.length > 1)) {
    console.error(`usage: npm test -- --part=<${PARTS.join("|")}>`);
    process.exitCode = 2;
    return;
  }
  const runsParts = part !== undefined || options.includes("--all");
  const isChecked = options.length === 0 || options.includes("--all") || part === "fast";
  const startedMs = performance.now();
  const steps = isChecked ? [TYPES, PAGE_TYPES, LINT, FORMAT, BUILD] : [STALE_BUILD];
  const outcomes = await Promise.all(steps.map((step) => runStep(step, !isChecked)));
  if (options.includes("--all")) createBackgroundCgroup();
  const firstRuns: FirstRun[] = [];
  for (const stage of stagesOf(options)) firstRuns.push(...(await runStage(stage)));
  const evaluations: Evaluation[] = [];
  for (const firstRun of firstRuns) evaluations.push(await retryAndEvaluate(firstRun));
  outcomes.push(...evaluations.map(({ outcome }) => outcome));
  const skipped = evaluations.flatMap((evaluation) => evaluation.skipped);
  if (skipped.length > 0) console.log(["\nskipped:", ...countByReason(skipped)].join("\n"));
  if (process.env["CI"] === "true" && runsParts) outcomes.push(checkSkips(skipped));
  const retried = evaluations.flatMap((evaluation) => evaluation.retried ?? []);
  if (retried.length > 0) console.log("\ntimed out once and passed when retried; fix the cause of each timeout:");
  for (const failure of retried) console.log(`  ${nameOf(failure)}`);
  if (runsParts) console.log(timeLines(firstRuns.flatMap(({ summary }) => summary?.files ?? [])).join("\n"));
  for (const line of failureLines(evaluations.flatMap(({ failures = [] }) => failures))) console.log(line);
  const setupSeconds = process.env["TEST_SETUP_SECONDS"];
  if (runsParts && setupSeconds !== undefined) console.log(`\n.ci/run installed the tools in ${setupSeconds} s`);
  printTable(outcomes, (performance.now() - startedMs) / 1000);
  console.log(`\n${closingLine(outcomes)}`);
  if (total(outcomes, "failed") > 0) process.exitCode = 1;
}

if (import.meta.main) await main(process.argv.slice(2));
