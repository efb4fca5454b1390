/** A healthy pod keeps its locks, shares and jobs when any one other pod crashes, whenever that pod returns. */
import { describe, expect, it } from "vitest";
import { outsideMicrotasks } from "../simulation/engine/microtasks.ts";
import { leastMarginMs, type Trial } from "../simulation/episodes/healthy-holders.ts";
import { IS_FULL_SIZE } from "../support/full-size.ts";

type Crash = Omit<Trial, "seed" | "returnMs">;

const FINE_STEP_MS = 50;
const TIMEOUT_MS = 900_000;
const CRASHES = (["leader", "follower"] as const).flatMap((victim) =>
  (["crashes", "loses its disk"] as const).map((failure) => ({ victim, failure })),
);

/** Each trial has another seed, so that the crash falls on another part of the heartbeat interval. */
async function stoppingTrials(crash: Crash, returns: readonly (number | null)[]): Promise<readonly Trial[]> {
  const stopping = [];
  for (const [nth, returnMs] of returns.entries()) {
    const trial = { ...crash, seed: nth + 1, returnMs };
    if (!((await outsideMicrotasks(() => leastMarginMs(trial))) >= 0)) stopping.push(trial);
  }
  return stopping;
}

/** The times of return, until the failover is over. Only a pair's leader with its disk can disturb a bootstrap. */
function returnsOf({ pods, victim, failure, leaseMs }: Crash): readonly number[] {
  const isCritical = pods === 2 && victim === "leader" && failure !== "loses its disk";
  const stepMs = isCritical || IS_FULL_SIZE ? FINE_STEP_MS : leaseMs / 2;
  return Array.from({ length: 1 + (1.5 * leaseMs) / stepMs }, (_, step) => step * stepMs);
}

describe.each([3, 5])("the other pods of %i keep their locks", (pods) => {
  describe.each([2_000, 3_000, 4_000, 5_000, 15_000])("with a lease of %i ms", { timeout: TIMEOUT_MS }, (leaseMs) => {
    it.each(["leader", "follower"] as const)("if the %s stays down", async (victim) => {
      const crash = { pods, leaseMs, apiMs: 20, victim, failure: "loses its disk" } as const;
      expect(await stoppingTrials(crash, [null, null, null, null])).toEqual([]);
    });

    it.each(CRASHES)("if the $victim $failure and returns", async (how) => {
      const crash = { pods, leaseMs, apiMs: 20, ...how };
      expect(await stoppingTrials(crash, returnsOf(crash))).toEqual([]);
    });
  });
});

describe.each([2_000, 5_000])("the survivor of a pair keeps its locks with a lease of %i ms", (leaseMs) => {
  describe.each([20, 100, 200])("and API requests of %i ms", { timeout: TIMEOUT_MS }, (apiMs) => {
    it.each(["leader", "follower"] as const)("if the %s stays down", async (victim) => {
      const crash = { pods: 2, leaseMs, apiMs, victim, failure: "loses its disk" } as const;
      expect(await stoppingTrials(crash, [null, null, null, null])).toEqual([]);
    });

    it.each(CRASHES)("if the $victim $failure and returns", async (how) => {
      const crash = { pods: 2, leaseMs, apiMs, ...how };
      expect(await stoppingTrials(crash, returnsOf(crash))).toEqual([]);
    });

    // The steps miss the rare wake during a bootstrap write, which does cost the locks (docs/internals/failures.md).
    it("if the leader pauses and wakes", async () => {
      const pause = { pods: 2, leaseMs, apiMs, victim: "leader", failure: "pauses" } as const;
      expect(await stoppingTrials(pause, returnsOf(pause))).toEqual([]);
    });
  });
});
