/** The votes of whole groups move across nodes and zones (docs/internals/membership.md#spreading-the-votes). */
import { describe, expect, it } from "vitest";
import { SEAT_RETENTION_MS } from "../../src/base/limits.ts";
import { diagnose } from "../../src/cli/diagnose.ts";
import { renderStatus } from "../../src/cli/status.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import { nameOf, NodeWorld, type PodOptions, witnessNameOf } from "../simulation/engine/node-world.ts";
import { D } from "../support/timing.ts";

const SPREAD_MS = 10_000;

/** Pods whose applications request leadership. A place is a digit for the node, and maybe a letter for the zone. */
class Cluster {
  readonly world = new NodeWorld();
  readonly #places: string[] = [];

  async add(places: string, options: PodOptions = {}, { polls = options.witness !== true } = {}): Promise<void> {
    for (const place of places.split(" ")) {
      const pod = this.#places.push(place) - 1;
      const location = { node: `node-${place.charAt(0)}`, zone: place.length > 1 ? `zone-${place.charAt(1)}` : null };
      await this.world.add(pod, { ...options, location });
      if (polls) this.#request(pod);
      if (pod === 0) await this.world.until("the first pod leads", () => this.world.holders().length === 1);
    }
    await this.world.run(SPREAD_MS);
  }

  #request(pod: number): void {
    const application = new NodeApplication(this.world.node(pod));
    application.trackConnection("app");
    application.leader("app");
    application.trackWait("app");
  }

  get voters(): readonly number[] {
    const names = new Set(this.world.configuration().voters.map(({ name }) => name));
    return this.world.ordinals().filter((pod) => names.has(this.world.machine(pod).name));
  }

  /** The number of votes in each node or zone, in descending order. */
  votes(level: "node" | "zone" = "node"): readonly number[] {
    const domains = Map.groupBy(this.voters, (pod) => this.#places[pod]?.charAt(level === "node" ? 0 : 1));
    return [...domains.values()].map(({ length }) => length).toSorted((a, b) => b - a);
  }

  async lose(part: string): Promise<void> {
    for (const pod of this.world.ordinals()) if (this.#places[pod]?.includes(part)) await this.world.kill(pod, "lost");
  }

  /** The configuration must stay the same for longer than any timeout of the membership policy. */
  async expectSettled(): Promise<void> {
    const state = () => [
      this.world.roles(),
      this.world.core(this.world.leader())?.view(this.world.clock.now()).lastIndex,
    ];
    const before = state();
    await this.world.run(70_000, 100);
    expect(state()).toEqual(before);
  }

  view(pod: number) {
    return new NodeOverview(this.world.node(pod), new NodeApplication(this.world.node(pod))).cluster();
  }
}

describe.each([
  ["without a bound", {}, 10],
  ["with a bound of 5", { maxMembers: 5 }, 5],
])("a group that starts on one node, %s,", (_, options: PodOptions, members) => {
  it("moves votes to each node that follows, and then loses the first like any leader", async () => {
    const cluster = new Cluster();
    await cluster.add("1 1 1 1 1 1", options);
    await cluster.add("2 2 2", options);
    expect(cluster.votes()).toEqual([3, 2]);
    await cluster.expectSettled();
    await cluster.add("3", options);
    expect(cluster.votes()).toEqual([2, 2, 1]);
    expect(cluster.world.members()).toHaveLength(members);
    expect(cluster.world.holders(), "a swap does not change the leader").toEqual([0]);
    await cluster.lose("1");
    await cluster.world.until("another pod leads", () => cluster.world.holders().length === 1, 1.5 * D);
  });

  it("is led from the preferred zone after its leader's crash, and fails over when that zone is lost", async () => {
    const cluster = new Cluster();
    const { world } = cluster;
    await cluster.add("1a 2a 3a 4a 5a", { ...options, priority: 100 });
    await cluster.add("6b 7b 8c 9c", options);
    await cluster.lose("1");
    await world.run(1.5 * D);
    expect(world.holders()[0]).toBeLessThan(5);

    await world.run(70_000, 100);
    expect(cluster.votes("zone")).toEqual([2, 2, 1]);
    await cluster.lose("a");
    await world.until("another zone leads", () => world.holders().length === 1, 1.5 * D);
  });

  it("gives two votes to witnesses, and keeps the others off their nodes", async () => {
    const cluster = new Cluster();
    await cluster.add("1 2 3 4 5 6", options);
    await cluster.add("2 3", { witness: true });
    expect(cluster.voters).toEqual(expect.arrayContaining([6, 7]));
    expect(cluster.votes()).toEqual([1, 1, 1, 1, 1]);
  });

  it("moves three votes at once out of a zone", async () => {
    const cluster = new Cluster();
    await cluster.add("1a 2a 3a 4a 5a 6a", options);
    await cluster.add("7b 7b 8c 8c", options);
    expect(cluster.votes("zone")).toEqual([2, 2, 1]);
    await cluster.expectSettled();
  });
});

describe("a full group", () => {
  const BOUND = { maxMembers: 3 };

  it("of three exchanges members, and returns to its bound", async () => {
    const cluster = new Cluster();
    await cluster.add("1 1 2 1", BOUND);
    await cluster.add("3", BOUND);
    expect([cluster.votes(), cluster.world.members().length]).toEqual([[1, 1, 1], 3]);
  });

  it("exchanges members, but not its witnesses", async () => {
    const cluster = new Cluster();
    await cluster.add("1 1 1", BOUND);
    await cluster.add("2 3", { witness: true });
    await cluster.add("2 2", BOUND);
    expect(cluster.votes()).toEqual([2, 2, 1]);
    expect(cluster.voters).toEqual(expect.arrayContaining([3, 4]));
    await cluster.expectSettled();
  });

  it("admits a candidate from another node, and no idle pod in its place", async () => {
    const cluster = new Cluster();
    await cluster.add("1 1 2", BOUND);
    await cluster.add("3", BOUND, { polls: false });
    expect(cluster.world.core(3)).toBeNull();
    await cluster.add("3", BOUND);
    expect(cluster.voters).toContain(4);
  });

  it("exchanges idle learners for candidates on their nodes", async () => {
    const cluster = new Cluster();
    await cluster.add("1 1 1 1 1", { maxMembers: 7 });
    await cluster.add("2 2", { maxMembers: 7 }, { polls: false });
    await cluster.add("2 2", { maxMembers: 7 });
    await cluster.world.run(SEAT_RETENTION_MS - SPREAD_MS, 100);
    expect(cluster.votes()).toEqual([3, 2]);
  });

  it("does not wait for a pod that fails during its admission", async () => {
    const cluster = new Cluster();
    const { world } = cluster;
    await cluster.add("1 1 2", BOUND);
    const failOnceAdded = (): void => {
      if (world.members().length > 3) world.pause(3);
      else world.after(0.1, failOnceAdded);
    };
    world.after(0, failOnceAdded);
    await cluster.add("3", BOUND);
    await cluster.add("3", BOUND);
    expect(cluster.voters).toContain(4);
  });

  it("does not keep readmitting a pod whose disk is slow", async () => {
    const cluster = new Cluster();
    const { world } = cluster;
    await cluster.add("1 1 2", BOUND);
    world.syncMs = (pod) => (pod === 3 ? 3_500 : 0);
    await cluster.add("3", BOUND);
    await world.run(60_000, 100);
    expect(
      world.events.filter(({ event }) => event.kind === "removed").filter(({ name }) => name === nameOf(3)),
    ).toEqual([]);
    expect(world.isMember(3)).toBe(true);
  });

  it("admits no ineligible pod for its location", async () => {
    const cluster = new Cluster();
    await cluster.add("1 1 2", BOUND, { polls: false });
    await cluster.add("3", { ...BOUND, witness: true });
    expect(
      cluster.world.events.filter(({ name, event }) => name === witnessNameOf(3) && event.kind === "joined"),
    ).toEqual([]);
  });

  it("gives votes to the admitted pods whatever their priority", async () => {
    const cluster = new Cluster();
    await cluster.add("1 1 1 1 1", { maxMembers: 5, priority: 9 });
    await cluster.add("2 2 2 3 3 3", { maxMembers: 5 });
    expect(cluster.votes()).toEqual([2, 2, 1]);
    await cluster.expectSettled();
  });
});

describe("after the leader's crash,", () => {
  const PREFERRED = 1;
  const WITNESS = 7;

  /** The preferred pod is a learner. Of the two other applications with a vote, `winner` has the higher priority. */
  async function crashLeader() {
    const cluster = new Cluster();
    const { world } = cluster;
    await cluster.add("1a 2a", { priority: 100 });
    await cluster.add("3b 4b 5c 6c");
    await cluster.add("7a 8b", { witness: true });
    expect(cluster.voters).not.toContain(PREFERRED);

    const [, winner = Number.NaN, loser = Number.NaN] = cluster.voters;
    new NodeApplication(world.node(winner)).setPriority(50);
    await world.run(D);

    // A long poll is answered as soon as the lock is acquired.
    const elected = new Set<number>();
    for (const pod of [1, 2, 3, 4, 5]) {
      const application = new NodeApplication(world.node(pod));
      application.onChange(() => {
        if (application.status().isLeader && !elected.has(pod) && application.leader("app").isLeader) elected.add(pod);
      });
    }

    const start = world.events.length;
    await cluster.lose("1");
    const untilElection = () =>
      world.until("an election", () => world.events.slice(start).some(({ event }) => event.kind === "holding"));
    return { world, winner, loser, elected, untilElection };
  }

  function slowDownDuringOffer(world: NodeWorld): void {
    const isOffered = () => world.events.some(({ event }) => event.kind === "draining");
    world.syncMs = (pod) => (pod === PREFERRED && isOffered() ? D : 0);
  }

  it.each(["a witness", "the other candidate"])("only a preferred learner leads, if %s replies late", async (who) => {
    const { world, winner, loser, elected, untilElection } = await crashLeader();
    const late = who === "a witness" ? WITNESS : loser;
    world.pause(late);
    await untilElection();
    world.resume(late);
    await world.run(D / 4);
    expect([...elected]).toEqual([PREFERRED]);

    await world.moveTo(winner);
    await world.run(D);
    expect(world.holders(), "only the winner of an election yields").toEqual([winner]);
  });

  it.each([
    ["no seat", (world: NodeWorld) => world.isolate(WITNESS)],
    ["a slow disk", slowDownDuringOffer],
  ])("the winner leads if the preferred learner gets %s", async (_, inject) => {
    const { world, winner, elected, untilElection } = await crashLeader();
    inject(world);
    await untilElection();
    await world.run(D / 4);
    expect([...elected]).toEqual([winner]);

    await world.run(5 * D);
    expect([[...elected], world.holders()]).toEqual([[winner], [winner]]);
  });

  it("a winner that becomes ineligible during its offer hands over", async () => {
    const { world, winner, loser, elected, untilElection } = await crashLeader();
    await world.kill(WITNESS, "lost");
    await untilElection();
    void new NodeApplication(world.node(winner)).setEligible(false);
    await world.run(D / 2);
    expect([...elected]).toEqual([loser]);
  });
});

it("a group of four moves a vote as quickly as a larger one", async () => {
  const cluster = new Cluster();
  await cluster.add("1 1 2");
  await cluster.add("3");
  expect(cluster.votes()).toEqual([1, 1, 1]);
});

it("the status shows each voter's location in every member, and a node that has a majority", async () => {
  const cluster = new Cluster();
  const notes = (pod: number) => diagnose(cluster.view(pod)).map(({ kind, text }) => `${kind}: ${text}`);
  await cluster.add("1a 1a 2b");
  expect(notes(2)).toEqual([expect.stringContaining("note: node node-1 has 2 of the 3 votes")]);
  await cluster.add("3c");
  for (const pod of cluster.world.ordinals()) {
    const status = renderStatus(cluster.view(pod), { group: "", tenures: [] }, undefined);
    expect(status).toMatch(/NODE +ZONE\n.* node-1 +zone-a\n.* node-2 +zone-b\n.* node-3 +zone-c\n/u);
    expect(notes(pod)).toEqual([]);
  }
});

it("a pod gets no vote for its location while its disk is slow, and gets one afterward", async () => {
  const cluster = new Cluster();
  const { world } = cluster;
  await cluster.add("1 1 1");
  world.syncMs = (pod) => (pod === 3 ? 9_000 : 0);
  await cluster.add("2");
  const isKnownSlow = () => world.members().some(({ id }) => world.node(0).replica?.membership.seats.isSlow(id));
  await world.until("a promotion shows the slow disk", isKnownSlow, 90_000);
  await world.run(SPREAD_MS, 100);
  const voters = () =>
    world
      .core(0)
      ?.committedConfiguration.voters.map(({ name }) => name)
      .toSorted();
  for (let step = 0; step < 100; step += 1) {
    expect(voters()).toEqual([0, 1, 2].map(nameOf));
    await world.run(1_000, 100);
  }
  world.syncMs = () => 0;
  await world.run(SEAT_RETENTION_MS + SPREAD_MS, 100);
  expect(cluster.votes()).toEqual([2, 1]);
});
