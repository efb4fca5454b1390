import { expect, it } from "vitest";
import { outsideMicrotasks } from "../engine/microtasks.ts";
import { injectPlannedFaults } from "./planned-faults.ts";
import { newCounters } from "../configuration/swarm.ts";

it("neither the loss of all promotions nor a silent learner makes a planned handover costly", async () => {
  const counters = newCounters();
  for (let seed = 1; seed <= 4; seed += 1) await outsideMicrotasks(() => injectPlannedFaults(seed, counters));

  expect(counters.handoverToIneligible).toBeGreaterThan(0);
  expect(counters).toMatchObject({ silentLearnerKept: 4, releaseBesideSilentLearner: 4 });
});
