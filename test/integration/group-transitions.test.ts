/** Whole nodes: a process ends, or an application resigns, while the node moves from one group to the next. */
import { describe, expect, it } from "vitest";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeWorld } from "../simulation/node-world.ts";

/** From now on each write takes half a second. Returns whether one has begun. */
function slowDisk(world: NodeWorld, ordinal: number): () => boolean {
  let writes = 0;
  world.syncMs = (nth) => {
    if (nth !== ordinal) return 0;
    writes += 1;
    return 500;
  };
  return () => writes > 0;
}

/** The first pod, in the middle of a write as it founds its group. */
async function forming(): Promise<NodeWorld> {
  const world = new NodeWorld();
  await world.add(0);
  await world.until("a write of the founding is under way", slowDisk(world, 0));
  expect(world.node(0).replica).toBeNull();
  return world;
}

/** A member that forgets everything, because it was removed; the disk has not done so yet. */
async function wiping(): Promise<NodeWorld> {
  const world = await NodeWorld.formed(5);
  await world.add(5);
  await world.until("it listens", () => world.configuration().learners.length === 1 && world.node(5).replica !== null);
  world.cutOff(5);
  await world.until("it is forgotten", () => world.configuration().learners.length === 0, 200_000);
  const writes = slowDisk(world, 5);
  world.heal();
  await world.until("it has heard of it", () => world.node(5).replica === null && writes());
  return world;
}

/** Time passes until it is so, and a while longer. */
async function goesOn(world: NodeWorld, promise: Promise<void>): Promise<void> {
  let isOver = false;
  void promise.then(() => (isOver = true));
  await world.until("it is over", () => isOver);
  await world.run(3_000);
}

describe("a process that is told to stop while it enters a group", () => {
  it("ends in order: nothing writes once the storage is closed", async () => {
    const world = await forming();
    await goesOn(world, world.node(0).close());
  });

  it("leaves the group that it has entered by then, and holds nothing any more", async () => {
    const world = await forming();
    await goesOn(world, world.leave(0));
    expect(world.holders()).toEqual([]);
    await goesOn(world, world.node(0).close());
  });

  it("enters none after that", async () => {
    const world = new NodeWorld();
    await world.add(0);
    const left = world.leave(0);
    await world.add(1);
    await goesOn(world, left);
    expect(world.node(0).groupId).toBeNull();
  });
});

describe("a process that is told to stop while it forgets its past life", () => {
  it("ends in order: what is under way is finished first", async () => {
    const world = await wiping();
    const left = world.leave(5);
    await goesOn(
      world,
      left.then(() => world.node(5).close()),
    );
  });

  it("and also where it is not told first", async () => {
    const world = await wiping();
    await goesOn(world, world.node(5).close());
  });
});

describe("what an application says between two lives", () => {
  it("is kept: an application that takes itself out of the running stays out", async () => {
    const world = await wiping();
    const node = world.node(5);
    await new NodeApplication(node).setEligible(false);
    await world.until("it is a member again", () => node.replica !== null);
    expect(node.pod.eligible).toBe(false);
  });
});
