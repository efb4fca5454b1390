/** The leader's time-driven work. It runs after every input, not only after ticks, because a timer can fire late. */
import { holderMs, type Now } from "../../base/types.ts";
import { appendClaim, holdIfAllowed, recordIssuedDeadline } from "./claim.ts";
import type { Outbox } from "./outbox.ts";
import { requestRenewalWhenDue } from "./renewal.ts";
import { openRound } from "./replication.ts";
import { stretchWhenDue } from "./stalls.ts";
import type { CoreState } from "./state.ts";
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
  if (resignation !== null) handOverWhenDue(state, leadership, resignation, now, out);
  requestRenewalWhenDue(state, leadership, now, out);
}
