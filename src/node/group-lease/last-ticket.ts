/**
 * Decides whether a pod that is shutting down without a Raft leader uses its recovery ticket to release the group
 * (docs/internals/group-lease.md#r6). If it simply exited, its replacements would wait for the whole group lease.
 */
import type { MonotonicMs, Now } from "../../base/types.ts";
import type { Core } from "../../core/raft/core.ts";
import type { GroupLeaseManager } from "./manager.ts";
import { hasPublishedTicket } from "./policy.ts";

/** How long the pod waits for a slow API server, once its pledge has expired and its drain is over. */
const PATIENCE_MS = 5_000;
/** The API server counts as available for this long after a response. A pod without a leader reads every second. */
const RECENT_RESPONSE_MS = 2_000;

/** `pending`: the ticket is worth waiting for. `usable`: the pod should cease to be a member and release the group. */
export type TicketOutlook = "none" | "pending" | "usable";

export function ticketOutlookOf(
  groupId: string,
  { id, pledgeEnd, recoveryAt }: Core["ticket"],
  { observed, isTicketInUse }: Pick<GroupLeaseManager, "observed" | "isTicketInUse">,
  waitingSince: MonotonicMs,
  { monotonicMs }: Now,
): TicketOutlook {
  const record = observed?.object?.record ?? null;
  if (observed === null || record?.isReleased === true || !hasPublishedTicket({ groupId, ticket: id }, record))
    return "none";
  if (monotonicMs >= Math.max(pledgeEnd, waitingSince) + PATIENCE_MS) return "none";
  // The others may need this pod's vote, so it gives up its membership only if the release is likely to succeed.
  const isStoreAvailable = monotonicMs - observed.lastResponseAt < RECENT_RESPONSE_MS;
  return isStoreAvailable && !isTicketInUse && monotonicMs >= Math.max(pledgeEnd, recoveryAt) ? "usable" : "pending";
}
