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

const IGNORED_OPTION = "Corrected result: an option that the call would ignore is an error.";
const LAZY_RESULT = "Corrected result: a job that returns code which has not run is an error.";

/** Keyed by the name of the runner. */
export const EXCLUDED_TESTS: Readonly<Record<string, readonly Exclusion[]>> = {
  Go: [{ name: "TestJobOptionsOutsideAJobAreLoggedOnce", reason: IGNORED_OPTION }],
  JUnit: [{ name: "jobOptionsOutsideAJobAreReportedOnce()", reason: IGNORED_OPTION }],
  Python: [
    {
      name: "test_client.ThreadTest.test_a_decorator_that_reuses_its_due_time_is_logged",
      reason: "Corrected result: a call that would always be skipped is an error.",
    },
    { name: "test_client.ThreadTest.test_a_job_whose_code_never_runs_is_logged", reason: LAZY_RESULT },
    { name: "test_outcomes.OutcomeTest.test_results", reason: LAZY_RESULT },
  ],
  Vitest: [
    { name: "a job succeeds only if its work has run to completion", reason: LAZY_RESULT },
    { name: "a misspelled option > is logged once by the calls of 0.5.0, which still run", reason: IGNORED_OPTION },
  ],
};

/**
 * Parts of the titles of Vitest tests whose fake imitates an unsupported sidecar. These tests are skipped, because some
 * would fail only at their time limit.
 */
export const SKIPPED_TITLES: readonly string[] = [
  "over polling",
  "with the polling transport",
  "an old sidecar's semaphore",
  "keeps the interpreter lock past the deadline",
];
