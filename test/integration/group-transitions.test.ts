/** Shutdown and eligibility changes while a node is entering or leaving a group. */
import { describe, expect, it } from "vitest";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";

/** Makes each write take 500 ms. The returned function reports whether a write has started. */
function slowDisk(world: NodeWorld, ordinal: number): () => boolean {
  let writes = 0;
  world.syncMs = (nth) => {
    if (nth !== ordinal) return 0;
    writes += 1;
    return 500;
  };
  return () => writes > 0;
}

/** The first pod, in the middle of a disk write of its bootstrap. */
async function bootstrapping(): Promise<NodeWorld> {
  const world = new NodeWorld();
  await world.add(0);
  await world.until("the bootstrap is writing to disk", slowDisk(world, 0));
  expect(world.node(0).replica).toBeNull();
  return world;
}

/** A removed member, in the middle of wiping its disk. */
async function wiping(): Promise<NodeWorld> {
  const world = await NodeWorld.formed(5);
  await world.add(5);
  await world.until(
    "the pod has joined as a learner",
    () => world.configuration().learners.length === 1 && world.node(5).replica !== null,
  );
  world.isolate(5);
  await world.until("the pod has been evicted", () => world.configuration().learners.length === 0, 200_000);
  const writes = slowDisk(world, 5);
  world.heal();
  await world.until("the pod has learned of its removal", () => world.node(5).replica === null && writes());
  return world;
}

/** Advances time until the promise resolves, and then for 3 s more. */
async function runPast(world: NodeWorld, promise: Promise<void>): Promise<void> {
  let isResolved = false;
  void promise.then(() => (isResolved = true));
  await world.until("the operation has completed", () => isResolved);
  await world.run(3_000);
}

describe("a node that stops while it enters a group", () => {
  it("does not write after its storage is closed", async () => {
    const world = await bootstrapping();
    await runPast(world, world.node(0).close());
  });

  it("leaves the group that it has just entered, and holds no lock", async () => {
    const world = await bootstrapping();
    await runPast(world, world.leave(0));
    expect(world.holders()).toEqual([]);
    await runPast(world, world.node(0).close());
  });

  it("enters no group afterwards", async () => {
    const world = new NodeWorld();
    await world.add(0);
    const left = world.leave(0);
    await world.add(1);
    await runPast(world, left);
    expect(world.node(0).groupId).toBeNull();
  });
});

describe("a node that stops while it resets its identity", () => {
  it.each([
    ["after a graceful shutdown", (world: NodeWorld) => world.leave(5)],
    ["without a graceful shutdown", () => Promise.resolve()],
  ])("completes the reset before it closes %s", async (_, shutDown) => {
    const world = await wiping();
    const node = world.node(5);
    const removedId = world.self(5).id;
    let closedId = removedId;
    const close = async (): Promise<void> => {
      await shutDown(world);
      await node.close();
      closedId = node.replicas.requireSelf().id;
    };
    await runPast(world, close());
    expect(closedId).not.toBe(removedId);

    await world.kill(5, "kept");
    await world.start(5);
    await world.until("the pod has rejoined", () => world.node(5).replica !== null);
    expect(world.self(5).id).toBe(closedId);
  });
});

describe("a change of eligibility between two groups", () => {
  it("still applies in the next group", async () => {
    const world = await wiping();
    const node = world.node(5);
    await new NodeApplication(node).setEligible(false);
    await world.until("the pod has rejoined", () => node.replica !== null);
    expect(node.pod.eligible).toBe(false);
  });
});
