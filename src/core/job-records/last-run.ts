/** The state of a job's last run, and who has started it (docs/internals/jobs.md#states). Neither is stored. */
import { awaitsAttempt } from "./attempts.ts";
import { isRunning, type JobRecord } from "./table.ts";

/** Whether the last run is running or waiting. */
export function isBusy(record: JobRecord): boolean {
  return isRunning(record.state) || awaitsAttempt(record);
}

/** A withdrawn attempt is stored as a failure without a duration (J15). */
export function isWithdrawn({ state, durationMs, attemptsLeft = 0 }: JobRecord): boolean {
  return state === "failed" && durationMs === undefined && attemptsLeft > 0;
}

/** Whether the last run is an attempt of an operator's latest request. */
export function isRequested({ request, dueAt, run }: JobRecord): boolean {
  return request !== undefined && request.dueAt === dueAt && request.afterRun !== run;
}

/**
 * The occurrences that fell due up to this time merge into the next run (J16). Only the schedule's own run excuses any,
 * because one by hand may be for another date, and not if it has failed or been interrupted.
 */
export function excusedUntil(record: JobRecord): number {
  const { attemptsLeft, state, startedAt, durationMs } = record;
  if (state === "failed" || state === "interrupted") return 0;
  return attemptsLeft === undefined || durationMs === undefined || isRequested(record) ? 0 : startedAt + durationMs;
}
