/** The leader's time-driven work. It runs after every input, not only after ticks, because a timer can fire late. */
import { holderMs, type Now } from "../../base/types.ts";
import { appendClaim, holdIfAllowed, recordIssuedDeadline } from "./claim.ts";
import type { Outbox } from "./outbox.ts";
import { requestRenewalWhenDue } from "./renewal.ts";
import { appendAsLeader, openRound } from "./replication.ts";
import { stretchWhenDue } from "./stalls.ts";
import type { CoreState, Leadership } from "./state.ts";
import { handOverWhenDue, resignIfIneligible } from "./transfer.ts";

export function runLeaderTasks(state: CoreState, now: Now, out: Outbox): void {
  const { leadership } = state;
  if (leadership === null) return;
  stretchWhenDue(state, leadership, now, out);
  leadership.lease.discardRoundsBefore(holderMs(now.holderMs - state.leaderLeaseMs));
  if (appendClaim(state, leadership, now, out)) openRound(state, leadership, now, out);
  holdIfAllowed(state, now, out);
  recordIssuedDeadline(state, leadership, now);
  resignIfIneligible(state, leadership, now, out);
  const { resignation } = leadership;
  if (resignation === null) appendFirstEntry(state, leadership, now, out);
  else handOverWhenDue(state, leadership, resignation, now, out);
  requestRenewalWhenDue(state, leadership, now, out);
}

/** An ineligible successor makes no claim, but named locks need an entry of its leadership (N2). */
function appendFirstEntry(state: CoreState, leadership: Leadership, now: Now, out: Outbox): void {
  const index = leadership.firstIndex;
  if (state.eligible || state.log.lastIndex >= index) return;
  appendAsLeader(state, { kind: "noop", index, term: state.term }, out);
  openRound(state, leadership, now, out);
}
