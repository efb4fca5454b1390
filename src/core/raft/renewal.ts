/**
 * How a leader keeps its lease (L1). Once per heartbeat interval it opens a round, which sends an append to every
 * member. Each member promises not to support another holder for one lease duration, and replies. When a quorum has
 * acknowledged a round, the lease runs from the time at which that round was sent (src/core/lease/holder-lease.ts).
 */
import type { Member, Now } from "../../base/types.ts";
import { leaseEnd } from "./leadership.ts";
import type { Outbox } from "./outbox.ts";
import { openRound } from "./replication.ts";
import { observeRenewal } from "./stalls.ts";
import type { CoreState, Leadership } from "./state.ts";

export function requestRenewalWhenDue(state: CoreState, leadership: Leadership, now: Now, out: Outbox): void {
  // An unnecessary round would extend the promises, and with them the next leader's wait.
  const isStillLeader = state.leadership === leadership;
  if (isStillLeader && now.monotonicMs >= leadership.nextRoundAt) openRound(state, leadership, now, out);
}

/** Records that a member has acknowledged a round, which extends the lease if it completes a quorum. */
export function renewLease(
  state: CoreState,
  leadership: Leadership,
  from: Member,
  round: number,
  now: Now,
  out: Outbox,
): void {
  const before = leaseEnd(state);
  const start = leadership.lease.start(state.voterIds);
  const acked = leadership.lease.ackedAt(from.id);
  leadership.lease.acknowledge(from.id, round);

  // A stall that has cost the second voter its seat must still stretch the lease, or the next one would do the same.
  const isPartner = state.voterIds.length === 1 && leadership.progress.get(from.id)?.locksOnly === false;
  if (isPartner && acked !== null && now.holderMs - acked < state.timing.leaseDurationMs)
    observeRenewal(state, acked, now);

  const after = leaseEnd(state);
  if (after === before) return;
  out.event({ kind: "renewed" });
  if (start !== null && leadership.lease.start(state.voterIds) !== start) observeRenewal(state, start, now);
}
