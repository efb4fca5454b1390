import { expect, it } from "vitest";
import { injectOfferFaults } from "./election-offers.ts";
import { outsideMicrotasks } from "../engine/microtasks.ts";
import { newCounters } from "../configuration/swarm.ts";

it("an offer after an election is accepted or fails, and some pod leads either way", async () => {
  const counters = newCounters();
  for (let seed = 1; seed <= 5; seed += 1) await outsideMicrotasks(() => injectOfferFaults(seed, counters));

  expect(counters.offerAccepted).toBeGreaterThan(0);
  expect(counters.offerFailed).toBeGreaterThan(0);
});
