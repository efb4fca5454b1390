/**
 * Invariants of the core's state and of its transitions. They are checked after every step, also in production.
 *
 * A violation terminates the process, and its lease then expires.
 */
import { assert } from "../../base/assert.ts";
import type { LogIndex, MemberId, MonotonicMs, Now, Term } from "../../base/types.ts";
import type { CoreState, Leadership } from "./state.ts";

/** The values before a step that `checkTransition` compares with the state after it. */
export interface Baseline {
  readonly now: Now;
  readonly term: Term;
  readonly votedFor: MemberId | null;
  readonly commitIndex: LogIndex;
  readonly promiseDeadline: MonotonicMs;
  readonly revoked: boolean;
}

export function captureBaseline(state: CoreState, now: Now): Baseline {
  return {
    now,
    term: state.term,
    votedFor: state.votedFor,
    commitIndex: state.commitIndex,
    promiseDeadline: state.promise.deadline,
    revoked: state.leadership?.claimState.revoked ?? false,
  };
}

export function checkState(state: CoreState): void {
  assert(
    (state.role === "leader") === (state.leadership !== null),
    "leader state exists exactly while the role is leader",
  );
  assert(state.commitIndex >= state.log.baseIndex, "the commit index does not precede the snapshot");
  assert(state.commitIndex <= state.log.lastIndex, "the commit index is within the log");
  assert(state.log.lastTerm <= state.term, "no entry is newer than the current term");
  assert(state.role !== "leader" || state.leader === state.self.id, "a leader records itself as the leader");
  if (state.leadership !== null) checkAcknowledged(state.leadership);
}

/** Guards against a leak: a long-lived leader sees many members join and leave. */
function checkAcknowledged({ lease, progress }: Leadership): void {
  assert(lease.acknowledgedCount <= progress.size + 1, "acknowledgements are kept only for tracked members");
}

export function checkTransition(before: Baseline, state: CoreState, now: Now): void {
  assert(state.term >= before.term, "the term never decreases (Raft paper, 5.1)");
  assert(state.commitIndex >= before.commitIndex, "the commit index never decreases");
  assert(state.promise.deadline >= before.promiseDeadline, "a promise is never shortened (L2)");
  assert(
    state.promise.deadline <= now.monotonicMs + state.largestPromiseMs,
    "the persisted duration covers the promise (L4)",
  );
  if (state.term === before.term) {
    assert(before.votedFor === null || state.votedFor === before.votedFor, "one vote per term (Raft paper, 5.2)");
    const revoked = state.leadership?.claimState.revoked ?? true;
    assert(!before.revoked || revoked, "a revocation lasts for the whole leadership (L7)");
  }
  assert(now.monotonicMs >= before.now.monotonicMs, "CLOCK_MONOTONIC never goes backwards");
  assert(now.holderMs >= before.now.holderMs, "the holder clock never goes backwards");
}
