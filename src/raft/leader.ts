/**
 * The leader: what it makes of its election, of replies and of its own disk.
 *
 * The leader never overwrites or deletes its own entries (Raft paper, figure 3); it counts itself only for what is
 * durable; only an entry of its own term is committed by counting (5.4.2, figure 8).
 */
import { assert } from "../base/assert.ts";
import {
  holderMs,
  type LogIndex,
  logIndex,
  type Member,
  type MonotonicMs,
  type Now,
  type Term,
} from "../base/types.ts";
import { HolderLease, type TransferredLease } from "../lease/holder-lease.ts";
import { newestOfMajority } from "../lease/majority.ts";
import { ClaimState } from "../lease/claim-state.ts";
import { usableLeaseMs } from "../lease/timing.ts";
import { appendClaim, committedAsLeader } from "./claim.ts";
import { commitTo } from "./commit.ts";
import { leaseEnd } from "./leadership.ts";
import type { AppendReply } from "./message.ts";
import type { Outbox } from "./outbox.ts";
import { appendOwn, openRound, sendAppend } from "./replication.ts";
import type { CoreState, Leadership } from "./state.ts";
import { becomeFollower } from "./step-down.ts";

/** @param waitUntil when the promises of a majority are over (L5) */
export function becomeLeader(state: CoreState, waitUntil: MonotonicMs, now: Now, out: Outbox): void {
  assert(state.role === "candidate", "leaders come from candidates");
  assert(state.votedFor === state.self.id, "an elected leader voted for itself");
  const leadership = lead(state, waitUntil, null, now, out);
  const waitMs = Math.max(0, waitUntil - now.monotonicMs);
  if (waitMs > 0) out.event({ kind: "waiting", term: state.term, waitMs });
  appendOwn(state, { kind: "noop", index: leadership.firstIndex, term: state.term }, out);
  appendClaim(state, leadership, now, out);
  openRound(state, leadership, now, out);
}

/** @param inherited from the leader that handed this term over (L7); null for an elected one */
export function lead(
  state: CoreState,
  waitUntil: MonotonicMs,
  inherited: TransferredLease | null,
  now: Now,
  out: Outbox,
): Leadership {
  const { timing, self, log } = state;
  const usableMs = usableLeaseMs(timing.leaseDurationMs, timing.clockDrift);
  state.leaderships += 1;
  const leadership: Leadership = {
    number: state.leaderships,
    holdsTiebreaker: false,
    electedAt: now,
    waitUntil,
    issuedDeadline: null,
    firstRound: (inherited?.round ?? 0) + 1,
    firstIndex: logIndex(log.lastIndex + 1),
    tookOver: inherited !== null,
    // What is in the log was on the disk before this node asked for a vote, or was handed the term.
    persisted: log.lastIndex,
    progress: new Map(),
    lease: new HolderLease(self.id, usableMs, inherited ?? { round: 0, end: null }),
    tenancy: new ClaimState(),
    nextRoundAt: now.monotonicMs,
    resignation: null,
  };
  state.leadership = leadership;
  state.attempts = 0;
  state.lastAppendAt = null;
  state.leaderLeaseMs = timing.leaseDurationMs;
  state.setRole("leader", out);
  state.setLeader(self.id, out);
  return leadership;
}

export function onAppendReply(state: CoreState, from: Member, reply: AppendReply, now: Now, out: Outbox): void {
  if (reply.term > state.term) return becomeFollower(state, reply.term, null, now, out);
  const { leadership } = state;
  if (leadership === null || reply.term < state.term) return;
  const progress = leadership.progress.get(from.id);
  if (progress === undefined) return;
  progress.heardAt = now.monotonicMs;
  progress.eligible = reply.eligible;
  progress.asking = reply.asking;
  progress.named = reply.named ?? false;
  progress.priority = reply.priority;
  progress.leaving = reply.leaving;
  progress.origin = reply.word;
  progress.originReceivedAt = now.holderMs;
  if (!reply.accepted) {
    // A reply that was overtaken must not undo what is known to match.
    const before = progress.next;
    const hint = Math.min(reply.matchIndex, before - 1);
    progress.next = logIndex(Math.max(progress.match, hint) + 1);
    // The same append again at once would get the same refusal; the next round is soon enough.
    if (progress.next < before) sendAppend(state, progress, now, out);
    return;
  }
  renewLease(state, leadership, from, reply.round, out);
  prolongGroupLease(state, leadership, reply);
  if (reply.matchIndex > progress.match) {
    assert(reply.matchIndex <= state.log.lastIndex, "nobody has more of this term than its leader");
    progress.match = reply.matchIndex;
    progress.next = logIndex(reply.matchIndex + 1);
  }
  advanceCommit(state, leadership, now, out);
  const behind = progress.match < state.log.lastIndex && progress.match >= progress.sent;
  if (behind && state.leadership !== null) sendAppend(state, progress, now, out);
}

function renewLease(state: CoreState, leadership: Leadership, from: Member, round: number, out: Outbox): void {
  const before = leaseEnd(state);
  leadership.lease.acknowledge(from.id, round);
  const after = leaseEnd(state);
  if (after !== before) out.event({ kind: "renewed" });
}

/**
 * What a member knows of the group lease is true for all. Its span is counted from the instant at which the round was
 * sent that it answers, as the lock lease is (L1), and shortened for the drift between the two clocks.
 */
function prolongGroupLease(state: CoreState, { lease }: Leadership, reply: AppendReply): void {
  const { round, groupLeaseLeftMs, tokenCeiling = state.tokenCeiling } = reply;
  const sentAt = lease.notedAt(round);
  if (sentAt === null || groupLeaseLeftMs <= 0) return;
  state.extendGroupLease(holderMs(sentAt + usableLeaseMs(groupLeaseLeftMs, state.timing.clockDrift)), tokenCeiling);
}

/** The node reports that its disk has caught up. */
export function onPersisted(state: CoreState, index: LogIndex, entryTerm: Term, now: Now, out: Outbox): void {
  const { leadership } = state;
  if (leadership === null || entryTerm !== state.term || index <= leadership.persisted) return;
  assert(index <= state.log.lastIndex, "only entries of the log are persisted");
  leadership.persisted = index;
  advanceCommit(state, leadership, now, out);
}

/** Raft paper, 5.3 and 5.4.2: a majority has it, and it is of the current term. */
function advanceCommit(state: CoreState, leadership: Leadership, now: Now, out: Outbox): void {
  const match = state.voters.map((voter) =>
    voter.id === state.self.id ? leadership.persisted : (leadership.progress.get(voter.id)?.match ?? logIndex(0)),
  );
  const candidate = newestOfMajority(match);
  if (candidate === null || candidate <= state.commitIndex) return;
  if (state.log.termAt(candidate) !== state.term) return;
  const committed = commitTo(state, candidate, out);
  committedAsLeader(state, committed, now, out);
}
