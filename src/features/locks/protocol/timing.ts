/**
 * The timing rules of named locks: the durations that derive from the lease settings, when a leader may grant and renew
 * (N2), and for how long (N3). Both rules are evaluated against the current state of the Raft core at every use, and
 * their results are never cached.
 */
import type { HolderMs, Now } from "../../../base/types.ts";
import { type LeaseTiming, namedLockTtlMs, usableLeaseMs } from "../../../core/lease/timing.ts";
import type { LeadingView } from "../../../core/raft/leadership-view.ts";

export interface LockTiming {
  /** The lease duration, D. */
  readonly leaseDurationMs: number;
  /** The heartbeat interval, H. */
  readonly heartbeatMs: number;
  /** The named-lock TTL, S: how long a leader waits for a grant to expire. */
  readonly ttlMs: number;
  /** The part of the TTL that a holder may use, after the margin for clock drift. */
  readonly usableTtlMs: number;
}

export function lockTimingOf({ leaseDurationMs, clockDrift, heartbeatIntervalMs }: LeaseTiming): LockTiming {
  const ttlMs = namedLockTtlMs(leaseDurationMs);
  return { leaseDurationMs, heartbeatMs: heartbeatIntervalMs, ttlMs, usableTtlMs: usableLeaseMs(ttlMs, clockDrift) };
}

/** The TTL stretches with the lease (L9), so that a named lock still outlasts a failover. */
export function stretchTtl(timing: LockTiming, factor: number): Pick<LockTiming, "ttlMs" | "usableTtlMs"> {
  return { ttlMs: timing.ttlMs * factor, usableTtlMs: timing.usableTtlMs * factor };
}

/**
 * A leader may grant and renew only while it is known to be current: its leader lease and the group lease are valid,
 * its wait for earlier leases (L5) is over, and an entry of its own leadership is committed (N2).
 */
export function mayGrant(leading: LeadingView, now: Now): boolean {
  const { waitUntil, leaseEnd, groupLeaseEnd, commitIndex, firstIndex, leaseStart } = leading;
  if (now.monotonicMs < waitUntil || commitIndex < firstIndex || leaseStart === null) return false;
  return leaseEnd !== null && now.holderMs < leaseEnd && groupLeaseEnd !== null && now.holderMs < groupLeaseEnd;
}

/**
 * Returns the TTL of an update, counted from the origin timestamp that the update echoes (N3). A grant outlasts neither
 * the usable TTL after the newest round that a quorum has acknowledged, because the next leader derives its grace
 * period from that round (N5), nor `groupLeaseEnd`, after which a successor group may grant the lock.
 *
 * The TTL is computed from the arrival of the timestamp. The member counts from its earlier send time, which is safe.
 *
 * @param receivedAt when the leader received the origin timestamp.
 */
export function grantTtlMs(
  { leaseStart, groupLeaseEnd }: LeadingView,
  receivedAt: HolderMs,
  usableTtlMs: number,
): number {
  if (leaseStart === null || groupLeaseEnd === null) return 0;
  return Math.min(receivedAt + usableTtlMs, leaseStart + usableTtlMs, groupLeaseEnd) - receivedAt;
}
