/** The gate's share of the default simulation. sample.test.ts runs enough seeds to reach every fault. */
import { expect, it } from "vitest";
import { outsideMicrotasks } from "./microtasks.ts";
import { PROFILES } from "./profiles.ts";
import { simulate } from "./simulate.ts";

it.each([4, 5, 18, 25])("seed %i violates no invariant", async (seed) => {
  const { violation, transcript } = await outsideMicrotasks(() => simulate(seed, PROFILES.swarm));
  expect(violation, `${violation?.message}\n${transcript}`).toBeNull();
});
