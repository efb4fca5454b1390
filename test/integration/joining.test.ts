/** Whole nodes: how a pod gets into a group. */
import { describe, expect, it } from "vitest";
import { MEMBER_EVICTION_TIMEOUT_MS } from "../../src/base/limits.ts";
import { nameOf, NodeWorld } from "../simulation/node-world.ts";

describe("a pod that asks to be taken in", () => {
  it("listens first; two of them vote once both have caught up", async () => {
    const world = await NodeWorld.formed(3);
    await world.add(3);
    await world.run(1_000);
    expect(world.roles()).toBe("app-0 app-1 app-2 + app-3");
    await world.add(4);
    await world.until("both vote", () => world.roles() === "app-0 app-1 app-2 app-3 app-4");
    expect(world.core(3)?.view(world.clock.now()).history).toEqual(
      world.core(world.leader())?.view(world.clock.now()).history,
    );
  });

  it("comes with 26 others at once, and the holder keeps the lock", async () => {
    const world = await NodeWorld.formed(3);
    const before = world.events.length;
    for (let pod = 3; pod < 30; pod += 1) await world.add(pod);
    await world.until("all are in", () => {
      const { voters, learners } = world.configuration();
      return voters.length === 5 && learners.length === 25;
    });
    await world.run(10_000);
    const lost = world.events
      .slice(before)
      .filter(({ event }) => ["lapsed", "released", "holding"].includes(event.kind));
    expect(lost).toEqual([]);
  });

  it("stays a learner while there are five voters, and takes the place of one that leaves", async () => {
    const world = await NodeWorld.formed(5);
    await world.add(5);
    await world.until("it listens", () => world.roles() === "app-0 app-1 app-2 app-3 app-4 + app-5");
    await world.run(5_000);
    expect(world.roles()).toBe("app-0 app-1 app-2 app-3 app-4 + app-5");
    const leaver = world.follower();
    await world.stop(leaver);
    await world.until("it votes", () => !world.roles().includes("+") && world.isMember(5));
    expect(world.roles()).not.toContain(nameOf(leaver));
  });

  it("takes the place of its name's dead incarnation: added, caught up, the old one out, promoted", async () => {
    const world = await NodeWorld.formed(3);
    const reborn = world.follower();
    const old = world.self(reborn).id;
    const before = world.events.length;
    await world.kill(reborn, "lost");
    await world.start(reborn);
    await world.until("it votes", () => world.configuration().voters.some(({ id }) => id === world.self(reborn).id));
    const leader = nameOf(world.leader());
    const steps = world.events.slice(before).flatMap(({ name, event }) => {
      const isStep = name === leader && event.kind === "configurationChanged";
      return isStep ? [`${event.voters.length} voters, ${event.learners.length} learners`] : [];
    });
    expect(steps).toEqual(["3 voters, 1 learners", "2 voters, 1 learners", "3 voters, 0 learners"]);
    expect(world.core(world.leader())?.isRemoved(old)).toBe(true);
  });

  it("is taken in however long the leader has led: a new member does not count as silent", async () => {
    const world = await NodeWorld.formed(3);
    await world.run(MEMBER_EVICTION_TIMEOUT_MS + 1_000);
    const reborn = world.follower();
    await world.kill(reborn, "lost");
    await world.start(reborn);
    await world.until("it votes", () => world.isMember(reborn) && world.configuration().learners.length === 0);
    const lives = world.events.filter(({ name, event }) => name === nameOf(reborn) && event.kind === "started");
    expect(lives).toHaveLength(2);
  });

  it("starts again as a new one when it was removed before it ever heard that it was in", async () => {
    const world = await NodeWorld.formed(5);
    const answers = [0, 1, 2, 3, 4];
    await world.add(5);
    await world.until("it was taken in", () => {
      const isIn = world.isMember(5);
      if (isIn) for (const from of answers) world.mute(from, 5);
      return isIn;
    });
    world.cutOff(5);
    const first = world.self(5).id;
    await world.until(
      "it was forgotten",
      () => world.configuration().learners.length === 0,
      3 * MEMBER_EVICTION_TIMEOUT_MS,
    );
    world.heal();
    await world.until("it listens", () => world.isMember(5));
    expect(world.self(5).id).not.toBe(first);
  });
});
