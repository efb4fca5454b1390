/** How a member leaves its group, and how it learns that it has been removed. */
import { describe, expect, it, vi } from "vitest";
import { present } from "../../src/base/assert.ts";
import { MEMBER_EVICTION_TIMEOUT_MS } from "../../src/base/limits.ts";
import { nameOf, NodeWorld } from "../simulation/engine/node-world.ts";

async function withLearner(): Promise<NodeWorld> {
  const world = await NodeWorld.formed(5);
  await world.add(5);
  await world.until("the pod has joined as a learner", () => world.isMember(5));
  await world.run(1_000);
  return world;
}

describe("a member that shuts down", () => {
  it("is removed as a follower or as the leader, and can restart as the last member", async () => {
    const world = await NodeWorld.formed(3);
    const follower = world.follower();
    await world.stop(follower);
    expect(world.configuration().voters).toHaveLength(2);
    await world.stop(world.leader());
    await world.until(
      "one voter remains and holds the lock",
      () => world.holders().length === 1 && world.configuration().voters.length === 1,
    );
    const last = world.leader();
    await world.stop(last);
    await world.start(last);
    await world.until("the restarted pod holds the lock", () => world.holders()[0] === last);
  });

  it("is removed before it exits, even as a long-standing leader that hands over first", async () => {
    const world = await NodeWorld.formed(3);
    await world.stop(world.follower());
    await world.run(30_000);
    const leader = world.leader();
    void world.leave(leader);
    await world.until("the shutdown is complete", () => world.hasLeft(leader));
    // Otherwise the remaining voter would have no quorum.
    expect(world.core(leader)?.isMember).toBe(false);
  });

  it("is removed before it exits, even as a former leader that is partitioned for a few seconds", async () => {
    const world = await NodeWorld.formed(3);
    await world.run(30_000);
    const leader = world.leader();
    world.isolate(leader);
    await world.until(
      "the leader has stepped down",
      () => world.core(leader)?.lockView(world.clock.now()).role !== "leader",
    );
    void world.leave(leader);
    await world.run(5_000);
    expect(world.hasLeft(leader)).toBe(false);
    world.heal();
    await world.until("the shutdown is complete", () => world.hasLeft(leader));
    expect(world.core(leader)?.isMember).toBe(false);
  });

  it("rejoins as a new incarnation when it restarts on the same disk", async () => {
    const world = await NodeWorld.formed(3);
    const leaver = world.follower();
    const old = world.self(leaver).id;
    await world.stop(leaver);
    await world.start(leaver);
    await world.until(
      "the pod is a voter again",
      () => world.configuration().voters.length === 3 && world.isMember(leaver),
    );
    expect(world.self(leaver).id).not.toBe(old);
  });

  it("rejoins as a learner even if the notice of its removal was lost", async () => {
    const world = await withLearner();
    for (const from of [0, 1, 2, 3, 4]) world.cutOneWay(from, 5);
    await world.stop(5);
    await world.until(
      "the learner has been removed",
      () => world.configuration().learners.length === 0,
      3 * MEMBER_EVICTION_TIMEOUT_MS,
    );
    world.heal();
    await world.start(5);
    await world.until("the pod has rejoined", () => world.isMember(5));
  });
});

describe("an unresponsive member", () => {
  it("remains a voter for a minute, and is then replaced by a learner", async () => {
    const world = await NodeWorld.formed(3);
    await world.add(3);
    await world.until("the pod has joined as a learner", () => world.isMember(3));
    const unresponsive = world.follower();
    world.isolate(unresponsive);
    await world.run(MEMBER_EVICTION_TIMEOUT_MS / 2);
    expect(world.roles()).toBe("app-0 app-1 app-2 + app-3");
    await world.until("the learner has been promoted", () => !world.roles().includes("+"), MEMBER_EVICTION_TIMEOUT_MS);
    expect(world.roles()).not.toContain(nameOf(unresponsive));
  });

  it("is evicted as a learner, and rejoins as a new incarnation once the partition heals", async () => {
    const world = await withLearner();
    world.isolate(5);
    const old = world.self(5).id;
    await world.until(
      "the pod has been dropped",
      () => world.configuration().learners.length === 0,
      3 * MEMBER_EVICTION_TIMEOUT_MS,
    );
    world.heal();
    await world.until("the pod has rejoined", () => world.isMember(5));
    expect(world.self(5).id).not.toBe(old);
  });
});

describe("a member that was partitioned while others joined", () => {
  it("forms a quorum with two voters that it has never contacted", async () => {
    const world = await NodeWorld.formed(3);
    const partitioned = world.follower();
    world.isolate(partitioned);
    for (const ordinal of [3, 4]) {
      await world.add(ordinal);
      world.cut(partitioned, ordinal);
    }
    await world.until("there are five voters", () => world.configuration().voters.length === 5);
    for (const ordinal of [0, 1, 2]) if (ordinal !== partitioned) await world.kill(ordinal);
    world.heal();
    await world.until("a pod holds the lock", () => world.holders().length === 1);
  });
});

describe("the remaining members", () => {
  it("disconnect from a removed pod and connect to a new one, based on the configuration alone", async () => {
    const world = await NodeWorld.formed(4);
    const watcher = world.follower();
    const leaver = present(
      world.ordinals().find((at) => at !== watcher && at !== world.leader()),
      "there is a third member",
    );
    const setPeers = vi.spyOn(world.node(watcher).options.transport, "setPeers");
    const names = (): readonly string[] => (setPeers.mock.lastCall?.[0] ?? []).map(({ name }) => name);
    await world.stop(leaver);
    await world.until("the pod has been dropped", () => !names().includes(nameOf(leaver)), 15_000);
    // The new pod cannot send to the watcher, which can therefore learn of it only from the configuration.
    world.cutOneWay(4, watcher);
    await world.add(4);
    await world.until("the watcher connects to the new pod", () => names().includes(nameOf(4)), 5_000);
  });
});
