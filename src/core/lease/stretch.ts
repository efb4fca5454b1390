/**
 * How far the lease is stretched (L9): the factor by which a leader multiplies its configured lease duration.
 *
 * The factor rises as soon as this node observes a stall, and falls again when there has been none for a while, which
 * is longer if the stalls recur. It also covers the longer lease of a member (L12) or of a predecessor (L13). Any
 * factor is safe, because each round states the duration that it requests.
 *
 * Invariant: the factor falls so slowly that a round never requests less than what remains of an earlier one, for the
 * lease or for named locks. A voter that has missed rounds, or joined since, therefore backs all earlier deadlines too.
 */
import { MAX_LEASE_DURATION_MS } from "../../base/limits.ts";
import type { MonotonicMs } from "../../base/types.ts";
import { type LeaseTiming, namedLockTtlMs } from "./timing.ts";

/**
 * The lease is kept at least this many times as long as a stall. An application tolerates about a third of the lease,
 * so a stall of half that length already stretches it.
 */
const LEASE_PER_STALL = 6;

/** How long a stretch lasts before it begins to shrink, in configured lease durations: one minute by default. */
const STRETCH_LEASES = 30;

/**
 * How long a stall is remembered, and how long a stretch lasts once stalls have recurred for STRETCH_LEASES: 15 minutes
 * by default. Pod starts and CronJobs stall a node minutes apart, and each of those stalls could cost a leader.
 */
const MEMORY_LEASES = 450;
export const MAX_STALL_MEMORY_MS = 900_000;

/** How long a former leader reports its stall. In a pair, it first has to join its successor's new group. */
const REPORT_LEASES = 5;

/** How long the lease covers that of a member after its last reply, in configured lease durations. */
const MEMBER_LEASES = 2;

/** The stalls that a pod has observed. They outlive its group, because every failover of a pair starts a new one. */
export class StallHistory {
  readonly maxMemoryMs: number;
  /** The first and the last of the stalls that are remembered. */
  firstAt = -Infinity;
  lastAt = -Infinity;
  /** The last stall of this pod as the leader. */
  asLeader = { delayMs: 0, at: -Infinity };

  constructor(maxMemoryMs = MAX_STALL_MEMORY_MS) {
    this.maxMemoryMs = maxMemoryMs;
  }
}

/** A stall of a leader, as that pod reports it to its successor. */
export interface StallReport {
  readonly delayMs: number;
  /** For how long that pod has been observing stalls. */
  readonly recurringMs: number;
}

/** The largest factor that the settings allow. */
export function maxStretchOf({ leaseDurationMs, maxLeaseStretch = 1 }: LeaseTiming): number {
  return Math.min(maxLeaseStretch, Math.floor(MAX_LEASE_DURATION_MS / leaseDurationMs));
}

export class LeaseStretch {
  readonly #leaseDurationMs: number;
  readonly #holdMs: number;
  readonly #memoryMs: number;
  readonly #stalls: StallHistory;
  /** When each factor begins to shrink. A short stall keeps its own factor after that of a longer one has ended. */
  readonly #shrinksAt = new Map<number, number>();
  #maxFactor: number;

  constructor(timing: LeaseTiming, stalls = new StallHistory()) {
    this.#stalls = stalls;
    this.#leaseDurationMs = timing.leaseDurationMs;
    this.#holdMs = STRETCH_LEASES * timing.leaseDurationMs;
    this.#memoryMs = Math.max(this.#holdMs, Math.min(MEMORY_LEASES * timing.leaseDurationMs, stalls.maxMemoryMs));
    this.#maxFactor = maxStretchOf(timing);
  }

  /**
   * Records that a heartbeat, an acknowledgement or a timer was `delayMs` late.
   *
   * @param isOwnAsLeader It was this node's timer, while this node led.
   */
  observeDelay(delayMs: number, now: MonotonicMs, isOwnAsLeader = false): void {
    const factor = this.#factorFor(delayMs);
    if (factor <= 1) return;
    if (isOwnAsLeader) this.#stalls.asLeader = { delayMs, at: now };
    this.#raise(factor, this.#remember(0, now) ? this.#memoryMs : this.#holdMs, now);
  }

  /** The stall that has just interrupted this node as the leader. A successor cannot tell that from a crash. */
  reportAt(now: MonotonicMs): StallReport | null {
    const { delayMs, at } = this.#stalls.asLeader;
    if (now - at >= REPORT_LEASES * this.#leaseDurationMs) return null;
    return { delayMs: Math.ceil(delayMs), recurringMs: Math.floor(this.#stalls.lastAt - this.#stalls.firstAt) };
  }

  /** One stall of the previous leader says nothing about this node, so only a recurring one stretches the lease. */
  observeReport({ delayMs, recurringMs }: StallReport, now: MonotonicMs): void {
    const factor = this.#factorFor(delayMs);
    if (factor > 1 && this.#remember(recurringMs, now)) this.#raise(factor, this.#memoryMs, now);
  }

  /** Stretches the lease to at least `durationMs`, as far as the settings allow. */
  cover(durationMs: number, now: MonotonicMs): void {
    this.#raise(this.#factorFor(durationMs / LEASE_PER_STALL), this.#holdMs, now);
  }

  /**
   * Covers the lease that a member reports in every reply, because its clients would find shorter grants too short to
   * start any work (L12). The stretch ends soon after the replies, so that a finished Job does not slow a failover.
   */
  coverMember(durationMs: number, now: MonotonicMs): void {
    const factor = Math.min(this.#maxFactor, Math.ceil(durationMs / this.#leaseDurationMs));
    this.#raise(factor, MEMBER_LEASES * this.#leaseDurationMs, now);
  }

  /**
   * Starts from what remains of the promise to a predecessor, and shrinks at once. An election has to outwait that
   * promise, so shorter grants would not outlast this node's crash (L13).
   */
  inherit(promisedMs: number, now: MonotonicMs): void {
    const leases = Math.min(this.#maxFactor, promisedMs / this.#leaseDurationMs);
    // The whole factor counts as partly shrunk. Rounded up, it would never end while handovers keep following.
    const factor = Math.ceil(leases);
    this.#raise(factor, (leases - factor) * namedLockTtlMs(this.#leaseDurationMs), now);
  }

  /** From now on, the lease is not stretched beyond `durationMs`. */
  limit(durationMs: number): void {
    this.#maxFactor = Math.min(this.#maxFactor, Math.max(1, durationMs / this.#leaseDurationMs));
  }

  factorAt(now: MonotonicMs): number {
    let factor = 1;
    for (const [peak, shrinksAt] of this.#shrinksAt) {
      const shrunk = Math.max(0, now - shrinksAt) / namedLockTtlMs(this.#leaseDurationMs);
      factor = Math.max(factor, peak - shrunk);
    }
    return Math.min(factor, this.#maxFactor);
  }

  #factorFor(delayMs: number): number {
    const leases = delayMs / this.#leaseDurationMs;
    // No permitted lease would have survived this. It was an outage, and a longer lease would only delay failovers.
    if (leases > this.#maxFactor) return 1;
    return Math.min(this.#maxFactor, Math.ceil(LEASE_PER_STALL * leases));
  }

  /** Records a stall, and returns whether stalls have been recurring for longer than a first stretch lasts. */
  #remember(recurringMs: number, now: MonotonicMs): boolean {
    const knownSince = now - this.#stalls.lastAt < this.#memoryMs ? this.#stalls.firstAt : now;
    this.#stalls.firstAt = Math.min(knownSince, now - Math.min(recurringMs, this.#memoryMs));
    this.#stalls.lastAt = now;
    return now - this.#stalls.firstAt >= this.#holdMs;
  }

  #raise(factor: number, holdMs: number, now: MonotonicMs): void {
    if (factor <= 1) return;
    this.#shrinksAt.set(factor, Math.max(this.#shrinksAt.get(factor) ?? -Infinity, now + holdMs));
  }
}
