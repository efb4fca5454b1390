/** Whole nodes and one group lease: how a group begins, grows, heals and ends. */
import { afterEach, describe, expect, it } from "vitest";
import { AWAY } from "../simulation/ports/memory-group-lease.ts";
import { NodeWorld } from "../simulation/node-world.ts";

let world = new NodeWorld();

afterEach(async () => {
  world = new NodeWorld();
});

describe("a group", () => {
  it("begins with one pod, at once", async () => {
    await world.add(0);
    await world.until("it holds", () => world.holders().length === 1, 1_000);
    expect(world.groupLease.object?.record).toMatchObject({ groupId: world.node(0).groupId, isReleased: false });
  });

  it("is joined by the others within a second", async () => {
    await world.add(0);
    await world.until("it holds", () => world.holders().length === 1, 1_000);
    await world.add(1);
    await world.add(2);
    await world.until("all are members", () => world.members().length === 3, 1_000);
    await world.until("three vote", () => world.configuration().voters.length === 3, 1_000);
    expect(world.holders()).toEqual([0]);
  });

  it("is one, when many pods begin at once", async () => {
    for (let ordinal = 0; ordinal < 5; ordinal += 1) await world.add(ordinal);
    expect(await world.mostHolders(3_000)).toBe(1);
    expect(world.members()).toHaveLength(5);
  });

  it("is found by its address in the group lease where DNS lists nobody", async () => {
    world.directory.isEmpty = true;
    await world.add(0);
    await world.until("it holds", () => world.holders().length === 1, 3_000);
    await world.add(1);
    await world.until("it is a member", () => world.members().length === 2, 1_000);
  });
});

describe("healing", () => {
  it("replaces a group whose majority is lost, once the group lease has not been renewed for T", async () => {
    world = await NodeWorld.formed(3, { groupLeaseDurationMs: 10_000 });
    const token = world.groupLease.object?.record?.tokenBase ?? 0;
    const [first, second] = [0, 1];
    await world.kill(first, "lost");
    await world.kill(second, "lost");
    await world.start(first);
    await world.start(second);
    expect(await world.mostHolders(9_000)).toBe(0);
    await world.until("somebody holds", () => world.holders().length === 1, 4_000);
    await world.until("all are in one group", () => world.members().length === 3, 3_000);
    expect(world.groupLease.object?.record?.tokenBase).toBeGreaterThan(token);
  });

  it("is done by the last member that is left, as a new incarnation", async () => {
    world = await NodeWorld.formed(3, { groupLeaseDurationMs: 5_000 });
    const { id } = world.self(0);
    await world.kill(1);
    await world.kill(2);
    await world.until("it founds", () => world.events.filter(({ event }) => event.kind === "founded").length === 2);
    await world.until("it holds", () => world.holders()[0] === 0);
    expect(world.self(0).id).not.toBe(id);
  });

  it("goes on without the API server for at least 0.4 T, also through a failover", async () => {
    world = await NodeWorld.formed(3, { groupLeaseDurationMs: 60_000 });
    await world.run(30_000);
    for (const ordinal of world.ordinals()) world.reachGroupLease(ordinal, AWAY);
    await world.run(8_000);
    await world.kill(world.leader());
    await world.until("another one holds", () => world.holders().length === 1, 3_000);
    await world.run(13_000);
    expect(world.holders()).toHaveLength(1);
    await world.run(60_000);
    expect(world.holders()).toEqual([]);
  });
});

describe("leaving", () => {
  it("releases the group with its last member, so that the next pod founds one at once", async () => {
    world = await NodeWorld.formed(1, { groupLeaseDurationMs: 60_000 });
    const before = world.groupLease.object?.record;
    await world.stop(0);
    expect(world.groupLease.object?.record).toMatchObject({ groupId: before?.groupId, isReleased: true, holder: null });
    await world.start(0);
    await world.until("it holds", () => world.holders().length === 1, 1_000);
    expect(world.groupLease.object?.record?.tokenBase).toBeGreaterThan(before?.tokenBase ?? 0);
  });

  it("releases nothing while a standby is there, however slow that is", async () => {
    world = await NodeWorld.formed(1, { groupLeaseDurationMs: 60_000 });
    world.syncMs = (ordinal) => (ordinal === 1 ? 500 : 0);
    await world.add(1, { groupLeaseDurationMs: 60_000 });
    await world.until("it listens", () => world.configuration().learners.length === 1);
    void world.leave(0);
    await world.until("the first has left", () => world.hasLeft(0), 10_000);
    expect(world.groupLease.object?.record?.isReleased).toBe(false);
    await world.until("the other one holds", () => world.holders()[0] === 1);
  });

  it.each([2, 3, 5])("leaves a released group when all %i pods stop at once", async (size) => {
    world = await NodeWorld.formed(size, { groupLeaseDurationMs: 60_000 });
    for (const ordinal of world.ordinals()) void world.leave(ordinal);
    await world.until("all have left", () => world.ordinals().every((ordinal) => world.hasLeft(ordinal)), 10_000);
    expect(world.groupLease.object?.record?.isReleased).toBe(true);
  });

  it.each([2, 3, 5])("leaves a holder when %i pods are scaled to one at once", async (size) => {
    world = await NodeWorld.formed(size, { groupLeaseDurationMs: 60_000 });
    const [, ...others] = world.ordinals();
    for (const ordinal of others) void world.leave(ordinal);
    await world.until("the others have left", () => others.every((ordinal) => world.hasLeft(ordinal)), 10_000);
    for (const ordinal of others) await world.kill(ordinal, "lost");
    await world.until("the last one holds", () => world.holders()[0] === 0, 5_000);
  });
});
