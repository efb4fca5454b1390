/** Whole nodes: an application that waits for a change hears of each one. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { present } from "../../src/base/assert.ts";
import { diagnose } from "../../src/cli/diagnose.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import type { LeaderResponse } from "../../src/ports/application.ts";
import { NodeWorld } from "../simulation/node-world.ts";
import { D, U } from "../support/timing.ts";

const STEP_MS = 50;

async function worldOf(size: number): Promise<NodeWorld> {
  const world = await NodeWorld.formed(size);
  return world;
}

interface Told {
  readonly atMs: number;
  readonly answer: LeaderResponse;
}

function listen(world: NodeWorld, application: NodeApplication): readonly Told[] {
  const told: Told[] = [];
  application.onChange(() => told.push({ atMs: world.clock.nowMs, answer: application.leader() }));
  return told;
}

/** A follower that is alone from now on, and when it last heard its leader. */
async function abandoned(): Promise<{
  world: NodeWorld;
  application: NodeApplication;
  overview: NodeOverview;
  heardAt: number;
}> {
  const world = await worldOf(3);
  const follower = world.follower();
  const application = new NodeApplication(world.node(follower));
  expect(application.leader()).toMatchObject({ reason: "follower", name: expect.any(String) as string });
  for (const other of world.ordinals()) if (other !== follower) await world.kill(other);
  const core = present(world.core(follower), "it is a member");
  const overview = new NodeOverview(world.node(follower), application);
  const heardAt = present(core.lockView(world.clock.now()).leaderSeenAt, "it heard a leader");
  return { world, application, overview, heardAt };
}

describe("an application that waits for a change", () => {
  it("is told when time alone brings it: the holder's name goes after U, the hope for a quorum after D", async () => {
    const { world, application, heardAt } = await abandoned();
    const told = listen(world, application);
    await world.run(3 * D);
    const nameless = told.find(({ answer }) => answer.name === null);
    expect(nameless?.atMs).toBeLessThanOrEqual(heardAt + U + STEP_MS);
    const hopeless = told.find(({ answer }) => answer.reason === "no-quorum");
    expect(hopeless?.atMs).toBeLessThanOrEqual(heardAt + D + STEP_MS);
  });

  it("is told by a standby that has come back and finds nobody", async () => {
    const world = await NodeWorld.formed(6);
    for (const ordinal of world.ordinals()) await world.kill(ordinal);
    await world.start(5);
    const startedAt = world.clock.nowMs;
    const application = new NodeApplication(world.node(5));
    expect(application.leader().reason).toBe("starting");
    const told = listen(world, application);
    await world.run(3 * D);
    expect(told.map(({ answer }) => answer.reason)).toEqual(["no-quorum"]);
    expect(told[0]?.atMs).toBeLessThanOrEqual(startedAt + D + STEP_MS);
  });

  it("is told that the lease is over by a holder whose disk hangs", async () => {
    const world = await worldOf(3);
    const holder = world.leader();
    const application = new NodeApplication(world.node(holder));
    expect(application.leader().isLeader).toBe(true);
    const told = listen(world, application);
    const { storage } = world.node(holder).options;
    let hungAt: number | null = null;
    const goOn = Promise.withResolvers<void>();
    onTestFinished(() => goOn.resolve());
    vi.spyOn(storage, "append").mockImplementation(() => {
      hungAt ??= world.clock.nowMs;
      return goOn.promise;
    });
    // A pod that joins makes the leader write.
    await world.add(3);
    await world.until("a write hangs", () => hungAt !== null);
    await world.until("the application is told", () => told.some(({ answer }) => !answer.isLeader));
    expect(told[0]?.atMs).toBeLessThanOrEqual((hungAt ?? 0) + U + STEP_MS);
  });

  it("is told although a poll or a scrape saw it first, and with the index that the poll had", async () => {
    const { world, application, overview } = await abandoned();
    const told = listen(world, application);
    const polled = new Set([application.leader().index]);
    for (let elapsedMs = 0; elapsedMs < 3 * D; elapsedMs += STEP_MS) {
      await world.run(STEP_MS);
      overview.sample();
      polled.add(application.leader().index);
    }
    expect(polled.size).toBeGreaterThan(2);
    expect(told.map(({ answer }) => answer.index)).toEqual([...polled].slice(1));
  });

  it("is told even if the poll came in the very instant of the change, before any timer", async () => {
    const { world, application, heardAt } = await abandoned();
    const told = listen(world, application);
    const [alone = 0] = world.ordinals();
    await world.run(heardAt + U - STEP_MS - world.clock.nowMs);
    expect(told).toEqual([]);
    // Its timers wait, as on a busy machine.
    world.pause(alone);
    await world.run(STEP_MS);
    expect(application.leader().name).toBeNull();
    expect(told).toEqual([]);
    world.resume(alone);
    await world.run(STEP_MS);
    expect(told.map(({ answer }) => answer.name)).toEqual([null]);
  });

  it("is told together with everyone else who waits, and no more after it has left", async () => {
    const { world, application } = await abandoned();
    const [first, second] = [listen(world, application), listen(world, application)];
    let afterwards = 0;
    application.onChange(() => (afterwards += 1))();
    await world.run(3 * D);
    expect(first.length).toBeGreaterThan(1);
    expect(second).toEqual(first);
    expect(afterwards).toBe(0);
  });

  it("is told when a pod is back with its state", async () => {
    const world = await NodeWorld.formed(3);
    const follower = world.follower();
    await world.kill(follower);
    world.cutOff(follower);
    const told: string[] = [];
    await world.start(follower, (node) => {
      const application = new NodeApplication(node);
      expect(application.leader().term).toBe(0);
      application.onChange(() => told.push(String(application.leader().term)));
    });
    await world.run(STEP_MS);
    expect(told[0]).toBe(String(world.core(follower)?.lockView(world.clock.now()).term));
  });

  it("is told when a pod without a group hears of one", async () => {
    const world = await worldOf(2);
    world.cut(2, 0);
    world.cut(2, 1);
    let told: readonly Told[] = [];
    await world.add(2, {}, (node) => {
      const application = new NodeApplication(node);
      expect(application.leader().reason).toBe("starting");
      told = listen(world, application);
    });
    world.heal();
    await world.until("it is told", () => told.some(({ answer }) => answer.reason === "follower"));
  });
});

describe("the trouble of a group", () => {
  it("is what goes wrong beside the lock when all else is well", async () => {
    const world = await worldOf(3);
    const trouble = "Service app-leader may not name the holder";
    const node = world.node(world.follower());
    const application = new NodeApplication(node);
    expect(new NodeOverview(node, application, () => trouble).cluster().trouble).toBe(trouble);
    expect(new NodeOverview(node, application).cluster().trouble).toBeNull();
  });
});

describe("what people are told of a group in which no application wants the lock", () => {
  it("is the same in each pod", async () => {
    const world = await worldOf(3);
    const overviews = world.ordinals().map((ordinal) => {
      const application = new NodeApplication(world.node(ordinal));
      void application.setEligible(false);
      return new NodeOverview(world.node(ordinal), application);
    });
    await world.run(3 * D);
    for (const overview of overviews) {
      const cluster = overview.cluster();
      expect(cluster).toMatchObject({ holder: null, leader: expect.any(String) as string });
      expect(cluster.members.map(({ eligible }) => eligible)).toEqual([false, false, false]);
      const [trouble] = diagnose(cluster);
      expect(trouble?.text).toBe("nobody holds the lock: no application wants it (app-0, app-1, app-2)");
    }
  });
});
