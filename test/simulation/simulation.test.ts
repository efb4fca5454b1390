/** Tests the simulator itself. `sample.test.ts` runs seeds of all profiles. */
import { describe, expect, it } from "vitest";
import { outsideMicrotasks } from "./engine/microtasks.ts";
import { type Alter, withNodes } from "./configuration/profiles.ts";
import { shrink } from "./engine/shrink.ts";
import { type Outcome, simulate } from "./engine/simulate.ts";
import { NO_SCENARIO } from "./configuration/swarm.ts";

function run(seed: number, alter?: Alter): Promise<Outcome> {
  return outsideMicrotasks(() => simulate(seed, alter));
}

describe("the simulator", () => {
  // Between them, these short seeds have locks, shares, semaphores, jobs and rollouts.
  it.each([4, 15])("is deterministic with seed %i", async (seed) => {
    const [first, second] = [await run(seed), await run(seed)];
    expect(first.violation).toBeNull();
    expect(second).toEqual(first);
  });

  it("detects two holders when clocks exceed the drift bound, and shrinks the failure", async () => {
    // Shrinking takes hundreds of runs, so each has only the election and a short phase of faults.
    const dishonest: Alter = (swarm) => ({
      ...withNodes(swarm, 3),
      ...NO_SCENARIO,
      start: "formed",
      rates: "dishonest",
      every: { partition: 4 * swarm.unitMs, crash: 20 * swarm.unitMs },
      atHolder: 0.9,
      faultPhaseMs: 40 * swarm.unitMs,
    });
    // Few seeds have two holders. The search starts at one that does, and continues if a change has altered its run.
    let failed = await run(25, dishonest);
    for (let seed = 26; failed.violation?.rule !== "exclusion"; seed += 1) {
      expect(seed, "seeds without two holders").toBeLessThan(200);
      failed = await run(seed, dishonest);
    }
    const small = await outsideMicrotasks(() => shrink(failed, 1, () => undefined));
    expect(small.violation?.rule).toBe("exclusion");
    expect(small.events).toBeLessThanOrEqual(failed.events);
    expect(small.transcript).toContain("holding");
  });

  it("throws when called inside a microtask", async () => {
    await Promise.resolve();
    expect(() => simulate(1)).toThrow("outside of microtasks");
  });
});
