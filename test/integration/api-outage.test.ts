/** Named locks across an API server outage that outlasts the group lease. */
import { expect, it } from "vitest";
import { UNREACHABLE, IMMEDIATE } from "../simulation/engine/ports/memory-group-lease.ts";
import { DEFAULTS, lockClient, shareClient } from "./support/lock-clients.ts";
import { FeatureWorld } from "../simulation/engine/node-world.ts";

const PARTITIONS = 8;

it("grants each partition once after the leader restarted while the group lease had expired", async () => {
  const world = await FeatureWorld.formed(3, { ...DEFAULTS, groupLeaseDurationMs: 30_000 });
  const clients = world.ordinals().map((pod) => shareClient(world, pod, PARTITIONS));
  const work = async (durationMs: number): Promise<void> => {
    for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += 250) {
      const held = clients.flatMap((poll) => poll());
      expect(held, "no partition has two holders").toEqual([...new Set(held)]);
      await world.run(250);
    }
  };
  await work(10_000);

  for (const pod of world.ordinals()) world.setApiTiming(pod, UNREACHABLE);
  while (world.holders().length > 0) await work(250);
  const leader = world.leader();
  await world.kill(leader);
  await world.start(leader);
  clients[leader] = shareClient(world, leader, PARTITIONS);
  await work(20_000);

  for (const pod of world.ordinals()) world.setApiTiming(pod, IMMEDIATE);
  await work(30_000);
  expect(clients.flatMap((poll) => poll())).toHaveLength(PARTITIONS);
});

/**
 * A share client leaves and returns while the leader cannot respond, so the table drops its set and creates another.
 */
async function shareAgainDuringOutage(alsoByName: boolean) {
  const world = await FeatureWorld.formed(3, { ...DEFAULTS, groupLeaseDurationMs: 15_000 });
  const [leader, first] = [world.leader(), world.follower()];
  const second = 3 - leader - first;
  const share = shareClient(world, first, PARTITIONS);
  const poll = async (durationMs: number, ...clients: readonly (() => unknown)[]): Promise<void> => {
    for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += 250) {
      for (const client of clients) client();
      await world.run(250);
    }
  };
  await poll(12_000, share);
  for (const pod of world.ordinals()) world.setApiTiming(pod, UNREACHABLE);
  // The client pauses for the last 5 s of the group lease, polls once after it has expired, and then stops.
  const leftMs = world.node(leader).replica?.groupLease.leftMs(world.clock.now()) ?? 0;
  await poll(leftMs - 5_000, share);
  await world.run(5_100);
  share();
  await world.run(15_000);
  await poll(1_000, share, ...(alsoByName ? [lockClient(world, second, "orders/1")] : []));
  for (const pod of world.ordinals()) world.setApiTiming(pod, IMMEDIATE);
  await poll(3_000, share);
  return { world, second, share, poll };
}

it("assigns the partitions of a set that was dropped and requested again during the outage", async () => {
  const { share, poll } = await shareAgainDuringOutage(false);
  await poll(15_000, share);
  expect(share()).toHaveLength(PARTITIONS);
});

it("does not partition such a set with two different sizes", async () => {
  const { world, second, share, poll } = await shareAgainDuringOutage(true);
  const otherSize = shareClient(world, second, PARTITIONS / 2);
  await poll(20_000, share, otherSize);
  expect([share().length, otherSize().length]).toEqual([PARTITIONS, 0]);
});
