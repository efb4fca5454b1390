/**
 * Derives from a job's schedule and its record what a caller does next. A plan is only advice, because the claim
 * decides who runs. The record has only a hash of the schedule, so a job that no pod asks for owes nothing.
 */
import { MAX_JOB_CLOCK_LEAD_MS } from "../../base/limits.ts";
import { awaitsAttempt } from "../../core/job-records/attempts.ts";
import { isRunning, type JobRecord } from "../../core/job-records/table.ts";
import type { Calendar } from "./calendar.ts";

/** The wait while a run is in progress or about to start. */
const BUSY_WAIT_MS = 1_000;
/** Bounds the effect of a step of the wall clock, and of a record that arrives late. */
const MAX_WAIT_MS = 60_000;
/** Each failure adds one step to the pause, which must stay below JOB_ATTEMPT_TIMEOUT_MS. */
const PAUSE_STEP_MS = 25_000;
const MAX_PAUSE_MS = 80_000;

/** The caller returns this with its next question, so that a record that is lost meanwhile repeats no run. */
export interface Cursor {
  /** The time of the caller's first question, or of its last one in a pod that may not work. */
  readonly since: number;
  /** The latest occurrence that the caller has seen in the record or has given up, or 0. */
  readonly seen: number;
}

export interface Plan {
  readonly cursor: Cursor;
  /** The run to request now. */
  readonly run?: { readonly dueAt: number; readonly attemptsLeft: number };
  /** An occurrence that will not run, because it is too late or `run` replaces it. */
  readonly missedAt?: number;
  /** An occurrence that is waiting for a run in progress. */
  readonly blockedAt?: number;
  /** The time until the next question, counted from the end of `run`. */
  readonly waitMs: number;
}

export interface Question {
  readonly calendar: Calendar;
  readonly attempts: number;
  /** How long after its due time an occurrence may have its first attempt. */
  readonly maxDelayMs: number;
  readonly cursor: Cursor | null;
}

export interface PodFacts {
  readonly now: number;
  readonly mayWork: boolean;
  /** Without a Raft leader, the record may be missing or out of date. */
  readonly hasLeader: boolean;
}

export function planOf(question: Question, record: JobRecord | undefined, pod: PodFacts): Plan {
  const { calendar, attempts, maxDelayMs } = question;
  const { now, mayWork } = pod;
  const cursor = cursorOf(question.cursor, record, pod);
  if (!pod.hasLeader) return { cursor, waitMs: BUSY_WAIT_MS };

  const first = calendar.next(settledUntil(calendar, cursor, record));
  if (isRunning(record?.state)) return { cursor, ...(first <= now && { blockedAt: first }), waitMs: BUSY_WAIT_MS };

  if (first <= now) {
    const dueAt = latestOccurrence(calendar, first, now);
    if (now - dueAt > maxDelayMs) return { cursor: { ...cursor, seen: dueAt }, missedAt: dueAt, waitMs: 0 };
    if (!mayWork) return { cursor, waitMs: BUSY_WAIT_MS };
    // The occurrences that fall due during a run merge into the next one. TenureJobStuck reports a run that hangs.
    const idleAt = calendar.next(Math.max(first - 1, record ? record.startedAt + (record.durationMs ?? 0) : 0));
    const run = { dueAt, attemptsLeft: attempts - 1 };
    return { cursor, run, ...(idleAt < dueAt && { missedAt: idleAt }), waitMs: BUSY_WAIT_MS };
  }

  return planBefore(first, { ...question, cursor }, record, pod);
}

/** Until the next occurrence, only another attempt of the latest one can start. */
function planBefore(
  first: number,
  { calendar, attempts, cursor }: Question & { readonly cursor: Cursor },
  record: JobRecord | undefined,
  { now, mayWork }: PodFacts,
): Plan {
  if (record?.dueAt !== cursor.seen || !isOnSchedule(calendar, record) || !mayFollow(record, attempts)) {
    // A pod that has just joined knows the leader before it has the records.
    const limitMs = record === undefined && mayWork ? Math.max(BUSY_WAIT_MS, now - cursor.since) : Infinity;
    return { cursor, waitMs: Math.min(first - now, limitMs, MAX_WAIT_MS) };
  }

  const { startedAt, durationMs = 0, attemptsLeft = 1, state } = record;
  const pauseMs = state === "failed" ? Math.min((attempts - attemptsLeft) * PAUSE_STEP_MS, MAX_PAUSE_MS) : 0;
  if (!mayWork || now < startedAt + durationMs + pauseMs) return { cursor, waitMs: BUSY_WAIT_MS };
  return { cursor, run: { dueAt: cursor.seen, attemptsLeft: attemptsLeft - 1 }, waitMs: BUSY_WAIT_MS };
}

/** A canary's schedule starts with its promotion. Times from a clock that was far ahead are dropped. */
function cursorOf(asked: Cursor | null, record: JobRecord | undefined, { now, mayWork }: PodFacts): Cursor {
  const last = record?.occurrences.findLast(([dueAt]) => dueAt <= now)?.[0] ?? 0;
  const { since = now, seen = 0 } = asked ?? {};
  return {
    since: mayWork ? Math.min(since, now) : now,
    seen: Math.max(seen > now + MAX_JOB_CLOCK_LEAD_MS ? 0 : seen, last),
  };
}

/** The job owes nothing up to this time. Only an unchanged schedule owes a run from before the caller's start. */
function settledUntil(calendar: Calendar, { since, seen }: Cursor, record: JobRecord | undefined): number {
  if (record?.schedule?.[0] !== calendar.id || seen === 0) return Math.max(seen, since);
  // A run by hand, or under another scheduler, has made up for whatever was due before it.
  return isOnSchedule(calendar, record) ? seen : Math.max(seen, Math.min(record.startedAt, since));
}

function isOnSchedule(calendar: Calendar, { dueAt }: JobRecord): boolean {
  return dueAt !== null && calendar.next(dueAt - 1) === dueAt;
}

/** A caller does not continue a count that is higher than its own. A withdrawn attempt has no duration. */
function mayFollow(record: JobRecord, attempts: number): boolean {
  const { attemptsLeft = 0, state, durationMs } = record;
  const isWithdrawn = state === "failed" && durationMs === undefined;
  return awaitsAttempt(record) && attemptsLeft - Number(isWithdrawn) < attempts;
}

/** Bisects, because a frequent job can have missed thousands of occurrences. */
function latestOccurrence(calendar: Calendar, first: number, now: number): number {
  let [found, limit] = [first, now];
  while (calendar.next(found) <= now) {
    const middle = Math.floor((found + limit) / 2);
    const next = calendar.next(middle);
    if (next <= now) found = next;
    else limit = middle;
  }
  return found;
}
