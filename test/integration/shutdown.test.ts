/** Whole nodes: a node that gets SIGTERM stays until the others can go on without it. */
import { describe, expect, it } from "vitest";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeWorld } from "../simulation/node-world.ts";
import { D } from "../support/timing.ts";

/** SIGTERM at all of them at once; each is gone with its disk as soon as it has left. Returns who is still there. */
function terminate(world: NodeWorld, ordinals: readonly number[]): ReadonlySet<number> {
  const there = new Set(ordinals);
  for (const ordinal of ordinals) {
    void world.leave(ordinal).then(() => {
      there.delete(ordinal);
      return world.kill(ordinal, "lost");
    });
  }
  return there;
}

describe("the last voter", () => {
  it("stays until a newcomer that only listens yet has taken over", async () => {
    const world = await NodeWorld.formed(1);
    await world.add(1);
    await world.until("it listens", () => world.configuration().learners.length === 1);
    const there = terminate(world, [0]);
    await world.until("the newcomer holds", () => world.holders()[0] === 1, D);
    await world.until("the other one is gone", () => there.size === 0, 5 * D);
    expect(world.roles()).toBe("app-1");
  });

  it("goes where nobody else is left to go on", async () => {
    const world = await NodeWorld.formed(2);
    await world.kill(world.follower());
    const there = terminate(world, world.ordinals());
    await world.until("it is gone", () => there.size === 0, 11_000 + D);
  });
});

describe("the last member", () => {
  it("leaves an empty disk: a node that starts on it does not belong to the released group", async () => {
    const world = await NodeWorld.formed(1);
    await world.stop(0);
    await world.start(0);
    await world.until("it holds", () => world.holders().length === 1);
    expect(world.events.filter(({ event }) => event.kind === "rejoined")).toEqual([]);
  });

  it("releases the group only after the last deadline of its application, however the lock was lost", async () => {
    const world = await NodeWorld.formed(1);
    const { remainingMs } = new NodeApplication(world.node(0)).leader();
    expect(remainingMs).toBeGreaterThan(D / 2);
    world.node(0).replica?.offer({ kind: "resign", to: null, stopped: false });
    const there = terminate(world, [0]);
    await world.run(remainingMs - 1);
    expect(there.size).toBe(1);
    await world.until("it is gone", () => there.size === 0, D);
  });
});

describe("a set whose pods all get SIGTERM at once", () => {
  it.each([0, 1, 2, 3, 4])("but one: app-%i goes on, whichever led", async (stays) => {
    for (const leader of [0, 1, 2, 3, 4]) {
      const world = await NodeWorld.formed(5);
      await world.until("all vote", () => world.configuration().voters.length === 5);
      if (world.leader() !== leader) await world.moveTo(leader);
      await world.run(D);
      expect(new NodeApplication(world.node(leader)).leader().isLeader).toBe(true);
      const there = terminate(
        world,
        world.ordinals().filter((ordinal) => ordinal !== stays),
      );
      await world.until("it holds", () => world.holders()[0] === stays, 5 * D);
      await world.until("the others are gone", () => there.size === 0, 5 * D);
      expect(world.roles()).toBe(`app-${stays}`);
    }
  });

  it("but one that the application took out: it leads, and holds once it may", async () => {
    const world = await NodeWorld.formed(3);
    const stays = world.follower();
    void new NodeApplication(world.node(stays)).setEligible(false);
    await world.run(D);
    const there = terminate(
      world,
      world.ordinals().filter((ordinal) => ordinal !== stays),
    );
    await world.until("the others are gone", () => there.size === 0, 5 * D);
    void new NodeApplication(world.node(stays)).setEligible(true);
    await world.until("it holds", () => world.holders()[0] === stays, 5 * D);
  });

  it("is gone within a lease where nobody acts", async () => {
    const world = await NodeWorld.formed(5);
    const there = terminate(world, world.ordinals());
    await world.until("all are gone", () => there.size === 0, 1.5 * D);
  });
});
