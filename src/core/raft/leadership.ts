/**
 * Queries about the leader lease and the default lock.
 *
 * Validity is always computed by comparing the expiry with the given time. It is never cached or left to a timer, which
 * could fire late (sofa-jraft#34). The quorum is that of the latest appended configuration.
 */
import { type HolderMs, holderMs, type LogIndex, type MonotonicMs, monotonicMs, type Now } from "../../base/types.ts";
import type { Tenure } from "../lease/register.ts";
import type { CoreState, Leadership } from "./state.ts";
import { defaultLockCover } from "./tickets.ts";

/** Returns the expiry of the leader lease (L1, L7), or null if this node is not the leader or has no lease yet. */
export function leaseEnd(state: CoreState): HolderMs | null {
  return state.leadership?.lease.end(state.voterIds) ?? null;
}

export function isLeaseValid(state: CoreState, now: Now): boolean {
  const end = leaseEnd(state);
  return end !== null && now.holderMs < end;
}

/**
 * Returns the latest deadline that may be issued: the earliest expiry among the leader lease, the group lease (G4) and
 * the pledges for the listed tickets (R2).
 */
export function lockEnd(state: CoreState): HolderMs | null {
  const end = leaseEnd(state);
  const { groupLeaseEnd, leadership } = state;
  if (end === null || groupLeaseEnd === null || leadership === null) return null;
  const cover = defaultLockCover(state, leadership);
  return cover === -Infinity ? null : holderMs(Math.min(end, groupLeaseEnd, cover));
}

export function areLeasesValid(state: CoreState, now: Now): boolean {
  const end = lockEnd(state);
  return end !== null && now.holderMs < end;
}

export function isGroupLeaseValid(state: CoreState, now: Now): boolean {
  return state.groupLeaseEnd !== null && now.holderMs < state.groupLeaseEnd;
}

/** Returns the claim under which this node holds the lock at `now`, or null (L6). */
export function heldClaim(state: CoreState, now: Now): LogIndex | null {
  const claimState = state.leadership?.claimState;
  if (claimState === undefined || !claimState.held || !areLeasesValid(state, now)) return null;
  return claimState.claim;
}

/** Returns the tenure of a claim, committed or not. Null if the entry is not a claim, or is a superseded one. */
export function tenureOf({ lock, log, commitIndex }: CoreState, claim: LogIndex): Tenure | null {
  if (claim <= commitIndex) return lock.latest?.claim === claim ? lock.latest : null;
  const entry = claim <= log.lastIndex ? log.entryAt(claim) : null;
  if (entry?.kind !== "claim") return null;
  return { claim, term: entry.term, holder: entry.holder, token: lock.tokenOf(claim), released: false };
}

/** Returns when the leader steps down unless a quorum acknowledges another round (L8), or null if not the leader. */
export function quorumDeadline(state: CoreState): HolderMs | null {
  if (state.leadership === null) return null;
  const { lease, electedAt, stretch } = state.leadership;
  const start = lease.start(state.voterIds) ?? electedAt.holderMs;
  // Followers that have received a newer, longer request would refuse to elect a successor any sooner.
  return holderMs(start + state.timing.leaseDurationMs * Math.max(stretch, lease.stretch(state.voterIds)));
}

/**
 * Notes that the process has stalled if a round is overdue. Its members cannot have replied to heartbeats that it never
 * sent, and earlier replies may still be in its sockets, so for a moment their silence shows nothing (R4).
 */
export function expectBacklogIfLate({ leadership, timing }: CoreState, now: Now): void {
  if (leadership === null || now.monotonicMs <= leadership.nextRoundAt + timing.heartbeatIntervalMs / 4) return;
  leadership.backlogUntil = monotonicMs(now.monotonicMs + timing.heartbeatIntervalMs / 2);
}

export function hasBacklog({ leadership }: CoreState, now: Now): boolean {
  return leadership !== null && now.monotonicMs < leadership.backlogUntil;
}

/** When the application of every earlier leader has stopped (L5, L11). */
export function waitEnd({ waitUntil, inheritedDeadline }: Leadership): MonotonicMs {
  return waitUntil > inheritedDeadline ? waitUntil : inheritedDeadline;
}
