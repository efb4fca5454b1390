/** Eligibility and shutdown belong to the pod: named locks follow them in and between groups. */
import { describe, expect, it } from "vitest";
import { NodeApplication } from "../../src/node/services/application.ts";
import { D } from "../support/timing.ts";
import { JobPods } from "./support/job-pods.ts";
import { LockPods, shareRequestFor } from "./support/lock-pods.ts";
import { featuresOf } from "../simulation/engine/features.ts";
import { FeatureWorld, type NodeWorld } from "../simulation/engine/node-world.ts";

describe("a pod that is shutting down", () => {
  it("keeps draining and exits although its application reports that it is eligible", async () => {
    const pods = await LockPods.start(3);
    const { world } = pods;
    const pod = world.follower();
    const application = new NodeApplication(world.node(pod));
    await pods.holdAll(pod, ["mails"]);
    void world.leave(pod, D);
    for (const eligible of [true, false, true]) void application.setEligible(eligible);
    pods.request(pod, "other", "holder");
    await world.run(D / 10);
    for (const name of ["mails", "other"]) {
      expect(pods.request(pod, name, "holder")).toMatchObject({ isLeader: false, reason: "draining" });
    }
    await world.until("the pod has left", () => world.hasLeft(pod), 5 * D);
  });
});

describe("a pod that is made ineligible", () => {
  it("reports draining to a client that holds partitions, and ineligible to one that holds none", async () => {
    const world = await FeatureWorld.formed(1);
    const application = new NodeApplication(world.node(0));
    const locks = featuresOf(world.node(0)).locks;
    const poll = (client: string) => locks.requestShare(shareRequestFor(2, client)).response;
    await world.until("the client holds both partitions", () => poll("holder").locks.length === 2);
    void application.setEligible(false);
    expect(poll("holder")).toMatchObject({ locks: [], reason: "draining" });
    expect(poll("other")).toMatchObject({ locks: [], reason: "ineligible" });
  });

  it("never renews a drained hold when it becomes eligible again, because the release may be in flight", async () => {
    const world = await FeatureWorld.formed(1, { drainTimeoutMs: 5 * D });
    const application = new NodeApplication(world.node(0));
    const locks = featuresOf(world.node(0)).locks;
    const lock = () => locks.requestLock({ name: "report", client: "a", wants: "lock" }).response;
    const share = () => locks.requestShare(shareRequestFor(2, "b")).response;
    await world.until("both clients are holders", () => [lock().isLeader, share().locks.length === 2].every(Boolean));
    const [token, partitionToken] = [lock().token ?? Infinity, share().locks[0]?.token ?? Infinity];

    void application.setEligible(false);
    void application.setEligible(true);
    expect(lock()).toMatchObject({ isLeader: false, reason: "draining" });
    expect(share()).toMatchObject({ locks: [], reason: "draining" });

    await world.until("the drain times out", () => [lock().isLeader, share().locks.length === 2].every(Boolean), 6 * D);
    expect(lock().token).toBeGreaterThan(token);
    expect(share().locks[0]?.token).toBeGreaterThan(partitionToken);
  });
});

describe("a pod that a label excludes", () => {
  const LABEL = "tenure/eligible=false";
  const addExcluded = (world: NodeWorld, pod: number): Promise<void> =>
    world.add(pod, {}, (node) => void new NodeApplication(node).setExcludedBy(LABEL));

  it("gets no lock or job and does not succeed the last other pod, until the label is removed", async () => {
    const world = await FeatureWorld.formed(1);
    const [locks, jobs] = [new LockPods(world), new JobPods(world)];
    await addExcluded(world, 1);
    await world.until("the pod has joined", () => world.isMember(1));
    const application = new NodeApplication(world.node(1));
    void application.setEligible(true);
    await world.run(3 * D);
    expect(locks.request(1, "report", "a")).toMatchObject({ isLeader: false, reason: "ineligible" });
    const dueAt = jobs.now();
    await jobs.run(1, { dueAt });
    expect(jobs.records(0)).toEqual([]);
    await world.stop(0);
    expect(await world.maxHolders(20 * D)).toBe(0);
    expect(application.leader("a")).toMatchObject({ reason: "ineligible", excludedBy: LABEL });
    expect(application.ready()).toBe(true);

    void application.setExcludedBy(null);
    await world.until("the pod leads", () => application.leader("a").isLeader, D);
    await locks.holdAll(1, ["mails"]);
    await jobs.run(1, { dueAt });
    expect(jobs.records(1)).toHaveLength(1);
  });

  it.each([
    [1, 0],
    [2, D / 4],
    [5, 10 * D],
  ])("leads at once after a promotion, if all %i stable pods began to stop %i ms before", async (size, delayMs) => {
    const world = await FeatureWorld.formed(size);
    const stable = world.ordinals();
    const canaries = stable.map((pod) => pod + size);
    for (const pod of canaries) await addExcluded(world, pod);
    await world.until("the canaries have joined", () => canaries.every((pod) => world.isMember(pod)));
    await world.run(5 * D);
    for (const pod of stable) void world.leave(pod).then(() => world.after(0, () => world.machine(pod).deletePod()));
    await world.run(delayMs);
    for (const pod of canaries) void new NodeApplication(world.node(pod)).setExcludedBy(null);
    await world.until("a promoted pod leads", () => world.holders().some((pod) => canaries.includes(pod)), D / 4);
  });

  it("hands over when it is labeled, and stays ineligible afterwards if its application has opted out", async () => {
    const world = await FeatureWorld.formed(3);
    const [holder = 0] = world.holders();
    const application = new NodeApplication(world.node(holder));
    void application.setExcludedBy(LABEL);
    await world.until("another pod leads", () => world.holders().some((pod) => pod !== holder), D);
    void application.setEligible(false);
    void application.setExcludedBy(null);
    expect(application.eligible()).toBe(false);
    expect(application.leader()).not.toHaveProperty("excludedBy");
  });
});

describe("a change of eligibility while the pod is in no group", () => {
  /** A sixth pod is evicted by a network partition and rejoins; its eligibility is set to `eligible` in between. */
  async function rejoin(eligible: boolean): Promise<LockPods> {
    const world = await FeatureWorld.formed(5);
    await world.add(5);
    const node = world.node(5);
    const application = new NodeApplication(node);
    await world.until("the pod has joined", () => world.configuration().learners.length === 1 && node.replica !== null);
    void application.setEligible(!eligible);
    world.isolate(5);
    await world.until("the pod is evicted", () => world.configuration().learners.length === 0, 200_000);
    world.syncMs = (pod) => (pod === 5 ? 500 : 0);
    world.heal();
    await world.until("the pod has left the group", () => node.replica === null);
    void application.setEligible(eligible);
    expect(world.events.findLast(({ event }) => event.kind === "eligibilityChanged")?.event).toMatchObject({
      eligible,
    });
    world.syncMs = () => 0;
    await world.until("the pod has rejoined", () => node.replica !== null);
    return new LockPods(world);
  }

  it("ends the drain of named locks", async () => {
    const pods = await rejoin(true);
    await pods.holdAll(5, ["report"]);
    await pods.world.run(10 * D);
    expect(pods.held(5)).toEqual(["report"]);
  });

  it("starts the drain of named locks", async () => {
    const pods = await rejoin(false);
    await pods.world.run(3 * D);
    pods.request(5, "report", "a");
    await pods.world.run(D);
    expect(pods.request(5, "report", "a")).toMatchObject({ isLeader: false, reason: "ineligible" });
  });
});
