/**
 * Tracks the claims of members to a voter's seat, as input to the membership policy: which applications have recently
 * requested leadership, and which learner the Raft leader wants to hand over to.
 */
import { SEAT_RETENTION_MS } from "../../base/limits.ts";
import type { MemberId, MonotonicMs, Now } from "../../base/types.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Core } from "../../raft/core.ts";
import { demandRank } from "../../raft/succession.ts";
import type { PeerView } from "../../raft/view.ts";
import { Sleeper } from "../timers.ts";
import type { SeatClaims } from "./policy.ts";

export interface SeatRequestsOptions {
  readonly core: Core;
  readonly clock: Clock;
  /** How long `request` waits for a promotion. */
  readonly timeoutMs: number;
  /** Evaluates the membership policy. */
  readonly reconcile: (now: Now) => void;
}

export class SeatRequests {
  readonly #options: SeatRequestsOptions;
  /** The highest demand of each member within SEAT_RETENTION_MS, and when it was last seen. */
  #peaks = new Map<MemberId, { readonly demand: number; readonly at: MonotonicMs }>();
  #requested: { readonly id: MemberId; readonly at: MonotonicMs } | null = null;
  readonly #waiters = new Set<Sleeper>();

  constructor(options: SeatRequestsOptions) {
    this.#options = options;
  }

  /** Whether a caller of `request` is waiting. */
  get isAwaited(): boolean {
    return this.#waiters.size > 0;
  }

  /** Records the current demand of the members, and returns their claims. */
  update(peers: readonly PeerView[], { monotonicMs: at }: Now): SeatClaims {
    const isRecent = (claim: { readonly at: MonotonicMs }): boolean => at - claim.at <= SEAT_RETENTION_MS;
    this.#peaks = new Map(
      peers.map((peer) => {
        const [peak, demand] = [this.#peaks.get(peer.member.id), demandRank(peer)];
        return [peer.member.id, peak !== undefined && peak.demand > demand && isRecent(peak) ? peak : { demand, at }];
      }),
    );
    const requested = this.#requested !== null && isRecent(this.#requested) ? this.#requested.id : null;
    return { requested, recentDemandOf: (id) => this.#peaks.get(id)?.demand ?? 0 };
  }

  /** Whether this node is the Raft leader, and the pod is a learner that could take over if it were a voter. */
  needsSeat(name: string): boolean {
    return this.#eligibleLearner(name) !== null;
  }

  /**
   * Has the pod promoted if it needs a seat, in exchange for another voter if necessary.
   *
   * @returns whether the pod is a voter of the committed configuration. The request outlasts the timeout.
   */
  async request(name: string): Promise<boolean> {
    const { core, clock, timeoutMs, reconcile } = this.#options;
    const isSeated = (): boolean => core.committedConfiguration.voters.some((voter) => voter.name === name);
    const id = this.#eligibleLearner(name) ?? core.configuration.voters.find((voter) => voter.name === name)?.id;
    if (id === undefined) return false;
    // A voter is recorded too, so that it is not demoted before it has taken over.
    this.#requested = { id, at: clock.monotonic() };
    if (isSeated()) return true;
    const [sleeper, deadline] = [new Sleeper(clock), clock.monotonic() + timeoutMs];
    this.#waiters.add(sleeper);
    reconcile(clock.now());
    while (!isSeated() && clock.monotonic() < deadline && core.lockView(clock.now()).role === "leader")
      await sleeper.sleep(deadline - clock.monotonic());
    this.#waiters.delete(sleeper);
    return isSeated();
  }

  /** Call this after each batch of the core. */
  wake(): void {
    for (const sleeper of this.#waiters) sleeper.wake();
  }

  #eligibleLearner(name: string): MemberId | null {
    const { core, clock } = this.#options;
    const { voters, learners } = core.configuration;
    const learner = learners.findLast((member) => member.name === name);
    if (learner === undefined || voters.some((voter) => voter.name === name)) return null;
    const peer = core.view(clock.now()).peers.find(({ member }) => member.id === learner.id);
    return peer?.eligible === true && !peer.leaving ? learner.id : null;
  }
}
