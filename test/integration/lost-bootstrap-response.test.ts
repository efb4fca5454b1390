/** One of two voters bootstraps a group, but never receives the response, so the old group continues. */
import { expect, it } from "vitest";
import { UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";
import { DEFAULTS } from "./support/lock-clients.ts";

it("keeps a new pod waiting for the old group's longer lease", async () => {
  // Three voters use a group lease of 300 s. For a minute after one has left, the other two still do.
  const world = await NodeWorld.formed(3, DEFAULTS);
  await world.run(70_000);
  await world.stop(world.follower());
  await world.run(12_000);
  const [leader, follower] = [world.leader(), world.follower()];
  const before = world.groupLease.object?.record;
  expect(before?.durationMs).toBe(300_000);

  world.setApiTiming(leader, UNREACHABLE);
  const store = world.node(follower).options.groupLease;
  const write = store.write.bind(store);
  store.write = (record, version) => {
    world.setApiTiming(follower, { requestMs: 20, responseMs: Infinity, timeoutMs: 1_000 });
    return write(record, version);
  };
  world.cut(leader, follower);
  await world.until("the bootstrap write lands", () => world.groupLease.object?.record?.groupId !== before?.groupId);
  world.setApiTiming(follower, UNREACHABLE);
  world.heal();
  await world.until("the old group has a leader again", () => world.holders().length === 1);

  world.isolate(3);
  await world.add(3, DEFAULTS);
  expect(await world.maxHolders(320_000)).toBe(1);
  expect(world.holders()).toEqual([3]);
});
