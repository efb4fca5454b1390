/** Change notifications for the default lock, and the problems that `/cluster` reports. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { present } from "../../src/base/assert.ts";
import { diagnose } from "../../src/cli/diagnose.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import type { LeaderResponse } from "../../src/ports/application.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";
import { D, U } from "../support/timing.ts";

const STEP_MS = 50;

async function worldOf(size: number): Promise<NodeWorld> {
  const world = await NodeWorld.formed(size);
  return world;
}

interface Notification {
  readonly atMs: number;
  readonly response: LeaderResponse;
}

function listen(world: NodeWorld, application: NodeApplication): readonly Notification[] {
  const notifications: Notification[] = [];
  application.onChange(() => notifications.push({ atMs: world.clock.nowMs, response: application.leader() }));
  return notifications;
}

/** A follower whose peers have all been killed, and the time of its last contact with the leader. */
async function isolatedFollower(): Promise<{
  world: NodeWorld;
  application: NodeApplication;
  overview: NodeOverview;
  lastContactAt: number;
}> {
  const world = await worldOf(3);
  const follower = world.follower();
  const application = new NodeApplication(world.node(follower));
  expect(application.leader()).toMatchObject({ reason: "follower", name: expect.any(String) as string });
  for (const other of world.ordinals()) if (other !== follower) await world.kill(other);
  const core = present(world.core(follower), "the pod is in a group");
  const overview = new NodeOverview(world.node(follower), application);
  const lastContactAt = present(core.lockView(world.clock.now()).leaderSeenAt, "the follower has had a leader");
  return { world, application, overview, lastContactAt };
}

describe("a change listener", () => {
  it("is notified when the known holder becomes stale, and when the Raft leader times out", async () => {
    const { world, application, lastContactAt } = await isolatedFollower();
    const notifications = listen(world, application);
    await world.run(3 * D);
    const holderUnknown = notifications.find(({ response }) => response.name === null);
    expect(holderUnknown?.atMs).toBeLessThanOrEqual(lastContactAt + U + STEP_MS);
    const noQuorum = notifications.find(({ response }) => response.reason === "no-quorum");
    expect(noQuorum?.atMs).toBeLessThanOrEqual(lastContactAt + D + STEP_MS);
  });

  it("is notified when a restarted learner finds no quorum", async () => {
    const world = await NodeWorld.formed(6);
    for (const ordinal of world.ordinals()) await world.kill(ordinal);
    await world.start(5);
    const startedAt = world.clock.nowMs;
    const application = new NodeApplication(world.node(5));
    expect(application.leader().reason).toBe("starting");
    const notifications = listen(world, application);
    await world.run(3 * D);
    expect(notifications.map(({ response }) => response.reason)).toEqual(["no-quorum"]);
    expect(notifications[0]?.atMs).toBeLessThanOrEqual(startedAt + D + STEP_MS);
  });

  it("is notified that the lease has expired, even if the holder's disk hangs", async () => {
    const world = await worldOf(3);
    const holder = world.leader();
    const application = new NodeApplication(world.node(holder));
    expect(application.leader().isLeader).toBe(true);
    const notifications = listen(world, application);
    const { storage } = world.node(holder).options;
    let hungAt: number | null = null;
    const resume = Promise.withResolvers<void>();
    onTestFinished(() => resume.resolve());
    vi.spyOn(storage, "append").mockImplementation(() => {
      hungAt ??= world.clock.nowMs;
      return resume.promise;
    });
    // A joining pod makes the leader write a configuration.
    await world.add(3);
    await world.until("a write hangs", () => hungAt !== null);
    await world.until("the listener is notified", () => notifications.some(({ response }) => !response.isLeader));
    // The heartbeats continue for three lease durations.
    expect(notifications[0]?.atMs).toBeLessThanOrEqual((hungAt ?? 0) + 3 * D + U + STEP_MS);
  });

  it("is notified even if a poll or scrape observed the change first, with the same index", async () => {
    const { world, application, overview } = await isolatedFollower();
    const notifications = listen(world, application);
    const polled = new Set([application.leader().index]);
    for (let elapsedMs = 0; elapsedMs < 3 * D; elapsedMs += STEP_MS) {
      await world.run(STEP_MS);
      overview.sample();
      polled.add(application.leader().index);
    }
    expect(polled.size).toBeGreaterThan(2);
    expect(notifications.map(({ response }) => response.index)).toEqual([...polled].slice(1));
  });

  it("is notified even if a poll observed the change before any timer fired", async () => {
    const { world, application, lastContactAt } = await isolatedFollower();
    const notifications = listen(world, application);
    const [follower = 0] = world.ordinals();
    await world.run(lastContactAt + U - STEP_MS - world.clock.nowMs);
    expect(notifications).toEqual([]);
    // Delay the node's timers, as on a busy machine.
    world.pause(follower);
    await world.run(STEP_MS);
    expect(application.leader().name).toBeNull();
    expect(notifications).toEqual([]);
    world.resume(follower);
    await world.run(STEP_MS);
    expect(notifications.map(({ response }) => response.name)).toEqual([null]);
  });

  it("is notified like all other listeners, until it unsubscribes", async () => {
    const { world, application } = await isolatedFollower();
    const [first, second] = [listen(world, application), listen(world, application)];
    let callsAfterUnsubscribe = 0;
    application.onChange(() => (callsAfterUnsubscribe += 1))();
    await world.run(3 * D);
    expect(first.length).toBeGreaterThan(1);
    expect(second).toEqual(first);
    expect(callsAfterUnsubscribe).toBe(0);
  });

  it("is notified when a restarted pod has restored its state", async () => {
    const world = await NodeWorld.formed(3);
    const follower = world.follower();
    await world.kill(follower);
    world.isolate(follower);
    const notifications: string[] = [];
    await world.start(follower, (node) => {
      const application = new NodeApplication(node);
      expect(application.leader().term).toBe(0);
      application.onChange(() => notifications.push(String(application.leader().term)));
    });
    await world.run(STEP_MS);
    expect(notifications[0]).toBe(String(world.core(follower)?.lockView(world.clock.now()).term));
  });

  it("is notified when a pod joins a group", async () => {
    const world = await worldOf(2);
    world.cut(2, 0);
    world.cut(2, 1);
    let notifications: readonly Notification[] = [];
    await world.add(2, {}, (node) => {
      const application = new NodeApplication(node);
      expect(application.leader().reason).toBe("starting");
      notifications = listen(world, application);
    });
    world.heal();
    await world.until("the listener is notified", () =>
      notifications.some(({ response }) => response.reason === "follower"),
    );
  });
});

describe("the trouble field of /cluster", () => {
  it("reports an external problem if the group itself is healthy", async () => {
    const world = await worldOf(3);
    const trouble = "Service app-leader may not name the holder";
    const node = world.node(world.follower());
    const application = new NodeApplication(node);
    expect(new NodeOverview(node, application, () => trouble).cluster().trouble).toBe(trouble);
    expect(new NodeOverview(node, application).cluster().trouble).toBeNull();
  });
});

describe("the diagnosis of a group in which all pods are ineligible", () => {
  it("is the same on every pod", async () => {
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
      expect(trouble?.text).toBe("no pod holds the lock: all pods are ineligible (app-0, app-1, app-2)");
    }
  });
});
