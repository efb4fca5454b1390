/** The limits of the named-lock protocol. Tests and the simulator lower them, so that a few locks reach each one. */
import {
  LOCK_TOKEN_RESERVE,
  MAX_JOB_RECORDS,
  MAX_LOCK_ROWS,
  MAX_LOCKS,
  MAX_THROTTLED_TRANSFER_LOCKS,
  MAX_TRANSFERRED_WAITERS,
  MIN_TRANSFER_MILLICORES,
  THROTTLED_TRANSFER_LEASE_MS,
} from "../../../base/limits.ts";

export interface LockLimits {
  /** Locks of the group that are held or requested. The leader enforces it. */
  readonly maxLocks: number;
  /** Job records of the group, and therefore the recorded keep times that can run at once. The leader enforces it. */
  readonly maxJobs: number;
  /** Rows per report, update and table chunk. All members of a group must use the same value. */
  readonly maxLockRows: number;
  /** Waiters per lock that a leader transfers to its successor. */
  readonly maxTransferredWaiters: number;
  /** Whether a successor can import a table of this size before the grants expire. */
  readonly mayTransferTable: (locks: number) => boolean;
  /** Log entries that a leader reserves as fencing tokens (N9). */
  readonly lockTokenReserve: number;
  /** Caps the time for which a pod retains the token of a released lock (N7), which is otherwise one TTL. */
  readonly maxTombstoneMs: number;
}

export const LOCK_LIMITS: LockLimits = {
  maxLocks: MAX_LOCKS,
  maxJobs: MAX_JOB_RECORDS,
  maxLockRows: MAX_LOCK_ROWS,
  maxTransferredWaiters: MAX_TRANSFERRED_WAITERS,
  mayTransferTable: () => true,
  lockTokenReserve: LOCK_TOKEN_RESERVE,
  maxTombstoneMs: Infinity,
};

/** The size of the largest table that a successor with this CPU limit imports before the grants expire. */
export function maxTransferredLocks(leaseDurationMs: number, cpuLimitMillicores: number): number {
  if (cpuLimitMillicores >= MIN_TRANSFER_MILLICORES) return Infinity;
  return MAX_THROTTLED_TRANSFER_LOCKS * Math.max(1, leaseDurationMs / THROTTLED_TRANSFER_LEASE_MS);
}
