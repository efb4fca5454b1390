/**
 * A leader hands its term over, without an election (L7). The next one goes on where it stopped: with the same log, the
 * same promises of the voters, and the numbers of the rounds.
 *
 * Only one node leads a term at a time: the old one stops in the step that sends the word, and says it once. Where the
 * word is lost, there is an election in time.
 */
import { holderMs, type Member, type Now } from "../base/types.ts";
import { usableLeaseMs } from "../lease/timing.ts";
import { appendClaim, appendRelease } from "./claim.ts";
import { commitTo } from "./commit.ts";
import { lead } from "./leader.ts";
import { leaseEnd } from "./leadership.ts";
import type { Handover } from "./message.ts";
import type { Outbox } from "./outbox.ts";
import type { CoreState, Progress } from "./state.ts";
import { becomeFollower } from "./step-down.ts";

/** Hands over to that member, if it has the whole log and all of it is committed. The caller's own tenure is over. */
export function handOver(
  state: CoreState,
  { member, match, origin: word, originReceivedAt: wordAt }: Progress,
  now: Now,
  out: Outbox,
): void {
  const { term, round, log, commitIndex } = state;
  const { lastIndex } = log;
  if (word === null || match !== lastIndex || commitIndex !== lastIndex) return;
  // As the successor counts it: from its word on. But no promise lasts longer than from the round that won it.
  const leaseLeftMs = Math.max(0, Math.min((leaseEnd(state) ?? wordAt) - wordAt, usableMs(state)));
  out.send(member, { kind: "handover", term, round, lastIndex, leaseLeftMs, word });
  out.event({ kind: "transferStarted", target: member, term });
  // Nobody is named as its leader before it has spoken: it may not get this message.
  becomeFollower(state, term, null, now, out);
  state.handedOverTo = member;
  // As if the successor had spoken just now.
  state.lastAppendAt = now.monotonicMs;
  state.electionDeadline = state.drawFirstTry(now.monotonicMs, state.electionTimeoutMs);
}

/**
 * Leads the term from here on. The lease is what was left of the old leader's, from the moment of this node's word on
 * which that one has sent back: it is older than the message, however long that was on its way.
 */
export function takeOver(state: CoreState, from: Member, message: Handover, now: Now, out: Outbox): void {
  const { term, round, lastIndex, leaseLeftMs, word } = message;
  const isFollower = state.role === "follower" && state.leader === from.id && state.isVoter(state.self.id);
  if (!isFollower || term !== state.term || round < state.round || lastIndex !== state.log.lastIndex) return;
  // Said to an earlier process of this node, which may have led already.
  if (word.life !== state.bootId) return;
  commitTo(state, lastIndex, out);
  const old = state.lock.latest;
  // The old leader's D may be longer than this node's.
  const leftMs = Math.min(leaseLeftMs, usableMs(state));
  const end = leftMs > 0 ? holderMs(word.at + leftMs) : null;
  const leadership = lead(state, now.monotonicMs, { round, end }, now, out);
  appendClaim(state, leadership, now, out);
  if (old?.holder.id === from.id && old.term === term && !old.released) appendRelease(state, old.claim, out);
}

/** U by this node's own settings. */
function usableMs({ timing }: CoreState): number {
  return usableLeaseMs(timing.leaseDurationMs, timing.clockDrift);
}
