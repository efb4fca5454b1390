/**
 * Moves the default lock from a pod whose application is idle to one whose application is active.
 *
 * Each member reports the activity of its application to the Raft leader. The holder keeps the lock unless its
 * successor is known to be active, so the lock does not circulate in a group where all applications are idle.
 */
import { TenureError } from "../../base/errors.ts";
import type { MonotonicMs, Now } from "../../base/types.ts";
import type { Input } from "../../raft/effect.ts";
import type { NodeOptions } from "../options.ts";
import { CATCH_UP_LEASES, type CatchUp } from "./catch-up.ts";
import type { DefaultLock } from "./default-lock.ts";
import type { PodState } from "../pod-state.ts";

export interface IdleHandoverOptions {
  readonly node: Pick<NodeOptions, "timing" | "applicationTimeoutMs">;
  readonly pod: PodState;
  readonly lock: DefaultLock;
  readonly catchUp: CatchUp;
  readonly offer: (input: Input) => boolean;
}

export class IdleHandover {
  readonly #options: IdleHandoverOptions;
  /**
   * The activity last reported to the core. `wantsLock`: the application wants the lock. `hasClientId`: an active
   * client has an ID.
   */
  #reported = { wantsLock: false, hasClientId: false };
  #lastAttemptAt = -Infinity;
  /** Since when a handover has been due. */
  #dueSince: MonotonicMs | null = null;

  constructor(options: IdleHandoverOptions) {
    this.#options = options;
  }

  /**
   * Reports changes in activity, and starts a handover if one is due. An idle holder yields to any active application.
   * A holder that has seen only anonymous requests, which may be a health check, yields to a client with an ID. A
   * failed handover is retried after a delay.
   */
  tick(now: Now): void {
    const { node, pod, lock, catchUp, offer } = this.#options;
    const { activity } = pod;
    const { monotonicMs } = now;
    const wantsLock = activity.wantsLock(monotonicMs);
    const hasClientId = activity.sessions.hasActiveClient(monotonicMs);
    if (wantsLock !== this.#reported.wantsLock || hasClientId !== this.#reported.hasClientId) {
      if (offer({ kind: "setDemand", wantsLock, hasClientId })) this.#reported = { wantsLock, hasClientId };
    }
    const demand = activity.isIdle(monotonicMs)
      ? "any"
      : activity.hasOnlyAnonymousRequests(monotonicMs)
        ? "identified"
        : null;
    // The activity of a client with an ID is known immediately, whereas anonymous activity takes a full timeout to
    // judge.
    const isKnownImmediately = demand === "identified" || activity.sessions.hasSeenClient;
    const retryDelayMs = isKnownImmediately ? node.timing.leaseDurationMs : node.applicationTimeoutMs;
    const dueSince = this.#dueSince ?? monotonicMs;
    this.#dueSince = null;
    if (demand === null || monotonicMs - this.#lastAttemptAt < retryDelayMs) return;
    const successor = lock.draining || !lock.status(now).isLeader ? null : lock.activeSuccessor(now, demand);
    if (successor === null) return;
    // Another idle pod would get the lock instead, and its claim would leave the successor behind again.
    if (catchUp.isLagging(successor) && monotonicMs - dueSince < CATCH_UP_LEASES * node.timing.leaseDurationMs) {
      this.#dueSince = dueSince;
      return;
    }
    this.#lastAttemptAt = monotonicMs;
    // An anonymous application may be working, so it gets the regular drain timeout. An idle one gets none.
    lock.transfer(successor, "silence", demand === "identified" ? undefined : 0).catch((error: unknown) => {
      // The lease may expire between the status check and the transfer.
      if (!(error instanceof TenureError)) throw error;
    });
  }
}
