/**
 * Rolling updates between the released 0.5.0 and the current version, under faults and in simulated time. For a longer
 * campaign, use `npm run verify -- simulate --profile upgrade --minutes 5`.
 */
import { beforeAll, expect, it } from "vitest";
import { addOutcome, newTotals } from "../simulation/campaign.ts";
import { outsideMicrotasks } from "../simulation/microtasks.ts";
import { UPGRADE_COUNTERS } from "../simulation/swarm.ts";
import { UPGRADE_FAULTS } from "../simulation/upgrade/faults.ts";
import { simulateUpgrade } from "../simulation/upgrade/simulate.ts";

const SEEDS = 30;
const TIMEOUT_MS = 300_000;

const totals = newTotals();
const sizes = new Set<number>();
const failures: string[] = [];

beforeAll(async () => {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const outcome = await outsideMicrotasks(() => simulateUpgrade(seed));
    addOutcome(totals, outcome);
    sizes.add(outcome.swarm.replicas);
    if (outcome.violation !== null) failures.push(`seed ${seed}: ${outcome.violation.message}`);
  }
}, TIMEOUT_MS);

it("keeps locks exclusive and tokens rising, and recovers after the faults", () => {
  expect(failures).toEqual([]);
});

it("exercises every group size, fault and kind of rollout", () => {
  expect(sizes).toEqual(new Set([2, 3, 5]));
  expect([...UPGRADE_FAULTS, ...UPGRADE_COUNTERS].filter((name) => totals.counters[name] === 0)).toEqual([]);
});

it("is deterministic", async () => {
  const run = async (): Promise<string> => (await outsideMicrotasks(() => simulateUpgrade(1, 2))).fingerprint;
  expect(await run()).toBe(await run());
});
