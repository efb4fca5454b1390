/**
 * The events of the benchmark of large workloads. bench/fleet.ts plays them with 1,000 pods, and the comparison with
 * the last release plays them with a few. Each starts its own fleet, and returns measures in which less is better.
 */
import { assert, present } from "../../../src/base/assert.ts";
import { type ClusterNode, createNodes, type Labels } from "../engine/locations.ts";
import { LONGEST_DEFAULT_GROUP_LEASE_MS } from "../configuration/scenario.ts";
import { Fleet } from "./fleet.ts";
import type { FleetPod, Template } from "./pod.ts";

/** Long enough for the leader to close its connections to the pods that it has refused. */
const SETTLE_MS = 15_000;
const IDLE_MS = 30_000;
/** A web server may leave the election on SIGTERM, and then serve its open requests for this long. */
const SLOW_EXIT_MS = 30_000;
const PODS_PER_NODE = 25;
const ZONES = 3;
/** Long enough for the group lease to take its default duration. */
const MATURE_MS = 60_000;
/** The first three nodes of a new fleet become ready this far apart, and the others within the next 30 s. */
const NODE_INTERVAL_MS = 20_000;
const LATER_NODES_MS = 30_000;

export interface Setup {
  readonly seed: number;
  readonly pods: number;
  readonly template: Template & { readonly maxMembers: number };
}

/** `gapMs` is the longest time without a leader. */
export type Measures = Readonly<Record<string, number>>;

const leaderOf = (fleet: Fleet): FleetPod => present(fleet.leader, "a pod must lead");

/** A rollout has a quarter more pods, and as many again may be terminating. */
const createFleet = ({ seed, pods, template }: Setup): Fleet => new Fleet(seed, 2 * pods + 10, template);

async function settle(fleet: Fleet): Promise<void> {
  const wanted = Math.min(fleet.replicas, fleet.template.maxMembers ?? Infinity);
  await fleet.until("a full group", () => fleet.isComplete && fleet.members.length === wanted);
  await fleet.run(SETTLE_MS);
}

async function start(setup: Setup, replicas = setup.pods): Promise<Fleet> {
  const fleet = createFleet(setup);
  await fleet.scale(replicas);
  await settle(fleet);
  fleet.takeLongestGapMs();
  fleet.dnsQueries = 0;
  return fleet;
}

/** A gap that follows the change counts too. */
async function measureChange(fleet: Fleet, change: () => Promise<number>): Promise<Measures> {
  const { holds } = fleet.world;
  const tenures = holds.tenures;
  const durationMs = await change();
  await settle(fleet);
  return { durationMs, gapMs: fleet.takeLongestGapMs(), leaderChanges: holds.tenures - tenures };
}

async function measureRollout(setup: Setup, exitMs: number): Promise<Measures> {
  const fleet = await start(setup);
  fleet.exitMs = exitMs;
  return measureChange(fleet, () => fleet.rollOut(setup.template));
}

function nodesFor({ pods }: Setup, least: number, labels: Labels): readonly ClusterNode[] {
  return createNodes(Math.max(least, Math.ceil(pods / PODS_PER_NODE)), ZONES, labels);
}

/** Even a small fleet gets more nodes than it has voters. */
async function startOnNodes(setup: Setup, labels: Labels): Promise<Fleet> {
  const fleet = createFleet(setup);
  fleet.nodes = nodesFor(setup, 2 * ZONES, labels);
  await fleet.scale(setup.pods);
  await settle(fleet);
  return fleet;
}

/** The nodes of the domain with the most votes. The leader's domain wins a tie. */
function worstNodes(fleet: Fleet, domainOf: (node: ClusterNode) => unknown): readonly ClusterNode[] {
  const { voters } = fleet;
  const weightOf = (node: ClusterNode): number =>
    voters.filter((voter) => domainOf(voter.node) === domainOf(node)).length;
  const [worst] = [leaderOf(fleet), ...voters].toSorted((a, b) => weightOf(b.node) - weightOf(a.node));
  return fleet.nodes.filter((node) => worst !== undefined && domainOf(node) === domainOf(worst.node));
}

/** The probes are those of all surviving pods together. */
async function measureLoss(fleet: Fleet, nodes: readonly ClusterNode[]): Promise<Measures> {
  assert(
    fleet.voters.some(({ node }) => nodes.includes(node)),
    "the event must take a voter",
  );
  fleet.takeLongestGapMs();
  fleet.loseNodes(nodes);
  const survivors = fleet.pods.flatMap(({ machine }) => machine.sidecar ?? []);
  const countProbes = (): number => survivors.reduce((sum, { probes }) => sum + probes, 0);
  const before = countProbes();
  // A leader that has survived may still lose its lease.
  await fleet.run(SETTLE_MS);
  if (fleet.leader === undefined) {
    await fleet.until("a leader", () => fleet.leader !== undefined, 2 * LONGEST_DEFAULT_GROUP_LEASE_MS);
    await fleet.run(SETTLE_MS);
  }
  return { gapMs: fleet.takeLongestGapMs(), probes: countProbes() - before };
}

async function measureZoneLoss(setup: Setup, labels: Labels): Promise<Measures> {
  const fleet = await startOnNodes(setup, labels);
  return measureLoss(
    fleet,
    worstNodes(fleet, ({ zone }) => zone),
  );
}

export const EVENTS = {
  async "the leader crashes"(setup) {
    const fleet = await start(setup);
    leaderOf(fleet).kill();
    await fleet.until("a successor", () => fleet.leader !== undefined);
    return { gapMs: fleet.takeLongestGapMs() };
  },

  async "the worst node is lost 10 s after the third was ready"(setup) {
    const fleet = createFleet(setup);
    const thirdAtMs = 2 * NODE_INTERVAL_MS;
    const readyAt = (index: number): number =>
      index < 3 ? index * NODE_INTERVAL_MS : thirdAtMs + fleet.prng.between(0, LATER_NODES_MS);
    fleet.nodes = nodesFor(setup, 3, "zones").map(({ zone, location }, index) => ({
      zone,
      location,
      readyAtMs: readyAt(index),
    }));
    fleet.replicas = setup.pods;
    await fleet.run(thirdAtMs + 10_000);
    return measureLoss(
      fleet,
      worstNodes(fleet, (node) => node),
    );
  },

  "the worst zone is lost": (setup) => measureZoneLoss(setup, "zones"),

  "the worst zone is lost, without zone labels": (setup) => measureZoneLoss(setup, "nodes"),

  async "the nodes of all voters are lost"(setup) {
    const fleet = await startOnNodes(setup, "zones");
    await fleet.run(MATURE_MS);
    return measureLoss(
      fleet,
      fleet.voters.map(({ node }) => node),
    );
  },

  "a default rollout": (setup) => measureRollout(setup, 0),

  "a rollout of applications that exit slowly": (setup) => measureRollout(setup, SLOW_EXIT_MS),

  async "scaling up from 3"(setup) {
    const fleet = await start(setup, 3);
    const measures = await measureChange(fleet, () => fleet.scale(setup.pods));
    const { dnsQueries } = fleet;
    const job = fleet.addPod({ ...setup.template, maxMembers: null, locksOnly: true });
    await fleet.until("the Job's sidecar to start", () => job.machine.sidecar !== null);
    return { ...measures, dnsQueries, jobJoinsMs: await fleet.until("the Job's pod to join", () => job.isMember) };
  },

  async "scaling down to 3"(setup) {
    const fleet = await start(setup);
    return measureChange(fleet, () => fleet.scale(3));
  },

  async "all members are deleted gracefully"(setup) {
    const fleet = await start(setup);
    return measureChange(fleet, () => {
      for (const member of fleet.members) member.terminate();
      return fleet.until("a new leader", () => fleet.leader?.isTerminating === false);
    });
  },

  async "an idle half minute"(setup) {
    const fleet = await start(setup);
    const { sidecar } = leaderOf(fleet);
    const waiting = fleet.waiting.map((pod) => pod.sidecar);
    const read = (): Measures => ({
      leaderMessages: sidecar.messages,
      leaderHandshakes: sidecar.handshakes,
      leaderApiRequests: sidecar.apiRequests,
      waitingPodApiRequests: waiting.reduce((sum, each) => sum + each.apiRequests / waiting.length, 0),
    });
    const before = read();
    await fleet.run(IDLE_MS);
    return Object.fromEntries(Object.entries(read()).map(([name, count]) => [name, count - (before[name] ?? 0)]));
  },

  async "one place becomes free"(setup) {
    const fleet = await start(setup);
    const leader = leaderOf(fleet);
    const before = leader.sidecar.handshakes;
    const leaver = present(
      fleet.members.find((pod) => pod !== leader),
      "the group must have a follower",
    );
    leaver.terminate();
    const isFilled = (): boolean => leaver.isGone && fleet.members.length === setup.template.maxMembers;
    const filledMs = await fleet.until("a new member", isFilled);
    await settle(fleet);
    return { filledMs, leaderHandshakes: leader.sidecar.handshakes - before };
  },

  async "all pods start in one instant"(setup) {
    const fleet = createFleet(setup);
    await fleet.scale(1);
    fleet.replicas = 0;
    await fleet.run(SETTLE_MS);
    [fleet.startMs, fleet.dnsQueries] = [[0, 0], 0];
    const durationMs = await fleet.scale(setup.pods);
    await settle(fleet);
    return { durationMs, dnsQueries: fleet.dnsQueries };
  },
} satisfies Record<string, (setup: Setup) => Promise<Measures>>;
