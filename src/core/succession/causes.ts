/** The causes of a planned change of leader, and how they differ (docs/internals/handovers.md). */
import type { HandoverCause } from "../raft/message.ts";

/** How many lease durations a handover is postponed for a lagging target. A busy log may never let it catch up. */
export const CATCH_UP_LEASES = 4;

/** A request for a change of leader. */
export interface Intent {
  readonly cause: HandoverCause;
  /** The name of the wanted successor, or null for the best one. */
  readonly target: string | null;
  /**
   * Offers the lock to this pod for one heartbeat interval. If it cannot take over by then, the tenure continues, so
   * the application must not have been told of that tenure yet.
   */
  readonly preferred?: string;
  /** How long the application is given to stop. */
  readonly drainTimeoutMs: number;
  /** The application has confirmed that it stopped, so there is nothing to wait for. */
  readonly hasStopped?: boolean;
  /** The application has reported a failure, and may still be working. */
  readonly isReported?: boolean;
  /** Rules out another process in this pod as the next holder, whatever the cause. */
  readonly mustLeavePod?: boolean;
  /** The owner has missed its deadline, but it polls that slowly and is expected back within a lease. */
  readonly isOwnerLate?: boolean;
}

export interface CauseRules {
  /** Of overlapping intents, the first with the highest precedence determines the cause. */
  readonly precedence: number;
  /**
   * What the target needs before the application is interrupted. The intent fails without a required seat or log, and
   * proceeds without an awaited log after CATCH_UP_LEASES.
   */
  readonly seat?: "required";
  readonly log?: "required" | "awaited";
  /** The sidecar's own initiative. It never joins or displaces another intent, and can be withdrawn. */
  readonly isAutomatic?: true;
  /** The target shows only that some pod is a better leader. The best successor takes over. */
  readonly isTargetAdvisory?: true;
  /** The next process in this pod acquires the lock, unless another pod wants it. */
  readonly mayStayInPod?: true;
}

export const CAUSES: Readonly<Record<HandoverCause, CauseRules>> = {
  transfer: { precedence: 4, seat: "required", log: "required" },
  signal: { precedence: 3 },
  ineligible: { precedence: 2 },
  api_access: { precedence: 1, isAutomatic: true, seat: "required", log: "awaited" },
  priority: { precedence: 1, isAutomatic: true, seat: "required", log: "awaited" },
  trial: { precedence: 1, isAutomatic: true, seat: "required", log: "required" },
  trial_failed: { precedence: 1, isAutomatic: true, seat: "required", log: "awaited" },
  idle: { precedence: 1, isAutomatic: true, log: "awaited", isTargetAdvisory: true },
  failure: { precedence: 0, mayStayInPod: true },
  expiry: { precedence: 0, mayStayInPod: true },
  resign: { precedence: 0, mayStayInPod: true },
};
