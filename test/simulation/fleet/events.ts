/**
 * The events of the benchmark of large workloads. bench/fleet.ts plays them with 1,000 pods, and the comparison with
 * the last release plays them with a few. Each starts its own fleet, and returns measures in which less is better.
 */
import { present } from "../../../src/base/assert.ts";
import { Fleet } from "./fleet.ts";
import type { FleetPod, Template } from "./pod.ts";

/** Long enough for the leader to close its connections to the pods that it has refused. */
const SETTLE_MS = 15_000;
const IDLE_MS = 30_000;
/** A web server may leave the election on SIGTERM, and then serve its open requests for this long. */
const SLOW_EXIT_MS = 30_000;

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

export const EVENTS = {
  async "the leader crashes"(setup) {
    const fleet = await start(setup);
    leaderOf(fleet).kill();
    await fleet.until("a successor", () => fleet.leader !== undefined);
    return { gapMs: fleet.takeLongestGapMs() };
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
