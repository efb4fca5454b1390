/**
 * The arithmetic of the lease: what voters promise, and what the holder may use of it.
 *
 * Two clocks whose rates are each off by at most `clockDrift` agree that the holder's U is over when a voter's D is,
 * in true time: U / (1 - drift) <= D / (1 + drift). (The margin is Gray & Cheriton's, SOSP 1989, as a rate.)
 *
 * Skew does not matter: every span is measured on one clock.
 */
import { assert } from "../base/assert.ts";

export interface LeaseTiming {
  /** D: how long voters promise, in ms, at least 300. */
  readonly leaseDurationMs: number;
  /** Bound on the rate error of any clock, as a fraction: 0 < drift < 0.5. */
  readonly clockDrift: number;
  /** H: how often the leader renews, in ms; U must exceed 2 H. */
  readonly heartbeatIntervalMs: number;
}

/** U = D (1 - drift) / (1 + drift): the part of a promise of `leaseDurationMs` that the holder may use, in ms. */
export function usableLeaseMs(leaseDurationMs: number, clockDrift: number): number {
  assert(leaseDurationMs > 0, "a lease duration is positive");
  assert(clockDrift > 0 && clockDrift < 0.5, "the drift bound lies between 0 and 0.5");
  return (leaseDurationMs * (1 - clockDrift)) / (1 + clockDrift);
}

/**
 * S, in ms: the part that D plays for the group's own lock, S plays for named locks. It is long enough for them to
 * outlive their leader: its lease, an election, and a heartbeat of the next one.
 */
export function namedLockTtlMs(leaseDurationMs: number): number {
  return 2.5 * leaseDurationMs;
}
