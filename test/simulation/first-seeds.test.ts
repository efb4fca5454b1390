/** The gate's share of the default simulation. sample.test.ts runs enough seeds to reach every fault. */
import { expect, it } from "vitest";
import { outsideMicrotasks } from "./engine/microtasks.ts";
import { PROFILES } from "./configuration/profiles.ts";
import { simulate } from "./engine/simulate.ts";

/** An eviction during a longer lease (L11), a full group with unequal priorities, and a delayed notice (G9). */
const RARE_SEEDS = [94_000_008, 96_000_114, 96_000_273];

it.each([4, 5, 18, 25, ...RARE_SEEDS])("seed %i violates no invariant", async (seed) => {
  const { violation, transcript } = await outsideMicrotasks(() => simulate(seed, PROFILES.swarm));
  expect(violation, `${violation?.message}\n${transcript}`).toBeNull();
});
