/** Timers built on the `Clock` port, so that they run in simulated time as well as in real time. */
import { type MonotonicMs, type Now, monotonicMs } from "../base/types.ts";
import type { Clock } from "../ports/clock.ts";

/** A sleep that can be interrupted. It serves one caller at a time. */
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

  /** Ends the current sleep early. Has no effect on a later sleep. */
  wake(): void {
    this.#wake?.();
  }
}

/** A timeout that counts only the time in which the process runs, so that a stall cannot use it up. */
export class RunningTimeout {
  static readonly #STEP_MS = 100;
  readonly #clock: Clock;
  readonly #durationMs: number;
  readonly #onExpiry: () => void;
  #leftMs: number;
  #cancel: (() => void) | null = null;

  constructor(clock: Clock, durationMs: number, onExpiry: () => void = () => undefined) {
    this.#clock = clock;
    this.#durationMs = durationMs;
    this.#onExpiry = onExpiry;
    this.#leftMs = durationMs;
  }

  get hasExpired(): boolean {
    return this.#leftMs <= 0;
  }

  /** Starts the timeout unless it is running, or stops and resets it. */
  setRunning(isRunning: boolean): void {
    if (isRunning) return this.#cancel === null ? this.#arm() : undefined;
    this.#cancel?.();
    this.#cancel = null;
    this.#leftMs = this.#durationMs;
  }

  #arm(): void {
    this.#cancel = this.#clock.wakeAt(monotonicMs(this.#clock.monotonic() + RunningTimeout.#STEP_MS), () => {
      this.#leftMs -= RunningTimeout.#STEP_MS;
      if (this.hasExpired) this.#onExpiry();
      else this.#arm();
    });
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

/**
 * Fires when state changes without an input, for example when a lease expires or the Raft leader times out.
 *
 * The timer is rescheduled lazily. It is always armed for the next deadline or for an earlier time, and recomputes the
 * deadline when it fires. A heartbeat that postpones the deadline therefore does not touch the underlying timer.
 */
export class DeadlineTimer {
  readonly #clock: Clock;
  readonly #nextDeadline: (now: Now) => MonotonicMs | null;
  readonly #onDeadline: () => void;
  #armed: { readonly at: MonotonicMs; readonly cancel: () => void } | null = null;
  #stopped = false;

  /**
   * @param nextDeadline Returns the first deadline after `now`, or null if there is none.
   * @param onDeadline Called at each deadline. Spurious calls are possible.
   */
  constructor(clock: Clock, nextDeadline: (now: Now) => MonotonicMs | null, onDeadline: () => void) {
    this.#clock = clock;
    this.#nextDeadline = nextDeadline;
    this.#onDeadline = onDeadline;
  }

  /** Call this after anything that may have moved the next deadline. */
  rearm(now: Now): void {
    const at = this.#stopped ? null : this.#nextDeadline(now);
    if (at === null || (this.#armed !== null && this.#armed.at <= at)) return;
    this.#armed?.cancel();
    const cancel = this.#clock.wakeAt(at, () => {
      this.#armed = null;
      // Rearm first. If the timer fired slightly early, the deadline is still ahead and must get a call of its own.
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
