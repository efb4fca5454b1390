/** The runs of scheduled jobs over several days, and the value of `tenure_jobs_stuck` that results. */
import { present } from "../../src/base/assert.ts";
import { afterClaim } from "../../src/core/job-records/claim.ts";
import type { JobRecord } from "../../src/core/job-records/table.ts";
import { StuckJobs } from "../../src/features/jobs/stuck-jobs.ts";

export const MINUTE_MS = 60_000;
export const DAY = 1_440;

/** Times are in minutes. A number is a run that starts at its due time. */
export type Run = number | { readonly at: number; readonly due: number | null; readonly period?: number };

/** The last run of each history may take an hour without keeping another from starting. */
export const HEALTHY_JOBS: Readonly<Record<string, readonly Run[]>> = {
  "a job's first run": [0],
  "a job at 09:00 and 09:05, on its first day": [540, 545],
  "a job at 09:00 and 09:05, after a week": [0, 1, 2, 3, 4, 5, 6].flatMap((day) => [day * DAY + 540, day * DAY + 545]),
  "a daily job whose line is also run by hand": [0, DAY, 2 * DAY, 2 * DAY + 3, 2 * DAY + 6],
  "a new job that is tried by hand": [0, 2, 5],
  "a run by hand after a frequent job's last run of the day": [0, 5, 10, { at: 12, due: null }],
  "a run by hand for a missed day": [0, 2 * DAY, 3 * DAY, { at: 3 * DAY + 600, due: DAY }],
  "a frequent job that has become a daily one": [0, 1, 2, 3, 600],
  "a daily job with a shorter period": [0, DAY].map((at) => ({ at, due: at, period: 40 })),
  "the last of a day's eight runs, with a period": [0, 1, 2, 3, 4, 5, 6, 7].map((n) => ({
    at: 40 * n,
    due: 40 * n,
    period: 40,
  })),
};

/** The last run is in progress. */
export function recordOfRuns(runs: readonly Run[]): JobRecord {
  let record: JobRecord | undefined;
  for (const [run, each] of runs.entries()) {
    const { at, due, period }: Exclude<Run, number> = typeof each === "number" ? { at: each, due: each } : each;
    const calledAt = at * MINUTE_MS;
    const times = {
      calledAt,
      startedAt: calledAt,
      keepMs: 0,
      dueAt: due === null ? null : due * MINUTE_MS,
      ...(period !== undefined && { periodMs: period * MINUTE_MS }),
    };
    record = afterClaim(record, { kind: "claim", name: "report", run, ...times }, "app-0", calledAt);
  }
  return present(record, "a history has a run");
}

/** The metric when the last run has lasted for this long, and no pod has called the job again. */
export function stuckJobsAfter(runs: readonly Run[], minutes: number): number {
  const record = recordOfRuns(runs);
  return Number(new StuckJobs().isStuck(record, undefined, record.startedAt + minutes * MINUTE_MS));
}
