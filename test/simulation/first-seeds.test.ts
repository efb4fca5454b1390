/** The gate's share of the default simulation. sample.test.ts runs enough seeds to reach every fault. */
import { expect, it } from "vitest";
import { outsideMicrotasks } from "./engine/microtasks.ts";
import { PROFILES } from "./configuration/profiles.ts";
import { simulate } from "./engine/simulate.ts";

/** An eviction during a longer lease (L11), a full group with unequal priorities, and a delayed notice (G9). */
const RARE_SEEDS = [94_000_008, 96_000_114, 96_000_273];
/** Its schedules lose a group, and the owners of tickets are cut off at their due times (J18, J19). */
const SCHEDULE_SEED = 661;

it.each([4, 18, 25, SCHEDULE_SEED, ...RARE_SEEDS])("seed %i violates no invariant", async (seed) => {
  const { violation, transcript } = await outsideMicrotasks(() => simulate(seed, PROFILES.swarm));
  expect(violation, `${violation?.message}\n${transcript}`).toBeNull();
});
