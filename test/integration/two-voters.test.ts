/** Two voters do without each other, by the group's object (docs/internals/group-lease.md#two-voters). */
import { describe, expect, it, vi } from "vitest";
import { AWAY, PROMPT } from "../simulation/ports/memory-group-lease.ts";
import { NodeWorld } from "../simulation/node-world.ts";
import { D, H, U } from "../support/timing.ts";

/** Both vote, and the object lets either go on. */
function isPair(world: NodeWorld): boolean {
  const { voters, learners } = world.configuration();
  const pair = world.groupLease.object?.record?.pair;
  const isNamed = voters.every(({ id }) => pair?.voters.includes(id) === true);
  return voters.length === 2 && learners.length === 0 && isNamed && pair?.only === null;
}

async function paired(): Promise<{ world: NodeWorld; holder: number; other: number }> {
  const world = await NodeWorld.formed(2);
  await world.until("two voters, and both are named", () => isPair(world), 20_000);
  const [holder = -1] = world.holders();
  return { world, holder, other: 1 - holder };
}

/** For so long nothing changes: this one holds, and no other. */
async function holdsOn(world: NodeWorld, holder: number, durationMs: number): Promise<void> {
  const untilMs = world.clock.nowMs + durationMs;
  while (world.clock.nowMs < untilMs) {
    await world.run(20);
    expect(world.holders()).toEqual([holder]);
  }
}

async function msUntilHeld(world: NodeWorld, by: number, mostMs: number): Promise<number> {
  const fromMs = world.clock.nowMs;
  await world.until("the other one holds", () => world.holders().includes(by), mostMs);
  return world.clock.nowMs - fromMs;
}

describe("of two voters", () => {
  it("the holder is lost: the other one holds after one lease, and takes in the next", async () => {
    const { world, holder, other } = await paired();
    await world.kill(holder, "lost");
    expect(await msUntilHeld(world, other, 30_000)).toBeLessThanOrEqual(2_100);
    await world.start(holder);
    await world.until("two voters again", () => isPair(world), 20_000);
    expect(world.holders()).toEqual([other]);
  });

  it("the other one is lost: the holder holds on", async () => {
    const { world, holder, other } = await paired();
    await world.kill(other, "lost");
    await holdsOn(world, holder, 10_000);
    expect(world.configuration().voters).toHaveLength(1);
  });

  it("the other one is lost, and the API server takes its time for a write: the holder holds on", async () => {
    const { world, holder, other } = await paired();
    // So much that the write has to be sent before the third heartbeat without an answer.
    const wayMs = (U - 3.2 * H) / 2;
    world.reachGroupLease(holder, { thereMs: wayMs, backMs: wayMs, patienceMs: 10 * D });
    await world.kill(other, "lost");
    await holdsOn(world, holder, 5 * D);
  });

  it("the founder has its promise on the disk before the new group", async () => {
    const { world, holder, other } = await paired();
    const { storage } = world.node(other).options;
    const promises: number[] = [];
    const append = storage.append.bind(storage);
    vi.spyOn(storage, "append").mockImplementation((batch) => {
      promises.push(batch.hardState?.largestPromiseMs ?? 0);
      return append(batch);
    });
    const saveSnapshot = storage.saveSnapshot.bind(storage);
    let before: number | undefined;
    vi.spyOn(storage, "saveSnapshot").mockImplementation((snapshot) => {
      before ??= promises.at(-1);
      return saveSnapshot(snapshot);
    });
    await world.kill(holder, "lost");
    await msUntilHeld(world, other, 5 * D);
    expect(before).toBeGreaterThan(0);
  });

  it("both are well, and the API server is away for a minute: the holder holds on", async () => {
    const { world, holder, other } = await paired();
    await world.run(100_000);
    for (const pod of [holder, other]) world.reachGroupLease(pod, AWAY);
    await holdsOn(world, holder, 60_000);
    for (const pod of [holder, other]) world.reachGroupLease(pod, PROMPT);
    await holdsOn(world, holder, 10_000);
  });

  it("both are lost: new ones hold within two minutes", async () => {
    const { world } = await paired();
    await world.run(70_000);
    for (const pod of [0, 1]) await world.kill(pod, "lost");
    for (const pod of [0, 1]) await world.start(pod);
    const fromMs = world.clock.nowMs;
    await world.until("one of them holds", () => world.holders().length > 0, 200_000);
    expect(world.clock.nowMs - fromMs).toBeLessThan(115_000);
  });

  it("each is cut off from the other: the holder stays, and the object is written once", async () => {
    const { world, holder, other } = await paired();
    const version = Number(world.groupLease.object?.version);
    world.cut(holder, other);
    await holdsOn(world, holder, 20_000);
    expect(Number(world.groupLease.object?.version)).toBeLessThanOrEqual(version + 2);
    world.heal();
    await world.until("two voters again", () => isPair(world), 20_000);
    expect(world.holders()).toEqual([holder]);
  });

  it("only the other one reaches the API server when they are cut off: it holds, and never both", async () => {
    const { world, holder, other } = await paired();
    world.reachGroupLease(holder, AWAY);
    world.cut(holder, other);
    while (!world.holders().includes(other)) {
      await world.run(5);
      expect(world.holders().length).toBeLessThan(2);
    }
    await holdsOn(world, other, 5_000);
    world.heal();
    world.reachGroupLease(holder, PROMPT);
    await world.until("two voters again", () => isPair(world), 40_000);
    expect(world.holders()).toEqual([other]);
  });

  it("the holder is lost while the API server is away: the other one holds soon after that is back", async () => {
    const { world, holder, other } = await paired();
    world.reachGroupLease(other, AWAY);
    await world.kill(holder, "lost");
    await world.run(20_000);
    expect(world.holders()).toEqual([]);
    world.reachGroupLease(other, PROMPT);
    expect(await msUntilHeld(world, other, 30_000)).toBeLessThan(3_000);
  });
});

it("three pods that have lost one are such a pair after a minute", async () => {
  const world = await NodeWorld.formed(3);
  await world.until("three voters", () => world.configuration().voters.length === 3, 20_000);
  const lost = world.follower();
  await world.kill(lost, "lost");
  await world.until("two voters, and both are named", () => isPair(world), 75_000);
  const [holder = -1] = world.holders();
  const other = 3 - lost - holder;
  await world.kill(holder, "lost");
  expect(await msUntilHeld(world, other, 30_000)).toBeLessThanOrEqual(2_100);
});

it.each([0, 30_000, 58_000, 61_000, 65_000, 90_000])(
  "three pods of which one was lost %i ms ago, and the API server is away for a minute: the holder holds on",
  async (afterMs) => {
    const world = await NodeWorld.formed(3);
    await world.until("three voters", () => world.configuration().voters.length === 3, 20_000);
    const [holder = -1] = world.holders();
    const lost = world.follower();
    await world.kill(lost, "lost");
    await holdsOn(world, holder, afterMs);
    const left = [0, 1, 2].filter((pod) => pod !== lost);
    for (const pod of left) world.reachGroupLease(pod, AWAY);
    await holdsOn(world, holder, 60_000);
    for (const pod of left) world.reachGroupLease(pod, PROMPT);
    await holdsOn(world, holder, 10_000);
  },
);
