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
  JUnit: [
    {
      name: "eachOccurrenceRunsOnceAcrossADaylightSavingChange(String, OffsetDateTime, String)[6]",
      reason: "Corrected result: a daily job runs once, although the clocks repeat its time.",
    },
  ],
  Python: [
    {
      name: "test_checks.CheckTest.test_every_check_follows_the_maximum_hold_time",
      reason: "Corrected result: a mutex whose block was cut short raises an error.",
    },
    {
      name: "test_schedulers.APSchedulerTest.test_two_pods_run_each_occurrence_once_when_the_clocks_change",
      reason: "Corrected result: a daily job runs once, although the clocks repeat its time.",
    },
  ],
  Vitest: [
    {
      name: "measures the lease only with a renewal after the first grant has expired",
      reason: "Uses internals: Grant, which now compares the stop time only with the announced lease.",
    },
  ],
};
