/**
 * How late the timers of the clock ran: whatever keeps this process from running shows there. A member of a group has
 * one every MAX_SLEEP_MS (src/node/runner.ts).
 */
import { LATENESS_WINDOW_MS } from "../base/limits.ts";
import type { MonotonicMs } from "../base/types.ts";

export class TimerLag {
  readonly #timers: { readonly at: MonotonicMs; readonly lateMs: number }[] = [];

  /** A timer that was due at `due` ran at `at`. */
  note(due: number, at: MonotonicMs): void {
    this.#timers.push({ at, lateMs: Math.max(0, at - due) });
    const first = this.#timers[0];
    if (first !== undefined && isOver(first.at, at)) this.#timers.shift();
  }

  /** `part` of the timers of the last LATENESS_WINDOW_MS were not later than this, in ms; 1: all of them. */
  percentile(part: number, now: MonotonicMs): number {
    const latenesses = this.#timers.filter(({ at }) => !isOver(at, now)).map(({ lateMs }) => lateMs);
    return latenesses.toSorted((a, b) => a - b)[Math.ceil(latenesses.length * part) - 1] ?? 0;
  }
}

function isOver(at: MonotonicMs, now: MonotonicMs): boolean {
  return now - at > LATENESS_WINDOW_MS;
}
