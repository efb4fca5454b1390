/** Why a job needs attention according to its record, and for how long. `tenure_job_failed` shows the result. */
import { awaitsAttempt } from "../../core/job-records/attempts.ts";
import { hasNextDue } from "../../core/job-records/next-due.ts";
import { isBlank, type JobRecord } from "../../core/job-records/table.ts";
import type { JobFailure } from "./api.ts";
import type { Calendar } from "./schedule/plan.ts";
import { isWholeMinute } from "./schedule/due.ts";
import { failureOf, statusOf } from "./status.ts";

/** Long enough for a notification, and for a flaky job to raise one alert instead of many. */
export const ATTENTION_MS = 3_600_000;

export function attentionOf(record: JobRecord, now: number): JobFailure | null {
  return failureOf(record, now) ?? overtakenFailureOf(record, now);
}

/** A failure or a miss outlasts the next success by an hour, unless it is repeated or leaves the history. */
function overtakenFailureOf(record: JobRecord, now: number): JobFailure | null {
  const { occurrences, floor } = record;
  const successes = occurrences.filter(({ state }) => state === "succeeded");
  const isOpen = (dueAt: number, endedAt: number): boolean => {
    const next = successes.find((each) => each.dueAt > dueAt);
    if (next === undefined || isFollowedByExtraRun(record, dueAt)) return false;
    // Only the last run has its end in the record. A backfill must not bring back the alert of an older date.
    const isLatest = next.run === record.run && next === successes.at(-1);
    const succeededAt = isLatest ? record.startedAt + (record.durationMs ?? 0) : next.dueAt;
    return Math.abs(now - Math.max(succeededAt, endedAt)) < ATTENTION_MS;
  };

  const { firstAt = -1, lastAt = -1, foundAt = 0 } = record.missed ?? {};
  const missed = [firstAt, lastAt].filter((dueAt) => dueAt > (floor ?? -1) && !hasSucceeded(record, dueAt));
  if (missed.some((dueAt) => isOpen(dueAt, foundAt))) return "missed";

  const ended = awaitsAttempt(record) ? occurrences.filter(({ run }) => run !== record.run) : occurrences;
  for (const { dueAt, state } of ended.toReversed())
    if ((state === "failed" || state === "interrupted") && isOpen(dueAt, 0)) return state;
  return null;
}

/** Whether an operator has made up for these occurrences, or has deleted the record. No rerun repairs a null. */
export function isRepaired(record: JobRecord, dueTimes: readonly number[] | null): boolean {
  const isMadeUp = (dueAt: number): boolean => hasSucceeded(record, dueAt) || isFollowedByExtraRun(record, dueAt);
  return isBlank(record) || dueTimes?.every(isMadeUp) === true;
}

/** For a job that ignores its date, a successful extra run is the rerun. */
function isFollowedByExtraRun(record: JobRecord, dueAt: number): boolean {
  const requestedAt = record.request?.dueAt ?? -1;
  return requestedAt > dueAt && !isWholeMinute(requestedAt) && hasSucceeded(record, requestedAt);
}

function hasSucceeded(record: JobRecord, dueAt: number): boolean {
  return record.occurrences.some((each) => each.dueAt === dueAt && each.state === "succeeded");
}

/** Needs no calendar, but the next due time can belong to the previous schedule. */
export function mayBeOverdue(record: JobRecord, now: number): boolean {
  return hasNextDue(record, now) && (record.nextDue?.at ?? now) + ATTENTION_MS < now;
}

/** Whether a run has been due for an hour, and no pod has started it or reported it as missed. */
export function isOverdue(record: JobRecord, calendar: Calendar | undefined, now: number): boolean {
  const { state, owedAt = now } = statusOf(record, false, calendar, now);
  return state === "overdue" && owedAt + ATTENTION_MS < now;
}
