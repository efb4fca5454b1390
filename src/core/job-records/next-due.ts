/** What the next due time of a record shows about the job's schedule (J16). */
import { MAX_JOB_KEEP_MS } from "../../base/limits.ts";
import { isPaused } from "./steering.ts";
import type { JobRecord } from "./table.ts";

/** The next due time expires even if the job keeps running, as it does under another scheduler. */
export function hasNextDue({ nextDue }: JobRecord, wallMs: number): boolean {
  return nextDue !== undefined && wallMs < nextDue.at + MAX_JOB_KEEP_MS;
}

/** Whether the schedule still counts. A pause outlasts the next due time. */
export function hasActiveSchedule(record: JobRecord, wallMs: number): boolean {
  return hasNextDue(record, wallMs) || isPaused(record);
}

/** Whether a pod has ever followed a schedule of the job, even if that has expired since. */
export function hasStoredSchedule(record: JobRecord | undefined): boolean {
  return record?.nextDue !== undefined;
}

/** Whether the last run was for a time that the schedule has passed. Any other run comes from another scheduler. */
export function isRunOfSchedule({ dueAt, nextDue }: JobRecord): boolean {
  return (dueAt ?? 0) < (nextDue?.at ?? 0);
}

/** Returns the next due time, unless a run has started after it. Such a run is late, or from another scheduler. */
export function pendingDueAt({ nextDue, startedAt }: JobRecord): number | null {
  return nextDue !== undefined && nextDue.at > startedAt ? nextDue.at : null;
}
