/**
 * A vitest reporter that writes a JSON summary for the test runner to the file named by TEST_SUMMARY_FILE. Vitest's own
 * JSON reporter is not sufficient, because it omits the reason for a skip.
 *
 * A file that fails to load, a failed suite hook and an error outside any test each count as one failure.
 */
import { writeFileSync } from "node:fs";
import type { Reporter, TestCase, TestModule, TestSuite } from "vitest/node";
import { monotonicMs } from "./stalls.ts";

export interface SkippedTest {
  readonly name: string;
  /** From `context.skip(reason)`, or null. */
  readonly reason: string | null;
}

export interface Failure {
  /** Empty for an error outside any test. */
  readonly file: string;
  /**
   * The titles of the enclosing suites and of the test or suite. Null for a failure of the file or outside any test.
   */
  readonly title: readonly string[] | null;
  /** The messages of the errors and of their causes. Those of violations come first. */
  readonly messages: readonly string[];
  readonly isViolation: boolean;
  /** When the test ended, on the monotonic clock. A failure of a suite or a file has no time. */
  readonly atMs?: number | undefined;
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
  readonly message?: string;
  readonly cause?: unknown;
  /** The errors of an AggregateError. */
  readonly errors?: unknown;
}

/** Returns the error and all errors that it wraps. */
function unwrap(error: unknown): readonly TestError[] {
  if (typeof error !== "object" || error === null) return [];
  const own: TestError = error;
  return [own, ...[own.cause, own.errors].flat().flatMap(unwrap)];
}

function failureOf(file: string, title: Failure["title"], errors: readonly unknown[]): Failure {
  const all = errors.flatMap(unwrap);
  const violations = all.filter(({ name }) => name === "Violation");
  const messages = [...new Set([...violations, ...all].flatMap(({ message }) => message ?? []))];
  return { file, title, messages, isViolation: violations.length > 0 };
}

/** Vitest reports a test as skipped when a `beforeAll` above it has failed. That failure is counted instead. */
function isInFailedSuite({ parent }: TestCase | TestSuite): boolean {
  return parent.errors().length > 0 || (parent.type === "suite" && isInFailedSuite(parent));
}

export default class SummaryReporter implements Reporter {
  readonly #startsMs = new Map<string, number>();
  readonly #endsMs = new Map<string, number>();
  readonly #files: FileTime[] = [];

  onTestModuleQueued({ id }: TestModule): void {
    this.#startsMs.set(id, monotonicMs());
  }

  onTestCaseResult({ id }: TestCase): void {
    this.#endsMs.set(id, monotonicMs());
  }

  onTestModuleEnd({ id, project, relativeModuleId: file }: TestModule): void {
    const endMs = monotonicMs();
    this.#files.push({ project: project.name, file, startMs: this.#startsMs.get(id) ?? endMs, endMs });
  }

  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly unknown[]): void {
    const tests = modules.flatMap(({ children }) => [...children.allTests()]);
    const summary: TestSummary = {
      passed: tests.filter((test) => test.result().state === "passed").length,
      failures: [
        ...modules.flatMap((module) => this.#failuresOf(module)),
        ...unhandledErrors.map((error) => failureOf("", null, [error])),
      ],
      skipped: tests.flatMap((test) => {
        const result = test.result();
        if (result.state !== "skipped" || isInFailedSuite(test)) return [];
        return [{ name: nameOf(test), reason: result.note ?? null }];
      }),
      files: this.#files,
    };
    const path = process.env["TEST_SUMMARY_FILE"];
    if (path !== undefined) writeFileSync(path, JSON.stringify(summary));
  }

  #failuresOf(module: TestModule): readonly Failure[] {
    const file = module.relativeModuleId;
    const failures: Failure[] = [];
    for (const test of module.children.allTests()) {
      const { state, errors = [] } = test.result();
      if (state === "passed" || state === "skipped") continue;
      failures.push({ ...failureOf(file, titleOf(test), errors), atMs: this.#endsMs.get(test.id) });
    }
    for (const suite of module.children.allSuites()) {
      if (suite.errors().length > 0) failures.push(failureOf(file, titleOf(suite), suite.errors()));
    }
    const isUnexplained = module.state() === "failed" && failures.length === 0;
    if (module.errors().length > 0 || isUnexplained) failures.push(failureOf(file, null, module.errors()));
    return failures;
  }
}
