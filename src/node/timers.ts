/**
 * One timer for answers that grow old: time alone ends a lease, takes a holder's name away, and the hope for a quorum.
 *
 * It fires at the next such instant or before it, and then looks again; a leader that speaks, or is acknowledged, puts
 * it off without touching the timer.
 *
 * A wait that ends after some time, or as soon as somebody wakes it.
 */
import type { MonotonicMs, Now } from "../base/types.ts";
import { monotonicMs } from "../base/types.ts";
import type { Clock } from "../ports/clock.ts";

export class Sleeper {
  readonly #clock: Clock;
  #wake: (() => void) | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  sleep(durationMs: number): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#clock.wakeAt(monotonicMs(this.#clock.monotonic() + durationMs), resolve);
      this.#wake = () => {
        cancel();
        resolve();
      };
    });
  }

  wake(): void {
    this.#wake?.();
  }
}

/** Coalesces a burst of triggers into one call, a fixed delay after the first. Later triggers do not postpone it. */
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

export class DeadlineTimer {
  readonly #clock: Clock;
  readonly #next: (now: Now) => MonotonicMs | null;
  readonly #onDeadline: () => void;
  #armed: { readonly at: MonotonicMs; readonly cancel: () => void } | null = null;
  #stopped = false;

  /**
   * @param next the next instant from now on at which the answer changes by itself; null: none
   * @param aged called at each such instant, and now and then without need
   */
  constructor(clock: Clock, next: (now: Now) => MonotonicMs | null, aged: () => void) {
    this.#clock = clock;
    this.#next = next;
    this.#onDeadline = aged;
  }

  /** After whatever may have moved the instant. */
  rearm(now: Now): void {
    const at = this.#stopped ? null : this.#next(now);
    if (at === null || (this.#armed !== null && this.#armed.at <= at)) return;
    this.#armed?.cancel();
    const cancel = this.#clock.wakeAt(at, () => {
      this.#armed = null;
      // First, because a timer may come a moment early: then the instant is still ahead, and no other call is late.
      this.rearm(this.#clock.now());
      this.#onDeadline();
    });
    this.#armed = { at, cancel };
  }

  stop(): void {
    this.#stopped = true;
    this.#armed?.cancel();
    this.#armed = null;
  }
}
