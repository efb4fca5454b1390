/**
 * A follower's side of replication, and its promise.
 *
 * Nothing at or below the commit index is ever cut off; the commit index never passes the last entry that was checked
 * against this leader's log (Raft paper, figure 2, AppendEntries 5). A promise is made with every accepted append and
 * with no other.
 */
import { assert } from "../base/assert.ts";
import { MAX_GROUP_LEASE_DURATION_MS } from "../base/limits.ts";
import { type LogIndex, logIndex, type Member, monotonicMs, type Now } from "../base/types.ts";
import { usableLeaseMs } from "../lease/timing.ts";
import { commitTo } from "./commit.ts";
import type { Entry } from "./entry.ts";
import type { AppendRequest } from "./message.ts";
import type { Outbox } from "./outbox.ts";
import type { CoreState } from "./state.ts";
import { becomeFollower } from "./step-down.ts";

/** What an append and a snapshot have in common. */
type FromLeader = Pick<AppendRequest, "term" | "round" | "leaseDurationMs" | "longGrantsMs" | "holding">;

export function onAppendRequest(state: CoreState, from: Member, request: AppendRequest, now: Now, out: Outbox): void {
  if (!hearAppend(state, from, request, now, out)) return;
  state.ineligible = request.ineligible ?? null;

  const next = firstUnknown(state, request);
  if (next === null) return reply(state, from, request.round, false, backUp(state, request.prevIndex), now, out);

  store(state, next, out);
  const checked = logIndex(request.prevIndex + request.entries.length);
  const commitIndex = logIndex(Math.min(request.commitIndex, checked));
  if (commitIndex > state.commitIndex) commitTo(state, commitIndex, out);
  promiseAndReply(state, from, request, logIndex(Math.max(checked, state.log.baseIndex)), now, out);
}

/**
 * False for an append or a snapshot of a leader that is none any more. From a leader, accepted or not, it is a sign of
 * life (redpanda#30817).
 */
export function hearAppend(state: CoreState, from: Member, heard: FromLeader, now: Now, out: Outbox): boolean {
  if (heard.term < state.term) {
    // The old leader learns the newer term from the reply; it gets no promise.
    reply(state, from, heard.round, false, logIndex(0), now, out);
    return false;
  }
  // Sent before its sender handed over, or overtaken by a later one.
  if (heard.term === state.term && heard.round < state.round) return false;
  assert(state.leadership === null || heard.term > state.term, "one leader at a time (Raft paper, 5.2)");
  const stays = heard.term === state.term && state.role === "follower";
  if (stays) state.setLeader(from.id, out);
  else becomeFollower(state, heard.term, from.id, now, out);
  state.round = heard.round;
  state.lastAppendAt = now.monotonicMs;
  state.leaderLeaseMs = heard.leaseDurationMs;
  state.attempts = 0;
  state.handedOverTo = null;
  state.electionDeadline = state.drawFirstTry(now.monotonicMs, state.electionTimeoutMs);
  return true;
}

/** L2: with every append or snapshot that is accepted, and with no other. */
export function promiseAndReply(
  state: CoreState,
  from: Member,
  accepted: FromLeader,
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
 * Tells the leader at once that this node leaves, or whether it may hold. Each later reply repeats it, and round 0
 * acknowledges nothing.
 */
export function replyToLeader(state: CoreState, now: Now, out: Outbox): void {
  const leader = state.log.members.find((member) => member.id === state.leader);
  if (leader === undefined || leader.id === state.self.id) return;
  reply(state, leader, 0, true, logIndex(0), now, out);
}

/** The entries behind what the snapshot covers; null if the log does not match at `prevIndex` (Raft paper, 5.3). */
function firstUnknown(state: CoreState, request: AppendRequest): readonly Entry[] | null {
  const { baseIndex } = state.log;
  if (request.prevIndex < baseIndex) return request.entries.filter((entry) => entry.index > baseIndex);
  return state.log.termAt(request.prevIndex) === request.prevTerm ? request.entries : null;
}

/** Appends what is new; cuts off only from the first entry that conflicts (matching entries stay: Raft paper, 5.3). */
function store(state: CoreState, entries: readonly Entry[], out: Outbox): void {
  const before = state.log.configuration;
  for (const entry of entries) {
    const known = state.log.termAt(entry.index);
    if (known === entry.term) continue;
    if (known !== null) {
      assert(entry.index > state.commitIndex, "a committed entry never conflicts (Raft paper, 5.4.3)");
      const last = logIndex(entry.index - 1);
      state.log.truncateAfter(last);
      out.truncated(last);
    }
    state.log.append(entry);
    out.appended(entry);
  }
  // Appended or cut off: effective either way (dissertation, 4.1).
  const { configuration } = state.log;
  if (configuration !== before) out.event({ kind: "configurationChanged", configuration });
}

/** Where the leader should try next, minus one: a whole term of conflict is skipped at once (Raft paper, 5.3). */
function backUp(state: CoreState, prevIndex: LogIndex): LogIndex {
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
  const { term, eligible, asking, named, priority, leaving, tokenCeiling } = state;
  const leftMs = (state.groupLeaseEnd ?? now.holderMs) - now.holderMs;
  const groupLeaseLeftMs = Math.min(Math.max(0, leftMs), MAX_GROUP_LEASE_DURATION_MS);
  const word = { life: state.bootId, at: now.holderMs };
  const about = { eligible, asking, ...(named ? { named } : {}), priority, leaving, groupLeaseLeftMs, word };
  out.send(to, { kind: "appendReply", term, round, accepted, matchIndex, ...about, tokenCeiling });
}
