/** The time for which this process has known of no leader, in any group or outside one. The total never decreases. */
import type { MonotonicMs } from "../base/types.ts";

export class LeaderlessTime {
  #since: MonotonicMs | null = null;
  #pastMs = 0;
  #latest: { readonly token: number; readonly gapMs: number } | null = null;

  /** Null while this pod knows of a leader. */
  get since(): MonotonicMs | null {
    return this.#since;
  }

  /** @param token The token of the current leader, or null if none is known. */
  update(token: number | null, now: MonotonicMs): void {
    if (token === null) {
      this.#since ??= now;
      return;
    }
    if (token !== this.#latest?.token) this.#latest = { token, gapMs: this.#currentMs(now) };
    this.#pastMs = this.totalMs(now);
    this.#since = null;
  }

  totalMs(now: MonotonicMs): number {
    return this.#pastMs + this.#currentMs(now);
  }

  /** The time without a leader that preceded the current tenure, whether or not `update` has received its token. */
  gapBeforeMs(token: number, now: MonotonicMs): number {
    return token === this.#latest?.token ? this.#latest.gapMs : this.#currentMs(now);
  }

  #currentMs(now: MonotonicMs): number {
    return Math.max(0, now - (this.#since ?? now));
  }
}
