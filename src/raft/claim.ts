/**
 * The leader's lock: claimed, held, lapsed. The claim goes into the log at once, so that it is committed while the
 * leader waits for earlier leases to end. It is held from the end of that wait until the first moment at which its
 * lease was seen to have run out, and never again once it was revoked, for as long as this node leads.
 */
import { assert } from "../base/assert.ts";
import { type LogIndex, logIndex, monotonicMs, type Now } from "../base/types.ts";
import type { Entry } from "./entry.ts";
import { groupLeaseRuns, lockEnd, lockMayRun, quorumDeadline, tenureOf } from "./leadership.ts";
import type { Outbox } from "./outbox.ts";
import { appendOwn, openRound, sendAppend } from "./replication.ts";
import type { CoreState, Leadership } from "./state.ts";
import { becomeFollower } from "./step-down.ts";

/**
 * Called first in every step: what has run out by now is over for good, before any ack can renew it: the lease of a
 * claim (L6), and the leadership without a majority (L8).
 */
export function expire(state: CoreState, now: Now, out: Outbox): void {
  const { leadership } = state;
  if (leadership === null) return;
  const { tenancy } = leadership;
  const { claim, held } = tenancy;
  if (claim !== null && held && !lockMayRun(state, now)) {
    tenancy.lapse();
    out.event({ kind: "lapsed", claim, term: state.term });
  }
  const quorumEnd = quorumDeadline(state);
  if (quorumEnd !== null && now.holderMs >= quorumEnd) becomeFollower(state, state.term, null, now, out);
}

/**
 * Notes until when the application may act by what it can be told from now on. It compares with CLOCK_MONOTONIC, which
 * stands still while the machine sleeps; and a change of members may move the end back later.
 */
export function noteDeadline(state: CoreState, leadership: Leadership, now: Now): void {
  const end = leadership.tenancy.held ? lockEnd(state) : null;
  if (end === null) return;
  const until = now.monotonicMs + (end - now.holderMs);
  leadership.issuedDeadline = monotonicMs(Math.max(leadership.issuedDeadline ?? until, until));
}

/** With the noop, and again after a lapse. False where there is no claim to be made; else a round must carry it. */
export function appendClaim(state: CoreState, leadership: Leadership, now: Now, out: Outbox): boolean {
  const { tenancy, tookOver, firstIndex } = leadership;
  if (!state.eligible || tenancy.revoked || tenancy.claim !== null || !groupLeaseRuns(state, now)) return false;
  const index = logIndex(state.log.lastIndex + 1);
  appendOwn(state, { kind: "claim", index, term: state.term, holder: state.self }, out);
  tenancy.appended(index);
  // L7: an elected leader has a noop here, so its claim has a larger index.
  if (tookOver && index === firstIndex) tenancy.secured(index);
  return true;
}

export function appendRelease(state: CoreState, claim: LogIndex, out: Outbox): void {
  const index = logIndex(state.log.lastIndex + 1);
  appendOwn(state, { kind: "release", index, term: state.term, claim }, out);
}

/**
 * Gives up what is held, and no more: this node leads on, and claims again in the same step (see doWhatIsDue). Nobody
 * acts on the old claim any more, so no deadline of it has to pass.
 */
export function reclaim(state: CoreState, out: Outbox): void {
  const { leadership, term } = state;
  if (leadership === null) return;
  const { tenancy } = leadership;
  const { claim, held } = tenancy;
  if (claim === null || !held) return;
  tenancy.lapse();
  leadership.issuedDeadline = null;
  out.event({ kind: "released", claim, term });
  appendRelease(state, claim, out);
}

/** L6: every condition, looked at together at one instant. Followers are told at once, so that they name the holder. */
export function holdIfAllowed(state: CoreState, now: Now, out: Outbox): void {
  const { leadership } = state;
  if (leadership === null) return;
  const { tenancy, waitUntil, issuedDeadline: toldUntil } = leadership;
  const { claim } = tenancy;
  if (claim === null || !tenancy.isSecured || tenancy.held || !state.eligible) return;
  if (now.monotonicMs < waitUntil || (toldUntil !== null && now.monotonicMs < toldUntil)) return;
  // The commit, or the wait, may have taken longer than the lease (etcd#11756).
  if (!lockMayRun(state, now)) return;
  // G8: a successor group may issue any token above the ceiling. The next renewal raises it.
  if (claim > state.lastTokenIndex) return;
  tenancy.hold();
  const tenure = tenureOf(state, claim);
  assert(tenure !== null, "the newest claim of the log is the one that is held");
  out.event({ kind: "holding", tenure });
  openRound(state, leadership, now, out);
}

/** What a commit means to the leader itself. */
export function committedAsLeader(state: CoreState, committed: readonly Entry[], now: Now, out: Outbox): void {
  const { leadership } = state;
  if (leadership === null) return;
  const { tenancy } = leadership;
  for (const { index } of committed) if (index === tenancy.claim) tenancy.secured(index);
  // A member that a later configuration leaves out is still to hear that this one is committed.
  const isLatest = state.commitIndex >= state.log.configurationIndex;
  if (isLatest && committed.some(({ kind }) => kind === "config")) dropRemovedMembers(state, leadership, now, out);
}

/** Sends a removed member the commit that removed it, then stops tracking it. */
function dropRemovedMembers(state: CoreState, leadership: Leadership, now: Now, out: Outbox): void {
  const gone = [...leadership.progress.values()].filter(({ member }) => !state.isMember(member.id));
  for (const progress of gone) {
    sendAppend(state, progress, now, out);
    leadership.progress.delete(progress.member.id);
  }
  leadership.lease.keepOnly(state.log.members.map((member) => member.id));
}
