/** Whether a job's schedule still counts (J16). */
import { MAX_JOB_KEEP_MS } from "../../base/limits.ts";
import { isPaused } from "./steering.ts";
import type { JobRecord } from "./table.ts";

/** The next due time expires even if the job keeps running, as it does under another scheduler. */
export function hasNextDue({ nextDue }: JobRecord, wallMs: number): boolean {
  return nextDue !== undefined && wallMs < nextDue.at + MAX_JOB_KEEP_MS;
}

/** A pause outlasts the next due time. */
export function isScheduled(record: JobRecord, wallMs: number): boolean {
  return hasNextDue(record, wallMs) || isPaused(record);
}
