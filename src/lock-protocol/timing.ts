/**
 * The spans of named locks, in ms, all made from the settings of the lease.
 *
 * When a leader may answer about named locks, and for how long its answers count (N2 and N3).
 *
 * Both are computed from the core's state at that very moment, and never kept.
 */
import type { HolderMs, Now } from "../base/types.ts";
import { type LeaseTiming, namedLockTtlMs, usableLeaseMs } from "../lease/timing.ts";
import type { LeadingView } from "../raft/leadership-view.ts";

/** N2: while its own lease and the group lease run, its wait (L5) is over, and an entry of its own is committed. */
export function mayGrant(leads: LeadingView, now: Now): boolean {
  const { waitUntil, leaseEnd, groupLeaseEnd, commitIndex, firstIndex, acceptedAt } = leads;
  if (now.monotonicMs < waitUntil || commitIndex < firstIndex || acceptedAt === null) return false;
  return leaseEnd !== null && now.holderMs < leaseEnd && groupLeaseEnd !== null && now.holderMs < groupLeaseEnd;
}

/**
 * N3: for how long an answer may count, in ms from the word that it answers. Not longer than the promises of the
 * majority that accepted the newest round, by which the next leader waits (N5); and not longer than the group lease.
 *
 * The word was said before it was heard, so counted from there every end comes earlier.
 *
 * @param heardAt when the leader heard that word
 * @param usableMs what may be used of S
 */
export function grantTtlMs({ acceptedAt, groupLeaseEnd }: LeadingView, heardAt: HolderMs, usableMs: number): number {
  if (acceptedAt === null || groupLeaseEnd === null) return 0;
  return Math.min(heardAt + usableMs, acceptedAt + usableMs, groupLeaseEnd) - heardAt;
}

export interface LockTiming {
  /** D. */
  readonly leaseDurationMs: number;
  /** H. */
  readonly heartbeatMs: number;
  /** S: how long a leader waits for an answer to end. */
  readonly spanMs: number;
  /** What the receiver of an answer may use of S. */
  readonly usableMs: number;
}

export function lockTimingOf({ leaseDurationMs, clockDrift, heartbeatIntervalMs }: LeaseTiming): LockTiming {
  const spanMs = namedLockTtlMs(leaseDurationMs);
  return { leaseDurationMs, heartbeatMs: heartbeatIntervalMs, spanMs, usableMs: usableLeaseMs(spanMs, clockDrift) };
}
