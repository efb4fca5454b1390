/** What a scrape reports of the job records, and which jobs get the limited number of series. */
import { MAX_JOB_CLOCK_LEAD_MS, MAX_JOB_KEEP_MS, MAX_METRIC_JOBS } from "../../base/limits.ts";
import { pendingDueAt } from "../../core/job-records/next-due.ts";
import { withResult } from "../../core/job-records/results.ts";
import { isPaused } from "../../core/job-records/steering.ts";
import type { JobRecord } from "../../core/job-records/table.ts";
import type { JobSample } from "./api.ts";
import { ATTENTION_MS, attentionOf, type CalendarLookup, isOverdue, mayBeOverdue } from "./attention.ts";
import { countJobs } from "./listing.ts";

/** A job that has been overdue for this long has probably been removed. */
const REMOVED_MS = 86_400_000;

/** @param isSettled whether this pod can judge that a run is overdue */
export function sampleOf(
  records: readonly JobRecord[],
  calendarIn: CalendarLookup,
  isSettled: boolean,
  now: number,
): Omit<JobSample, "stuckJobs" | "isRepaired"> {
  const started = records.filter(({ run }) => run !== null);
  const lastStarts = labeledJobs(started, now);
  const lastSuccesses = lastStarts.flatMap((record) => {
    const endedAt = withResult(record).succeeded?.endedAt;
    return endedAt === undefined ? [] : [{ name: record.name, endedAt }];
  });

  const missedAt = records.map(({ missed }) => missed?.foundAt ?? 0);
  const lastMissAt = Math.max(0, ...missedAt.filter((at) => at <= now + MAX_JOB_CLOCK_LEAD_MS));

  const failedJobs = failedJobsOf(records, calendarIn, isSettled, now);
  return { jobs: countJobs(records), jobRecords: records.length, lastStarts, lastSuccesses, lastMissAt, failedJobs };
}

/** An overdue job displaces no failure, except that of a removed job. */
function failedJobsOf(
  records: readonly JobRecord[],
  calendarIn: CalendarLookup,
  isSettled: boolean,
  now: number,
): JobSample["failedJobs"] {
  const { failing = [], others = [] } = Object.groupBy(records, (record) =>
    attentionOf(record, now, calendarIn) === null ? "others" : "failing",
  );
  const overdue = isSettled ? overdueJobs(others, calendarIn, now) : [];

  const isRemoved = (record: JobRecord): number => Number(idleMsOf(record, now) > REMOVED_MS);
  return [...labeledJobs(failing, now), ...overdue]
    .toSorted((a, b) => isRemoved(a) - isRemoved(b))
    .slice(0, MAX_METRIC_JOBS)
    .map((record) => ({ name: record.name, outcome: attentionOf(record, now, calendarIn) ?? "overdue" }));
}

/** A calendar is slow, so this evaluates only those of the jobs that would get a series. */
function overdueJobs(records: readonly JobRecord[], calendarIn: CalendarLookup, now: number): readonly JobRecord[] {
  const candidates = records.filter((record) => mayBeOverdue(record, now));
  return labeledJobs(candidates, now).filter((record) => {
    const calendar = calendarIn(record);
    return calendar !== null && isOverdue(record, calendar, now);
  });
}

/**
 * Selects the jobs that have a series of their own. Overdue jobs come last, and removed ones after those. Generated
 * names tend to be long, and a choice by time would replace the series at every scrape, so short names come first.
 */
function labeledJobs(records: readonly JobRecord[], now: number): readonly JobRecord[] {
  const ranked = records.map((record) => {
    const idleMs = idleMsOf(record, now);
    return { record, name: record.name, rank: Number(idleMs > ATTENTION_MS) + Number(idleMs > REMOVED_MS) };
  });
  return ranked
    .toSorted((a, b) => a.rank - b.rank || a.name.length - b.name.length || (a.name < b.name ? -1 : 1))
    .slice(0, MAX_METRIC_JOBS)
    .map(({ record }) => record);
}

/** How long ago the job should have started again. */
function idleMsOf(record: JobRecord, now: number): number {
  if (isPaused(record)) return 0;
  return now - (pendingDueAt(record) ?? record.startedAt + MAX_JOB_KEEP_MS);
}
