/** A sleep that can be interrupted. It serves one caller at a time. */
import { monotonicMs } from "../../base/types.ts";
import type { Clock } from "../../ports/clock.ts";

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
