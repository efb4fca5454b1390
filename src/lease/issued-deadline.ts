/**
 * The deadlines that a sidecar issues to its application.
 *
 * A lease expires on the holder clock, but the application compares its deadline with CLOCK_MONOTONIC, which stops
 * while the machine is suspended. An issued deadline can therefore outlast the lease from which it was derived. It
 * cannot be withdrawn, so the sidecar must assume that the application acts until the latest one has passed.
 */
import { type HolderMs, type MonotonicMs, monotonicMs, type Now } from "../base/types.ts";

/** A lease's expiry in the two forms that a response contains. */
export interface Deadline {
  /** On CLOCK_MONOTONIC. */
  readonly deadline: MonotonicMs;
  /** Rounded down to whole milliseconds. */
  readonly remainingMs: number;
}

/** Converts an expiry on the holder clock into a deadline for the application. */
export function deadlineOf(expiresAt: HolderMs, now: Now): Deadline {
  const leftMs = expiresAt - now.holderMs;
  return { deadline: monotonicMs(now.monotonicMs + leftMs), remainingMs: Math.floor(leftMs) };
}

/** The latest of the deadlines that have been issued for one lock. Instances are immutable. */
export class IssuedDeadline {
  static readonly NONE = new IssuedDeadline(null);

  /** Null if no deadline has been issued, in which case no work can be running under the lock. */
  readonly until: MonotonicMs | null;

  private constructor(until: MonotonicMs | null) {
    this.until = until;
  }

  /** Returns the value after `deadline` has been issued too. An earlier deadline does not shorten it. */
  extendedTo(deadline: MonotonicMs): IssuedDeadline {
    return this.until !== null && this.until >= deadline ? this : new IssuedDeadline(deadline);
  }

  /** Whether the application may still be acting on an issued deadline. */
  isOutstanding(now: Now): boolean {
    return this.until !== null && now.monotonicMs < this.until;
  }
}
