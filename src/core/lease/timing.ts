/**
 * Lease arithmetic: the duration D that voters promise, and the shorter duration U that the holder may use.
 *
 * If the rate of each clock is off by at most `clockDrift`, then U on the holder's clock ends no later in real time
 * than D on a voter's clock: U / (1 - drift) <= D / (1 + drift). This is the safety margin of Gray and Cheriton (SOSP
 * 1989), expressed as a rate. Clock offsets are irrelevant, because each duration is measured on a single clock.
 */
import { assert } from "../../base/assert.ts";

export interface LeaseTiming {
  /** How long a voter's promise lasts (D). At least 300 ms. */
  readonly leaseDurationMs: number;
  /** Bound on the rate error of any clock, as a fraction: 0 < drift < 0.5. */
  readonly clockDrift: number;
  /** How often the leader renews its lease (H). The usable lease must exceed two intervals. */
  readonly heartbeatIntervalMs: number;
  /** The largest factor by which stalls may stretch the lease duration (L9). If absent, the lease never stretches. */
  readonly maxLeaseStretch?: number;
}

/** Returns the usable lease U = D (1 - drift) / (1 + drift): the part of a promise that the holder may rely on. */
export function usableLeaseMs(leaseDurationMs: number, clockDrift: number): number {
  assert(leaseDurationMs > 0, "a lease duration is positive");
  assert(clockDrift > 0 && clockDrift < 0.5, "the drift bound lies between 0 and 0.5");
  return (leaseDurationMs * (1 - clockDrift)) / (1 + clockDrift);
}

/** Returns the whole milliseconds that pass on every other clock while `elapsedMs` pass on this one. */
export function leastElapsedMs(elapsedMs: number, clockDrift: number): number {
  return Math.floor(elapsedMs * ((1 - clockDrift) / (1 + clockDrift)));
}

/**
 * Returns the TTL of a named lock (S), the counterpart of the default lock's lease duration. It is long enough for a
 * named lock to survive a leader failure: the old lease, an election, and one heartbeat of the new leader.
 */
export function namedLockTtlMs(leaseDurationMs: number): number {
  return 2.5 * leaseDurationMs;
}
