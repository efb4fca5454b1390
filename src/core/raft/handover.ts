/**
 * Transfers a term from one leader to the next without an election (L7). The successor continues with the same log, the
 * same promises from the voters, and the same sequence of round numbers.
 *
 * A term has at most one leader at a time: the old leader steps down in the step that sends the handover message, and
 * never retransmits it. If the message is lost, a normal election follows.
 */
import { MAX_LEASE_DURATION_MS } from "../../base/limits.ts";
import { holderMs, type Member, monotonicMs, type Now } from "../../base/types.ts";
import { usableLeaseMs } from "../lease/timing.ts";
import { appendClaim, appendRelease } from "./claim.ts";
import { commitTo } from "./commit.ts";
import { initLeadership } from "./leader.ts";
import { leaseEnd } from "./leadership.ts";
import type { Handover } from "./message.ts";
import type { Outbox } from "./outbox.ts";
import type { CoreState, Progress } from "./state.ts";
import { becomeFollower } from "./step-down.ts";

/**
 * Hands over if the member has the whole log and all of it is committed.
 *
 * @param waitMs if positive, for how long, on any clock, the application of this or an earlier leader may act (L11)
 */
export function handOver(
  state: CoreState,
  { member, match, origin, originReceivedAt }: Progress,
  waitMs: number,
  now: Now,
  out: Outbox,
): void {
  const { term, round, log, commitIndex } = state;
  const { lastIndex } = log;
  if (origin === null || match !== lastIndex || commitIndex !== lastIndex) return;

  // The successor measures the remainder from its origin timestamp, so measure it from that timestamp's receipt. Cap it
  // at the usable lease, because no promise lasts longer than that from the round that obtained it.
  const leftMs = (leaseEnd(state) ?? originReceivedAt) - originReceivedAt;
  const leaseLeftMs = Math.max(0, Math.min(leftMs, usableLeaseMs(state.leaderLeaseMs, state.timing.clockDrift)));

  const cause = state.leadership?.resignation?.cause ?? null;
  const why = { ...(cause === "transfer" && { isManual: true as const }), ...(cause !== null && { cause }) };
  if (waitMs > MAX_LEASE_DURATION_MS) return;
  const wait = waitMs > 0 && { waitMs };
  out.send(member, { kind: "handover", term, round, lastIndex, leaseLeftMs, ...wait, origin, ...why });
  out.event({ kind: "transferStarted", target: member, term });

  // The message may be lost, so the successor is not recorded as the leader until it sends an append.
  becomeFollower(state, term, null, now, out);
  state.handedOverTo = member;
  // Give the successor a full election timeout, as if it had just sent an append.
  state.lastAppendAt = now.monotonicMs;
  state.electionDeadline = state.firstAttemptAt(now.monotonicMs, state.electionTimeoutMs);
}

/**
 * Becomes the leader of the current term. The remainder of the old leader's lease is measured from the origin timestamp
 * that the message echoes. That timestamp precedes the message, so network delay cannot extend the lease.
 */
export function takeOver(state: CoreState, from: Member, message: Handover, now: Now, out: Outbox): void {
  const { term, round, lastIndex, leaseLeftMs, waitMs = 0, origin } = message;
  const isFollower = state.role === "follower" && state.leader === from.id && state.isVoter(state.self.id);
  if (!isFollower || term !== state.term || round < state.round || lastIndex !== state.log.lastIndex) return;
  // The message was meant for a previous process of this node, which may already have acted on it.
  const { bootId, at: originAt } = origin;
  if (bootId !== state.bootId) return;

  commitTo(state, lastIndex, out);
  const previous = state.lock.latest;
  // Rounded down, so that a floating-point error does not stretch a lease that equals the predecessor's.
  state.stretch.inherit(Math.floor(state.promise.remainingMs(now.monotonicMs)), now.monotonicMs);

  // New voters and new tickets back the old deadline only if this node's rounds request enough to outlast it (L11).
  // The stretch may shrink before then, so only what remains of it at the deadline counts.
  const inheritedDeadline = monotonicMs(now.monotonicMs + waitMs);
  state.stretch.cover(waitMs, now.monotonicMs);
  const uncoveredMs = Math.max(0, waitMs - state.timing.leaseDurationMs * state.stretch.factorAt(inheritedDeadline));

  // The old leader's lease duration may be longer than this node's.
  const leftMs = Math.min(leaseLeftMs, usableMs(state, now));
  const end = leftMs > 0 ? holderMs(originAt + leftMs) : null;

  const leadership = initLeadership(state, monotonicMs(now.monotonicMs + uncoveredMs), { round, end }, now, out);
  leadership.inheritedDeadline = inheritedDeadline;
  if (waitMs > 0) out.event({ kind: "waiting", term, waitMs });
  leadership.isManual = message.isManual === true;
  leadership.cause = message.cause ?? (leadership.isManual ? "transfer" : null);

  appendClaim(state, leadership, now, out);
  if (previous?.holder.id === from.id && previous.term === term && !previous.released)
    appendRelease(state, previous.claim, out);
}

/** Returns the usable part of the lease that this node requests if it takes office now. */
function usableMs({ timing, stretch }: CoreState, now: Now): number {
  return usableLeaseMs(timing.leaseDurationMs, timing.clockDrift) * stretch.factorAt(now.monotonicMs);
}
