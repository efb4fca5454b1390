/**
 * The follower's side of log replication, and the promise that accompanies it.
 *
 * Committed entries are never truncated, and the commit index never passes the last entry that was verified against the
 * current leader's log (Raft paper, figure 2, AppendEntries rule 5). A follower makes a promise if and only if it
 * accepts an append or a snapshot (L2).
 */
import { assert } from "../../base/assert.ts";
import { FAILURE_MEMORY_MS, MAX_GROUP_LEASE_DURATION_MS } from "../../base/limits.ts";
import { type LogIndex, logIndex, type Member, monotonicMs, type Now } from "../../base/types.ts";
import { usableLeaseMs } from "../lease/timing.ts";
import { commitTo } from "./commit.ts";
import { type Entry, haveSameMembers } from "./entry.ts";
import type { AppendRequest, LeaseTerms } from "./message.ts";
import type { Outbox } from "./outbox.ts";
import type { CoreState } from "./state.ts";
import { becomeFollower } from "./step-down.ts";
import { onPledgeRequest, pledgeReplyOf } from "./tickets.ts";

/** The fields that appends and snapshots have in common. */
type LeaderMessage = Pick<AppendRequest, "term" | "round" | "holding"> & LeaseTerms;

export function onAppendRequest(state: CoreState, from: Member, request: AppendRequest, now: Now, out: Outbox): void {
  if (!acceptLeaderMessage(state, from, request, now, out)) return;
  state.ineligible = request.ineligible;
  state.isLeaderIdle = request.isIdle ?? false;
  state.isLeaderGroupLeaseExpired = request.isGroupLeaseExpired ?? false;
  state.leaderCause = request.cause ?? null;

  const entries = entriesAfterSnapshot(state, request);
  if (entries !== null) storeEntries(state, entries, out);
  onPledgeRequest(state, request.pledge, now);
  if (entries === null)
    return reply(state, from, request.round, false, conflictHint(state, request.prevIndex), now, out);

  const verifiedIndex = logIndex(request.prevIndex + request.entries.length);
  const commitIndex = logIndex(Math.min(request.commitIndex, verifiedIndex));
  if (commitIndex > state.commitIndex) commitTo(state, commitIndex, out);
  promiseAndReply(state, from, request, logIndex(Math.max(verifiedIndex, state.log.baseIndex)), now, out);
}

/**
 * Checks the term and round of an append or a snapshot, and returns false if the message is stale. Otherwise follows
 * the sender and resets the election timer, even if the entries are then rejected (redpanda#30817).
 */
export function acceptLeaderMessage(
  state: CoreState,
  from: Member,
  message: LeaderMessage,
  now: Now,
  out: Outbox,
): boolean {
  if (message.term < state.term) {
    // The reply informs the deposed leader of the newer term. No promise is made.
    reply(state, from, message.round, false, logIndex(0), now, out);
    return false;
  }
  // The message was reordered, or was sent before its sender handed the term over.
  if (message.term === state.term && message.round < state.round) return false;

  assert(state.leadership === null || message.term > state.term, "a term has one leader at a time (Raft paper, 5.2)");
  if (message.term === state.term && state.round > 0) observeHeartbeat(state, now);
  const isAlreadyFollower = message.term === state.term && state.role === "follower";
  if (isAlreadyFollower) state.setLeader(from.id, out);
  else becomeFollower(state, message.term, from.id, now, out);

  state.round = message.round;
  state.lastAppendAt = now.monotonicMs;
  state.leaderLeaseMs = message.leaseDurationMs;
  state.attempts = 0;
  state.leaderlessTerms = 0;
  state.handedOverTo = null;
  state.electionDeadline = state.firstAttemptAt(now.monotonicMs, state.electionTimeoutMs);
  return true;
}

/** A late heartbeat is a stall, for which this node stretches the lease if it becomes the leader (L9). */
function observeHeartbeat({ stretch, lastAppendAt, timing }: CoreState, now: Now): void {
  if (lastAppendAt === null) return;
  stretch.observeDelay(now.monotonicMs - lastAppendAt - timing.heartbeatIntervalMs, now.monotonicMs);
}

/** Promises the leader's lease duration and acknowledges an accepted append or snapshot (L2). */
export function promiseAndReply(
  state: CoreState,
  from: Member,
  accepted: LeaderMessage,
  matchIndex: LogIndex,
  now: Now,
  out: Outbox,
): void {
  const { leaseDurationMs, holding, round } = accepted;
  state.makePromise(now, accepted, out);
  const until = monotonicMs(now.monotonicMs + usableLeaseMs(leaseDurationMs, state.timing.clockDrift));
  state.leaderHolding = holding === null ? null : { claim: holding, until };
  reply(state, from, round, true, matchIndex, now, out);
}

/**
 * Sends an unsolicited reply, so that the leader learns immediately that this node is leaving or that its eligibility
 * or demand has changed. Later replies repeat the flags. The reply carries round 0, so it does not renew the lease.
 */
export function replyToLeader(state: CoreState, now: Now, out: Outbox): void {
  const leader = state.log.members.find((member) => member.id === state.leader);
  if (leader === undefined || leader.id === state.self.id) return;
  reply(state, leader, 0, true, logIndex(0), now, out);
}

/** Returns the request's entries after the snapshot, or null if the consistency check fails (Raft paper, 5.3). */
function entriesAfterSnapshot(state: CoreState, request: AppendRequest): readonly Entry[] | null {
  const { baseIndex } = state.log;
  if (request.prevIndex < baseIndex) return request.entries.filter((entry) => entry.index > baseIndex);
  return state.log.termAt(request.prevIndex) === request.prevTerm ? request.entries : null;
}

/** Appends new entries. Truncates only from the first conflicting entry, and keeps matching ones (Raft paper, 5.3). */
function storeEntries(state: CoreState, entries: readonly Entry[], out: Outbox): void {
  const before = state.log.configuration;
  for (const entry of entries) {
    const localTerm = state.log.termAt(entry.index);
    if (localTerm === entry.term) continue;
    if (localTerm !== null) {
      assert(entry.index > state.commitIndex, "a committed entry never conflicts (Raft paper, 5.4.3)");
      const last = logIndex(entry.index - 1);
      state.log.truncateAfter(last);
      out.truncated(last);
    }
    state.log.append(entry);
    out.appended(entry);
  }
  // Both appending and truncating a configuration take effect immediately (dissertation, 4.1).
  const { configuration } = state.log;
  if (!haveSameMembers(configuration, before)) out.event({ kind: "configurationChanged", configuration });
}

/** Returns the `prevIndex` that the leader should try next, skipping a whole conflicting term (Raft paper, 5.3). */
function conflictHint(state: CoreState, prevIndex: LogIndex): LogIndex {
  if (prevIndex > state.log.lastIndex) return state.log.lastIndex;
  const before = state.log.firstIndexOfTermAt(prevIndex) - 1;
  return logIndex(Math.max(before, state.commitIndex));
}

function reply(
  state: CoreState,
  to: Member,
  round: number,
  accepted: boolean,
  matchIndex: LogIndex,
  now: Now,
  out: Outbox,
): void {
  const { term, eligible, wantsLock, hasClientId, priority, leaving, tokenCeiling } = state;
  const leftMs = (state.groupLeaseEnd ?? now.holderMs) - now.holderMs;
  const groupLeaseLeftMs = Math.min(Math.max(0, leftMs), MAX_GROUP_LEASE_DURATION_MS);
  const origin = { bootId: state.bootId, at: now.holderMs };
  const failedAgoMs = Math.round(now.monotonicMs - (state.failedAt ?? -Infinity));
  const stall = state.stretch.reportAt(now.monotonicMs);

  const status = {
    eligible,
    ...(state.locksOnly && { locksOnly: state.locksOnly }),
    wantsLock,
    ...(hasClientId ? { hasClientId } : {}),
    ...(state.hasApiAccess !== null && { hasApiAccess: state.hasApiAccess }),
    priority,
    ...(failedAgoMs < FAILURE_MEMORY_MS && { failedAgoMs }),
    ...(state.revision !== null && { podRevision: state.revision }),
    leaving,
    ...(state.drainMs !== undefined && { drainMs: state.drainMs }),
    ...(stall !== null && { stall }),
    ...(state.usesNamedLocks && { leaseMs: state.timing.leaseDurationMs }),
    groupLeaseLeftMs,
    origin,
  };

  const pledge = state.tickets.isPledgeRequested ? { pledge: pledgeReplyOf(state, now) } : {};
  out.send(to, { kind: "appendReply", term, round, accepted, matchIndex, ...status, tokenCeiling, ...pledge });
}
