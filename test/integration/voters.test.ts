/** Whole nodes whose pods come and go, in order or not: who votes, and for how long nobody holds. */
import { afterEach, describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { MEMBER_EVICTION_TIMEOUT_MS } from "../../src/base/limits.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeWorld } from "../simulation/node-world.ts";
import { D, H } from "../support/timing.ts";

/** A heartbeat, after which a leader knows who is there, and a few steps. */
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

/** Each gets SIGTERM some ms after the one before. */
async function stopAll(ordinals: readonly number[]): Promise<void> {
  const ended: number[] = [];
  for (const ordinal of ordinals) {
    void world
      .leave(ordinal)
      .then(() => world.kill(ordinal))
      .then(() => ended.push(ordinal));
    await world.run(10);
  }
  await world.until("all have left", () => ended.length === ordinals.length);
}

const holds = (ordinal: number): boolean => world.holders().includes(ordinal);
const lifeOf = (ordinal: number) => present(world.node(ordinal).replica, "it is a member");

describe("two pods", () => {
  it("both vote, and the loss of the one that does not hold changes nothing", async () => {
    world = await NodeWorld.formed(2);
    await world.until("both vote", () => world.roles() === "app-0 app-1", SOON_MS);
    await world.kill(1, "lost");
    await world.run(3 * D);
    expect(world.holders()).toEqual([0]);
  });

  it.each([
    { how: "the voter stops", move: () => world.stop(0) },
    { how: "its application resigns", move: () => lifeOf(0).lock.resign(null, null) },
    { how: "the lock is moved", move: () => lifeOf(0).lock.transfer("app-1") },
    {
      how: "its application does not want the lock",
      move: () => new NodeApplication(world.node(0)).setEligible(false),
    },
  ])("hand over at once when $how", async ({ move }) => {
    world = await NodeWorld.formed(2);
    const moved = move();
    await world.until("the standby holds", () => holds(1), SOON_MS);
    await moved;
  });

  it("both vote for good, also after the lock has moved", async () => {
    world = await NodeWorld.formed(2);
    await world.moveTo(1);
    await world.run(MINUTE + 1_000);
    expect(sizes()).toBe("2 + 0");
    expect(world.holders()).toEqual([1]);
  });
});

describe("scaling", () => {
  it("up to five, all at once", async () => {
    world = await NodeWorld.formed(1);
    for (const ordinal of [1, 2, 3, 4]) await world.add(ordinal);
    await world.until("five vote", () => sizes() === "5 + 0", 2_000);
    expect(world.holders()).toEqual([0]);
  });

  it.each([
    { last: 0, order: [1, 2, 3, 4, 5] },
    { last: 4, order: [0, 1, 2, 3, 5] },
    { last: 5, order: [0, 1, 2, 3, 4] },
    { last: 5, order: [4, 3, 2, 1, 0] },
  ])("from six down to app-$last, all within 50 ms, in the order $order", async ({ last, order }) => {
    world = await NodeWorld.formed(6);
    await world.until("five vote", () => sizes() === "5 + 1", 2_000);
    await stopAll(order);
    await world.until("the last one holds", () => holds(last), SOON_MS);
    expect(sizes()).toBe("1 + 0");
  });
});

describe("a pod is killed", () => {
  it("of two voters: the other one holds on", async () => {
    world = await NodeWorld.formed(3);
    await world.stop(2);
    expect(sizes()).toBe("2 + 0");
    await world.kill(1, "lost");
    for (let ms = 0; ms < 3 * D; ms += 100) {
      await world.run(100);
      expect(world.holders()).toEqual([0]);
    }
  });

  it("a standby takes its place after a minute", async () => {
    world = await NodeWorld.formed(4);
    const standby = world.configuration().learners[0]?.name;
    const victim = present(world.configuration().voters[2], "there are three");
    await world.kill(Number(victim.name.slice(4)), "lost");
    await world.run(MINUTE - 1_000);
    expect(world.configuration().voters).toContainEqual(victim);
    await world.run(2_000);
    expect(sizes()).toBe("3 + 0");
    expect(world.configuration().voters.map(({ name }) => name)).toContain(standby);
  });
});

describe("a rolling update of a Deployment, whose names never return", () => {
  it.each([
    { surge: "25 %", atOnce: 1 },
    { surge: "100 %", atOnce: 3 },
  ])("with maxSurge $surge never leaves the lock alone for long", async ({ atOnce }) => {
    world = await NodeWorld.formed(3);
    for (let first = 0; first < 3; first += atOnce) {
      const old = [0, 1, 2].slice(first, first + atOnce);
      for (const ordinal of old) await world.add(ordinal + 3);
      await world.until("the new pods stand by", () => world.members().length === 3 + atOnce, 2_000);
      await stopAll(old);
      await world.until("somebody holds", () => world.holders().length === 1, SOON_MS);
    }
    await world.until("the new pods vote", () => world.roles() === "app-3 app-4 app-5", 2_000);
  });
});
