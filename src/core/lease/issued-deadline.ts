/**
 * The deadlines that a sidecar issues to its application.
 *
 * A lease expires on the holder clock, but the application compares its deadline with CLOCK_MONOTONIC, which stops
 * while the machine is suspended. An issued deadline can therefore outlast the lease from which it was derived. It
 * cannot be withdrawn, so the sidecar must assume that the application acts until the latest one has passed.
 */
import { type HolderMs, type MonotonicMs, monotonicMs, type Now } from "../../base/types.ts";

/** A lease's expiry in the two forms that a response contains. */
export interface Deadline {
  /** On CLOCK_MONOTONIC. */
  readonly deadline: MonotonicMs;
  /** Rounded down to whole milliseconds. */
  readonly remainingMs: number;
}

/**
 * Converts an expiry on the holder clock into a deadline for the application.
 *
 * @param maxLeftMs limits the deadline while the lease is stretched (L9). A client may derive its stop time from the
 * longest time that it has received, and could then not work under the shorter lease that follows.
 */
export function deadlineOf(expiresAt: HolderMs, now: Now, maxLeftMs = Infinity): Deadline {
  const leftMs = Math.min(expiresAt - now.holderMs, maxLeftMs);
  return { deadline: monotonicMs(now.monotonicMs + leftMs), remainingMs: Math.floor(leftMs) };
}

/** A deadline that is issued during a drain, so that the application can finish its work. */
export interface Extension extends Deadline {
  /** The time until the drain timeout, rounded down to whole milliseconds. */
  readonly drainRemainingMs: number;
}

/** Like `deadlineOf`, but no later than the drain timeout at `drainUntil` (L10). Null once that has passed. */
export function extensionOf(expiresAt: HolderMs, drainUntil: number, now: Now, maxLeftMs: number): Extension | null {
  const drainLeftMs = drainUntil - now.monotonicMs;
  if (drainLeftMs <= 0) return null;
  const deadline = deadlineOf(expiresAt, now, Math.min(maxLeftMs, drainLeftMs));
  return { ...deadline, drainRemainingMs: Math.floor(drainLeftMs) };
}

/** The latest of the deadlines that have been issued for one lock. */
export class IssuedDeadline {
  /** Always a number, which V8 updates in place. A session renews thousands of deadlines at a time. */
  #latest = -Infinity;

  /** Null if no deadline has been issued, in which case no work can be running under the lock. */
  get until(): MonotonicMs | null {
    return this.#latest === -Infinity ? null : monotonicMs(this.#latest);
  }

  /** Records that `deadline` has been issued. An earlier deadline does not shorten the record. */
  record(deadline: MonotonicMs): void {
    this.#latest = Math.max(this.#latest, deadline);
  }

  /** Whether the application may still be acting on an issued deadline. */
  isOutstanding(now: Now): boolean {
    return now.monotonicMs < this.#latest;
  }
}
