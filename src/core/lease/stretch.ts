/**
 * How far the lease is stretched (L9): the factor by which a leader multiplies its configured lease duration.
 *
 * The factor rises as soon as this node observes a stall, and falls again when there has been none for a while. Any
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

/** The largest factor that the settings allow. */
export function maxStretchOf({ leaseDurationMs, maxLeaseStretch = 1 }: LeaseTiming): number {
  return Math.min(maxLeaseStretch, Math.floor(MAX_LEASE_DURATION_MS / leaseDurationMs));
}

export class LeaseStretch {
  readonly #leaseDurationMs: number;
  #maxFactor: number;
  #peak = 1;
  #shrinksAt = -Infinity;

  constructor(timing: LeaseTiming) {
    this.#leaseDurationMs = timing.leaseDurationMs;
    this.#maxFactor = maxStretchOf(timing);
  }

  /** Records that a heartbeat, an acknowledgement or a timer was `delayMs` late. */
  observeDelay(delayMs: number, now: MonotonicMs): void {
    const leases = delayMs / this.#leaseDurationMs;
    // No permitted lease would have survived this. It was an outage, and a longer lease would only delay failovers.
    if (leases > this.#maxFactor) return;
    const factor = Math.min(this.#maxFactor, Math.ceil(LEASE_PER_STALL * leases));
    if (factor <= 1 || factor < this.factorAt(now)) return;
    this.#peak = factor;
    this.#shrinksAt = now + STRETCH_LEASES * this.#leaseDurationMs;
  }

  /** Stretches the lease to at least `durationMs`, as far as the settings allow. */
  cover(durationMs: number, now: MonotonicMs): void {
    this.observeDelay(durationMs / LEASE_PER_STALL, now);
  }

  /** From now on, the lease is not stretched beyond `durationMs`. */
  limit(durationMs: number): void {
    this.#maxFactor = Math.min(this.#maxFactor, Math.max(1, durationMs / this.#leaseDurationMs));
    this.#peak = Math.min(this.#peak, this.#maxFactor);
  }

  factorAt(now: MonotonicMs): number {
    const shrunk = Math.max(0, now - this.#shrinksAt) / namedLockTtlMs(this.#leaseDurationMs);
    return Math.max(1, this.#peak - shrunk);
  }
}
