/** How soon the group gives up the run of a pod that has died (J11), and what the retry of a Kubernetes Job repeats. */
import { describe, expect, it } from "vitest";
import { storedRecord } from "../simulation/engine/ports/stored-record.ts";
import { JobPods } from "./support/job-pods.ts";
import { withDefaults } from "./support/kubelet.ts";
import { ENDLESS, type Options, Scheduled } from "./support/scheduled.ts";

/** A follower is running the job, and the other pods wait. */
async function duringRun(leaseMs: number, options: Options) {
  const timing = { leaseDurationMs: leaseMs, clockDrift: 0.1, heartbeatIntervalMs: leaseMs / 5 };
  const scheduled = new Scheduled(await JobPods.start(3, { timing }));
  const { world } = scheduled;
  const runner = world.follower();
  scheduled.follow(runner, options);
  await scheduled.untilStarts(1);

  for (const pod of world.ordinals()) if (pod !== runner) scheduled.follow(pod, options);
  await world.run(leaseMs);
  return { scheduled, world, runner };
}

describe.for([
  { leaseMs: 2_000, restartMs: 6_500 },
  { leaseMs: 5_000, restartMs: 16_000 },
])("with a lease of $leaseMs ms, the run of a pod that dies", ({ leaseMs, restartMs }) => {
  it("has its next attempt as soon as its lock has expired", async () => {
    const { scheduled, world, runner } = await duringRun(leaseMs, { attempts: 3, work: ENDLESS });
    const diedAt = world.clock.nowMs;
    await world.kill(runner, "lost");
    await scheduled.untilStarts(2);

    expect(world.clock.nowMs - diedAt).toBeGreaterThan(2 * leaseMs);
    expect(world.clock.nowMs - diedAt).toBeLessThan(restartMs);
    expect(scheduled.starts.map(({ attemptsLeft }) => attemptsLeft)).toEqual([2, 1]);
  });

  it("is interrupted only after five leases if no attempt can follow", async () => {
    const { scheduled, world, runner } = await duringRun(leaseMs, { work: ENDLESS });
    await world.kill(runner, "lost");

    await world.run(4.5 * leaseMs);
    expect(scheduled.ended).toEqual([]);
    await world.run(1.5 * leaseMs);
    expect([scheduled.ended, scheduled.starts.length]).toEqual([["interrupted"], 1]);
  });
});

it("a single attempt that succeeds during a partition of 8 s is never reported as interrupted", async () => {
  const { scheduled, world, runner } = await duringRun(2_000, {
    work: () => ({ workMs: 3_000, outcome: "succeeded" }),
  });
  world.isolate(runner);
  await world.run(8_000);
  world.heal();
  await world.run(10_000);
  expect(scheduled.ended).toEqual(["succeeded"]);
});

it("the retry of a Kubernetes Job repeats none of 100 named runs", async () => {
  const inJob = { ...withDefaults(), jobName: "mailing-1" };
  const pods = await JobPods.start(1, inJob);
  const { world } = pods;
  world.groupLease.stored = storedRecord;
  await world.run(12_000, 100);

  const dueAt = pods.now() - 60_000;
  const mailAll = async (pod: number): Promise<ReadonlySet<string | null>> => {
    const tenants = Array.from({ length: 100 }, (_, nth) => `mailing/tenant-${nth}`);
    return new Set(await pods.results(tenants.map((lock) => pods.call(pod, { lock, dueAt, outcome: "succeeded" }))));
  };
  expect(await mailAll(0)).toEqual(new Set(["started"]));
  await world.run(3_000);

  await world.kill(0, "lost");
  await world.add(1, inJob);
  await world.until("a new group", () => world.holders().length > 0, 600_000);
  expect(await mailAll(1)).toEqual(new Set(["already-ran"]));
});
