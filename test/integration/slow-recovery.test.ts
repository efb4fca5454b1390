/** Recovery tickets survive the slow failures that tend to precede quorum loss (R4, R5). */
import { describe, expect, it, vi } from "vitest";
import { TenureError } from "../../src/base/errors.ts";
import { MAX_APPEND_ENTRIES } from "../../src/base/limits.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";
import { Prng } from "../simulation/engine/prng.ts";
import { DEFAULTS, withLease } from "./support/lock-clients.ts";
import { leaderlessMs, loseAllBut, published, setApi, settled } from "./support/tickets.ts";

/** Delays each request of every pod. A request fails if its delay is null. */
function degradeApi(world: NodeWorld, delayMsOf: (request: "read" | "write") => number | null): void {
  const delayed = async <T>(request: "read" | "write", send: () => Promise<T>): Promise<T> => {
    const delayMs = delayMsOf(request);
    await new Promise<void>((resolve) => world.after(delayMs ?? 5, resolve));
    if (delayMs === null) throw new TenureError("group_lease_unavailable", "500, etcdserver: request timed out");
    return send();
  };
  for (const pod of world.ordinals()) {
    const store = world.node(pod).options.groupLease;
    const { read, write } = store;
    vi.spyOn(store, "read").mockImplementation(() => delayed("read", () => read.call(store)));
    vi.spyOn(store, "write").mockImplementation((...args) => delayed("write", () => write.apply(store, args)));
  }
}

const DEGRADATIONS: Record<string, (request: "read" | "write", prng: Prng) => number | null> = {
  "writes take 3 s": (request, prng) => (request === "write" ? 3_000 : 750) * prng.between(0.75, 1.25),
  "30% of requests get 429 with Retry-After 1": (_, prng) => {
    let delayMs = 20;
    while (prng.happens(0.3)) delayMs += 1_000;
    return delayMs;
  },
  "20% of requests fail": (_, prng) => (prng.happens(0.2) ? null : 20),
};

describe.each(Object.entries(DEGRADATIONS))("three voters, while %s", (_, delayMsOf) => {
  async function degraded(seed: number): Promise<NodeWorld> {
    const [world, prng] = [await settled(3), new Prng(seed)];
    degradeApi(world, (request) => delayMsOf(request, prng));
    const tickets = world.configuration().tickets;
    await world.run(prng.between(60_000, 70_000), 1_000);
    expect(world.configuration().tickets).toEqual(tickets);
    return world;
  }

  it.each([1, 2, 3])("recover from quorum loss within 15 s, seed %i", async (seed) => {
    const world = await degraded(seed);
    await loseAllBut(world, world.follower());
    expect(await leaderlessMs(world, 20_000)).toBeLessThanOrEqual(15_000);
  });

  it("keep the holder when a follower is lost", async () => {
    const world = await degraded(1);
    await world.kill(world.follower(), "lost");
    expect(await leaderlessMs(world, 15_000)).toBe(0);
  });
});

it.each([1, 2, 3])("fails over in 2 s while writes take 3 s, after renewal %i of the leader", async (renewals) => {
  const world = await settled(3);
  degradeApi(world, (request) => (request === "write" ? 3_000 : 750));
  for (let renewal = 0; renewal < renewals; renewal += 1) {
    const { object } = world.groupLease;
    await world.until("the Lease is renewed", () => world.groupLease.object !== object);
  }
  await world.kill(world.leader(), "lost");
  expect(await leaderlessMs(world, 15_000)).toBeLessThanOrEqual(2_000);
});

describe.each([2, 3])("the leader's node of %i pods stalls and then dies with all pods but one", (size) => {
  // Three voters first leave time for an election under the stretched lease.
  const boundMs = size === 2 ? 12_000 : 17_500;

  async function stalling(): Promise<{ world: NodeWorld; survivor: number; stall: (ms: number) => Promise<void> }> {
    const world = await settled(size);
    setApi(world, { requestMs: 75, responseMs: 75, timeoutMs: 20_000 });
    const survivor = world.follower();
    const others = world.ordinals().filter((pod) => pod !== survivor);
    const stall = async (durationMs: number): Promise<void> => {
      for (const pod of others) world.pause(pod);
      await world.run(durationMs);
      for (const pod of others) world.resume(pod);
    };
    return { world, survivor, stall };
  }

  it.each([0, 100, 200, 300])("after one stall of 1 s, %i ms into a heartbeat interval", async (offsetMs) => {
    const { world, survivor, stall } = await stalling();
    const tickets = published(world);
    await world.run(offsetMs);
    await stall(1_000);
    await world.run(200);
    expect(published(world)).toEqual(tickets);
    await loseAllBut(world, survivor);
    expect(await leaderlessMs(world, 20_000)).toBeLessThanOrEqual(boundMs);
  });

  it.each([1, 2, 3, 4])("after 10 s of stalls, seed %i", async (seed) => {
    const [{ world, survivor, stall }, prng] = [await stalling(), new Prng(seed)];
    const tickets = published(world);
    for (const endMs = world.clock.nowMs + 10_000; world.clock.nowMs < endMs;) {
      await stall(prng.between(400, 1_100));
      await world.run(prng.between(20, 200));
      expect(published(world)).toEqual(tickets);
    }
    await loseAllBut(world, survivor);
    expect(await leaderlessMs(world, 20_000)).toBeLessThanOrEqual(boundMs);
  });
});

it("keeps the ticket of one of three voters that pauses for 1 s", async () => {
  const world = await settled(3);
  const [voter, configuration] = [world.follower(), world.configuration()];
  world.pause(voter);
  await world.run(1_000);
  world.resume(voter);
  await world.run(1_000);
  expect(world.configuration()).toBe(configuration);
});

describe("a voter with a slow disk that has received only snapshots for longer than a pledge", () => {
  async function trailing(): Promise<{ world: NodeWorld; voter: number }> {
    const world = await settled(5);
    const [leader, voter] = [world.node(world.leader()).replica, world.follower()];
    // A snapshot takes two syncs, and the voter would fall silent after 6 s.
    world.syncMs = (pod) => (pod === voter ? 2_500 : 0);
    for (let rounds = 0; rounds < 40; rounds += 1) {
      leader?.offer({ kind: "reserve", entries: MAX_APPEND_ENTRIES });
      await world.run(400);
    }
    expect(published(world)).toHaveLength(5);
    return { world, voter };
  }

  it("does not interrupt the holder when it is lost", async () => {
    const { world, voter } = await trailing();
    await world.kill(voter, "lost");
    expect(await leaderlessMs(world, 15_000)).toBe(0);
  });

  it("does not replace the group when only the leader is lost", async () => {
    const { world } = await trailing();
    const groupId = world.groupLease.object?.record?.groupId;
    await world.kill(world.leader(), "lost");
    await world.run(15_000);
    expect([world.groupLease.object?.record?.groupId, world.holders().length]).toEqual([groupId, 1]);
  });
});

it("revokes a lost voter's ticket in time although the leader keeps stalling", async () => {
  const world = await settled(3);
  const leader = world.leader();
  const { token } = world.status(leader);
  await world.kill(world.follower(), "lost");
  for (let stalls = 0; stalls < 20; stalls += 1) {
    world.pause(leader);
    await world.run(600);
    world.resume(leader);
    await world.run(50);
  }
  expect([published(world).length, world.status(leader).token]).toEqual([2, token]);
});

it("keeps a partitioned voter from replacing the group while a new leader waits for a longer lease", async () => {
  const world = new NodeWorld();
  for (const [pod, options] of [withLease(30_000), DEFAULTS, DEFAULTS].entries()) {
    await world.add(pod, options);
    await world.run(15_000, 100);
  }
  await world.moveTo(1);
  await world.add(3, DEFAULTS);
  await world.stop(0);
  await world.until("pod 3 has a ticket", () => published(world).includes(world.core(3)?.ticket.id ?? ""));
  const { groupId } = world.node(3);
  // Pod 3 has pledged 10 s. After a restart, the others assume that they have just promised the long lease (L4).
  world.isolate(3);
  for (const pod of [1, 2]) await world.kill(pod);
  for (const pod of [1, 2]) await world.start(pod);
  expect(await leaderlessMs(world, 15_000)).toBe(15_000);
  await world.until("a pod of the majority holds the lock", () => world.holders().length === 1);
  expect([world.holders().includes(3), world.groupLease.object?.record?.groupId]).toEqual([false, groupId]);
});
