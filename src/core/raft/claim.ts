/**
 * The lifecycle of the default lock on the Raft leader: claiming, acquiring, expiring and releasing it (L6).
 *
 * The leader appends its claim immediately, so that the claim commits while the leader waits for previous leases to
 * expire. It holds the lock from the end of that wait until it first observes that the lease has expired. After a
 * revocation it does not hold the lock again during the same leadership.
 */
import { assert } from "../../base/assert.ts";
import { type LogIndex, logIndex, monotonicMs, type Now } from "../../base/types.ts";
import type { Entry } from "./entry.ts";
import { isGroupLeaseValid, lockEnd, areLeasesValid, quorumDeadline, tenureOf, waitEnd } from "./leadership.ts";
import type { HandoverCause } from "./message.ts";
import type { Outbox } from "./outbox.ts";
import { appendAsLeader, openRound, sendAppend } from "./replication.ts";
import type { CoreState, Leadership } from "./state.ts";
import { becomeFollower } from "./step-down.ts";

/**
 * Expires the claim if its lease has ended (L6), and steps down if the quorum has been lost (L8). Runs first in every
 * step, so that a late acknowledgement cannot revive either.
 */
export function expire(state: CoreState, now: Now, out: Outbox): void {
  const { leadership } = state;
  if (leadership === null) return;
  const { claimState } = leadership;
  const { claim, held } = claimState;
  if (claim !== null && held && !areLeasesValid(state, now)) {
    claimState.expire();
    out.event({ kind: "lapsed", claim, term: state.term });
  }
  const quorumEnd = quorumDeadline(state);
  if (quorumEnd !== null && now.holderMs >= quorumEnd) becomeFollower(state, state.term, null, now, out);
}

/**
 * Records the latest deadline that the application could be issued from the current state. The deadline is kept on
 * CLOCK_MONOTONIC, which the application uses and which stops during a suspend. The maximum is kept because a
 * membership change can move the lease expiry backwards.
 */
export function recordIssuedDeadline(state: CoreState, leadership: Leadership, now: Now): void {
  const end = leadership.claimState.held ? lockEnd(state) : null;
  if (end === null) return;
  const until = now.monotonicMs + (end - now.holderMs);
  leadership.issuedDeadline = monotonicMs(Math.max(leadership.issuedDeadline ?? until, until));
}

/**
 * Appends a claim if the leader needs one and may make one: at the start of its leadership, and again after an expiry.
 * Returns true if it did, in which case the caller must open a round to replicate it.
 */
export function appendClaim(state: CoreState, leadership: Leadership, now: Now, out: Outbox): boolean {
  const { claimState, tookOver, firstIndex } = leadership;
  if (!state.eligible || claimState.revoked || claimState.claim !== null || !isGroupLeaseValid(state, now))
    return false;
  const index = logIndex(state.log.lastIndex + 1);
  appendAsLeader(state, { kind: "claim", index, term: state.term, holder: state.self }, out);
  claimState.appended(index);
  // After a handover, the first index is unique without a commit: an elected leader would put its no-op there and claim
  // at a higher index (L7).
  if (tookOver && index === firstIndex) claimState.secured(index);
  return true;
}

export function appendRelease(state: CoreState, claim: LogIndex, out: Outbox): void {
  const index = logIndex(state.log.lastIndex + 1);
  appendAsLeader(state, { kind: "release", index, term: state.term, claim }, out);
}

/**
 * Releases the current claim without giving up Raft leadership; `runLeaderTasks` appends a new claim in the same step.
 * The client that held the old claim has stopped, so the new one need not wait for an issued deadline.
 */
export function reclaim(state: CoreState, cause: HandoverCause | undefined, out: Outbox): void {
  const { leadership, term } = state;
  if (leadership === null) return;
  leadership.cause = cause ?? null;
  const { claimState } = leadership;
  const { claim, held } = claimState;
  if (claim === null || !held) return;
  claimState.expire();
  leadership.issuedDeadline = null;
  out.event({ kind: "released", claim, term });
  appendRelease(state, claim, out);
}

/**
 * Acquires the lock if all conditions hold at the single instant `now` (L6). Opens a round immediately, so that
 * followers learn of the new holder.
 */
export function holdIfAllowed(state: CoreState, now: Now, out: Outbox): void {
  const { leadership } = state;
  if (leadership === null) return;
  const { claimState, issuedDeadline } = leadership;
  const { claim } = claimState;
  if (claim === null || !claimState.isSecured || claimState.held || !state.eligible) return;
  if (now.monotonicMs < waitEnd(leadership) || (issuedDeadline !== null && now.monotonicMs < issuedDeadline)) return;
  // The lease may have expired during the commit or the wait (etcd#11756).
  if (!areLeasesValid(state, now)) return;
  // A successor group may issue any token above the ceiling (G8). The next group lease renewal raises the ceiling.
  if (claim > state.lastTokenIndex) return;
  claimState.hold();
  const tenure = tenureOf(state, claim);
  assert(tenure !== null, "the held claim is the newest claim in the log");
  out.event({ kind: "holding", tenure });
  openRound(state, leadership, now, out);
}

/** Handles newly committed entries on the leader: secures its claim, and stops tracking removed members. */
export function onLeaderCommit(state: CoreState, committed: readonly Entry[], now: Now, out: Outbox): void {
  const { leadership } = state;
  if (leadership === null) return;
  const { claimState } = leadership;
  for (const { index } of committed) if (index === claimState.claim) claimState.secured(index);
  // A member that a later, uncommitted configuration removes must stay tracked until it can be sent that commit.
  const isLatest = state.commitIndex >= state.log.configurationIndex;
  if (isLatest && committed.some(({ kind }) => kind === "config")) dropRemovedMembers(state, leadership, now, out);
}

/** Sends a removed member the commit that removed it, then stops tracking it. */
function dropRemovedMembers(state: CoreState, leadership: Leadership, now: Now, out: Outbox): void {
  const removed = [...leadership.progress.values()].filter(({ member }) => !state.isMember(member.id));
  for (const progress of removed) {
    sendAppend(state, progress, now, out);
    leadership.progress.delete(progress.member.id);
  }
  leadership.lease.retainMembers(state.log.members.map((member) => member.id));
}
