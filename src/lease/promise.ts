/**
 * A voter's promise to leaders, and what may still depend on it (L2 to L5, N10).
 *
 * The deadline never moves back. A candidate that wins with this node's vote waits until then, so safety does not rest
 * on refused votes.
 *
 * Named locks outlive the promise that backs them by a multiple of the lease duration. After a rollout has shortened
 * that duration, grants made under the longer one may still be valid, possibly on a pod that no member can reach. This
 * class keeps an upper bound on their expiry, which leaders pass on to every follower (N10).
 *
 * Only the longest lease duration is persisted (by src/raft). After a restart it stands for everything that was
 * forgotten (L4), and a successor group inherits it. It always covers the bound, and falls as the bound runs down.
 */
import { assert } from "../base/assert.ts";
import { MAX_LEASE_DURATION_MS } from "../base/limits.ts";
import { type MonotonicMs, monotonicMs } from "../base/types.ts";
import { namedLockTtlMs } from "./timing.ts";

export class VoterPromise {
  #deadline: MonotonicMs;
  #longestMs: number;
  /** The lease duration of the latest promise. */
  #latestMs: number;
  #longGrantsEnd = monotonicMs(0);

  /**
   * L4: a node that starts takes the longest promise it may have made as made just now.
   *
   * @param known until when this process has promised in the group before
   */
  constructor(bootedAt: MonotonicMs, longestMs: number, known: MonotonicMs | null = null) {
    assert(longestMs >= 0, "a promise is never negative");
    this.#deadline = known ?? monotonicMs(bootedAt + longestMs);
    this.#longestMs = longestMs;
    this.#latestMs = longestMs;
  }

  get deadline(): MonotonicMs {
    return this.#deadline;
  }

  /** The longest D that a restart has to take for promised; 0: none ever was. */
  get longestMs(): number {
    return this.#longestMs;
  }

  /** By this time, every named lock that was granted under a longer lease than the current one has expired. */
  get longGrantsEnd(): MonotonicMs {
    return this.#longGrantsEnd;
  }

  /** L2, L3: an accepted append, or the leader's own round. */
  make(now: MonotonicMs, leaseDurationMs: number): void {
    assert(leaseDurationMs > 0, "a promise lasts");
    this.#deadline = monotonicMs(Math.max(this.#deadline, now + leaseDurationMs));
    // Counted from now, not from the latest promise: the previous leader may have continued without this node.
    if (leaseDurationMs < this.#latestMs) this.#extendLongGrants(now, namedLockTtlMs(this.#latestMs));
    this.#latestMs = leaseDurationMs;
    const neededMs = Math.max(leaseDurationMs, leaseCovering(this.#longGrantsEnd - now));
    // Every change is a disk write, so the duration falls in steps.
    const isWorthLowering = neededMs === leaseDurationMs || neededMs <= this.#longestMs - leaseDurationMs;
    if (neededMs > this.#longestMs || isWorthLowering) this.#longestMs = neededMs;
  }

  /** N10: the leader reports that grants made under a longer lease may be valid for `remainingMs` more. */
  learnLongGrants(now: MonotonicMs, remainingMs: number): void {
    this.#extendLongGrants(now, remainingMs);
    this.#longestMs = Math.max(this.#longestMs, leaseCovering(remainingMs));
  }

  /** L5: what a vote reply reports, in ms. */
  remainingMs(now: MonotonicMs): number {
    return Math.max(0, this.#deadline - now);
  }

  #extendLongGrants(now: MonotonicMs, remainingMs: number): void {
    this.#longGrantsEnd = monotonicMs(Math.max(this.#longGrantsEnd, now + remainingMs));
  }
}

/** The shortest lease duration whose named locks last `remainingMs`. A restart derives the bound from it again. */
function leaseCovering(remainingMs: number): number {
  // Rounded to microseconds first, so that a floating-point error does not add a millisecond.
  const exactMs = Math.round((remainingMs / namedLockTtlMs(1)) * 1_000) / 1_000;
  return Math.min(Math.ceil(exactMs), MAX_LEASE_DURATION_MS);
}
