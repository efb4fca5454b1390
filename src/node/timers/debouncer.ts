/** Coalesces a burst of triggers into one call, a fixed delay after the first. Later triggers do not postpone it. */
import { monotonicMs } from "../../base/types.ts";
import type { Clock } from "../../ports/clock.ts";

export class Debouncer {
  readonly #clock: Clock;
  readonly #delayMs: number;
  readonly #callback: () => void;
  #isScheduled = false;

  constructor(clock: Clock, delayMs: number, callback: () => void) {
    this.#clock = clock;
    this.#delayMs = delayMs;
    this.#callback = callback;
  }

  trigger(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.wakeAt(monotonicMs(this.#clock.monotonic() + this.#delayMs), () => {
      this.#isScheduled = false;
      this.#callback();
    });
  }
}
