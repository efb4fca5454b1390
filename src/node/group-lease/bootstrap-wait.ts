/**
 * Describes a pod's wait for a lost group, for `status`, the probes and `recover`. The protocol does not depend on
 * these functions: policy.ts decides when a pod bootstraps.
 */
import type { Now } from "../../base/types.ts";
import type { BootstrapWait } from "../../ports/application.ts";
import { hasPublishedTicket, type LocalGroup } from "./policy.ts";
import type { ObservedLease } from "./tracker.ts";

/**
 * The longest time between two writes of a group whose Raft leader reaches the API server, as a fraction of the
 * duration. The leader may take a tenth to see a follower's write (G1), and then renews within a quarter (G3).
 */
const MAX_RENEWAL_GAP = 1 / 10 + 1 / 4;

/** Returns null unless the pod is without a Raft leader while the Lease names an unreleased group (G6, R3). */
export function bootstrapWaitOf(
  observed: ObservedLease | null,
  group: LocalGroup | null,
  { monotonicMs }: Now,
): BootstrapWait | null {
  const record = observed?.object?.record ?? null;
  if (observed === null || record === null || record.isReleased) return null;
  if (group !== null && group.role !== "leaderless") return null;
  const ticketAt = group !== null && hasPublishedTicket(group, record) ? group.recoveryAt : Infinity;
  const endsAt = Math.min(observed.unchangedSince + record.durationMs, ticketAt);
  const overdueAt = observed.unchangedSince + record.durationMs * MAX_RENEWAL_GAP;
  return {
    leftMs: Math.max(0, Math.ceil(endsAt - monotonicMs)),
    // Only a response shows that there was no renewal, so this counts from the last one.
    overdueInMs: Math.max(0, Math.ceil(overdueAt - observed.lastResponseAt)),
    version: observed.object?.version ?? "",
  };
}
