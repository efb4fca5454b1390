/** The transition to follower, which discards all candidate and leader state. */
import { assert } from "../../base/assert.ts";
import { type MemberId, monotonicMs, type Now, type Term } from "../../base/types.ts";
import type { Outbox } from "./outbox.ts";
import type { CoreState } from "./state.ts";

/**
 * Becomes or remains a follower in `term` (Raft paper, 5.1). A vote cast in the same term is kept, because erasing it
 * would allow a second vote (redpanda#14).
 */
export function becomeFollower(state: CoreState, term: Term, leader: MemberId | null, now: Now, out: Outbox): void {
  assert(term >= state.term, "the term never decreases");
  reportFailedCampaign(state, out);
  loseLeadership(state, now, out);
  if (term > state.term) {
    failPendingTransfer(state, out);
    state.enterTerm(term);
    state.votedFor = null;
    state.leaderHolding = null;
    out.hardStateChanged();
  }
  state.campaign = null;
  state.setRole("follower", out);
  state.setLeader(leader, out);
}

/** Reports a campaign that ends without a win: as `refused` in the PreVote phase, and as `lost` after it. */
export function reportFailedCampaign(state: CoreState, out: Outbox): void {
  if (state.role === "preCandidate") out.event({ kind: "electionEnded", outcome: "refused", term: state.term });
  if (state.role === "candidate") out.event({ kind: "electionEnded", outcome: "lost", term: state.term });
}

/** Reports a pending handover as failed, because an election has started or has already taken place. */
export function failPendingTransfer(state: CoreState, out: Outbox): void {
  if (state.handedOverTo !== null) out.event({ kind: "transferFailed", term: state.term });
  state.handedOverTo = null;
}

function loseLeadership(state: CoreState, now: Now, out: Outbox): void {
  const { leadership } = state;
  if (leadership === null) return;
  const { claim, held } = leadership.claimState;
  if (claim !== null && held) out.event({ kind: "lapsed", claim, term: state.term });
  state.electionDeadline = state.nextAttemptAt(now.monotonicMs, state.timing.heartbeatIntervalMs);
  const lastQuorumAt = leadership.lease.start(state.voterIds) ?? leadership.electedAt.holderMs;
  state.lastQuorumAt = monotonicMs(now.monotonicMs - (now.holderMs - lastQuorumAt));
  state.leadership = null;
}
