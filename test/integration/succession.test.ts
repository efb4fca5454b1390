/** The newest member succeeds the leader, so that a rollout rarely moves leadership. */
import { describe, expect, it } from "vitest";
import { NodeApplication } from "../../src/node/services/application.ts";
import { nameOf, NodeWorld, FeatureWorld } from "../simulation/engine/node-world.ts";
import { Candidate, holdersSince } from "./support/candidates.ts";
import { DEFAULTS, lockClient } from "./support/lock-clients.ts";

/** From the start of an application to the deletion of the next old pod. */
const READINESS_MS = 500;

/** The pods of a workload whose applications either request leadership or use only named locks. */
class Workload {
  readonly world: NodeWorld;
  readonly #elects: boolean;
  readonly #candidates = new Map<number, Candidate>();

  constructor(world: NodeWorld, elects: boolean) {
    this.world = world;
    this.#elects = elects;
    for (const pod of world.ordinals()) this.#startApplication(pod);
    // With disks that differ, the first member to store an entry is not the newest.
    world.syncMs = (pod) => 1 + (pod % 7) * 3;
  }

  async create(pods: readonly number[], podRevision: string | null = null): Promise<void> {
    const { world } = this;
    const options = { ...DEFAULTS, podRevision };
    for (const pod of pods) await (world.machine(pod).present ? world.start(pod) : world.add(pod, options));
    await world.until("the new pods have joined", () => pods.every((pod) => world.core(pod)?.isMember === true));
    for (const pod of pods) this.#startApplication(pod);
    await world.run(READINESS_MS);
  }

  /** The application stops before its sidecar, as with a native sidecar. */
  async delete(pods: readonly number[]): Promise<void> {
    const { world } = this;
    for (const pod of pods) this.#candidates.get(pod)?.stop();
    await world.run(100);
    for (const pod of pods) void world.leave(pod);
    await world.until("the old pods have left", () => pods.every((pod) => world.hasLeft(pod)));
    for (const pod of pods) await world.kill(pod, "lost");
  }

  #startApplication(pod: number): void {
    if (this.#elects) this.#candidates.set(pod, new Candidate(this.world, pod));
    else lockClient(this.world, pod, `orders/${pod}`)();
  }
}

async function workloadOf(size: number, elects: boolean): Promise<Workload> {
  const workload = new Workload(await FeatureWorld.formed(size, DEFAULTS), elects);
  await workload.world.run(2_000);
  return workload;
}

describe.each([
  { users: "applications that elect a leader", elects: true },
  { users: "users of named locks", elects: false },
])("a rollout of $users", ({ elects }) => {
  it.each([
    { size: 3, surge: 1, leaderGoes: "first" },
    { size: 5, surge: 2, leaderGoes: "first" },
    { size: 12, surge: 3, leaderGoes: "first" },
    { size: 12, surge: 3, leaderGoes: "last" },
  ])("in a Deployment of $size moves leadership once if the leader goes $leaderGoes", async (rollout) => {
    const { size, surge, leaderGoes } = rollout;
    const workload = await workloadOf(size, elects);
    const { world } = workload;
    const [leader, start] = [world.leader(), world.events.length];
    const others = world.ordinals().filter((pod) => pod !== leader);
    // With the oldest pods last, any old voter that took over would be replaced later.
    const old = leaderGoes === "first" ? [leader, ...others.toReversed()] : [...others, leader];
    for (let done = 0; done < size; done += surge) {
      const batch = old.slice(done, done + surge);
      await workload.create(batch.map((_, at) => size + done + at));
      await workload.delete(batch);
    }
    expect(holdersSince(world, start)).toHaveLength(1);
    expect(world.events.slice(start).filter(({ event }) => event.kind === "electionEnded")).toEqual([]);
  });

  it.each([
    { size: 3, leader: 2, moves: 2 },
    { size: 5, leader: 3, moves: 1 },
    { size: 8, leader: 7, moves: 2 },
    { size: 8, leader: 6, moves: 1 },
  ])("in a StatefulSet of $size that pod $leader leads has $moves changes of leader", async (rollout) => {
    const { size, leader, moves } = rollout;
    const workload = await workloadOf(size, elects);
    const { world } = workload;
    if (world.leader() !== leader) {
      void new NodeApplication(world.node(world.leader())).transfer(nameOf(leader));
      await world.until("the transfer", () => world.holders()[0] === leader);
    }
    const start = world.events.length;
    for (const pod of world.ordinals().toReversed()) {
      await workload.delete([pod]);
      await workload.create([pod]);
    }
    expect(holdersSince(world, start)).toHaveLength(moves);
  });
});

it("a large group hands over to the newest voter that has had time to connect to the learners", async () => {
  const workload = await workloadOf(27, true);
  const { world } = workload;
  await world.run(10_000);
  // A free seat goes to the first learner that has stored the change.
  world.syncMs = (pod) => (pod < 27 ? 10 : 0);
  const [leader, start] = [world.leader(), world.events.length];
  const voters = (): readonly string[] => world.configuration().voters.map(({ name }) => name);
  const [first = -1, second = -1] = world.ordinals().filter((pod) => pod !== leader && voters().includes(nameOf(pod)));
  for (const [old, replacement, pauseMs] of [
    [first, 27, 7_000],
    [second, 28, 0],
  ] as const) {
    await workload.create([replacement], "new");
    await workload.delete([old]);
    await world.until("the seat is filled", () => voters().length === 5);
    await world.run(pauseMs);
  }
  expect(voters().slice(-2)).toEqual(["app-27", "app-28"]);
  await workload.create([29], "new");
  await workload.delete([leader]);
  expect(holdersSince(world, start)).toEqual(["app-27"]);
});

it("a large group hands over to the newest pod if the rollout has replaced no voter", async () => {
  const workload = await workloadOf(24, true);
  const { world } = workload;
  await world.run(10_000);
  const start = world.events.length;
  await workload.create([24], "new");
  await workload.delete([world.leader()]);
  expect(holdersSince(world, start)).toEqual(["app-24"]);
});

describe("the newest member", () => {
  it("is passed over while its application does not request leadership", async () => {
    const workload = await workloadOf(5, true);
    const { world } = workload;
    await world.add(5, DEFAULTS);
    await world.run(3_000);
    const start = world.events.length;
    await workload.delete([world.leader()]);
    expect(holdersSince(world, start)).toEqual([expect.stringMatching(/app-[0-4]/)]);
  });

  it.each([0, 700])("delays the handover only briefly if it is a learner that died %d ms ago", async (ms) => {
    const workload = await workloadOf(5, true);
    const { world } = workload;
    await workload.create([5]);
    await world.kill(5, "lost");
    await world.run(ms);
    const leader = world.leader();
    void world.node(leader).replica?.handovers.resign(null, null);
    await world.until("another holder", () => (world.holders()[0] ?? leader) !== leader, ms === 0 ? 850 : 50);
    expect(world.holders()).toHaveLength(1);
  });
});

describe("the only pod that requests leadership", () => {
  it.each([4, 6])("succeeds an idle leader directly if it is a learner with a slow disk among %d", async (size) => {
    const world = await NodeWorld.formed(size, DEFAULTS);
    await world.run(3_000);
    const learner = Number(world.configuration().learners[0]?.name.slice("app-".length));
    world.syncMs = (pod) => (pod === learner ? 1_800 : 0);
    const start = world.events.length;
    const candidate = new Candidate(world, learner);
    await world.until("it leads", () => candidate.api.status().token !== null, 6_000);
    expect(holdersSince(world, start)).toEqual([nameOf(learner)]);
  });
});
