/**
 * The holder clock, which advances at the faster of CLOCK_MONOTONIC and the boot-time clock (docs/adr/0003-clock.md).
 *
 * CLOCK_MONOTONIC stops while the machine is suspended, so a holder that relied on it would resume with a lease that
 * only appears valid. The boot-time clock in /proc/uptime keeps running. The holder clock is CLOCK_MONOTONIC plus the
 * largest offset ever observed between the two, so it never goes backwards and never runs slower than either.
 */
import { holderMs, type HolderMs, type MonotonicMs } from "../../base/types.ts";

export class HolderClock {
  #maxOffsetMs: number | null = null;

  /**
   * @param uptimeMs the boot-time clock, or null if it is unavailable. It must be read before `monotonic`, so that the
   * time between the two reads cannot inflate the offset.
   */
  read(monotonic: MonotonicMs, uptimeMs: number | null): HolderMs {
    if (uptimeMs !== null) {
      const offsetMs = uptimeMs - monotonic;
      this.#maxOffsetMs = Math.max(this.#maxOffsetMs ?? offsetMs, offsetMs);
    }
    return holderMs(monotonic + (this.#maxOffsetMs ?? 0));
  }
}
