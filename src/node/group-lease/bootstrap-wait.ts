/** Describes a pod's wait for a lost group, for `status`, the probes and `recover`. */
import type { Now } from "../../base/types.ts";
import type { BootstrapWait } from "../../ports/application.ts";
import type { BootstrapPlan } from "./policy.ts";
import { MAX_RENEWAL_GAP, type ObservedLease } from "./tracker.ts";

/** Returns null unless the pod plans to replace an unreleased group that the Lease names. */
export function bootstrapWaitOf(
  observed: ObservedLease | null,
  plan: BootstrapPlan | null,
  now: Now,
): Omit<BootstrapWait, "survivors" | "probedAgoMs"> | null {
  const record = observed?.record ?? null;
  if (observed === null || plan === null || record === null || record.isReleased) return null;
  const overdueAt = observed.watchedSince + record.durationMs * MAX_RENEWAL_GAP;
  return {
    leftMs: leftMsUntil(plan.at, now),
    // Only a response shows that there was no renewal, so this counts from the last one.
    overdueInMs: Math.max(0, Math.ceil(overdueAt - observed.lastResponseAt)),
    version: observed.object?.version ?? "",
  };
}

/**
 * Whether a response has shown that the group missed a renewal. A waiting pod must then not pause after a failed read,
 * because each long gap between responses can prolong the bootstrap wait (G6).
 */
export function isReadUrgent(observed: ObservedLease | null): boolean {
  if (observed === null || observed.record === null) return false;
  return observed.lastRequestAt - observed.firstSeenAt > observed.record.durationMs * MAX_RENEWAL_GAP;
}

export function leftMsUntil(at: number, { monotonicMs }: Now): number {
  return Math.max(0, Math.ceil(at - monotonicMs));
}
