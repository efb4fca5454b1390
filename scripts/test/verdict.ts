/**
 * Judges a vitest run. A failure is inconclusive, and does not fail the run, if all of these hold:
 *
 * - Its part measures real time, which no part of the gate does.
 * - The machine stalled between the start of its file and the failure. The tests of a file often share a group.
 * - None of its errors is a Violation (test/support/violation.ts).
 */
import { TIMED } from "../../test/parts.ts";
import type { Failure, FileTime, SkippedTest, TestSummary } from "./reporter.ts";
import type { Stall } from "./stalls.ts";

export interface Outcome {
  readonly name: string;
  readonly passed: number;
  readonly failed: number;
  /** Includes the inconclusive tests. */
  readonly skipped: number;
  readonly seconds: number;
}

export interface Inconclusive {
  readonly failure: Failure;
  readonly stall: Stall;
}

export interface Verdict {
  readonly outcome: Outcome;
  readonly failures: readonly Failure[];
  readonly inconclusive: readonly Inconclusive[];
  readonly skipped: readonly SkippedTest[];
  readonly files: readonly FileTime[];
}

export interface RunInfo {
  readonly name: string;
  readonly succeeded: boolean;
  /** Whether the run was filtered by a test name pattern. */
  readonly byName: boolean;
  /** Whether a filter or a part has named these tests, in which case it is a failure to skip all of them. */
  readonly isRequested?: boolean;
  readonly seconds: number;
  readonly stalls: readonly Stall[];
}

const NO_SUMMARY: TestSummary = { passed: 0, failures: [], skipped: [], files: [] };
const ALL_SKIPPED: Failure = {
  file: "",
  title: ["none of the requested tests could run"],
  messages: ["All of them were skipped, for the reasons above."],
  isViolation: false,
};

function stallBefore(failure: Failure, files: readonly FileTime[], stalls: readonly Stall[]): Stall | undefined {
  const file = files.find((each) => each.file === failure.file);
  if (file === undefined || failure.isViolation || !TIMED.some((part) => part === file.project)) return undefined;
  return stalls.findLast(({ startMs, endMs }) => endMs > file.startMs && startMs < (failure.atMs ?? file.endMs));
}

/** `summary` is null if vitest exited without writing one. */
export function judge(summary: TestSummary | null, info: RunInfo): Verdict {
  const { name, succeeded, byName, isRequested = false, seconds, stalls } = info;
  const { passed, files, ...all } = summary ?? NO_SUMMARY;
  // Vitest reports tests that a name pattern excludes as skipped. They were not requested, so they are not counted.
  const skipped = all.skipped.filter(({ reason }) => !byName || reason !== null);
  const failures: Failure[] = [];
  const inconclusive: Inconclusive[] = [];
  for (const failure of all.failures) {
    const stall = stallBefore(failure, files, stalls);
    if (stall === undefined) failures.push(failure);
    else inconclusive.push({ failure, stall });
  }
  // Vitest can fail without a failed test, for example if a file pattern matches nothing. That counts as one failure.
  const isUnexplained = all.failures.length === 0 && (!succeeded || passed + skipped.length === 0);
  if (isRequested && !isUnexplained && passed + all.failures.length === 0) failures.push(ALL_SKIPPED);
  const failed = isUnexplained ? 1 : failures.length;
  const outcome = { name, passed, failed, skipped: skipped.length + inconclusive.length, seconds };
  return { outcome, failures, inconclusive, skipped, files };
}
