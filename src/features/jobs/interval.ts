/**
 * Estimates a job's interval from the due times in its record, because cron does not pass its schedule. The gaps
 * between them differ if the schedule is irregular, or if a run was missed or started by hand.
 */
import type { JobRecord } from "../../core/job-records/table.ts";

/** After a longer gap, nothing shows that the schedule of the earlier runs still applies. */
const MAX_SHORT_GAP_MS = 3_600_000;

/** How soon the next run may follow the last one, or null after the first run. */
export function shortestIntervalMs(record: JobRecord): number | null {
  const gaps = gapsOf(record);
  const last = gaps.at(-1) ?? null;
  // The earlier gaps may belong to a schedule that has been replaced.
  if (last === null || last > MAX_SHORT_GAP_MS || last === gaps.at(-2)) return last;

  const recurring = recurringIn(gaps);
  return recurring.length === 0 ? last : Math.min(...recurring);
}

/** How late the next run may follow the last one, or null if nothing shows that the job has a schedule. */
export function longestIntervalMs(record: JobRecord): number | null {
  const gaps = gapsOf(record);
  return recurringIn(gaps).length === 0 ? null : Math.max(...gaps);
}

export function periodOfLastRun({ period, dueAt }: JobRecord): number | null {
  return period?.dueAt === dueAt ? period.lengthMs : null;
}

function gapsOf({ occurrences }: JobRecord): readonly number[] {
  return occurrences.slice(1).map(({ dueAt }, at) => dueAt - (occurrences[at]?.dueAt ?? dueAt));
}

/** A schedule repeats its gaps, whereas runs by hand rarely do. */
function recurringIn(gaps: readonly number[]): readonly number[] {
  return gaps.filter((gap, at) => gaps.indexOf(gap) < at);
}
