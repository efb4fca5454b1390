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
export const EXCLUDED_TESTS: Readonly<Record<string, readonly Exclusion[]>> = {
  Python: [
    "test_work_that_stops_at_a_late_loss_is_no_overrun",
    "test_a_loss_among_many_threads_names_the_interpreter_lock",
    "test_neither_a_later_stall_nor_many_threads_conceal_a_long_pause",
  ].map((test) => ({
    name: `test_checks.CheckTest.${test}`,
    reason: "Corrected result: try_run fails if a check has reported the loss to its function.",
  })),
  Vitest: [
    {
      name: "a mutex that is drained > succeeds if a saved signal is read",
      reason: "Corrected result: a mutex fails if its function finds a saved signal aborted.",
    },
  ],
};
