/** Lets a caller's period change, although rounding can then give a due time that has already run (J12). */
import type { JobClaim } from "./operation.ts";
import type { JobRecord } from "./table.ts";
import { horizonOf } from "./wrong-clocks.ts";

/** Whether the latest occurrence falls into the claim's period, but belongs to another schedule. */
export function followsShorterPeriod({ period }: JobRecord, jobClaim: JobClaim, latest: number): boolean {
  const { periodMs, dueAt, calledAt } = jobClaim;
  if (periodMs === undefined || dueAt === null) return false;
  // The claim's own schedule has no occurrence inside its period.
  if (latest !== dueAt) return latest > dueAt && latest < dueAt + periodMs;
  // Both periods began together. While the shorter one lasts, old and new pods are calling for the same run.
  return period?.dueAt === dueAt && calledAt >= dueAt + period.lengthMs;
}

/**
 * Returns the record's `period` after the claim, or null if the claim does not change it. A shorter period does not
 * replace one that is still in progress, so two schedules can alternate during a rolling update.
 */
export function periodOf(
  record: JobRecord | undefined,
  jobClaim: JobClaim,
  groupMs: number,
): NonNullable<JobRecord["period"]> | null {
  const { periodMs, dueAt } = jobClaim;
  if (periodMs === undefined || dueAt === null) return null;
  const { lengthMs: knownMs = 0, dueAt: knownAt = 0 } = record?.period ?? {};
  const isLater = periodMs === knownMs ? dueAt > knownAt : periodMs > knownMs || dueAt >= knownAt + knownMs;
  const isWrong = knownAt > Math.max(dueAt, horizonOf(jobClaim, groupMs));
  return isLater || isWrong ? { lengthMs: periodMs, dueAt } : null;
}
