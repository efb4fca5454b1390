/** The set of voters and the availability of the lock while pods start, stop gracefully or are killed. */
import { afterEach, describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { MEMBER_EVICTION_TIMEOUT_MS } from "../../src/base/limits.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";
import { D, H } from "../support/timing.ts";

/** Enough time for one heartbeat, from which the leader learns which peers respond, and a few more steps. */
const SOON_MS = 2 * H;
const MINUTE = MEMBER_EVICTION_TIMEOUT_MS;

let world = new NodeWorld();

afterEach(async () => {
  world = new NodeWorld();
});

const sizes = (): string => {
  const { voters, learners } = world.configuration();
  return `${voters.length} + ${learners.length}`;
};

/** Sends SIGTERM to the pods 10 ms apart, and waits until all have exited. */
async function stopAll(ordinals: readonly number[]): Promise<void> {
  const ended: number[] = [];
  for (const ordinal of ordinals) {
    void world
      .leave(ordinal)
      .then(() => world.kill(ordinal))
      .then(() => ended.push(ordinal));
    await world.run(10);
  }
  await world.until("all pods have exited", () => ended.length === ordinals.length);
}

const holds = (ordinal: number): boolean => world.holders().includes(ordinal);
const replicaOf = (ordinal: number) => present(world.node(ordinal).replica, "the pod is in a group");

describe("two pods", () => {
  it("are both voters, and the holder keeps the lock when the other is lost", async () => {
    world = await NodeWorld.formed(2);
    await world.until("both pods are voters", () => world.roles() === "app-0 app-1", SOON_MS);
    await world.kill(1, "lost");
    await world.run(3 * D);
    expect(world.holders()).toEqual([0]);
  });

  it.each([
    { how: "the holder shuts down", move: () => world.stop(0) },
    { how: "the application resigns", move: () => replicaOf(0).handovers.resign(null, null) },
    { how: "the lock is transferred", move: () => replicaOf(0).handovers.transfer("app-1") },
    {
      how: "the holder becomes ineligible",
      move: () => new NodeApplication(world.node(0)).setEligible(false),
    },
  ])("hand over immediately when $how", async ({ move }) => {
    world = await NodeWorld.formed(2);
    const moved = move();
    await world.until("the other pod holds the lock", () => holds(1), SOON_MS);
    await moved;
  });

  it("both remain voters after the lock has moved", async () => {
    world = await NodeWorld.formed(2);
    await world.moveTo(1);
    await world.run(MINUTE + 1_000);
    expect(sizes()).toBe("2 + 0");
    expect(world.holders()).toEqual([1]);
  });
});

describe("scaling", () => {
  it("keeps the holder when four pods are added simultaneously", async () => {
    world = await NodeWorld.formed(1);
    for (const ordinal of [1, 2, 3, 4]) await world.add(ordinal);
    await world.until("there are five voters", () => sizes() === "5 + 0", 2_000);
    expect(world.holders()).toEqual([0]);
  });

  it.each([
    { last: 0, order: [1, 2, 3, 4, 5] },
    { last: 4, order: [0, 1, 2, 3, 5] },
    { last: 5, order: [0, 1, 2, 3, 4] },
    { last: 5, order: [4, 3, 2, 1, 0] },
  ])(
    "leaves app-$last as the holder when the other five stop within 50 ms in the order $order",
    async ({ last, order }) => {
      world = await NodeWorld.formed(6);
      await world.until("there are five voters", () => sizes() === "5 + 1", 2_000);
      await stopAll(order);
      await world.until("the remaining pod holds the lock", () => holds(last), SOON_MS);
      expect(sizes()).toBe("1 + 0");
    },
  );
});

describe("a killed voter", () => {
  it("does not interrupt the holder in a group of two voters", async () => {
    world = await NodeWorld.formed(3);
    await world.stop(2);
    expect(sizes()).toBe("2 + 0");
    await world.kill(1, "lost");
    for (let ms = 0; ms < 3 * D; ms += 100) {
      await world.run(100);
      expect(world.holders()).toEqual([0]);
    }
  });

  it("is replaced by a learner after a minute", async () => {
    world = await NodeWorld.formed(4);
    const learner = world.configuration().learners[0]?.name;
    const victim = present(world.configuration().voters[2], "there are three voters");
    await world.kill(Number(victim.name.slice(4)), "lost");
    await world.run(MINUTE - 1_000);
    expect(world.configuration().voters).toContainEqual(victim);
    await world.run(2_000);
    expect(sizes()).toBe("3 + 0");
    expect(world.configuration().voters.map(({ name }) => name)).toContain(learner);
  });
});

describe("a rolling update of a Deployment, which never reuses pod names", () => {
  it.each([
    { surge: "25%", batchSize: 1 },
    { surge: "100%", batchSize: 3 },
  ])("leaves the lock vacant only briefly with maxSurge $surge", async ({ batchSize }) => {
    world = await NodeWorld.formed(3);
    for (let first = 0; first < 3; first += batchSize) {
      const old = [0, 1, 2].slice(first, first + batchSize);
      for (const ordinal of old) await world.add(ordinal + 3);
      await world.until("the new pods have joined", () => world.members().length === 3 + batchSize, 2_000);
      await stopAll(old);
      await world.until("a pod holds the lock", () => world.holders().length === 1, SOON_MS);
    }
    await world.until("the new pods are voters", () => world.roles() === "app-3 app-4 app-5", 2_000);
  });
});
