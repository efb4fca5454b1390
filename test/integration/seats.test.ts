/** Groups of web pods, workers and locks-only pods (docs/internals/membership.md). */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { SEAT_RETENTION_MS } from "../../src/base/limits.ts";
import { diagnose } from "../../src/cli/diagnose.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import { ticketOwners } from "../simulation/invariants/liveness.ts";
import { nameOf, NodeWorld, FeatureWorld } from "../simulation/engine/node-world.ts";
import { UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { D, H } from "../support/timing.ts";
import { LibraryLeader } from "./support/library-leader.ts";
import { LockPods } from "./support/lock-pods.ts";
import { operatorOf } from "../simulation/engine/features.ts";

const JOB = { locksOnly: true };

const votersOf = (world: NodeWorld): readonly string[] => world.configuration().voters.map(({ name }) => name);
const clusterOf = (world: NodeWorld, pod: number) =>
  new NodeOverview(world.node(pod), new NodeApplication(world.node(pod))).cluster();
const troublesOf = (world: NodeWorld, pod: number): readonly string[] =>
  diagnose(clusterOf(world, pod)).flatMap(({ kind, text }) => (kind === "trouble" ? [text] : []));

async function join(world: NodeWorld, pod: number, options = {}): Promise<void> {
  await world.add(pod, options);
  await world.until(`${nameOf(pod)} has joined`, () => world.core(pod) !== null);
}

async function addWorker(world: NodeWorld, pod: number): Promise<LibraryLeader> {
  await join(world, pod);
  return new LibraryLeader(world, pod);
}

/** Requests leadership until the returned function is called. */
function request(world: NodeWorld, pod: number): () => void {
  const application = new NodeApplication(world.node(pod));
  const disconnect = application.trackConnection("worker");
  application.leader("worker");
  // A library follows its first request with a long poll.
  application.trackWait("worker")();
  return disconnect;
}

describe("workers among web pods", () => {
  it.each([3, 5, 12])("lead when they start after %i web pods", async (size) => {
    const world = await NodeWorld.formed(size);
    await world.run(D);
    const worker = await addWorker(world, size);
    await world.until("the worker leads", () => worker.isWorking, D);
  });

  it("fail over in one lease duration after rollouts of both workloads", async () => {
    const world = await NodeWorld.formed(6);
    const workers = new Map([
      [6, await addWorker(world, 6)],
      [7, await addWorker(world, 7)],
    ]);
    let next = 8;
    for (const old of [6, 7, 0, 1, 2, 3, 4, 5, 8, 9]) {
      if (workers.delete(old)) workers.set(next, await addWorker(world, next));
      else await join(world, next);
      next += 1;
      await world.run(D);
      await world.stop(old);
      await world.run(D);
      expect(votersOf(world)).toEqual(expect.arrayContaining([...workers.keys()].map(nameOf)));
      expect([...workers.values()].filter(({ isWorking }) => isWorking)).toHaveLength(1);
    }
    for (const _ of [1, 2, 3]) {
      const leader = world.leader();
      await world.kill(leader, "lost");
      workers.delete(leader);
      const [standby] = workers.values();
      await world.until("the standby leads", () => standby?.isWorking === true, D + H);
      workers.set(next, await addWorker(world, next));
      next += 1;
      await world.run(3 * D);
    }
  });

  it("never have fewer voters or recovery tickets during a swap, even if the API server is slow", async () => {
    const world = await NodeWorld.formed(6);
    request(world, world.leader());
    await world.until("five tickets", () => ticketOwners(world.env).length === 5);
    const learner = present(
      world.ordinals().find((pod) => !votersOf(world).includes(nameOf(pod))),
      "a learner",
    );
    world.setApiTiming(world.leader(), { requestMs: 100, responseMs: 100, timeoutMs: 3_000 });
    request(world, learner);
    await world.until("the swap has ended", () => {
      const voters = votersOf(world);
      expect(voters.length).toBeGreaterThanOrEqual(5);
      expect(ticketOwners(world.env).filter(({ name }) => voters.includes(name)).length).toBeGreaterThanOrEqual(5);
      return voters.length === 5 && voters.includes(nameOf(learner));
    });
  });

  it("keep their seats when demand comes and goes", async () => {
    const world = await NodeWorld.formed(8);
    const leader = world.leader();
    request(world, leader);
    const seatings = new Set<string>();
    for (const round of [0, 1, 2]) {
      for (const pod of world.ordinals().filter((each) => each !== leader)) {
        const stop = request(world, pod);
        await world.run(D);
        stop();
        await world.run(D + H);
        if (round > 0) seatings.add(world.roles());
      }
    }
    expect(seatings.size).toBe(1);
    const learner = present(world.configuration().learners[0], "a learner");
    request(world, Number(learner.name.slice("app-".length)));
    await world.until("past demand has expired", () => votersOf(world).includes(learner.name), SEAT_RETENTION_MS + D);
  });

  it("are reported while they wait behind an idle leader", async () => {
    const world = await NodeWorld.formed(3);
    await world.run(SEAT_RETENTION_MS);
    const [leader, worker] = [world.leader(), world.follower()];
    expect(troublesOf(world, worker)).toEqual([]);
    world.cutOneWay(worker, leader);
    request(world, worker);
    await world.run(2 * H);
    expect(troublesOf(world, worker)).toContainEqual(
      expect.stringMatching(`the leader, ${nameOf(leader)}, is not requesting .* Waiting: ${nameOf(worker)}$`),
    );
  });
});

describe("a learner", () => {
  it("reports no trouble about another learner, but does about a voter", async () => {
    const world = await NodeWorld.formed(7);
    await world.run(SEAT_RETENTION_MS);
    expect(world.ordinals().flatMap((pod) => troublesOf(world, pod))).toEqual([]);
    const learner = world.ordinals().find((pod) => !votersOf(world).includes(nameOf(pod))) ?? 0;
    const voter = world.ordinals().find((pod) => votersOf(world).includes(nameOf(pod)) && pod !== world.leader()) ?? 0;
    await world.kill(voter);
    await world.until("the voter is missed", () => troublesOf(world, learner).length > 0);
    expect(troublesOf(world, learner)).toEqual([`not connected to this pod: ${nameOf(voter)}`]);
  });

  it.each(["the leader's API", "an operator command"])("becomes the leader through %s", async (route) => {
    const world = await FeatureWorld.formed(5);
    await world.run(D);
    await join(world, 5);
    await world.run(D);
    const operators = world.ordinals().map((pod) => operatorOf(world.node(pod)));
    const api = route === "an operator command" ? operators[5] : new NodeApplication(world.node(world.leader()));
    let isDone = false;
    void api?.transfer("app-5").then(() => (isDone = true));
    await world.until("the learner leads", () => isDone && world.holders()[0] === 5, D);
  });

  it("is rejected as a successor with the reason", async () => {
    const world = await NodeWorld.formed(3);
    await world.run(D);
    await join(world, 3);
    await join(world, 4, JOB);
    await world.run(D);
    const application = new NodeApplication(world.node(world.leader()));
    await expect(application.transfer("app-4")).rejects.toThrow("TENURE_LOCKS_ONLY is true there");
    await expect(application.resign("app-3", null)).rejects.toThrow('run "tenure transfer --to app-3"');
  });
});

describe("a locks-only pod", () => {
  /** Acquires a lock, and checks every 10 ms that it is held under the same token. Returns the check. */
  async function hold(pods: LockPods, pod: number, name: string): Promise<() => void> {
    await pods.holdAll(pod, [name]);
    const tokens = new Set<number | null>();
    const poll = (): void => {
      if (!pods.world.machine(pod).running) return;
      tokens.add(pods.request(pod, name, "holder").token);
      pods.world.after(10, poll);
    };
    poll();
    return () => expect([...tokens], name).toEqual([expect.any(Number)]);
  }

  it("refuses leadership at once and logs that once, even before it has a group", async () => {
    const world = new FeatureWorld();
    await world.add(0, JOB);
    const application = new NodeApplication(world.node(0));
    expect(application.leader("app")).toMatchObject({ isLeader: false, reason: "locks-only" });
    await application.setEligible(true);
    await new LockPods(world).acquire(0, "migration", "app");
    await application.setEligible(true);
    await world.run(D);
    expect(application.leader("app")).toMatchObject({ isLeader: false, name: null, reason: "locks-only" });
    expect(world.core(0)?.lockView(world.clock.now()).held).toBeNull();
    expect(world.events.filter(({ event }) => event.kind === "leadershipRefused")).toHaveLength(1);
    expect(troublesOf(world, 0)).toEqual([]);
    await world.stop(0);
    expect(world.groupLease.object?.record?.isReleased).toBe(true);
  });

  it("keeps its lock while it runs alone, other pods come and go, and it runs alone again", async () => {
    const pods = new LockPods(new FeatureWorld());
    const { world } = pods;
    await world.add(0, JOB);
    const expectHeld = await hold(pods, 0, "migration");
    const { groupId } = world.node(0);
    const worker = await addWorker(world, 1);
    await world.until("the worker leads alone", () => worker.isWorking && world.roles() === "app-1 + app-0", D);
    await join(world, 2);
    await join(world, 3);
    await world.until("three voters", () => world.roles() === "app-1 app-2 app-3 + app-0", D);
    await Promise.all([world.leave(2), world.leave(3), world.leave(1), world.run(3 * D)]);
    for (const pod of [1, 2, 3]) await world.kill(pod);
    await world.run(5 * D);
    expect([world.roles(), world.node(0).groupId]).toEqual(["app-0", groupId]);
    expectHeld();
  });

  it("hands the group to another such pod, and then to an ineligible pod", async () => {
    const pods = new LockPods(new FeatureWorld());
    const { world } = pods;
    await world.add(0, JOB);
    await pods.acquire(0, "first", null);
    await join(world, 1, JOB);
    const expectHeld = await hold(pods, 1, "second");
    expect(world.roles()).toBe("app-0 + app-1");
    await world.stop(0);
    await world.add(2);
    await new NodeApplication(world.node(2)).setEligible(false);
    await world.run(3 * D);
    expect(world.roles()).toBe("app-2 + app-1");
    expectHeld();
  });

  it.each([1, 2, 3, 4])("arrives, leaves and is killed without disturbing a group of %i", async (size) => {
    const pods = await LockPods.start(size);
    const { world } = pods;
    const leader = new LibraryLeader(world, world.leader());
    const expectHeld = await hold(pods, size - 1, "orders");
    const [voters, durationMs] = [
      votersOf(world),
      world.node(world.leader()).replicas.groupLeaseDurationMs(world.clock.now()),
    ];
    for (const [job, end] of [
      [size, "stop"],
      [size + 1, "kill"],
    ] as const) {
      await join(world, job, JOB);
      await pods.acquire(job, `job-${job}`, null);
      await world.run(SEAT_RETENTION_MS + D, 100);
      expect(votersOf(world)).toEqual(voters);
      expect(world.node(world.leader()).replicas.groupLeaseDurationMs(world.clock.now())).toBeGreaterThanOrEqual(
        durationMs,
      );
      await world[end](job);
    }
    await world.until("the Job pods are removed", () => world.members().length === size, 2 * SEAT_RETENTION_MS);
    expect([leader.tokens.length, leader.isWorking]).toEqual([1, true]);
    expectHeld();
  });
});

it("no pod names a holder of a lock once the group lease has expired", async () => {
  const pods = new LockPods(await FeatureWorld.formed(3, { groupLeaseDurationMs: 15_000 }));
  const { world } = pods;
  const [leader = 0, holder = 0, waiter = 0] = pods.byRole;
  await pods.holdAll(holder, ["orders"]);
  const statuses = () => [leader, waiter].map((pod) => pods.request(pod, "orders", "waiter"));
  await world.until("both pods know the holder", () => statuses().every(({ name }) => name === nameOf(holder)));
  for (const pod of world.ordinals()) world.setApiTiming(pod, UNREACHABLE);
  await world.until("the group lease has expired", () => statuses().length > 0 && world.holders().length === 0, 60_000);
  await world.until("no holder is named", () => statuses().every(({ name }) => name === null), 15_000);
  expect(statuses().map(({ reason }) => reason)).toEqual(["no-group-lease", "no-group-lease"]);
});
