/**
 * Slow disks: a handover waits for few syncs and never for the old holder's, and a group-lease renewal is not delayed.
 */
import { expect, it } from "vitest";
import { UNREACHABLE, IMMEDIATE } from "../simulation/ports/memory-group-lease.ts";
import { NodeWorld } from "../simulation/node-world.ts";

it.each([3, 5])(
  "hands over and responds to /resign immediately when the holder's disk hangs, with %i voters",
  async (size) => {
    const world = await NodeWorld.formed(size);
    await world.run(5_000);
    const holder = world.leader();
    world.syncMs = (nth) => (nth === holder ? 5_000 : 0);
    let hasResponded = false;
    void world
      .node(holder)
      .replica?.lock.resign(null, null)
      .then(() => (hasResponded = true));
    await world.run(100);
    expect({ hasResponded, holders: world.holders().length }).toEqual({ hasResponded: true, holders: 1 });
  },
);

it("hands over within three syncs when all five voters have slow disks", async () => {
  const world = await NodeWorld.formed(5);
  await world.run(5_000);
  const holder = world.leader();
  world.syncMs = () => 300;
  const from = world.clock.nowMs;
  void world.node(holder).replica?.lock.resign(null, null);
  await world.until("another pod holds the lock", () => world.holders().some((other) => other !== holder));
  expect(world.clock.nowMs - from).toBeLessThan(1_000);
});

/** After all pods have restarted, the new leader has no group-lease expiry yet. */
it("renews the group lease as soon as the leader has a quorum, even with slow followers", async () => {
  const world = await NodeWorld.formed(3);
  await world.run(70_000);
  // Append enough entries for a snapshot to replace those that contain a configuration.
  for (let move = 0; move < 120; move += 1) await world.moveTo((world.leader() + 1) % 3);
  await world.run(1_000);
  // Only the future leader can reach the API server.
  for (const pod of [0, 1, 2]) await world.kill(pod);
  for (const pod of [0, 1, 2]) world.setApiTiming(pod, pod === 1 ? IMMEDIATE : UNREACHABLE);
  world.syncMs = (pod) => (pod === 1 ? 0 : 30);
  for (const pod of [0, 1, 2]) void world.start(pod);
  const from = world.clock.nowMs;
  await world.until("a pod holds the lock", () => world.holders().length === 1, 400_000);
  expect(world.clock.nowMs - from).toBeLessThan(3_000);
});

it("forms a stable group of three voters when every sync takes three heartbeats", async () => {
  const world = new NodeWorld();
  world.syncMs = () => 300;
  const timing = { leaseDurationMs: 2_000, clockDrift: 0.1, heartbeatIntervalMs: 100 };
  for (const pod of [0, 1, 2]) await world.add(pod, { timing });
  await world.run(20_000);
  const settled = world.configuration();
  expect([settled.voters.length, settled.tickets?.length]).toEqual([3, 3]);
  await world.run(10_000);
  expect(world.configuration()).toBe(settled);
});
