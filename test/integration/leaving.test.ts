/** Whole nodes: how a member leaves its group, and how it learns that it was removed. */
import { describe, expect, it, vi } from "vitest";
import { present } from "../../src/base/assert.ts";
import { MEMBER_EVICTION_TIMEOUT_MS } from "../../src/base/limits.ts";
import { nameOf, NodeWorld } from "../simulation/node-world.ts";

async function withStandby(): Promise<NodeWorld> {
  const world = await NodeWorld.formed(5);
  await world.add(5);
  await world.until("it listens", () => world.isMember(5));
  await world.run(1_000);
  return world;
}

describe("a member that is stopped", () => {
  it("leaves, if its disk goes with it: a follower, the leader, but not the last one", async () => {
    const world = await NodeWorld.formed(3);
    const follower = world.follower();
    await world.stop(follower);
    expect(world.configuration().voters).toHaveLength(2);
    await world.stop(world.leader());
    await world.until("one is left", () => world.holders().length === 1 && world.configuration().voters.length === 1);
    const last = world.leader();
    await world.stop(last);
    await world.start(last);
    await world.until("it goes on", () => world.holders()[0] === last);
  });

  it("is out before it goes, also where it has led for long and hands over first", async () => {
    const world = await NodeWorld.formed(3);
    await world.stop(world.follower());
    await world.run(30_000);
    const leader = world.leader();
    void world.leave(leader);
    await world.until("it may go", () => world.hasLeft(leader));
    // Else the other one, of two voters, could do nothing without it.
    expect(world.core(leader)?.isMember).toBe(false);
  });

  it("is out before it goes, also where it has led until now, and hears nobody for some seconds", async () => {
    const world = await NodeWorld.formed(3);
    await world.run(30_000);
    const leader = world.leader();
    world.cutOff(leader);
    await world.until("it leads no more", () => world.core(leader)?.lockView(world.clock.now()).role !== "leader");
    void world.leave(leader);
    await world.run(5_000);
    expect(world.hasLeft(leader)).toBe(false);
    world.heal();
    await world.until("it may go", () => world.hasLeft(leader));
    expect(world.core(leader)?.isMember).toBe(false);
  });

  it("and is started again on the disk of the incarnation that left comes back as a new one", async () => {
    const world = await NodeWorld.formed(3);
    const leaver = world.follower();
    const old = world.self(leaver).id;
    await world.stop(leaver);
    await world.start(leaver);
    await world.until("it is back", () => world.configuration().voters.length === 3 && world.isMember(leaver));
    expect(world.self(leaver).id).not.toBe(old);
  });

  it("comes back also where its farewell was lost: a standby, which nobody asks for a vote", async () => {
    const world = await withStandby();
    for (const from of [0, 1, 2, 3, 4]) world.mute(from, 5);
    await world.stop(5);
    await world.until("it is out", () => world.configuration().learners.length === 0, 3 * MEMBER_EVICTION_TIMEOUT_MS);
    world.heal();
    await world.start(5);
    await world.until("it listens again", () => world.isMember(5));
  });
});

describe("a member that is silent", () => {
  it("votes for another minute; then a standby takes its place", async () => {
    const world = await NodeWorld.formed(3);
    await world.add(3);
    await world.until("it listens", () => world.isMember(3));
    const silent = world.follower();
    world.cutOff(silent);
    await world.run(MEMBER_EVICTION_TIMEOUT_MS / 2);
    expect(world.roles()).toBe("app-0 app-1 app-2 + app-3");
    await world.until("it has a vote", () => !world.roles().includes("+"), MEMBER_EVICTION_TIMEOUT_MS);
    expect(world.roles()).not.toContain(nameOf(silent));
  });

  it("a standby is forgotten in the end, and learns of it once it can hear again", async () => {
    const world = await withStandby();
    world.cutOff(5);
    const old = world.self(5).id;
    await world.until(
      "it is forgotten",
      () => world.configuration().learners.length === 0,
      3 * MEMBER_EVICTION_TIMEOUT_MS,
    );
    world.heal();
    await world.until("it listens again", () => world.isMember(5));
    expect(world.self(5).id).not.toBe(old);
  });
});

describe("a member that was away while others came", () => {
  it("makes a majority with two that it has never heard", async () => {
    const world = await NodeWorld.formed(3);
    const away = world.follower();
    world.cutOff(away);
    for (const ordinal of [3, 4]) {
      await world.add(ordinal);
      world.cut(away, ordinal);
    }
    await world.until("five vote", () => world.configuration().voters.length === 5);
    for (const ordinal of [0, 1, 2]) if (ordinal !== away) await world.kill(ordinal);
    world.heal();
    await world.until("a holder", () => world.holders().length === 1);
  });
});

describe("those who stay", () => {
  it("disconnect from a pod that left and connect to a new one, by the configuration alone", async () => {
    const world = await NodeWorld.formed(4);
    const watcher = world.follower();
    const leaver = present(
      world.ordinals().find((at) => at !== watcher && at !== world.leader()),
      "somebody else",
    );
    const setPeers = vi.spyOn(world.node(watcher).options.transport, "setPeers");
    const names = (): readonly string[] => (setPeers.mock.lastCall?.[0] ?? []).map(({ name }) => name);
    await world.stop(leaver);
    await world.until("it is forgotten", () => !names().includes(nameOf(leaver)), 15_000);
    // Its own connections to the watcher are cut: only the configuration tells of it.
    world.mute(4, watcher);
    await world.add(4);
    await world.until("it is known", () => names().includes(nameOf(4)), 5_000);
  });
});
