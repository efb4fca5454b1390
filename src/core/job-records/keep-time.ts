/** A run's keep time denies the later claims that name no occurrence (J3). */
import { MAX_RETAINED_KEEP_MS } from "../../base/limits.ts";
import type { Denial, JobClaim } from "./operation.ts";
import type { JobRecord } from "./table.ts";
import { isCredible } from "./wrong-clocks.ts";

export function denialByKeep(record: JobRecord, jobClaim: JobClaim, groupMs: number): Denial | null {
  const { calledAt, translatedAt = Infinity } = jobClaim;
  const keepEnd = keepEndFor(record, jobClaim);
  const isKept =
    calledAt < Math.max(keepEnd, earlierKeepEndFor(record, jobClaim)) && isCredible(record, jobClaim, groupMs);
  // An offset between two schedulers' clocks would cancel much of a short keep time.
  const isShort = keepEnd - record.startedAt <= MAX_RETAINED_KEEP_MS;
  if (!isKept && !(isShort && keepEnd > 0 && translatedAt < keepEnd)) return null;

  const isTogether = Math.min(calledAt, translatedAt) - record.startedAt < MAX_RETAINED_KEEP_MS;
  const isSameRun = record.run !== null && record.dueAt === null && isTogether;
  return { cause: isSameRun ? "lastRun" : "keep", state: record.state ?? "unknown" };
}

/** A claim with a shorter keep time than the last run's comes from a changed schedule, and its own applies (J12). */
function keepEndFor({ keepUntil, keepMs = 0 }: JobRecord, jobClaim: JobClaim): number {
  return jobClaim.keepMs === 0 ? keepUntil : Math.max(0, keepUntil - Math.max(0, keepMs - jobClaim.keepMs));
}

/** A shorter keep time also applies to the earlier runs, which started before the last one. */
function earlierKeepEndFor({ earlierKeepUntil = 0, startedAt, keepMs = 0 }: JobRecord, jobClaim: JobClaim): number {
  const isShorter = jobClaim.keepMs > 0 && jobClaim.keepMs < keepMs;
  return isShorter ? Math.min(earlierKeepUntil, startedAt + jobClaim.keepMs) : earlierKeepUntil;
}

/**
 * Returns the end of the keep times before the claim, or 0. One that is still running is bounded, because the record
 * no longer has its length and a changed schedule could not shorten it.
 */
export function earlierKeepEnd(record: JobRecord, jobClaim: JobClaim, groupMs: number): number {
  if (!isCredible(record, jobClaim, groupMs)) return 0;
  const end = Math.max(keepEndFor(record, jobClaim), record.earlierKeepUntil ?? 0);
  return Math.min(end, jobClaim.calledAt + Math.max(jobClaim.keepMs, MAX_RETAINED_KEEP_MS));
}
