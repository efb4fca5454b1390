/** Turns the batches of a replica's core into the node's events, and remembers the tenures that they have shown. */
import type { Now } from "../base/types.ts";
import type { Core } from "../core/raft/core.ts";
import type { Effects } from "../core/raft/effect.ts";
import type { LockView } from "../core/raft/view.ts";
import type { ChangeCause, PastTenure } from "../ports/application.ts";
import type { NodeEvent } from "../ports/observer.ts";
import { historyOf } from "./cluster-view.ts";
import type { DefaultLock } from "./default-lock/default-lock.ts";
import { toNodeEvent } from "./event.ts";
import { causeOfChange, HolderWatch } from "./holder-watch.ts";
import type { NodeOptions } from "./options.ts";
import type { PodState } from "./pod-state.ts";

export interface TenureReporterOptions {
  readonly node: Pick<NodeOptions, "clock" | "timing">;
  readonly pod: PodState;
  readonly core: Core;
  readonly lock: Pick<DefaultLock, "slowPollerToken" | "wasPreempted">;
  readonly groupId: string;
  readonly maxHistory: number;
  readonly observe: (event: NodeEvent) => void;
}

export class TenureReporter {
  readonly #options: TenureReporterOptions;
  readonly #core: Core;
  readonly #holderWatch: HolderWatch;
  /** The lease duration that this pod requested in its last batch, or 0 if it was not the Raft leader. */
  #requestedLeaseMs = 0;
  /** This pod's latest tenure, with the last known expiry of its lease. */
  #lastHeld: LockView["held"] = null;

  constructor(options: TenureReporterOptions) {
    this.#options = options;
    this.#core = options.core;
    this.#holderWatch = new HolderWatch(options.node.clock.monotonic(), options.maxHistory);
  }

  report(batch: readonly Effects[], now: Now): void {
    const { lock, observe } = this.#options;
    for (const { events } of batch) {
      for (const event of events) {
        const translated = toNodeEvent(event, this.#core, (token) => lock.wasPreempted(token));
        if (translated?.kind === "lapsed") this.#reportLapse(translated);
        else if (translated?.kind === "holding") this.#reportAcquisition(translated);
        else if (translated !== null) observe(translated);
      }
    }
    this.#lastHeld = this.#core.lockView(now).held ?? this.#lastHeld;

    this.#watchHolder(now);
    this.#watchStretch(now);
  }

  /** How long this node has known of no holder. */
  vacantMs(now: Now): number {
    return this.#holderWatch.vacantMs(now.monotonicMs);
  }

  /** How long this node has known of the current tenure, or null if there is none. */
  holderForMs(now: Now): number | null {
    const { current } = this.#core.lockView(now);
    return current === null ? null : (this.#holderWatch.seenAgo(current.claim, now.monotonicMs).firstSeenMs ?? 0);
  }

  get cause(): ChangeCause | null {
    const { last } = this.#holderWatch;
    return last === null ? null : this.#holderWatch.causeOf(last.claim);
  }

  history(now: Now): readonly PastTenure[] {
    return historyOf(this.#core.view(now), this.#holderWatch, now);
  }

  /** After a freeze or a wait for the disk, the lease may have expired, and another pod may have led since. */
  #reportAcquisition(event: Extract<NodeEvent, { readonly kind: "holding" }>): void {
    if (this.#core.lockView(this.#options.node.clock.now()).held?.tenure.token !== event.token) return;
    const isForNextPoll = this.#holderWatch.last?.token === this.#options.lock.slowPollerToken;
    this.#options.observe({ ...event, ...(isForNextPoll && { isForNextPoll }) });
  }

  #reportLapse(event: Extract<NodeEvent, { readonly kind: "lapsed" }>): void {
    this.#holderWatch.recordLapse(event.token);
    const held = this.#lastHeld;
    const expiredAgoMs =
      held?.tenure.token === event.token ? Math.floor(this.#options.node.clock.now().holderMs - held.end) : -1;
    this.#options.observe({ ...event, ...(expiredAgoMs >= 0 && { expiredAgoMs }) });
  }

  #watchHolder(now: Now): void {
    const { pod, groupId, observe } = this.#options;
    const { current } = this.#core.lockView(now);
    const { last } = this.#holderWatch;
    const released = last !== null && this.#core.wasReleased(last.claim);
    const cause = current === null || current.claim === last?.claim ? null : causeOfChange(this.#core, current, now);
    const isNew = this.#holderWatch.update(current, now.monotonicMs, cause);
    if (released && !isNew) pod.lastTenure = { groupId, wasReleased: true };
    if (!isNew || current === null) return;

    // A pod that was removed from this group has missed how the leader changed meanwhile.
    const earlier = last === null && pod.lastTenure?.groupId !== groupId ? pod.lastTenure : null;
    pod.lastTenure = { groupId, wasReleased: false };
    const { holder, token } = current;
    const leaderlessMs = (last ?? earlier) === null ? null : pod.leaderless.gapBeforeMs(token, now.monotonicMs);
    pod.backoff.onTenure(holder.name, released, now.monotonicMs);
    const handover = earlier?.wasReleased ?? released;
    observe({ kind: "tenureSeen", holder: holder.name, token, leaderlessMs, handover, cause });
  }

  #watchStretch(now: Now): void {
    const { role, leaderLeaseMs } = this.#core.lockView(now);
    const previousMs = Math.max(this.#requestedLeaseMs, this.#options.node.timing.leaseDurationMs);
    this.#requestedLeaseMs = role === "leader" ? Math.round(leaderLeaseMs) : 0;
    if (this.#requestedLeaseMs > previousMs)
      this.#options.observe({ kind: "leaseStretched", leaseMs: this.#requestedLeaseMs });
  }
}
