/**
 * A partitioned pod holds a named lock that was granted under a lease of 8 s, and its group ends. The pod that
 * bootstraps the next group stalls before its first round, which therefore requests 8 s too. That pod never promises
 * less than the duration that it has inherited, and must still wait for the old grant (N10).
 */
import { describe, expect, it } from "vitest";
import { FeatureWorld, type NodeWorld, type PodOptions } from "../simulation/engine/node-world.ts";
import { UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { lockClient } from "./support/lock-clients.ts";

const LONG_LEASE_MS = 8_000;
const LONG_TTL_MS = 20_000;
const HOLDER = 1;

function leaseOf(leaseDurationMs: number): PodOptions {
  return { timing: { leaseDurationMs, clockDrift: 0.1, heartbeatIntervalMs: leaseDurationMs / 5, maxLeaseStretch: 4 } };
}

const DEFAULTS = leaseOf(2_000);

function stall(world: NodeWorld, pod: number, durationMs: number): void {
  world.pause(pod);
  world.after(durationMs, () => world.resume(pod));
}

/** Each starts pod 0, and leaves it leading with a lease of LONG_LEASE_MS. */
const LONG_LEASES: Record<string, (world: NodeWorld) => Promise<void>> = {
  stretched: async (world) => {
    await world.add(0, DEFAULTS);
    await world.run(10_000);
    // The first stall stretches the lease enough to survive the second.
    for (const durationMs of [1_000, 2_000]) {
      stall(world, 0, durationMs);
      await world.run(durationMs + 100);
    }
  },
  "longer configured": async (world) => {
    await world.add(0, leaseOf(LONG_LEASE_MS));
    await world.run(10_000);
    await world.add(4, DEFAULTS);
    await world.until("both pods vote", () => world.roles() === "app-0 app-4");
  },
};

/** The holder's application keeps polling. Returns a function that reads the latest deadline that it has received. */
async function cutOffHolder(world: NodeWorld): Promise<() => number> {
  await world.add(HOLDER, { ...DEFAULTS, locksOnly: true });
  const holder = lockClient(world, HOLDER);
  let deadlineMs = 0;
  const poll = (): void => {
    const { isLeader, remainingMs } = holder();
    if (isLeader) deadlineMs = world.clock.nowMs + remainingMs;
    world.after(100, poll);
  };
  poll();
  await world.until("the pod acquires the lock", () => deadlineMs > 0);
  await world.run(2_000);

  // The grant lasts longest just after a heartbeat.
  const roundOfHolder = (): number | undefined => world.core(HOLDER)?.leadershipView().round;
  const round = roundOfHolder();
  await world.until("the next heartbeat arrives", () => roundOfHolder() !== round);
  world.isolate(HOLDER);
  world.setApiTiming(HOLDER, UNREACHABLE);
  return () => deadlineMs;
}

async function release(world: NodeWorld): Promise<void> {
  const pods = world.ordinals().filter((pod) => pod !== HOLDER);
  for (const pod of pods) void world.leave(pod);
  await world.until("the pods have left", () => pods.every((pod) => world.hasLeft(pod)));
  for (const pod of pods) await world.kill(pod, "lost");
  expect(world.groupLease.object?.record?.isReleased).toBe(true);
}

async function bootstrapAndStall(world: NodeWorld, pod: number): Promise<void> {
  world.onEvent = (ordinal, { kind }) => {
    if (ordinal === pod && kind === "founded") stall(world, pod, 1_500);
  };
  await world.add(pod, DEFAULTS);
  await world.until("the new group has a leader", () => world.holders().includes(pod));
  expect(world.core(pod)?.lockView(world.clock.now()).leaderLeaseMs).toBe(LONG_LEASE_MS);
}

/** Each continues from the group of pod 2, and returns the pod that requests the lock. */
const SEQUELS: Record<string, (world: NodeWorld) => Promise<number>> = {
  "that pod": async () => 2,
  "its successor": async (world) => {
    await world.add(3, DEFAULTS);
    await world.until("both pods vote", () => world.roles() === "app-2 app-3");
    await world.moveTo(3);
    return 3;
  },
};

describe.each(Object.entries(LONG_LEASES))("a grant under a %s lease, if the next founder stalls,", (_, lengthen) => {
  it.each(Object.entries(SEQUELS))("is outwaited by %s", async (__, sequel) => {
    const world = new FeatureWorld();
    await lengthen(world);
    const oldDeadlineMs = await cutOffHolder(world);
    await release(world);
    const releasedAtMs = world.clock.nowMs;

    await bootstrapAndStall(world, 2);
    const newHolder = lockClient(world, await sequel(world));
    expect(oldDeadlineMs(), "the old holder still has the lock").toBeGreaterThan(world.clock.nowMs);
    await world.until("another pod acquires the lock", () => newHolder().isLeader);

    expect(world.clock.nowMs).toBeGreaterThanOrEqual(oldDeadlineMs());
    expect(world.clock.nowMs - releasedAtMs, "the stretch does not prolong the wait").toBeLessThan(LONG_TTL_MS + 1_000);
  });
});
