/** Counts the errors with which this pod's application has resigned, so that the status can report a failing leader. */
import type { MonotonicMs } from "../base/types.ts";

/** One failure is absorbed by a failover. */
const MIN_FAILURES = 3;
/** Several times the longest pause of a library, so that a streak lasts for as long as the retries fail. */
const MAX_GAP_MS = 60_000;
const MS_PER_SECOND = 1_000;

/** The status recognizes this sentence, and suggests the command that shows that log. */
export const SEE_APPLICATION_LOG = "The application's log has the error";

export class FailureStreak {
  #count = 0;
  #lastAtMs = -Infinity;

  record(now: MonotonicMs): void {
    this.#count = now - this.#lastAtMs < MAX_GAP_MS ? this.#count + 1 : 1;
    this.#lastAtMs = now;
  }

  /** Returns null unless the application has failed repeatedly and recently. */
  describe(now: MonotonicMs): string | null {
    const agoMs = now - this.#lastAtMs;
    if (this.#count < MIN_FAILURES || agoMs >= MAX_GAP_MS) return null;
    return (
      `this pod's application has failed ${this.#count} times as the leader, most recently ` +
      `${Math.round(agoMs / MS_PER_SECOND)} s ago. If the other pods fail too, ` +
      `the leader's work has stopped. ${SEE_APPLICATION_LOG}`
    );
  }
}
