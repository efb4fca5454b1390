/** The lease stretches while the group observes stalls, and shrinks again when they end (L9). */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import type { LeaseTiming } from "../../src/core/lease/timing.ts";
import { listJobs } from "../../src/features/jobs/listing.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import { NodeWorld, FeatureWorld } from "../simulation/engine/node-world.ts";
import { JobPods } from "./support/job-pods.ts";
import { stallLeader } from "./support/kubelet.ts";
import { LIBRARY_TERMS, startLibraryLeaders } from "./support/library-leader.ts";
import { lockClient } from "./support/lock-clients.ts";
import { starve } from "./support/starvation.ts";

const D = 2_000;
const USABLE_MS = 1_636;
const USABLE_TTL_MS = 4_090;
const TIMING: LeaseTiming = { leaseDurationMs: D, clockDrift: 0.1, heartbeatIntervalMs: 400, maxLeaseStretch: 4 };
const STARVATION = { durationMs: 60_000, longestStallMs: 1_000, onsetMs: 3_000, seed: 1 };

async function settled(size: number, timing = TIMING): Promise<NodeWorld> {
  const world = await FeatureWorld.formed(size, { timing });
  await world.run(3 * D);
  return world;
}

function currentLeaseMs(world: NodeWorld, pod = world.leader()): number {
  const node = world.node(pod);
  return new NodeOverview(node, new NodeApplication(node)).sample().currentLeaseDurationMs;
}

async function failoverMs(world: NodeWorld): Promise<number> {
  const fromMs = world.clock.nowMs;
  await world.kill(world.leader(), "lost");
  await world.until("another pod holds the lock", () => world.holders().length === 1);
  return world.clock.nowMs - fromMs;
}

describe("a starved group", () => {
  it.each([1, 2, 3, 5])("of %i keeps its leader and its named locks for a minute", async (size) => {
    const world = await settled(size);
    const applications = startLibraryLeaders(world);
    const poll = lockClient(world, size - 1);
    await world.until("the lock is acquired", () => poll().isLeader);
    expect(await starve(world, STARVATION)).toBe(0);
    expect(applications.flatMap(({ tokens }) => tokens)).toHaveLength(1);
    expect(applications.filter(({ isWorking }) => isWorking)).toHaveLength(1);
    expect(world.events.filter(({ event }) => event.kind === "locksLapsed")).toEqual([]);
  });

  it("loses its leader if stretching is disabled", async () => {
    const world = await settled(3, { ...TIMING, maxLeaseStretch: 1 });
    expect(await starve(world, STARVATION)).toBeGreaterThan(0);
    expect(currentLeaseMs(world)).toBe(D);
  });
});

it("reports a stretch once, on the leader", async () => {
  const world = await settled(3);
  const reports = () => world.events.filter(({ event }) => event.kind === "leaseStretched").map(({ event }) => event);
  expect(reports()).toEqual([]);
  await stallLeader(world);
  await world.until("the lease has stretched", () => currentLeaseMs(world) > D);
  await world.run(120_000);
  expect(currentLeaseMs(world)).toBe(D);
  expect(reports()).toEqual([{ kind: "leaseStretched", leaseMs: 4 * D }]);
});

describe("stalls of 1.5 s that come minutes apart", () => {
  /** Pauses the pods from `phaseMs` after a heartbeat. From about 300 ms, the followers replace a stalled leader. */
  async function stall(world: NodeWorld, victims: string, phaseMs: number): Promise<void> {
    const leader = world.leader();
    const core = present(world.core(leader), "the leader has a core");
    const { round } = core.leadershipView();
    await world.until("a heartbeat", () => core.leadershipView().round !== round);
    await world.run(phaseMs);
    const pods = victims === "the leader" ? [leader] : world.ordinals();
    for (const pod of pods) world.pause(pod);
    await world.run(1_500);
    for (const pod of pods) world.resume(pod);
  }

  it.each([
    { size: 1, victims: "the leader", phaseMs: 200 },
    { size: 2, victims: "the leader", phaseMs: 380 },
    { size: 3, victims: "the leader", phaseMs: 380 },
    { size: 3, victims: "every pod", phaseMs: 380 },
  ])("cost $size pods two leaders if they hit $victims $phaseMs ms after a heartbeat", async (example) => {
    const world = await NodeWorld.formed(example.size, { timing: TIMING });
    const applications = startLibraryLeaders(world);
    const tenures = [];
    for (const pauseMs of [3 * D, 120_000, 120_000, 120_000]) {
      await world.run(pauseMs, D);
      await stall(world, example.victims, example.phaseMs);
      await world.run(5 * D, D);
      tenures.push(applications.flatMap(({ tokens }) => tokens).length);
    }
    expect(tenures).toEqual([2, 3, 3, 3]);
  });

  it("cost two leaders in an hour and no scheduled job, even in a crash", async () => {
    const pods = new JobPods(await settled(3));
    const { world } = pods;
    const applications = startLibraryLeaders(world);
    const runJob = (): Promise<readonly (string | null)[]> => {
      const dueAt = pods.now(world.leader());
      return pods.results(world.ordinals().map((pod) => pods.call(pod, { dueAt })));
    };
    for (const [nth, minutes] of [1, 2, 10, 3, 7, 10, 2, 5, 10, 10].entries()) {
      await world.run(60_000 * minutes, D);
      // The job is due in every pod at the moment that the stall ends.
      await stall(world, "the leader", (380 + 170 * nth) % 400);
      expect((await runJob()).filter((result) => result === "started")).toHaveLength(1);
    }
    expect(applications.flatMap(({ tokens }) => tokens)).toHaveLength(3);
    await world.run(300_000, D);
    expect(currentLeaseMs(world)).toBe(4 * D);
    expect(await pods.run(world.leader(), { dueAt: pods.now(), workMs: 100 * D })).toBe("started");
    await world.kill(world.leader(), "lost");
    const [survivor = 0] = world.ordinals();
    expect(await pods.run(survivor, { dueAt: pods.now(survivor) })).toBe("started");
  });
});

describe("the lease", () => {
  it.each([
    [300, D],
    [400, 2 * D],
    [800, 3 * D],
    [1_100, 4 * D],
    [5_000, 4 * D],
    [10_000, D],
  ])("of a single pod that was %i ms late lasts %i ms", async (delayMs, expectedMs) => {
    const world = await settled(1);
    await stallLeader(world, delayMs);
    await world.until("the pod leads", () => world.holders().length === 1);
    expect(currentLeaseMs(world)).toBe(expectedMs);
  });

  it("does not stretch while a quorum is prompt", async () => {
    const world = await settled(3);
    const follower = world.follower();
    world.pause(follower);
    await world.run(1_500);
    world.resume(follower);
    await world.run(D);
    expect(currentLeaseMs(world)).toBe(D);
  });

  it("stretches if the quorum is late", async () => {
    const world = await settled(3);
    const followers = world.ordinals().filter((pod) => pod !== world.leader());
    for (const pod of followers) world.pause(pod);
    await world.run(1_000);
    for (const pod of followers) world.resume(pod);
    await world.run(50);
    expect(currentLeaseMs(world)).toBeGreaterThan(D);
  });

  it("stays stretched under a successor that has observed the stall", async () => {
    const world = await settled(3);
    await stallLeader(world);
    await world.moveTo(world.follower());
    expect(currentLeaseMs(world)).toBe(4 * D);
  });

  it.each([2, 3])("of %i pods fails over within the stretched duration", async (size) => {
    const world = await settled(size);
    await stallLeader(world);
    expect(currentLeaseMs(world, world.follower())).toBe(4 * D);
    expect(await failoverMs(world)).toSatisfy((ms: number) => ms > 3 * D && ms < 4 * D + 100);
  });

  it("fails over by an election, although it has become longer than a pledge", async () => {
    const world = await settled(3, { ...TIMING, maxLeaseStretch: 8 });
    await stallLeader(world);
    await stallLeader(world, 3_000);
    await world.run(1_000);
    const { groupId } = world.node(0);
    const { ticket, promise } = present(world.core(world.follower()), "the follower has a core");
    expect(ticket.recoveryAt).toBeGreaterThan(promise.until);
    expect(await failoverMs(world)).toBeGreaterThan(7 * D);
    expect(world.node(world.leader()).groupId).toBe(groupId);
  });

  it("shrinks without a change of leader, and then fails over as before", async () => {
    const world = await settled(3);
    const applications = startLibraryLeaders(world);
    await world.run(D);
    await stallLeader(world, 500);
    await stallLeader(world);
    await world.run(59_000);
    expect(currentLeaseMs(world)).toBe(4 * D);
    await world.run(17_000);
    expect(currentLeaseMs(world)).toBe(D);
    expect(applications.flatMap(({ tokens }) => tokens)).toHaveLength(1);
    const poll = lockClient(world, world.follower());
    await world.run(D);
    const crashedAtMs = world.clock.nowMs;
    expect(await failoverMs(world)).toBeLessThan(D + 50);
    await world.until("a free lock is granted", () => poll().isLeader);
    expect(world.clock.nowMs - crashedAtMs).toBeLessThan(2.5 * D + 50);
  });

  it("outlives a restart of the only pod, even during the write of the longer promise", async () => {
    for (const syncMs of [0, 500]) {
      const world = await settled(1);
      world.syncMs = () => syncMs;
      await stallLeader(world);
      const deadlineMs =
        world.clock.nowMs + new NodeApplication(world.node(0)).leader("worker", LIBRARY_TERMS).remainingMs;
      expect(deadlineMs > world.clock.nowMs + D).toBe(syncMs === 0);
      await world.kill(0);
      world.syncMs = () => 0;
      await world.start(0);
      await world.until("the pod leads again", () => world.holders().length === 1);
      expect(world.clock.nowMs).toBeGreaterThan(deadlineMs);
    }
  });
});

describe("under a stretched lease", () => {
  it("only a client that accepts it receives a longer deadline", async () => {
    const world = await settled(3);
    const application = new NodeApplication(world.node(world.leader()));
    const poll = lockClient(world, world.follower());
    await world.until("the lock is acquired", () => poll().isLeader);
    await stallLeader(world);
    await world.run(500);
    expect(application.leader()).toMatchObject({ remainingMs: USABLE_MS, leaseMs: USABLE_MS });
    expect(application.leader("worker")).toMatchObject({ remainingMs: USABLE_MS, leaseMs: USABLE_MS });
    expect(application.leader("worker", LIBRARY_TERMS).remainingMs).toBeGreaterThan(3 * USABLE_MS);
    expect(poll().remainingMs).toBe(USABLE_TTL_MS);
  });

  it.each([
    ["a follower", 18_000],
    ["the leader", 18_000],
  ])("a quorum loss that %s survives costs at most %i ms", async (role, limitMs) => {
    const world = await settled(3);
    await stallLeader(world);
    await world.run(3 * D);
    const survivor = role === "the leader" ? world.leader() : world.follower();
    const { groupId } = world.node(survivor);
    for (const pod of world.ordinals()) if (pod !== survivor) await world.kill(pod, "lost");
    const hasRecovered = (): boolean => world.node(survivor).groupId !== groupId && world.holders().length === 1;
    await world.until("the survivor leads a new group", hasRecovered, limitMs + 100);
    expect(world.holders()).toEqual([survivor]);
  });

  it("a pair keeps its tenure if the follower dies before it has persisted the stretch", async () => {
    const world = await settled(2);
    const [leader, follower] = [world.leader(), world.follower()];
    world.syncMs = (pod) => (pod === leader ? 0 : 900);
    await stallLeader(world, 700);
    await world.kill(follower, "lost");
    world.syncMs = () => 0;
    for (let nth = 0; nth < 200; nth += 1) {
      expect(world.holders()).toEqual([leader]);
      await world.run(50);
    }
  });

  it("a handover waits for a slow successor instead of forcing an election", async () => {
    const world = await settled(3);
    await stallLeader(world);
    await world.run(D);
    const [leader, fromMs] = [world.leader(), world.clock.nowMs];
    const replica = present(world.node(leader).replica, "the leader is in a group");
    const followers = world.ordinals().filter((pod) => pod !== leader);
    world.syncMs = () => 1_100;
    for (const pod of followers) world.pause(pod);
    void replica.perform({ kind: "reserve", entries: 1 });
    void replica.handovers.resign(null, null);
    await world.run(1_000);
    for (const pod of followers) world.resume(pod);
    await world.until("a successor holds the lock", () => world.holders().length === 1);
    expect(world.clock.nowMs - fromMs).toBeLessThan(3_000);
  });

  it("the job of a partitioned pod does not count as interrupted while its lock is valid", async () => {
    const pods = new JobPods(await settled(3));
    const [leader = 0, runner = 1] = pods.byRole;
    await pods.run(runner, { dueAt: pods.now(), workMs: 3_600_000 });
    await stallLeader(pods.world);
    await pods.world.run(D);
    pods.world.isolate(runner);
    const outcome = (): unknown => listJobs(pods.records(leader))[0]?.outcome;
    await pods.world.run(4 * USABLE_TTL_MS);
    expect(outcome()).toBe("running");
    await pods.world.until("the run is interrupted", () => outcome() === "interrupted");
  });

  it("free locks return after the stretched TTL when the leader crashes", async () => {
    const world = await settled(3);
    await stallLeader(world);
    await world.run(D);
    const poll = lockClient(world, world.follower());
    const crashedAtMs = world.clock.nowMs;
    await world.kill(world.leader(), "lost");
    await world.until("a free lock is granted", () => poll().isLeader, 40_000);
    expect(world.clock.nowMs - crashedAtMs).toSatisfy((ms: number) => ms > 19_000 && ms < 20_100);
  });

  it("a named lock survives the slower failover", async () => {
    const world = await settled(3);
    const poll = lockClient(world, world.follower());
    await world.until("the lock is acquired", () => poll().isLeader);
    const { token } = poll();
    await stallLeader(world);
    await world.run(500);
    await world.kill(world.leader(), "lost");
    for (let nth = 0; nth < 30; nth += 1) {
      expect(poll().token).toBe(token);
      await world.run(1_000);
    }
  });

  it("the named lock of a partitioned pod is not granted again while that pod can renew it", async () => {
    const world = await settled(3);
    const [holder = 0, other = 0] = world.ordinals().filter((pod) => pod !== world.leader());
    const [first, second] = [lockClient(world, holder), lockClient(world, other)];
    await world.until("the lock is acquired", () => first().isLeader);
    await stallLeader(world);
    await world.run(500);
    world.isolate(holder);
    const fromMs = world.clock.nowMs;
    await world.until("the first hold has ended", () => second().isLeader || !first().isLeader);
    expect(second().isLeader).toBe(false);
    expect(world.clock.nowMs - fromMs).toBeGreaterThan(3 * USABLE_TTL_MS);
  });
});

it.each(["leader", "follower"])("an occurrence outwaits the stretched lock of a crashed %s", async (role) => {
  const pods = new JobPods(await settled(3));
  const { world } = pods;
  await stallLeader(world);
  await world.run(D);
  const [leader = 0, follower = 1, other = 2] = pods.byRole;
  const holder = role === "leader" ? leader : follower;
  expect(await pods.run(holder, { dueAt: pods.now(), workMs: 100 * D })).toBe("started");
  await world.kill(holder, "lost");
  expect(await pods.run(other, { dueAt: pods.now(other), timeoutMs: 20 * D })).toBe("started");
});
