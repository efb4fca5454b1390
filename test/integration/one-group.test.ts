/** The lifecycle of a group under one group lease: bootstrap, growth, recovery from quorum loss, and release. */
import { afterEach, describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { IMMEDIATE, UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";

let world = new NodeWorld();

afterEach(async () => {
  world = new NodeWorld();
});

describe("a group", () => {
  it("is bootstrapped immediately by the first pod", async () => {
    await world.add(0);
    await world.until("the pod holds the lock", () => world.holders().length === 1, 1_000);
    expect(world.groupLease.object?.record).toMatchObject({ groupId: world.node(0).groupId, isReleased: false });
  });

  it("is joined by further pods within a second", async () => {
    await world.add(0);
    await world.until("the pod holds the lock", () => world.holders().length === 1, 1_000);
    await world.add(1);
    await world.add(2);
    await world.until("all pods are members", () => world.members().length === 3, 1_000);
    await world.until("there are three voters", () => world.configuration().voters.length === 3, 1_000);
    expect(world.holders()).toEqual([0]);
  });

  it("is bootstrapped only once when many pods start simultaneously", async () => {
    for (let ordinal = 0; ordinal < 5; ordinal += 1) await world.add(ordinal);
    expect(await world.maxHolders(3_000)).toBe(1);
    expect(world.members()).toHaveLength(5);
  });

  it("is discovered through the address in the Lease when DNS lists no pods", async () => {
    world.directory.isEmpty = true;
    await world.add(0);
    await world.until("the pod holds the lock", () => world.holders().length === 1, 3_000);
    await world.add(1);
    await world.until("the second pod has joined", () => world.members().length === 2, 1_000);
  });
});

describe("recovery", () => {
  it("replaces a group that has lost its quorum once the group lease has expired", async () => {
    world = await NodeWorld.formed(3, { groupLeaseDurationMs: 10_000 });
    const token = world.groupLease.object?.record?.tokenBase ?? 0;
    const [first, second] = [0, 1];
    await world.kill(first, "lost");
    await world.kill(second, "lost");
    await world.start(first);
    await world.start(second);
    expect(await world.maxHolders(9_000)).toBe(0);
    await world.until("a pod holds the lock", () => world.holders().length === 1, 4_000);
    await world.until("all pods are in one group", () => world.members().length === 3, 3_000);
    expect(world.groupLease.object?.record?.tokenBase).toBeGreaterThan(token);
  });

  it("lets the last surviving member bootstrap as a new incarnation", async () => {
    world = await NodeWorld.formed(3, { groupLeaseDurationMs: 5_000 });
    const { id } = world.self(0);
    await world.kill(1);
    await world.kill(2);
    await world.until(
      "the survivor has bootstrapped a group",
      () => world.events.filter(({ event }) => event.kind === "founded").length === 2,
    );
    await world.until("the pod holds the lock", () => world.holders()[0] === 0);
    expect(world.self(0).id).not.toBe(id);
  });

  it("survives an API server outage, including a failover, for at least 40% of the group lease", async () => {
    world = await NodeWorld.formed(3, { groupLeaseDurationMs: 60_000 });
    await world.run(30_000);
    for (const ordinal of world.ordinals()) world.setApiTiming(ordinal, UNREACHABLE);
    // By then the voters have given up their recovery tickets (R5).
    await world.run(12_000);
    await world.kill(world.leader());
    await world.until("another pod holds the lock", () => world.holders().length === 1, 3_000);
    await world.run(9_000);
    expect(world.holders()).toHaveLength(1);
    await world.run(60_000);
    expect(world.holders()).toEqual([]);
  });
});

describe("shutdown", () => {
  it("ends when the group of a leader has been superseded, although a lost member cannot be removed", async () => {
    world = await NodeWorld.formed(2);
    await world.until("two tickets", () => world.groupLease.object?.record?.tickets?.length === 2);
    const leader = world.leader();
    const record = present(world.groupLease.object?.record, "the Lease must have a record");
    // Without the API server, the leader can demote the lost voter, but cannot revoke its ticket.
    world.setApiTiming(leader, UNREACHABLE);
    await world.kill(world.follower(), "lost");
    await world.until("one voter", () => world.core(leader)?.configuration.voters.length === 1);
    // With such a drain timeout, the leader gives no notice, whose expiry would end the wait too.
    void world.leave(leader, 600_000);
    world.groupLease.put({
      ...record,
      groupId: "f".repeat(32),
      tokenBase: record.tokenBase + 2 ** 32,
      tokenCeiling: record.tokenBase + 2 ** 33,
      tickets: [],
    });
    world.setApiTiming(leader, IMMEDIATE);
    await world.until("the leader has left", () => world.hasLeft(leader), 25_000);
    expect(world.groupLease.object?.record).toMatchObject({ groupId: "f".repeat(32), isReleased: false });
  });

  it("admits no pod while its release is in flight", async () => {
    world = await NodeWorld.formed(1, { groupLeaseDurationMs: 60_000 });
    world.setApiTiming(0, { requestMs: 3_000, responseMs: 0, timeoutMs: 20_000 });
    void world.leave(0);
    await world.run(100);
    await world.add(1, { groupLeaseDurationMs: 60_000 });
    await world.run(2_000);
    expect(world.core(1)).toBeNull();
  });

  it("releases the group with its last member, so that the next pod bootstraps immediately", async () => {
    world = await NodeWorld.formed(1, { groupLeaseDurationMs: 60_000 });
    const before = world.groupLease.object?.record;
    await world.stop(0);
    expect(world.groupLease.object?.record).toMatchObject({ groupId: before?.groupId, isReleased: true, holder: null });
    await world.start(0);
    await world.until("the pod holds the lock", () => world.holders().length === 1, 1_000);
    expect(world.groupLease.object?.record?.tokenBase).toBeGreaterThan(before?.tokenBase ?? 0);
  });

  // A stopping leader removes a member that has been silent for one lease, and a new one responds after three syncs.
  it.each([
    ["hands over to a slow learner", 300, false],
    ["releases the group to a learner that is too slow to respond", 900, true],
  ])("%s", async (_, syncMs, isReleased) => {
    world = await NodeWorld.formed(1, { groupLeaseDurationMs: 60_000 });
    world.syncMs = (ordinal) => (ordinal === 1 ? syncMs : 0);
    await world.add(1, { groupLeaseDurationMs: 60_000 });
    await world.until("the pod has joined as a learner", () => world.configuration().learners.length === 1);
    void world.leave(0);
    await world.until("the first pod has left", () => world.hasLeft(0), 10_000);
    expect(world.groupLease.object?.record?.isReleased).toBe(isReleased);
    await world.until("the other pod holds the lock", () => world.holders()[0] === 1);
  });

  it.each([2, 3, 5])("releases the group when all %i pods stop simultaneously", async (size) => {
    world = await NodeWorld.formed(size, { groupLeaseDurationMs: 60_000 });
    for (const ordinal of world.ordinals()) void world.leave(ordinal);
    await world.until("all pods have left", () => world.ordinals().every((ordinal) => world.hasLeft(ordinal)), 10_000);
    expect(world.groupLease.object?.record?.isReleased).toBe(true);
  });

  it.each([2, 3, 5])("leaves a holder when %i pods are scaled down to one", async (size) => {
    world = await NodeWorld.formed(size, { groupLeaseDurationMs: 60_000 });
    const [, ...others] = world.ordinals();
    for (const ordinal of others) void world.leave(ordinal);
    await world.until("the other pods have left", () => others.every((ordinal) => world.hasLeft(ordinal)), 10_000);
    for (const ordinal of others) await world.kill(ordinal, "lost");
    await world.until("the remaining pod holds the lock", () => world.holders()[0] === 0, 5_000);
  });
});
