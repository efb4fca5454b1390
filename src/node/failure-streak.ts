/**
 * Counts the terms in which this pod's application has failed as the leader since the group last made headway, for the
 * status and the metrics. Headway in any pod counts, because a pod that has failed may never lead again.
 */
import type { FencingToken, MonotonicMs } from "../base/types.ts";
import type { FailureCause, FailureCounts } from "../ports/observer.ts";

/** One failure is absorbed by a failover. */
const MIN_FAILURES = 3;
/** Twice the kubelet's longest restart delay, so that a streak outlasts the waits of a crash loop. */
const MAX_GAP_MS = 600_000;
/**
 * A term that an application has used for this long has made headway, however it ends. This exceeds the common timeout
 * of 30 s, but ends the streak of a one-minute outage before TenureProgramDown fires.
 */
const LASTING_TERM_MS = 40_000;
const MS_PER_SECOND = 1_000;
const NONE: FailureCounts = { error: 0, disconnect: 0 };

/** The status recognizes this sentence, and suggests the command that shows that log. */
export const SEE_APPLICATION_LOG = "The application's log has the error";

export class FailureStreak {
  #streak = NONE;
  #totals = NONE;
  #lastAtMs = -Infinity;
  #term: { readonly token: FencingToken; readonly sinceMs: number } | null = null;

  /** All failures since the sidecar started. */
  get totals(): FailureCounts {
    return this.#totals;
  }

  counts(now: MonotonicMs): FailureCounts {
    return now - this.#lastAtMs < MAX_GAP_MS ? this.#streak : NONE;
  }

  /** A process that disconnects may have succeeded, so it ends a streak of errors. */
  record(now: MonotonicMs, cause: FailureCause = "error"): void {
    const { error, disconnect } = this.counts(now);
    this.#streak = cause === "error" ? { error: error + 1, disconnect } : { error: 0, disconnect: disconnect + 1 };
    this.#totals = { ...this.#totals, [cause]: this.#totals[cause] + 1 };
    this.#lastAtMs = now;
    this.#term = null;
  }

  /** @param token The current tenure in any pod, or null if there is none or its application is idle. */
  onTermInUse(token: FencingToken | null, now: MonotonicMs): void {
    if (token !== this.#term?.token) this.#term = token === null ? null : { token, sinceMs: now };
    else if (now - this.#term.sinceMs >= LASTING_TERM_MS) this.end();
  }

  end(): void {
    this.#streak = NONE;
  }

  /** Returns null unless the application has failed repeatedly. */
  describe(now: MonotonicMs): string | null {
    const { error, disconnect } = this.counts(now);
    if (error + disconnect < MIN_FAILURES) return null;
    const times = `${error + disconnect} times as the leader`;
    const latest = `most recently ${Math.round((now - this.#lastAtMs) / MS_PER_SECOND)} s ago`;
    if (disconnect === 0) {
      const impact = "If the other pods fail too, the leader's work has stopped";
      return `this pod's application has failed ${times}, ${latest}. ${impact}. ${SEE_APPLICATION_LOG}`;
    }
    return (
      `this pod's application has ${error === 0 ? "" : "failed or "}disconnected without resigning ${times}, ` +
      `${latest}. Unless it exits on purpose, it is crashing. ${SEE_APPLICATION_LOG}`
    );
  }
}
