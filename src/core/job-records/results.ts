/** A claim overwrites the last run, so its result is first stored in `succeeded` or `failedDue`, for the alert. */
import { awaitsAttempt } from "./attempts.ts";
import { occurrenceAt } from "./history.ts";
import type { JobClaim } from "./operation.ts";
import { type JobRecord, type ScheduleMemory, storableSum } from "./table.ts";

/** How long the failure of a job without a schedule needs attention, because nothing says that it will run again. */
export const UNSCHEDULED_FAILURE_MS = 25 * 3_600_000;

export function beforeClaim(record: JobRecord, { dueAt, startedAt }: JobClaim): JobRecord {
  const { failedDue: _, ...withoutFailure } = record;
  const hasLapsed = startedAt > record.startedAt + (record.durationMs ?? 0) + UNSCHEDULED_FAILURE_MS;
  if (hasLapsed && record.nextDue === undefined) return record.failedDue === undefined ? record : withoutFailure;
  return withStoredResult(record, dueAt === null || dueAt !== record.dueAt);
}

/** There can be thousands of jobs without a schedule, so each of those stores only a failure, until a run has none. */
export function withStoredResult(record: JobRecord, isSuperseded = false): JobRecord {
  const result = withResult(record, isSuperseded);
  if (record.nextDue !== undefined) return result;

  const { succeeded, failedDue, ...rest } = result;
  // Some schedulers never report an outcome, and their alert must end too.
  const isOpen = failedDue !== undefined && failedDue > (succeeded?.dueAt ?? -1) && record.state !== undefined;
  if (!isOpen) return record.failedDue === undefined ? record : rest;
  return isSuperseded && failedDue !== record.failedDue ? { ...rest, failedDue } : record;
}

/** @param isSuperseded another occurrence is about to start, which ends the attempts of this one */
export function withResult(record: JobRecord, isSuperseded = false): JobRecord {
  const { state, startedAt, durationMs = 0, failedDue = -1 } = record;
  const dueAt = record.dueAt ?? startedAt;
  if (state === "succeeded") {
    const succeeded = latestSuccess(record.succeeded, { dueAt, endedAt: storableSum(startedAt, durationMs) });
    const repaired = withoutUndatedFailure(record);
    return succeeded === record.succeeded ? repaired : { ...repaired, ...(succeeded && { succeeded }) };
  }
  const hasFailed = (state === "failed" || state === "interrupted") && (isSuperseded || !awaitsAttempt(record));
  return hasFailed && dueAt > failedDue ? { ...record, failedDue: dueAt } : record;
}

/** Any later success ends a failure without a due time. That failure may have hidden one of a listed occurrence. */
function withoutUndatedFailure(record: JobRecord): JobRecord {
  const { failedDue, ...rest } = record;
  if (failedDue === undefined || failedDue <= (record.floor ?? -1)) return record;
  if (occurrenceAt(record, failedDue) !== undefined) return record;

  const latest = record.occurrences.findLast(
    ({ state }) => state === "succeeded" || state === "failed" || state === "interrupted",
  );
  return latest === undefined || latest.state === "succeeded" ? rest : { ...rest, failedDue: latest.dueAt };
}

type Success = ScheduleMemory["succeeded"];

export function latestSuccess(one: Success, other: Success): Success {
  if (one === undefined || other === undefined) return one ?? other;
  if (other.dueAt <= one.dueAt && other.endedAt <= one.endedAt) return one;
  return { dueAt: Math.max(one.dueAt, other.dueAt), endedAt: Math.max(one.endedAt, other.endedAt) };
}
