/** Leadership reaches a pod that can use it, despite slow disks, a busy log or a voter that is down. */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { type NodeWorld, type PodOptions, FeatureWorld } from "../simulation/engine/node-world.ts";
import { UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { Candidate } from "./support/candidates.ts";
import { JobPods } from "./support/job-pods.ts";
import { DEFAULTS } from "./support/lock-clients.ts";
import { LockPods } from "./support/lock-pods.ts";

const JOB = { ...DEFAULTS, locksOnly: true };

/** The pods join in the order of their ordinals, so pod 0 leads and the last is the newest. */
async function joinedInOrder(size: number, options: PodOptions = DEFAULTS): Promise<NodeWorld> {
  const world = await FeatureWorld.formed(1, options);
  for (let pod = 1; pod < size; pod++) {
    await world.add(pod, options);
    await world.run(2_500, 50);
  }
  return world;
}

function runJobs(world: NodeWorld, pod: number, intervalMs: number): void {
  const pods = new JobPods(world);
  const run = (count: number): void => {
    pods.call(pod, { lock: `job-${count % 100}`, keepMs: 1_000 });
    world.after(intervalMs, () => run(count + 1));
  };
  run(0);
}

describe("a leader whose best successor is a learner", () => {
  it("hands over without making the locks of other learners wait for a retransmission", async () => {
    const world = await joinedInOrder(10);
    const pods = new LockPods(world);
    await world.run(10_000, 50);
    expect(world.roles()).toContain("+ app-5 app-6 app-7 app-8 app-9");
    await pods.acquire(8, "warm-up", "setup");
    const { network } = world.env;
    network.settings = { ...network.settings, latencyMs: 5 };
    void new NodeApplication(world.node(0)).resign(null, null);
    await world.until("the newest pod leads", () => world.holders().includes(9));
    expect(await pods.acquire(8, "report", "client")).toBeLessThan(200);
  });

  it.each(["hangs", "dies"])("hands over to a voter if another voter is down and the learner %s", async (fault) => {
    const world = await joinedInOrder(4, { ...DEFAULTS, fastRecovery: false });
    for (const pod of world.ordinals()) void new Candidate(world, pod);
    await world.run(3_000, 50);
    await world.kill(1, "lost");
    await world.run(3_000, 50);
    expect(world.roles()).toBe("app-0 app-1 app-2 + app-3");
    if (fault === "hangs") world.syncMs = (pod) => (pod === 3 ? 1e6 : 0);
    else await world.kill(3, "lost");
    void world.node(0).replica?.handovers.resign(null, null);
    await world.until("the other voter leads", () => world.holders()[0] === 2, 100);
  });

  it.each([4, 6])("hands over to a voter if the disks of %d pods are slow", async (size) => {
    const world = await joinedInOrder(size - 1);
    await world.run(10_000, 50);
    world.syncMs = () => 1_200;
    await world.add(size - 1, DEFAULTS);
    await world.until("the learner has joined", () => world.core(size - 1)?.isMember === true);
    await world.run(10_000, 50);
    expect([world.holders(), world.configuration().learners.length]).toEqual([[0], 1]);
    void world.leave(0, 0);
    await world.until("a voter leads", () => (world.holders()[0] ?? 0) !== 0, 200);
  });
});

it("a learner with anonymous requests leads as soon as the clients of the voters stop", async () => {
  const world = await joinedInOrder(4, { ...DEFAULTS, applicationTimeoutMs: 5_000 });
  const candidates = [2, 1, 0].map((pod) => new Candidate(world, pod));
  await world.run(2_000, 50);
  const application = new NodeApplication(world.node(3));
  const poll = (): void => {
    application.leader();
    world.after(200, poll);
  };
  poll();
  await world.run(10_000, 100);
  expect([world.holders(), world.roles()]).toEqual([[0], "app-0 app-1 app-2 + app-3"]);
  for (const candidate of candidates) {
    await world.run(3_000, 50);
    candidate.stop();
  }
  await world.until("the learner leads", () => world.holders()[0] === 3, 10_000);
});

it("a leader that cannot revoke a ticket skips a voter without access to the API server", async () => {
  const world = await joinedInOrder(5, { ...DEFAULTS, handoverOnApiLoss: true });
  const [, next = 0, , , last = 0] = world.configuration().voters.map(({ name }) => Number(name.slice("app-".length)));
  world.setApiTiming(next, UNREACHABLE);
  await world.run(20_000, 100);
  world.setApiTiming(0, UNREACHABLE);
  await world.kill(last, "lost");
  const leads = (pod: number): boolean => world.core(pod)?.lockView(world.clock.now()).role === "leader";
  await world.until("another voter is the Raft leader", () => [1, 2, 3, 4].some(leads), 15_000);
  expect(leads(next)).toBe(false);
});

describe("while jobs keep the log busy", () => {
  it.each([
    { eligible: [2, 1], who: "the newest voter" },
    { eligible: [2], who: "the only eligible voter" },
  ])("an ineligible leader hands over although $who has a slow disk", async ({ eligible }) => {
    const world = await joinedInOrder(3);
    const setEligible = (pod: number, value: boolean) => new NodeApplication(world.node(pod)).setEligible(value);
    for (const pod of [1, 2, 0]) {
      void setEligible(pod, false);
      await world.run(300);
    }
    await world.run(10_000, 50);
    await world.add(3, JOB);
    await world.run(3_000, 50);
    const leader = world.leader();
    const voters = [0, 1, 2].filter((pod) => pod !== leader);
    world.syncMs = (pod) => (pod === voters[1] ? 700 : 0);
    runJobs(world, 3, 500);
    await world.run(3_000, 50);
    for (const rank of eligible) {
      void setEligible(present(voters[rank - 1], "a voter"), true);
      await world.run(500);
    }
    await world.until("a pod leads", () => world.holders().length > 0, 4_000);
  });

  it.each([
    { syncMs: 100, intervalMs: 50 },
    { syncMs: 700, intervalMs: 500 },
    { syncMs: 100, intervalMs: 10 },
  ])("a locks-only leader yields to a pod with syncs of $syncMs ms at a job per $intervalMs ms", async (load) => {
    const world = new FeatureWorld();
    await world.add(0, JOB);
    await world.run(15_000, 50);
    runJobs(world, 0, load.intervalMs);
    world.syncMs = (pod) => (pod === 1 ? load.syncMs : 0);
    await world.add(1, DEFAULTS);
    await world.until("the new pod leads", () => world.holders()[0] === 1, 10_000);
  });
});
