/** A pod has a longer lease than its leader, as in a rollout that raises the lease (L12). */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { DEFAULT_TIMING, scaledTiming } from "../simulation/configuration/scenario.ts";
import { FeatureWorld, type PodOptions } from "../simulation/engine/node-world.ts";
import { LibraryWork, sessionHolder } from "../simulation/workloads/library-work.ts";

const { leaseDurationMs: D, heartbeatIntervalMs: H } = DEFAULT_TIMING;
const NEWCOMER = 3;

async function groupWith(leaseFactor: number, options: PodOptions = {}) {
  const world = await FeatureWorld.formed(3, { timing: DEFAULT_TIMING });
  await world.add(NEWCOMER, { timing: scaledTiming(DEFAULT_TIMING, leaseFactor), ...options });
  await world.until("the pod joins", () => world.isMember(NEWCOMER));
  // The grace period of the new group ends meanwhile.
  await world.run(3 * D);
  return {
    world,
    startWork: () => new LibraryWork(world.machine(NEWCOMER), world.env, sessionHolder("work")),
    leaseMs: () =>
      present(world.core(world.leader()), "the leader has a core").lockView(world.clock.now()).leaderLeaseMs,
  };
}

describe("a pod that uses named locks", () => {
  it.each([
    { leaseFactor: 1, stretch: 1 },
    { leaseFactor: 2.5, stretch: 3 },
    { leaseFactor: 4, stretch: 4 },
  ])("starts its work with $leaseFactor times the leader's lease, and keeps it", async ({ leaseFactor, stretch }) => {
    const { world, startWork, leaseMs } = await groupWith(leaseFactor);
    const work = startWork();
    await world.until("the work starts", () => work.hasStarted, 2 * H);
    await world.run(10 * D);
    expect(leaseMs()).toBe(stretch * D);
    expect(work.leastMarginMs).toBeGreaterThan(0);
  });

  it("no longer lengthens the lease soon after it has left", async () => {
    const { world, startWork, leaseMs } = await groupWith(1.5, { locksOnly: true });
    const work = startWork();
    await world.until("the lease is stretched", () => leaseMs() === 2 * D);
    work.cancel();
    await world.stop(NEWCOMER);
    await world.until("the lease is back to normal", () => leaseMs() === D, 4.5 * D + 2 * H);
  });
});

it("a pod that has never used named locks does not lengthen the lease", async () => {
  const { leaseMs } = await groupWith(4);
  expect(leaseMs()).toBe(D);
});
