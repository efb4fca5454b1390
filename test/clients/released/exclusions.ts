/** The tests of the last release's clients that the current libraries need not pass. */

export interface Exclusion {
  /** The path of a file, which is not run, or the name of a test, which is expected to fail. */
  readonly name: string;
  readonly reason: `${"Uses internals" | "Corrected result" | "Counts exports"}: ${string}`;
}

export const EXCLUDED_FILES: readonly Exclusion[] = [
  {
    name: "clients/go/hold_test.go",
    reason: "Uses internals: builds a hold on an internal backend.",
  },
  {
    name: "clients/go/job_wait_test.go",
    reason: "Uses internals: submit and awaitJob.",
  },
  {
    name: "clients/go/gocron/scheduler_test.go",
    reason: "Uses internals: schedulerLocker and lockName.",
  },
];

/** Keyed by the name of the runner. */
export const EXCLUDED_TESTS: Readonly<Record<string, readonly Exclusion[]>> = {};
