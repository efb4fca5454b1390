/** The requests of one caller, from which the sidecar infers whether that caller is alive. */
import type { MonotonicMs } from "../base/types.ts";
import type { Clock } from "../ports/clock.ts";

/** The time of a caller's last request and the number of its pending requests. Creation counts as a request. */
export class RequestTracker {
  readonly #clock: Pick<Clock, "monotonic">;
  #lastRequestAt: MonotonicMs;
  #pending = 0;

  constructor(clock: Pick<Clock, "monotonic">, now: MonotonicMs) {
    this.#clock = clock;
    this.#lastRequestAt = now;
  }

  /** When the caller last sent a request or finished waiting for one. Null while a request is pending. */
  get idleSince(): MonotonicMs | null {
    return this.#pending > 0 ? null : this.#lastRequestAt;
  }

  idleMs(now: MonotonicMs): number {
    return now - (this.idleSince ?? now);
  }

  touch(now: MonotonicMs): void {
    this.#lastRequestAt = now;
  }

  /** Counts a request as pending until the returned function is called, which must happen exactly once. */
  trackWait(): () => void {
    this.#pending += 1;
    return () => {
      this.touch(this.#clock.monotonic());
      this.#pending -= 1;
    };
  }
}
