/** One pod whose clock is far ahead must not block a job until the other clocks have caught up (J6). */
import { MAX_JOB_CLOCK_ERROR_MS, MAX_JOB_CLOCK_LEAD_MS, MAX_JOB_OCCURRENCES } from "../../base/limits.ts";
import type { History } from "./history.ts";
import type { JobClaim } from "./operation.ts";
import type { JobRecord } from "./table.ts";

/** Whether the claim is dated so far ahead that its scheduler's clock or its due time is probably wrong. */
export function isAhead({ startedAt, dueAt }: JobClaim, groupMs: number): boolean {
  return Math.max(startedAt, dueAt ?? 0) > groupMs + MAX_JOB_CLOCK_LEAD_MS;
}

/** Whatever is dated later is far ahead of both the claim's clock and the group's. */
export function horizonOf({ startedAt }: JobClaim, groupMs: number): number {
  return Math.max(startedAt, groupMs) + MAX_JOB_CLOCK_LEAD_MS;
}

/** Whether the claim has to respect the record's last run. */
export function isCredible({ startedAt }: JobRecord, jobClaim: JobClaim, groupMs: number): boolean {
  return startedAt <= Math.min(horizonOf(jobClaim, groupMs), jobClaim.calledAt + MAX_JOB_CLOCK_ERROR_MS);
}

/** The same rule for occurrences. Those that a correct clock has claimed in advance stay while there is room. */
export function credibleHistory(record: JobRecord, jobClaim: JobClaim, groupMs: number): History {
  const { occurrences, floor } = record;
  const { calledAt, dueAt } = jobClaim;
  const near = horizonOf(jobClaim, groupMs);
  const far = Math.max(calledAt, dueAt ?? 0) + MAX_JOB_CLOCK_ERROR_MS;
  const isInTheWay = occurrences.length === MAX_JOB_OCCURRENCES || Math.max(floor ?? 0, record.startedAt) > near;
  const horizon = dueAt !== null && dueAt <= near && isInTheWay ? Math.min(near, far) : far;
  // The floor may also have covered occurrences that started on time, so it is lowered only as far as necessary.
  const lowered = dueAt === null || dueAt === 0 ? null : dueAt - 1;
  return {
    occurrences: occurrences.filter((each) => each.dueAt <= horizon),
    floor: (floor ?? 0) <= horizon ? floor : lowered,
  };
}
