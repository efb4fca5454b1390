/**
 * Replacing a single pod gracefully is no worse than losing it. Each schedule is played once with SIGTERM and once with
 * a crash. Set FUZZ_SEED to try other schedules.
 */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { evict, replaceAll, startWorkers, withDefaults } from "../../integration/support/kubelet.ts";
import { IS_FULL_SIZE } from "../../support/full-size.ts";
import { NodeWorld } from "../engine/node-world.ts";
import { UNREACHABLE } from "../engine/ports/memory-group-lease.ts";

const OPTIONS = { numRuns: IS_FULL_SIZE ? 100 : 8, plugins: [fc.unbiased()], endOnFailure: true };
/** A waiting pod reads the Lease once a second. */
const TOLERANCE_MS = 1_000;
/** One pod keeps its lock through an API server outage of this length. */
const DOCUMENTED_OUTAGE_MS = 60_000;

const leases = fc.constantFrom(2_000, 5_000, 10_000);

interface Stalls {
  readonly leaseMs: number;
  readonly groupLeaseMs: number | null;
  /** The time that passes after each stall. */
  readonly calmMs: readonly number[];
  readonly drainMs: number;
}

async function waitAfter({ leaseMs, groupLeaseMs, calmMs, drainMs }: Stalls, end: "eviction" | "crash") {
  const world = await NodeWorld.formed(1, { ...withDefaults(leaseMs), groupLeaseDurationMs: groupLeaseMs });
  startWorkers(world);
  for (const durationMs of calmMs) {
    world.pause(0);
    await world.run(0.74 * leaseMs, 500);
    world.resume(0);
    await world.run(durationMs, 5_000);
  }
  if (end === "eviction") evict(world, 0, drainMs);
  else await world.kill(0, "lost");
  return replaceAll(world, 1);
}

it("an eviction after stalls is no slower than a crash", async () => {
  const schedules: fc.Arbitrary<Stalls> = fc.record({
    leaseMs: leases,
    groupLeaseMs: fc.constantFrom(30_000, 45_000, null),
    calmMs: fc.array(fc.integer({ min: 10_000, max: 180_000 }), { maxLength: 3 }),
    drainMs: fc.constantFrom(0, 10_000),
  });
  const property = fc.property(schedules, async (stalls) => {
    expect(await waitAfter(stalls, "eviction")).toBeLessThanOrEqual((await waitAfter(stalls, "crash")) + TOLERANCE_MS);
  });
  const spot = { leaseMs: 5_000, groupLeaseMs: 30_000, calmMs: [160_000, 180_000], drainMs: 0 };
  await fc.assert(property, { ...OPTIONS, examples: [[spot]] });
});

/** For how long the replacement keeps its lock if the API server fails `afterMs` after it has begun to lead. */
async function outageSurvivedAfter(leaseMs: number, afterMs: number, end: "surge" | "crash"): Promise<number> {
  const options = withDefaults(leaseMs);
  const world = await NodeWorld.formed(1, options);
  await world.run(70_000, 5_000);
  if (end === "crash") await world.kill(0, "lost");
  await world.add(1, options);
  if (end === "surge") {
    await world.until("the new pod has joined", () => world.core(1) !== null);
    evict(world, 0, 0, 30_000);
  }
  await world.until("the new pod leads", () => world.holders().includes(1), 120_000);
  await world.run(afterMs, 5_000);
  world.setApiTiming(1, UNREACHABLE);
  let survivedMs = 0;
  for (; survivedMs < DOCUMENTED_OUTAGE_MS && world.holders().length > 0; survivedMs += 1_000)
    await world.run(1_000, 1_000);
  return survivedMs;
}

it("a pod survives the same API server outage after a rollout as after a crash", async () => {
  const property = fc.property(leases, fc.integer({ min: 0, max: 90_000 }), async (leaseMs, afterMs) => {
    const [surge, crash] = [
      await outageSurvivedAfter(leaseMs, afterMs, "surge"),
      await outageSurvivedAfter(leaseMs, afterMs, "crash"),
    ];
    expect({ surge, crash }).toEqual({ surge: DOCUMENTED_OUTAGE_MS, crash: DOCUMENTED_OUTAGE_MS });
  });
  await fc.assert(property, { ...OPTIONS, examples: [[2_000, 55_000]] });
});
