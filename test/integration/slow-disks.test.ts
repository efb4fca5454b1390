/** A handover waits for few disks, and not at all for that of the old holder. Neither does the group lease. */
import { expect, it } from "vitest";
import { AWAY, PROMPT } from "../simulation/ports/memory-group-lease.ts";
import { NodeWorld } from "../simulation/node-world.ts";

it.each([3, 5])("a holder of %i voters whose disk hangs hands over at once, and POST /resign answers", async (size) => {
  const world = await NodeWorld.formed(size);
  await world.run(5_000);
  const holder = world.leader();
  world.syncMs = (nth) => (nth === holder ? 5_000 : 0);
  let isAnswered = false;
  void world
    .node(holder)
    .replica?.lock.resign(null, null)
    .then(() => (isAnswered = true));
  await world.run(100);
  expect({ isAnswered, holders: world.holders().length }).toEqual({ isAnswered: true, holders: 1 });
});

it("five voters on slow disks hand over within three syncs", async () => {
  const world = await NodeWorld.formed(5);
  await world.run(5_000);
  const holder = world.leader();
  world.syncMs = () => 300;
  const from = world.clock.nowMs;
  void world.node(holder).replica?.lock.resign(null, null);
  await world.until("another holds", () => world.holders().some((other) => other !== holder));
  expect(world.clock.nowMs - from).toBeLessThan(1_000);
});

/** All pods have restarted, so the leader cannot know yet until when its group may be relied on. */
it("renews the group lease as soon as a majority follows it, however slow their disks are", async () => {
  const world = await NodeWorld.formed(3);
  await world.run(70_000);
  // So many entries that a snapshot has taken the place of those with a configuration.
  for (let move = 0; move < 120; move += 1) await world.moveTo((world.leader() + 1) % 3);
  await world.run(1_000);
  // Of all pods, only the one that will lead reaches the API server.
  for (const pod of [0, 1, 2]) await world.kill(pod);
  for (const pod of [0, 1, 2]) world.reachGroupLease(pod, pod === 1 ? PROMPT : AWAY);
  world.syncMs = (pod) => (pod === 1 ? 0 : 30);
  for (const pod of [0, 1, 2]) void world.start(pod);
  const from = world.clock.nowMs;
  await world.until("a holder", () => world.holders().length === 1, 400_000);
  expect(world.clock.nowMs - from).toBeLessThan(3_000);
});
