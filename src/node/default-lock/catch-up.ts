/**
 * Waits for the target of a handover to store the leader's log. The core waits only two heartbeat intervals for that
 * before it hands over to another voter, which is too short for a slow disk.
 */
import type { LeaseTiming } from "../../lease/timing.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Core } from "../../raft/core.ts";
import { Sleeper } from "../timers.ts";

/** How many lease durations a handover is postponed for a lagging target. A busy log may never let it catch up. */
export const CATCH_UP_LEASES = 4;

export class CatchUp {
  readonly #core: Core;
  readonly #clock: Clock;
  readonly #timing: LeaseTiming;

  constructor(core: Core, clock: Clock, timing: LeaseTiming) {
    this.#core = core;
    this.#clock = clock;
    this.#timing = timing;
  }

  /** Whether the pod could take over, but lacks entries of this leader's log up to `index`. */
  isLagging(name: string, index = this.#lastIndex): boolean {
    const now = this.#clock.now();
    const id = this.#core.transferTarget(name, now)?.id;
    return this.#core.view(now).peers.some(({ member, matchIndex }) => member.id === id && matchIndex < index);
  }

  /**
   * Waits in rounds, each for the entries that exist at its start (dissertation, 4.2.1). A pod that completes a round
   * within a heartbeat interval is fast enough for a handover, even if the log keeps growing.
   *
   * @returns false on timeout. The wait also ends if the pod can no longer take over, or is no longer wanted.
   */
  async wait(name: string, isWanted: () => boolean, leases = CATCH_UP_LEASES): Promise<boolean> {
    const [clock, { leaseDurationMs, heartbeatIntervalMs }] = [this.#clock, this.#timing];
    const deadline = clock.monotonic() + leases * leaseDurationMs;
    while (isWanted() && this.isLagging(name)) {
      const [index, startedAt] = [this.#lastIndex, clock.monotonic()];
      while (isWanted() && this.isLagging(name, index)) {
        if (clock.monotonic() >= deadline) return false;
        await new Sleeper(clock).sleep(heartbeatIntervalMs / 40);
      }
      if (clock.monotonic() - startedAt <= heartbeatIntervalMs) break;
    }
    return true;
  }

  get #lastIndex(): number {
    return this.#core.view(this.#clock.now()).lastIndex;
  }
}
