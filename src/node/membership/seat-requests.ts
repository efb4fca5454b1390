/**
 * Tracks the bids of members for a voter's seat, as input to the membership policy: which applications have recently
 * requested leadership, and which learner the Raft leader wants to hand over to.
 */
import { SEAT_RETENTION_MS } from "../../base/limits.ts";
import type { MemberId, MonotonicMs, Now } from "../../base/types.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Core } from "../../core/raft/core.ts";
import { demandRank } from "../../core/raft/succession.ts";
import type { PeerView } from "../../core/raft/view.ts";
import type { SeatBids } from "./group.ts";

export interface SeatRequestsOptions {
  readonly core: Core;
  readonly clock: Clock;
  /** How long the membership policy is evaluated without delay after a request. */
  readonly timeoutMs: number;
  /** Evaluates the membership policy. */
  readonly reconcile: (now: Now) => void;
}

export class SeatRequests {
  readonly #options: SeatRequestsOptions;
  /** The highest demand of each member within SEAT_RETENTION_MS, and when it was last seen. */
  #peaks = new Map<MemberId, { readonly demand: number; readonly at: MonotonicMs }>();
  /** The latest slow sync of each member within SEAT_RETENTION_MS. The core forgets it after one fast sync. */
  #slowSyncs = new Map<MemberId, MonotonicMs>();
  #requested: { readonly id: MemberId; readonly at: MonotonicMs } | null = null;

  constructor(options: SeatRequestsOptions) {
    this.#options = options;
  }

  /** Whether a handover may be waiting for the requested promotion. */
  get isAwaited(): boolean {
    const { core, clock, timeoutMs } = this.#options;
    const requested = this.#requested;
    if (requested === null || clock.monotonic() - requested.at > timeoutMs) return false;
    return core.committedConfiguration.voters.every(({ id }) => id !== requested.id);
  }

  /** Records the current demand of the members, and returns their bids. */
  update(peers: readonly PeerView[], { monotonicMs: at }: Now): SeatBids {
    const isRecent = (bid: { readonly at: MonotonicMs }): boolean => at - bid.at <= SEAT_RETENTION_MS;
    this.#peaks = new Map(
      peers.map((peer) => {
        const peak = this.#peaks.get(peer.member.id);
        const demand = demandRank(peer);
        return [peer.member.id, peak !== undefined && peak.demand > demand && isRecent(peak) ? peak : { demand, at }];
      }),
    );
    this.#slowSyncs = new Map(
      peers.flatMap(({ member: { id }, slowSyncAt }) => {
        const slowAt = slowSyncAt ?? this.#slowSyncs.get(id);
        return slowAt !== undefined && isRecent({ at: slowAt }) ? [[id, slowAt]] : [];
      }),
    );
    const requested = this.#requested !== null && isRecent(this.#requested) ? this.#requested.id : null;
    return { requested, recentDemandOf: (id) => this.#peaks.get(id)?.demand ?? 0, isSlow: (id) => this.isSlow(id) };
  }

  isSlow(id: MemberId): boolean {
    return this.#slowSyncs.has(id);
  }

  /** Has the pod promoted, in exchange for another voter if necessary. A voter keeps its seat meanwhile. */
  request(name: string): void {
    const { core, clock, reconcile } = this.#options;
    const { voters, learners } = core.configuration;
    const member = [...learners, ...voters].findLast((each) => each.name === name);
    if (member === undefined) return;
    this.#requested = { id: member.id, at: clock.monotonic() };
    if (this.isAwaited) reconcile(clock.now());
  }
}
