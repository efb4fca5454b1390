/**
 * A vitest reporter that writes a JSON summary for the test runner to the file named by TEST_SUMMARY_FILE. Vitest's own
 * JSON reporter is not sufficient, because it omits the reason for a skip.
 *
 * A file that fails to load, a failed suite hook and an error outside any test each count as one failure.
 */
import { writeFileSync } from "node:fs";
import type { Reporter, TestCase, TestModule, TestSuite } from "vitest/node";

export interface SkippedTest {
  readonly name: string;
  /** From `context.skip(reason)`, or null. */
  readonly reason: string | null;
}

export interface Failure {
  readonly project: string;
  readonly file: string;
  /**
   * The titles of the enclosing suites and of the test or suite. Null for a failure of the file or outside any test.
   */
  readonly title: readonly string[] | null;
  /** The messages of the errors. */
  readonly messages?: readonly string[];
  /** The file has opted in to retries, and every error of this failure is a timeout (scripts/test/retry.ts). */
  readonly isRetryable?: true;
}

/** The interval in which a test file occupied a worker, including the time to load the file. */
export interface FileTime {
  readonly project: string;
  readonly file: string;
  readonly startMs: number;
  readonly endMs: number;
}

export interface TestSummary {
  readonly passed: number;
  readonly failed: number;
  readonly failures: readonly Failure[];
  readonly skipped: readonly SkippedTest[];
  readonly files: readonly FileTime[];
}

function nameOf(test: TestCase): string {
  return `${test.module.relativeModuleId} > ${test.fullName}`;
}

function titleOf(test: TestCase | TestSuite): readonly string[] {
  const title = [test.name];
  for (let { parent } = test; parent.type === "suite"; { parent } = parent) title.unshift(parent.name);
  return title;
}

interface TestError {
  readonly name?: string;
  readonly message: string;
}

/** A Timeout (test/support/timeout.ts), or vitest's limit for a test. A hook that timed out may be a safety check. */
function isTimeout({ name }: TestError): boolean {
  return name === "Timeout" || name === "TestTimeoutError";
}

function failureOf(module: TestModule, title: Failure["title"], errors: readonly TestError[]): Failure {
  const isRetryable = "retryTimeouts" in module.meta() && errors.length > 0 && errors.every(isTimeout);
  const messages = errors.map(({ message }) => message);
  return {
    project: module.project.name,
    file: module.relativeModuleId,
    title,
    messages,
    ...(isRetryable && { isRetryable }),
  };
}

/** Vitest reports a test as skipped when a `beforeAll` above it has failed. That failure is counted instead. */
function isInFailedSuite({ parent }: TestCase | TestSuite): boolean {
  return parent.errors().length > 0 || (parent.type === "suite" && isInFailedSuite(parent));
}

/** Summarizes a finished run. */
function summarize(modules: readonly TestModule[], unhandledErrors: readonly TestError[]): Omit<TestSummary, "files"> {
  let passed = 0;
  const failures: Failure[] = [];
  const skipped: SkippedTest[] = [];
  for (const module of modules) {
    const failuresBefore = failures.length;
    for (const test of module.children.allTests()) {
      const result = test.result();
      if (result.state === "passed") passed += 1;
      else if (result.state !== "skipped") failures.push(failureOf(module, titleOf(test), result.errors ?? []));
      else if (!isInFailedSuite(test)) skipped.push({ name: nameOf(test), reason: result.note ?? null });
    }
    for (const suite of module.children.allSuites()) {
      if (suite.errors().length > 0) failures.push(failureOf(module, titleOf(suite), suite.errors()));
    }
    const isUnexplained = module.state() === "failed" && failures.length === failuresBefore;
    if (module.errors().length > 0 || isUnexplained) failures.push(failureOf(module, null, module.errors()));
  }
  for (const { message } of unhandledErrors) failures.push({ project: "", file: "", title: null, messages: [message] });
  return { passed, failed: failures.length, failures, skipped };
}

export default class SummaryReporter implements Reporter {
  readonly #startsMs = new Map<string, number>();
  readonly #files: FileTime[] = [];

  onTestModuleQueued({ id }: TestModule): void {
    this.#startsMs.set(id, performance.now());
  }

  onTestModuleEnd({ id, project, relativeModuleId: file }: TestModule): void {
    const endMs = performance.now();
    this.#files.push({ project: project.name, file, startMs: this.#startsMs.get(id) ?? endMs, endMs });
  }

  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly TestError[]): void {
    const path = process.env["TEST_SUMMARY_FILE"];
    const summary: TestSummary = { ...summarize(modules, unhandledErrors), files: this.#files };
    if (path !== undefined) writeFileSync(path, JSON.stringify(summary));
  }
}
