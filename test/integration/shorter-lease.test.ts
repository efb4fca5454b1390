/**
 * A rollout shortens the lease from 60 s to 2 s while a partitioned pod holds a named lock granted under the longer
 * one. Whatever happens to the group next, the lock must not be granted again before that grant has expired (N10).
 */
import { describe, expect, it } from "vitest";
import { UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { type NodeWorld, FeatureWorld } from "../simulation/engine/node-world.ts";
import { DEFAULTS, lockClient, withLease } from "./support/lock-clients.ts";

const LONG_LEASE_MS = 60_000;
const LONG = { ...withLease(LONG_LEASE_MS), groupLeaseDurationMs: 300_000 };
const SHORT = { ...DEFAULTS, groupLeaseDurationMs: 15_000 };

/** Leaves a group of pods 2 and 3, of which only pod 2 has ever followed a leader with the long lease. */
async function rollOut() {
  const world = new FeatureWorld();
  for (const [pod, options] of [LONG, LONG, SHORT].entries()) {
    await world.add(pod, options);
    await world.run(30_000);
  }
  const oldHolder = lockClient(world, 1);
  await world.until("pod 1 acquires the lock", () => oldHolder().isLeader, 300_000);
  world.isolate(1);
  world.setApiTiming(1, UNREACHABLE);
  const oldDeadlineMs = world.clock.nowMs + oldHolder().remainingMs;
  await world.moveTo(2);
  await world.add(3, SHORT);
  await world.stop(0);
  await world.until("only the new pods are members", () => world.roles() === "app-2 app-3", 90_000);
  await world.run(1_000);
  return { world, oldDeadlineMs };
}

async function restart(world: NodeWorld, pod: number): Promise<void> {
  await world.kill(pod);
  await world.start(pod);
}

async function releaseAndStart(world: NodeWorld, leaving: readonly number[], next: number): Promise<void> {
  for (const pod of leaving) await world.stop(pod);
  expect(world.groupLease.object?.record?.isReleased).toBe(true);
  await world.add(next, SHORT);
  await world.until("the new group has a leader", () => world.holders().includes(next), 2_000);
}

/** Each returns the pod that requests the lock next. */
const SCENARIOS: Record<string, (world: NodeWorld) => Promise<number>> = {
  "a second handover": async (world) => {
    await world.moveTo(3);
    return 3;
  },
  "a two-voter failover": async (world) => {
    await world.kill(2, "lost");
    return 3;
  },
  "a restart of the only pod that is left": async (world) => {
    await world.stop(2);
    await restart(world, 3);
    return 3;
  },
  "an election among pods that all joined later": async (world) => {
    await world.add(4, SHORT);
    await world.until("three pods vote", () => world.roles() === "app-2 app-3 app-4");
    await world.kill(2, "lost");
    return 4;
  },
  "a release of the group": async (world) => {
    await releaseAndStart(world, [2, 3], 4);
    return 4;
  },
  "two releases in a row": async (world) => {
    await releaseAndStart(world, [2, 3], 4);
    await releaseAndStart(world, [4], 5);
    return 5;
  },
  "a release and the loss of the next group": async (world) => {
    await releaseAndStart(world, [2, 3], 4);
    await world.kill(4, "lost");
    await world.add(5, SHORT);
    return 5;
  },
};

describe("a named lock granted under a longer lease", () => {
  it.each(Object.entries(SCENARIOS))("is not granted again early after %s", async (_, scenario) => {
    const { world, oldDeadlineMs } = await rollOut();
    const newHolder = lockClient(world, await scenario(world));
    expect(oldDeadlineMs - world.clock.nowMs, "the old grant outlasts a short one").toBeGreaterThan(25_000);
    await world.until("another pod acquires the lock", () => newHolder().isLeader, 3 * LONG_LEASE_MS);
    expect(world.clock.nowMs).toBeGreaterThanOrEqual(oldDeadlineMs);
  });

  it("delays a series of short-lived groups only until it has expired", async () => {
    const { world } = await rollOut();
    await releaseAndStart(world, [2, 3], 4);
    for (const pod of [4, 5, 6, 7]) {
      await world.run(45_000);
      await releaseAndStart(world, [pod], pod + 1);
    }
    const newHolder = lockClient(world, 8);
    await world.until("the fifth group grants the lock", () => newHolder().isLeader, 6_000);
    expect(world.core(8)?.promise.largestMs).toBe(2_000);
  });

  it("no longer delays a failover once it has expired", async () => {
    const { world } = await rollOut();
    await world.run(2.5 * LONG_LEASE_MS);
    await world.kill(2, "lost");
    const newHolder = lockClient(world, 3);
    await world.until("the survivor acquires the lock", () => newHolder().isLeader, 8_000);
    expect(world.core(3)?.promise.largestMs).toBe(2_000);
  });
});
