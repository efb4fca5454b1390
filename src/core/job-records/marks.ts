/** What a schedule owes, has missed, or may have started in a lost group (J16, J19). */
import { MAX_JOB_CLOCK_LEAD_MS, MAX_JOB_KEEP_MS } from "../../base/limits.ts";
import { withState } from "./outcome.ts";
import { isRequested, withoutOpenRequest } from "./steering.ts";
import { credibleMemory, isForgotten, isRunning, type JobRecord, type MemoryValues } from "./table.ts";

/** A mark expires even if the job keeps running, as it does under another scheduler. */
export function hasMark({ schedule }: JobRecord, wallMs: number): boolean {
  return schedule !== undefined && wallMs < schedule[1] + MAX_JOB_KEEP_MS;
}

/** @param newer the record that has the later run */
export function mergeMarks(current: JobRecord, other: JobRecord, newer: JobRecord, wallMs: number): MemoryValues {
  const ours = credibleMemory(current, wallMs + MAX_JOB_CLOCK_LEAD_MS);
  const theirs = credibleMemory(other, wallMs + MAX_JOB_CLOCK_LEAD_MS);
  const hasMissed = theirs.missed !== undefined && isNewMiss(current, theirs.missed, wallMs);
  const isReplaced = isForgotten(other) && (hasMissed || isOutdated(current, other, wallMs));
  return {
    schedule: (isReplaced ? other.schedule : undefined) ?? newer.schedule ?? current.schedule ?? other.schedule,
    missed: hasMissed ? other.missed : current.missed,
    doubtUntil: (theirs.doubtUntil ?? 0) > (ours.doubtUntil ?? 0) ? other.doubtUntil : current.doubtUntil,
  };
}

/**
 * A pod that lacks the record must not move a current mark past an occurrence that is owed. It may bring back a mark
 * that a wrong clock has put too far ahead, but not into the past (J6).
 */
function isOutdated(current: JobRecord, { schedule }: JobRecord, wallMs: number): boolean {
  if (schedule === undefined) return false;
  if (!hasMark(current, wallMs) || current.schedule?.[0] !== schedule[0]) return true;
  return schedule[1] < current.schedule[1] && schedule[1] > wallMs;
}

/** The pod that has found a miss may have an outdated record, so the leader's own decides. */
function isNewMiss(
  record: JobRecord,
  [firstAt, lastAt]: readonly [number, number, ...number[]],
  wallMs: number,
): boolean {
  const horizon = wallMs + MAX_JOB_CLOCK_LEAD_MS;
  const [, reportedAt = 0] = credibleMemory(record, horizon).missed ?? [];
  const floor = record.floor ?? 0;
  if (lastAt <= reportedAt || (floor >= firstAt && floor <= horizon)) return false;

  // A schedule's own run advances the mark. Otherwise a start between the two times is a run by hand.
  const hasAdvanced = (record.schedule?.[1] ?? Infinity) > firstAt;
  const contradicts = (dueAt: number): boolean =>
    hasAdvanced ? dueAt >= firstAt && dueAt <= lastAt : dueAt === firstAt || dueAt === lastAt;
  return !record.occurrences.some(([dueAt]) => contradicts(dueAt));
}

/**
 * The miss of a pod with an outdated record can begin with occurrences that have started. Its caller has given the
 * others up, so they would go unreported if the leader refused all of it.
 */
export function withOwedMiss(report: JobRecord, current: JobRecord | undefined, wallMs: number): JobRecord {
  if (report.missed === undefined || current?.schedule === undefined || !isForgotten(report)) return report;
  const [firstAt, lastAt, foundAt] = report.missed;
  const [id, markedAt] = current.schedule;

  // The occurrences that fall due during the schedule's own run merge into the next one, unless that run crashes.
  const { state, startedAt, durationMs } = current;
  const isMerged =
    isRunning(state) || (durationMs !== undefined && !isRequested(current) && startedAt + durationMs >= markedAt);
  const isPartlyOwed = id === report.schedule?.[0] && firstAt < markedAt && markedAt <= lastAt && !isMerged;
  if (!isPartlyOwed || isNewMiss(current, report.missed, wallMs)) return report;
  return { ...report, missed: [markedAt, lastAt, foundAt] };
}

/** Whether a lost group may have started the first of the occurrences that the record has as missed. */
export function isMissInDoubt({ missed, doubtUntil = -1 }: JobRecord): boolean {
  // A miss that the lost group itself has found is certain.
  return missed !== undefined && missed[0] <= doubtUntil && missed[2] >= doubtUntil;
}

/**
 * Returns a record that may lack the last claims of a lost group, for the next group.
 *
 * @param untilMs the time after which the lost group could start no run
 */
export function inDoubt(record: JobRecord, untilMs: number): JobRecord {
  return { ...withoutWithdrawal(withoutOpenRequest(record)), doubtUntil: untilMs };
}

/** Counts a withdrawn attempt as started, because a lost group may have accepted its claim again. */
export function withoutWithdrawal(record: JobRecord): JobRecord {
  const { run, state, durationMs, attemptsLeft = 0 } = record;
  if (run === null || state !== "failed" || durationMs !== undefined || attemptsLeft === 0) return record;
  return { ...withState(record, run, "running"), attemptsLeft: attemptsLeft - 1 };
}
