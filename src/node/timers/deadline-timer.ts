/**
 * Fires when state changes without an input, for example when a lease expires or the Raft leader times out.
 *
 * The timer is rescheduled lazily. It is always armed for the next deadline or for an earlier time, and recomputes the
 * deadline when it fires. A heartbeat that postpones the deadline therefore does not touch the underlying timer.
 */
import type { MonotonicMs, Now } from "../../base/types.ts";
import type { Clock } from "../../ports/clock.ts";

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
