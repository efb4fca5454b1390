/**
 * A holder whose application does not ask makes room for a pod whose application does.
 */
import { TenureError } from "../../base/errors.ts";
import type { Now } from "../../base/types.ts";
import type { Input } from "../../raft/effect.ts";
import type { NodeOptions } from "../options.ts";
import type { DefaultLock } from "./default-lock.ts";
import type { PodState } from "../pod-state.ts";

export interface IdleHandoverOptions {
  readonly node: Pick<NodeOptions, "timing" | "applicationTimeoutMs">;
  readonly pod: PodState;
  readonly lock: DefaultLock;
  readonly offer: (input: Input) => boolean;
}

export class IdleHandover {
  readonly #options: IdleHandoverOptions;
  /** What the core knows of the application. */
  #told = { asking: false, named: false };
  #gaveWayAt = -Infinity;

  constructor(options: IdleHandoverOptions) {
    this.#options = options;
  }

  /**
   * Peers learn whether the application of this pod asks. A holder whose application does not hands over to a voter
   * whose application does; where that fails, it tries again after as long a silence. One that is asked without a name
   * only, as by a health check, makes room for a process that has one.
   */
  tick(now: Now): void {
    const { node, pod, lock, offer } = this.#options;
    const { activity } = pod;
    const { monotonicMs } = now;
    const asking = activity.wants(monotonicMs);
    const named = activity.processes.hasActiveClient(monotonicMs);
    if (asking !== this.#told.asking || named !== this.#told.named) {
      if (offer({ kind: "setAsking", asking, named })) this.#told = { asking, named };
    }
    const by = activity.isIdle(monotonicMs) ? "anybody" : activity.isUncertain(monotonicMs) ? "named" : null;
    // Whether a process with a name asks is known at once, and whether one without does, only after a while.
    const isKnownAtOnce = by === "named" || activity.processes.hasSeenClient;
    const restMs = isKnownAtOnce ? node.timing.leaseDurationMs : node.applicationTimeoutMs;
    if (by === null || monotonicMs - this.#gaveWayAt < restMs) return;
    const successor = lock.draining || !lock.status(now).isLeader ? null : lock.askingSuccessor(now, by);
    if (successor === null) return;
    this.#gaveWayAt = monotonicMs;
    // An application without a name may be at work, and gets the time to finish.
    lock.transfer(successor, "silence", by === "named" ? undefined : 0).catch((error: unknown) => {
      // The lease may run out between the look at it and the order.
      if (!(error instanceof TenureError)) throw error;
    });
  }
}
