/** Why a job needs attention according to its record, and for how long. `tenure_job_failed` shows the result. */
import { awaitsAttempt } from "../../core/job-records/attempts.ts";
import { hasNextDue } from "../../core/job-records/next-due.ts";
import { isBlank, type JobRecord } from "../../core/job-records/table.ts";
import type { JobFailure } from "./api.ts";
import { type Calendar, MAX_WAIT_MS } from "./schedule/plan.ts";
import { isExtraDue } from "./schedule/due.ts";
import { failureOf, missesOf, statusOf } from "./status.ts";

/** Long enough for a notification, and for a flaky job to raise one alert instead of many. */
export const ATTENTION_MS = 3_600_000;
/** The due time of an extra run is rounded down, and so precedes its request by up to this time. */
const EXTRA_DUE_LEAD_MS = 2_000;

/** Evaluates the definition in a record. Returns undefined if it cannot, and null if it cannot yet. */
export type CalendarLookup = (record: JobRecord) => Calendar | undefined | null;

export function attentionOf(record: JobRecord, now: number, calendarIn?: CalendarLookup): JobFailure | null {
  return failureOf(record, now) ?? overtakenFailureOf(record, now, calendarIn);
}

/** A failure or a miss outlasts the next success by an hour, unless it is repeated or leaves the history. */
function overtakenFailureOf(record: JobRecord, now: number, calendarIn?: CalendarLookup): JobFailure | null {
  if (hasOvertakenMiss(record, now, calendarIn)) return "missed";

  const { occurrences } = record;
  const ended = awaitsAttempt(record) ? occurrences.filter(({ run }) => run !== record.run) : occurrences;
  for (const { dueAt, state } of ended.toReversed())
    if ((state === "failed" || state === "interrupted") && isOpen(record, dueAt, 0, now)) return state;
  return null;
}

function hasOvertakenMiss(record: JobRecord, now: number, calendarIn?: CalendarLookup): boolean {
  if (record.missed === undefined) return false;
  const { firstAt, lastAt, foundAt } = record.missed;
  const successes = successesOf(record);
  const outageAfter = successes.findLast(({ dueAt }) => dueAt < firstAt)?.dueAt ?? -1;
  const endedAt = record.startedAt + (record.durationMs ?? 0);
  // In a backfill that begins with the latest date, that rerun is the next success of the others.
  const isBackfilling = successes.at(-1)?.dueAt === lastAt && (record.dueAt ?? Infinity) <= lastAt;
  const sinceAt = isBackfilling ? Math.max(foundAt, endedAt) : foundAt;
  const isOpenMiss = (dueAt: number): boolean =>
    dueAt > (record.floor ?? -1) &&
    !hasSucceeded(record, dueAt) &&
    isOpen(record, dueAt, dueAt > outageAfter ? sinceAt : 0, now);
  if (isOpenMiss(firstAt) || isOpenMiss(lastAt)) return true;

  // A backfill can leave out other dates, which only a calendar knows. Evaluating one is slow.
  const isBackfilled = hasSucceeded(record, lastAt) && now < endedAt + ATTENTION_MS;
  const calendar = isBackfilled ? calendarIn?.(record) : undefined;
  if (calendar === undefined || calendar === null) return false;
  return [...missesOf(record, calendar)].some(({ dueAt, lastDueAt }) => isOpenMiss(lastDueAt ?? dueAt));
}

/** Whether a later occurrence has succeeded, but either that or the problem's discovery is less than an hour old. */
function isOpen(record: JobRecord, dueAt: number, foundAt: number, now: number): boolean {
  const successes = successesOf(record);
  const next = successes.find((each) => each.dueAt > dueAt);
  if (next === undefined || isFollowedByExtraRun(record, dueAt)) return false;

  // Only the last run has its end in the record. A backfill or a repetition must not bring back an older date's alert.
  const isRepeated = record.request?.isForced === true && record.request.dueAt === next.dueAt;
  const isLatest = next.run === record.run && next === successes.at(-1) && !isRepeated;
  const succeededAt = isLatest ? record.startedAt + (record.durationMs ?? 0) : next.dueAt;
  return Math.abs(now - Math.max(succeededAt, foundAt)) < ATTENTION_MS;
}

function successesOf({ occurrences }: JobRecord): JobRecord["occurrences"] {
  return occurrences.filter(({ state }) => state === "succeeded");
}

/**
 * Whether an operator has made up for these occurrences, or has deleted the record. No rerun repairs a null.
 *
 * @param failedAt an extra run from before this time repairs nothing, even if the failed run was for an older date
 */
export function isRepaired(record: JobRecord, dueTimes: readonly number[] | null, failedAt: number): boolean {
  const isMadeUp = (dueAt: number): boolean =>
    hasSucceeded(record, dueAt) || isFollowedByExtraRun(record, Math.max(dueAt, failedAt - EXTRA_DUE_LEAD_MS));
  return isBlank(record) || dueTimes?.every(isMadeUp) === true;
}

/** For a job that ignores its date, a successful extra run is the rerun. Only a request can start such a run. */
function isFollowedByExtraRun(record: JobRecord, dueAt: number): boolean {
  if (record.request === undefined) return false;
  return successesOf(record).some((each) => each.dueAt > dueAt && isExtraDue(each.dueAt));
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
  // The pods learn of a resumption with their next poll.
  const isResuming = Math.abs(now - (record.pause?.changedAt ?? -Infinity)) < 2 * MAX_WAIT_MS;
  return state === "overdue" && owedAt + ATTENTION_MS < now && !isResuming;
}
