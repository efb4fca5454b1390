/** Groups with witnesses as the chart deploys them: with the default settings, and not listed by the Service. */
import { describe, expect, it } from "vitest";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import { FeatureWorld, witnessNameOf } from "../simulation/engine/node-world.ts";
import { UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { RolloutCluster } from "../simulation/rollouts/cluster.ts";
import { Candidate, holdersSince } from "./support/candidates.ts";
import { leaderlessMs, setApi, TIMING } from "./support/tickets.ts";

const OPTIONS = { timing: TIMING, applicationTimeoutMs: 20_000 };
/** The application's pods have the ordinals below this one. */
const FIRST_WITNESS = 16;
const CLIENT_GO_LEASE_MS = 15_000;
/** Kubernetes replaces the pods of a dead node after this time, which exceeds every default group lease. */
const EVICTION_MS = 350_000;

class Deployment {
  readonly world = new FeatureWorld(FIRST_WITNESS + 4);
  readonly #replicas: number;
  readonly #candidates = new Map<number, Candidate>();
  #next = 0;

  constructor(replicas: number) {
    this.#replicas = replicas;
    const { world } = this;
    world.directory.isTerminating = (pod) => pod < FIRST_WITNESS && world.machine(pod).running;
  }

  static async of(replicas: number, witnesses: number): Promise<Deployment> {
    const deployment = new Deployment(replicas);
    // As late arrivals, the witnesses have to earn their seats.
    await deployment.fill();
    await deployment.world.run(5_000);
    for (let index = 0; index < witnesses; index += 1) await deployment.addWitness(FIRST_WITNESS + index);
    await deployment.world.run(80_000, 1_000);
    return deployment;
  }

  get pods(): readonly number[] {
    return [...this.#candidates.keys()];
  }

  get witnesses(): readonly number[] {
    return this.world.ordinals().filter((pod) => pod >= FIRST_WITNESS);
  }

  addWitness(pod: number): Promise<void> {
    return this.world.add(pod, { ...OPTIONS, witness: true });
  }

  async addPod(): Promise<void> {
    const pod = this.#next++ % FIRST_WITNESS;
    const { world } = this;
    world.machine(pod).present = false;
    await world.add(pod, OPTIONS);
    this.#candidates.set(pod, new Candidate(world, pod));
  }

  async fill(): Promise<void> {
    while (this.pods.length < this.#replicas) await this.addPod();
  }

  /** The Service keeps listing the addresses of the lost pods. */
  async lose(pods = this.pods): Promise<void> {
    this.world.directory.size = FIRST_WITNESS;
    for (const pod of pods) {
      this.#candidates.delete(pod);
      await this.world.kill(pod, "lost");
    }
  }

  async stop(pods: readonly number[]): Promise<void> {
    const { world } = this;
    for (const pod of pods) {
      this.#candidates.get(pod)?.stop();
      this.#candidates.delete(pod);
      void world.leave(pod);
    }
    await world.until("the pods have left", () => pods.every((pod) => world.hasLeft(pod)));
    for (const pod of pods) await world.kill(pod, "lost");
  }

  /** Starts the missing pods, and returns the time until one of them leads. */
  async recover(): Promise<number> {
    const { world } = this;
    const startMs = world.clock.nowMs;
    await this.fill();
    await world.until("an application leads", () => world.holders().length > 0, 400_000);
    expect(holdersSince(world, 0).filter((name) => name.includes("witness"))).toEqual([]);
    return world.clock.nowMs - startMs;
  }
}

describe.each([
  [1, 1],
  [2, 1],
  [3, 2],
  [4, 2],
  // A pair that has gained a canary.
  [3, 1],
  // The chart's choice if it does not know the number of pods.
  [1, 2],
])("%i pods with %i witnesses", (replicas, witnesses) => {
  it.each([0, EVICTION_MS])("recover if all pods are lost for %i ms, and again soon after", async (absentMs) => {
    const deployment = await Deployment.of(replicas, witnesses);
    // A DNS cache can hide the replacements for 30 s.
    deployment.world.directory.isEmpty = true;
    for (const delayMs of [absentMs, 0]) {
      await deployment.lose();
      await deployment.world.run(delayMs, 1_000);
      expect(await deployment.recover()).toBeLessThan(delayMs === 0 ? CLIENT_GO_LEASE_MS : 6_000);
      await deployment.world.run(5_000);
    }
  });

  it("recover after a rolling update that also replaces the witnesses", async () => {
    const deployment = await Deployment.of(replicas, witnesses);
    const { world } = deployment;
    const old = deployment.witnesses;
    for (let step = 0; step < Math.max(replicas, witnesses); step += 1) {
      const [pod, witness] = [step < replicas ? deployment.pods.slice(0, 1) : [], old.slice(step, step + 1)];
      if (pod.length > 0) await deployment.addPod();
      for (const each of witness) await deployment.addWitness(each + witnesses);
      await world.run(10_000, 100);
      await deployment.stop([...pod, ...witness]);
    }
    await world.run(80_000, 1_000);
    await deployment.lose();
    expect(await deployment.recover()).toBeLessThan(CLIENT_GO_LEASE_MS);
  });

  it("recover if the pods are lost one by one, and none is replaced until the end", async () => {
    const deployment = await Deployment.of(replicas, witnesses);
    for (const pod of deployment.pods) {
      await deployment.lose([pod]);
      await deployment.world.run(130_000, 1_000);
    }
    expect(await deployment.recover()).toBeLessThan(6_000);
  });

  it("keep their leader when a witness is lost, and through a later API server outage", async () => {
    const deployment = await Deployment.of(replicas, witnesses);
    const { world } = deployment;
    const start = world.events.length;
    await world.kill(FIRST_WITNESS, "lost");
    expect(await leaderlessMs(world, 58_000)).toBe(0);
    setApi(world, UNREACHABLE);
    expect(await leaderlessMs(world, 60_000)).toBe(0);
    expect(holdersSince(world, start)).toEqual([]);
  });

  it("lead at once after a scale to zero, and release the group when all of them stop", async () => {
    const deployment = await Deployment.of(replicas, witnesses);
    await deployment.stop(deployment.pods);
    await deployment.world.run(130_000, 1_000);
    expect(await deployment.recover()).toBeLessThan(2_000);
    await deployment.world.run(5_000);
    await deployment.stop([...deployment.pods, ...deployment.witnesses]);
    expect(deployment.world.groupLease.object?.record?.isReleased).toBe(true);
  });
});

describe("eight pods with two witnesses", () => {
  const votingWitnesses = ({ world }: Deployment): number =>
    world.configuration().voters.filter(({ name }) => name.includes("witness")).length;

  it("keep the witnesses' votes through a rollout, and then recover from the loss of all eight", async () => {
    const deployment = await Deployment.of(8, 2);
    const { world } = deployment;
    const start = world.events.length;
    for (let step = 0; step < 4; step += 1) {
      await deployment.addPod();
      await deployment.addPod();
      await world.run(3_000, 100);
      await deployment.stop(deployment.pods.slice(0, 2));
      expect(votingWitnesses(deployment)).toBe(2);
    }
    expect(holdersSince(world, start)).toHaveLength(1);

    await deployment.lose();
    expect(await deployment.recover()).toBeLessThan(CLIENT_GO_LEASE_MS);
  });

  it("fail over as usual, and keep their leader when both witnesses are lost", async () => {
    const deployment = await Deployment.of(8, 2);
    const { world } = deployment;
    await deployment.lose([world.leader()]);
    expect(await leaderlessMs(world, 70_000)).toBeLessThan(1.25 * TIMING.leaseDurationMs);

    expect(votingWitnesses(deployment)).toBe(2);
    for (const witness of deployment.witnesses) await world.kill(witness, "lost");
    expect(await leaderlessMs(world, 5_000)).toBe(0);

    await deployment.lose([world.leader()]);
    expect(await leaderlessMs(world, 15_000)).toBeLessThan(1.25 * TIMING.leaseDurationMs);
  });
});

describe("a witness", () => {
  it("that is cut off from the only pod leaves the lock to that pod and its replacement", async () => {
    const deployment = await Deployment.of(1, 1);
    const { world } = deployment;
    world.isolate(FIRST_WITNESS);
    expect(await leaderlessMs(world, 150_000)).toBe(0);
    await deployment.stop(deployment.pods);
    await world.run(10_000);
    expect(await deployment.recover()).toBeLessThan(6_000);
  });

  it("lets a verified rollout reject a broken revision and complete with a working one", async () => {
    const cluster = await RolloutCluster.of(1, { revision: "v1", behavior: "works" });
    await cluster.world.add(cluster.world.slots - 1, { ...OPTIONS, witness: true, podRevision: "witness" });
    await cluster.run(10_000);
    expect(cluster.world.configuration().voters).toHaveLength(2);
    cluster.workload.template = { revision: "v2", behavior: "hangs" };
    await cluster.until("the verdict", () => cluster.verdicts("v2").includes("failed"));
    await cluster.until("the fallback", () => cluster.serving === "v1");
    cluster.workload.template = { revision: "v3", behavior: "works" };
    await cluster.untilComplete();
    expect([cluster.serving, cluster.everReady.has("v2")]).toEqual(["v3", false]);
  });

  it("is ready while the application has no pods, but forms no group that they might be unable to join", async () => {
    const deployment = new Deployment(1);
    const { world } = deployment;
    await deployment.addWitness(FIRST_WITNESS);
    const witness = new NodeApplication(world.node(FIRST_WITNESS));
    await world.run(10_000);
    expect([witness.ready(), world.groupLease.object]).toEqual([true, null]);
    world.isolate(FIRST_WITNESS);
    expect(await deployment.recover()).toBeLessThan(6_000);
    await world.run(5_000);
    expect(witness.ready()).toBe(false);
    expect(world.node(FIRST_WITNESS).leaderWait.describe(world.clock.now())?.reason).toContain("NetworkPolicies");
    world.heal();
    await world.until("the witness votes", () => world.roles() === `app-0 ${witnessNameOf(FIRST_WITNESS)}`);
  });

  it("reports a name that keeps it from its vote", async () => {
    const { world } = await Deployment.of(3, 0);
    world.prepare(FIRST_WITNESS, { ...OPTIONS, witness: true });
    world.machine(FIRST_WITNESS).name = "arbiter-0";
    await world.start(FIRST_WITNESS);
    await world.run(5_000);
    const node = world.node(FIRST_WITNESS);
    expect(new NodeOverview(node, new NodeApplication(node)).cluster().trouble).toContain('"simulated-witness-"');
  });

  it("does not report a missing application", async () => {
    const node = (await Deployment.of(1, 1)).world.node(FIRST_WITNESS);
    expect(new NodeOverview(node, new NodeApplication(node)).cluster().trouble).toBeNull();
  });
});
