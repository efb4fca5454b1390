/**
 * The group lease when the API server is unavailable or slow, the Lease is deleted, or a pod stops during a request.
 */
import { describe, expect, it } from "vitest";
import { KUBERNETES_TIMEOUT_MS } from "../../src/base/limits.ts";
import { UNREACHABLE, type RequestTiming, IMMEDIATE } from "../simulation/engine/ports/memory-group-lease.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";

const T = 60_000;

async function formed(size: number, groupLeaseDurationMs = T): Promise<NodeWorld> {
  const world = await NodeWorld.formed(size, { groupLeaseDurationMs });
  return world;
}

function reachGroupLease(world: NodeWorld, timing: RequestTiming): void {
  for (const ordinal of world.ordinals()) world.setApiTiming(ordinal, timing);
}

describe("the release of a group", () => {
  it("is safe if it takes effect late, because the last member admits no pod and shares no expiry", async () => {
    const world = await formed(1);
    world.setApiTiming(0, { requestMs: 12_000, responseMs: 0, timeoutMs: 3_000 });
    void world.leave(0);
    await world.run(500);
    await world.add(1);
    world.setApiTiming(1, UNREACHABLE);
    await world.run(10_500);
    await world.add(2);
    world.isolate(2);
    expect(await world.maxHolders(5_000)).toBe(1);
  });

  it.each([0, 200])(
    "waits for deadlines issued before a restart, when the pod stops %i ms after restarting",
    async (ageMs) => {
      const world = await formed(1);
      const killedAt = world.clock.nowMs;
      const { remainingMs } = world.status(0);
      await world.kill(0);
      await world.start(0);
      await world.run(ageMs);
      void world.leave(0);
      await world.until("the group is released", () => world.groupLease.object?.record?.isReleased === true);
      expect(world.clock.nowMs - killedAt).toBeGreaterThanOrEqual(remainingMs);
    },
  );

  it("follows a bootstrap that was in flight when the pod received SIGTERM", async () => {
    const world = new NodeWorld();
    await world.add(0);
    world.setApiTiming(0, { requestMs: 50, responseMs: 50, timeoutMs: 3_000 });
    await world.until("the Lease has been created", () => world.groupLease.object !== null);
    expect(world.node(0).groupId).toBeNull();
    await world.stop(0);
    expect(world.groupLease.object?.record?.isReleased).toBe(true);
  });
});

describe("a group with an unreliable API server", () => {
  it("regains a holder after an outage that outlasts the group lease", async () => {
    const world = await formed(3);
    reachGroupLease(world, UNREACHABLE);
    await world.run(2 * T);
    expect(world.holders()).toEqual([]);
    reachGroupLease(world, IMMEDIATE);
    await world.until("a pod holds the lock", () => world.holders().length === 1, 3_000);
  });

  it("has no holder if all sidecars restart during an outage, until the outage ends", async () => {
    const world = await formed(3);
    reachGroupLease(world, UNREACHABLE);
    for (const ordinal of world.ordinals()) {
      await world.kill(ordinal);
      await world.start(ordinal);
    }
    await world.run(3_000);
    expect(world.holders()).toEqual([]);
    reachGroupLease(world, IMMEDIATE);
    await world.until("a pod holds the lock", () => world.holders().length === 1, 3_000);
  });

  it.each([
    [20_000, 6_000, 2_100],
    // The maximum backoff is shorter with a shorter group lease.
    [4_000, 2_100, 1_130],
  ])(
    "keeps its holder with a lease of %i ms, outages of %i ms and %i ms between them",
    async (durationMs, awayMs, requestMs) => {
      const world = await formed(3, durationMs);
      for (let round = 0; round < 10; round += 1) {
        reachGroupLease(world, UNREACHABLE);
        await world.run(awayMs);
        reachGroupLease(world, IMMEDIATE);
        await world.run(requestMs);
        expect(world.holders()).toHaveLength(1);
      }
    },
  );

  it.each([3_500, 12_000])("keeps a single pod as the holder when each request takes %i ms", async (ms) => {
    const world = await formed(1);
    reachGroupLease(world, { requestMs: ms / 2, responseMs: ms / 2, timeoutMs: KUBERNETES_TIMEOUT_MS });
    for (let left = 3 * T; left > 0; left -= 500) {
      await world.run(500);
      expect(world.holders()).toEqual([0]);
    }
  });

  it("recovers from quorum loss despite slow responses", async () => {
    const world = await formed(3, 10_000);
    reachGroupLease(world, { requestMs: 1_000, responseMs: 1_000, timeoutMs: 3_000 });
    for (const ordinal of world.ordinals().slice(1)) await world.kill(ordinal, "lost");
    await world.run(2_000);
    expect(world.holders()).toEqual([]);
    await world.until("a pod holds the lock", () => world.holders().length === 1, 25_000);
    reachGroupLease(world, IMMEDIATE);
    await world.run(3_000);
  });
});

it("waits for the duration of a deleted Lease that it has seen, and then issues higher tokens", async () => {
  const world = new NodeWorld();
  const tokenBase = 10 ** 12;
  const before = {
    groupId: "a".repeat(32),
    tokenBase,
    isReleased: false,
    durationMs: 10_000,
    leader: null,
    holder: null,
  };
  world.groupLease.put(before);
  await world.add(0);
  await world.run(1_000);
  world.groupLease.delete();
  expect(await world.maxHolders(9_000)).toBe(0);
  await world.until("the pod holds the lock", () => world.holders().length === 1, 3_000);
  expect(world.status(0).token).toBeGreaterThan(tokenBase);
});

it("ends an expired group when a group with lower tokens has recreated the deleted Lease", async () => {
  const world = new NodeWorld();
  const high = { groupId: "a".repeat(32), tokenBase: 10 ** 12, isReleased: true, durationMs: 5_000, leader: null };
  world.groupLease.put({ ...high, holder: null });
  for (const ordinal of [0, 1, 2]) await world.add(ordinal, { groupLeaseDurationMs: 5_000 });
  await world.until("all pods are members", () => world.holders().length === 1 && world.members().length === 3);
  await world.run(5_000);
  reachGroupLease(world, UNREACHABLE);
  world.groupLease.delete();
  await world.run(8_000);
  world.directory.isEmpty = true;
  await world.add(3, { groupLeaseDurationMs: 5_000 });
  await world.until("the new pod has bootstrapped a group", () => world.holders()[0] === 3);
  world.directory.isEmpty = false;
  reachGroupLease(world, IMMEDIATE);
  const groupId = (): string | undefined => world.groupLease.object?.record?.groupId;
  await world.until("all pods are in one group", () =>
    world.ordinals().every((ordinal) => world.node(ordinal).groupId === groupId()),
  );
});

it("does not query DNS while there is a Raft leader", async () => {
  const world = await formed(3);
  await world.run(3_000);
  const before = world.directory.lookups;
  await world.run(5_000);
  expect(world.directory.lookups).toBe(before);
});

it.each([180_000, 300_000])(
  "keeps the survivor as the holder when a group lease of %i ms is followed by one of 10 s",
  async (durationMs) => {
    const world = await formed(2, durationMs);
    await world.add(2, { groupLeaseDurationMs: 10_000 });
    await world.until("all pods are members", () => world.members().length === 3);
    await world.run(5_000);
    for (const old of [0, 1]) await world.kill(old, "lost");
    await world.until("the surviving pod holds the lock", () => world.holders()[0] === 2, durationMs + 10_000);
    for (let left = 30_000; left > 0; left -= 100) {
      await world.run(100);
      expect(world.holders()).toEqual([2]);
    }
  },
);
