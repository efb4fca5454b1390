/**
 * Reports this pod's priority and API server access to the core, and on the leader starts the transfers that
 * takeover.ts decides on.
 */
import { TenureError } from "../../base/errors.ts";
import type { MonotonicMs, Now } from "../../base/types.ts";
import type { PastTenure } from "../../ports/application.ts";
import type { Core } from "../../raft/core.ts";
import type { Input } from "../../raft/effect.ts";
import type { NodeOptions } from "../options.ts";
import type { PodState } from "../pod-state.ts";
import type { CatchUp } from "./catch-up.ts";
import type { DefaultLock } from "./default-lock.ts";
import { API_LOSS_TIMEOUT_MS, type Takeover, type TakeoverInput, TakeoverPolicy } from "./takeover.ts";

export interface TakeoverDriverOptions {
  readonly node: Pick<NodeOptions, "clock" | "timing" | "priority" | "priorityTakeoverDelayMs" | "handoverOnApiLoss">;
  readonly pod: PodState;
  readonly core: Core;
  readonly lock: DefaultLock;
  readonly catchUp: CatchUp;
  readonly offer: (input: Input) => boolean;
  /** Resolves to true once the member is a voter, and to false if it cannot become one. */
  readonly requestSeat: (name: string) => Promise<boolean>;
  readonly history: (now: Now) => readonly PastTenure[];
}

export class TakeoverDriver {
  readonly #options: TakeoverDriverOptions;
  #reported: { readonly priority: number; readonly hasApiAccess: boolean | null };
  /** The policy of the leadership that began at `since`. */
  #current: { readonly since: MonotonicMs | null; readonly policy: TakeoverPolicy } | null = null;
  #nextSampleAtMs = -Infinity;
  /** The takeover in progress. It is stale once a sample has selected another pod or none. */
  #attempt: { readonly takeover: Takeover; isStale: boolean } | null = null;

  constructor(options: TakeoverDriverOptions) {
    this.#options = options;
    this.#reported = { priority: options.node.priority, hasApiAccess: null };
  }

  /** @param apiResponseAt When the API server last responded to this pod, or null if it never has. */
  tick(now: Now, apiResponseAt: MonotonicMs | null): void {
    const { node, pod, offer } = this.#options;
    const { priorityTakeoverDelayMs = null, handoverOnApiLoss = false, timing } = node;
    const priority = pod.priorityOverride ?? node.priority;
    const apiSilenceMs = now.monotonicMs - (apiResponseAt ?? -Infinity);
    const hasApiAccess = handoverOnApiLoss ? apiSilenceMs < API_LOSS_TIMEOUT_MS : null;
    if (priority !== this.#reported.priority || hasApiAccess !== this.#reported.hasApiAccess) {
      if (offer({ kind: "setPreference", priority, hasApiAccess })) this.#reported = { priority, hasApiAccess };
    }
    if ((priorityTakeoverDelayMs === null && !handoverOnApiLoss) || now.monotonicMs < this.#nextSampleAtMs) return;
    // A sample visits every member, and each member replies only once per heartbeat.
    this.#nextSampleAtMs = now.monotonicMs + timing.heartbeatIntervalMs / 2;
    this.#sample(priorityTakeoverDelayMs, now);
  }

  #sample(priorityDelayMs: number | null, now: Now): void {
    const { core, lock, history } = this.#options;
    const view = core.view(now);
    if (view.role !== "leader") return;
    const { eligible, wantsLock, hasClientId, peers, leaderSeenAt, isManual } = view;
    const input: TakeoverInput = {
      self: { eligible, wantsLock, hasClientId, ...this.#reported },
      peers,
      contactTimeoutMs: view.leaderLeaseMs,
      history: () => history(now),
      nowMs: now.monotonicMs,
    };
    if (this.#current?.since !== leaderSeenAt) {
      this.#current = { since: leaderSeenAt, policy: new TakeoverPolicy(priorityDelayMs, isManual, input) };
    }
    const takeover = this.#current.policy.update(input);
    const attempt = this.#attempt;
    if (attempt === null) {
      if (takeover !== null && this.#mayTransfer()) void this.#transfer(takeover, this.#current.policy);
    } else if (attempt.takeover.target.id !== takeover?.target.id) {
      attempt.isStale = true;
      lock.withdrawTarget(attempt.takeover.target.name);
    }
  }

  /** A drain that is running keeps its own target. */
  #mayTransfer(): boolean {
    const { node, lock } = this.#options;
    return !lock.draining && lock.status(node.clock.now()).isLeader;
  }

  /** The application is interrupted only once the target is a voter, and has stored its promotion. */
  async #transfer(takeover: Takeover, policy: TakeoverPolicy): Promise<void> {
    const { lock, catchUp, requestSeat } = this.#options;
    const { target, cause } = takeover;
    const attempt = { takeover, isStale: false };
    const isWanted = (): boolean => !attempt.isStale && this.#mayTransfer();
    this.#attempt = attempt;
    try {
      if (!(await requestSeat(target.name))) return;
      await catchUp.wait(target.name, isWanted);
      if (isWanted()) await lock.transfer(target.name, cause);
    } catch (error) {
      // The target may have failed in the meantime.
      if (!(error instanceof TenureError)) throw error;
    } finally {
      policy.onAttempt(target);
      this.#attempt = null;
    }
  }
}
