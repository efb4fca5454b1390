/** A timeout that counts only the time in which the process runs, so that a stall cannot use it up. */
import { monotonicMs } from "../../base/types.ts";
import type { Clock } from "../../ports/clock.ts";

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
