/** The tests of released clients that the current libraries need not pass. */

export interface Exclusion {
  readonly versions: readonly string[];
  /** The path of a file, which is not run, or the name of a test, which is expected to fail. */
  readonly name: string;
  readonly reason: `${"Uses internals" | "Corrected result" | "Counts exports"}: ${string}`;
}

/** These apply to every release that has the file. */
export const EXCLUDED_FILES: readonly Omit<Exclusion, "versions">[] = [
  {
    name: "clients/go/hold_test.go",
    reason: "Uses internals: builds a hold on an internal backend.",
  },
  {
    name: "clients/go/gocron/scheduler_test.go",
    reason: "Uses internals: schedulerLocker and lockName.",
  },
];

const lateRenewal = (name: string): Exclusion => ({
  versions: ["0.8.0"],
  name,
  reason: "Corrected result: the warning advises a longer application timeout only if that timeout has ended the hold.",
});

/** Keyed by the name of the runner. */
export const EXCLUDED_TESTS: Readonly<Record<string, readonly Exclusion[]>> = {
  Go: [lateRenewal("TestTimeOfALossWithoutAResponse")],
  JUnit: [lateRenewal("aCheckEndsWithoutARenewalAndThePauseIsLoggedOnce()")],
  Vitest: [
    {
      versions: ["0.7.0"],
      name: "every exported error has the common base class",
      reason: "Counts exports: expects exactly four error classes, and the SQL fence adds two.",
    },
  ],
  Python: [
    {
      versions: ["0.6.0"],
      name: "test_client.ThreadTest.test_a_denied_lock_times_out_until_it_is_granted",
      reason:
        "Corrected result: the fake names the holder `other-pod`, as the tests of 0.7.0 expect, not `another-pod`.",
    },
    {
      versions: ["0.6.0"],
      name: "test_schedulers.APSchedulerTest.test_intervals_with_different_phases_agree",
      reason: "Corrected result: a run that is out of step with its scheduler's interval is manual, not an occurrence.",
    },
    {
      versions: ["0.8.0"],
      name: "test_outcomes.OutcomeTest.test_exits",
      reason: "Corrected result: a job that calls `sys.exit(0)` without a signal has succeeded, as it had in 0.7.0.",
    },
    lateRenewal("test_checks.CheckTest.test_neither_a_later_stall_nor_many_threads_conceal_a_long_pause"),
    lateRenewal("test_checks.CheckTest.test_work_that_stops_at_a_late_loss_is_no_overrun"),
  ],
};
