/**
 * What each planned event may cost the applications of a workload with the default settings: the longest time without a
 * leader, and the longest wait for a free lock. No event may cost a lock or interrupt a job.
 */
import { describe, expect, it } from "vitest";
import { present } from "../../../src/base/assert.ts";
import { namedLockTtlMs } from "../../../src/core/lease/timing.ts";
import { DEFAULT_STRATEGY, Fleet, type Strategy } from "../fleet/fleet.ts";
import type { FleetPod, Template } from "../fleet/pod.ts";
import { DEFAULT_TIMING } from "../configuration/scenario.ts";
import { LockTraffic } from "./lock-traffic.ts";

interface Budget {
  readonly leaderlessMs: number;
  readonly waitMs: number;
}

/** How long an application keeps serving requests after it has left the election. */
const EXIT_MS = 2_500;
const START_MS = [1_000, 2_000] as const;
/** The kubelet's delays in stopping one pod and starting the next, and the start of the application. */
const RESTART_MS = EXIT_MS + START_MS[1] + 3_000;
/** Long enough for a stalled request or a lapsed lock to show. */
const AFTERMATH_MS = 1_000;

/** Leadership can pass through a pod that is being deleted too. */
const SEAMLESS: Budget = { leaderlessMs: 300, waitMs: 100 };
/** The only pod is deleted before its replacement starts, which may have to form a new group. */
const RESTART: Budget = { leaderlessMs: RESTART_MS, waitMs: namedLockTtlMs(DEFAULT_TIMING.leaseDurationMs) };

class Workload {
  readonly fleet: Fleet;
  readonly #traffic: LockTraffic;
  #revision = 0;

  constructor(seed: number, pods: number, template: Template) {
    this.fleet = new Fleet(seed, 3 * pods + 4, { ...template, podRevision: "0" });
    this.fleet.exitMs = EXIT_MS;
    this.fleet.startMs = START_MS;
    this.#traffic = new LockTraffic(this.fleet);
  }

  static async start(seed: number, pods: number, template: Template = {}): Promise<Workload> {
    const workload = new Workload(seed, pods, template);
    await workload.fleet.scale(pods);
    await workload.settle();
    return workload;
  }

  nextTemplate(): Template {
    this.#revision += 1;
    return { ...this.fleet.template, podRevision: String(this.#revision) };
  }

  async settle(): Promise<void> {
    const { fleet } = this;
    await fleet.until("a leader and all locks", () => fleet.leader !== undefined && this.#traffic.isServed);
  }

  async expectWithin(budget: Budget, event: () => Promise<unknown>): Promise<void> {
    const { fleet } = this;
    fleet.takeLongestGapMs();
    this.#traffic.takeCost();

    await event();
    await fleet.run(AFTERMATH_MS + budget.waitMs);

    const { longestWaitMs, lostLocks, grants } = this.#traffic.takeCost();
    expect(lostLocks, "lost locks and interrupted jobs").toBe(0);
    expect(longestWaitMs, "the longest wait for a free lock").toBeLessThanOrEqual(budget.waitMs);
    expect(fleet.takeLongestGapMs(), "the longest time without a leader").toBeLessThanOrEqual(budget.leaderlessMs);
    expect(grants).toBeGreaterThan(0);
    await this.settle();
  }
}

async function update(workload: Workload, strategy: Strategy): Promise<void> {
  workload.fleet.strategy = strategy;
  await workload.fleet.rollOut(workload.nextTemplate());
}

/** Drains the leader's node. The chart's disruption budget allows one eviction at a time. */
async function drain({ fleet }: Workload): Promise<void> {
  const { node } = present(fleet.leader, "a pod must lead");
  fleet.nodes = fleet.nodes.filter((each) => each !== node);
  for (const pod of fleet.pods.filter((each) => each.node === node)) {
    pod.terminate();
    await fleet.until("the replacement", () => fleet.pods.filter(({ isReady }) => isReady).length === fleet.replicas);
  }
  await fleet.until("the end of the drain", () => fleet.isComplete);
}

/** The newest pods are deleted first, so the leader is made one of them. */
async function scaleUpAndDown({ fleet }: Workload): Promise<void> {
  const { replicas, pods, leader } = fleet;
  await fleet.scale(2 * replicas);
  const added = fleet.pods.filter((pod) => !pods.includes(pod));
  void present(leader, "a pod must lead").api.transfer(present(added[0], "a pod must be new").name);
  await fleet.until("a new pod leads", () => added.some((pod) => pod === fleet.leader));
  await fleet.scale(replicas);
}

type Event = readonly [title: string, budgetOfOnePod: Budget, play: (workload: Workload) => Promise<void>];

const EVENTS: readonly Event[] = [
  ["a rolling update without a surge", RESTART, (each) => update(each, { maxSurge: 0, maxUnavailable: 0.25 })],
  ["a rolling update with the default surge", SEAMLESS, (each) => update(each, DEFAULT_STRATEGY)],
  ["a rolling update with a full surge", SEAMLESS, (each) => update(each, { maxSurge: 1, maxUnavailable: 0 })],
  ["the update of a StatefulSet", RESTART, (each) => update(each, "statefulSet")],
  ["a drain", RESTART, drain],
  ["scaling up and down", SEAMLESS, scaleUpAndDown],
];

/** The labels of each revision change within this time. */
const RELABEL_MS = 20;
/** When the canaries gain their label, counted from the moment at which the stable pods lose theirs. */
const PROMOTION_DELAYS_MS = [3_000, 0, -1_000];

/** Promotes the canaries, and then alternates between the two revisions with the other orders of the labels. */
async function expectSeamlessPromotions(workload: Workload): Promise<void> {
  const { fleet } = workload;
  const template = { ...workload.nextTemplate(), isUnpromoted: true };
  let stable = fleet.pods;
  let canaries: readonly FleetPod[] = stable.map(() => fleet.addPod(template));
  await fleet.until("the canaries", () => canaries.every(({ isReady }) => isReady));
  await workload.settle();

  const relabel = (pods: readonly FleetPod[], isPromoted: boolean, delayMs: number): void => {
    for (const pod of pods)
      fleet.world.scheduler.after(delayMs + fleet.prng.between(0, RELABEL_MS), () => pod.setPromoted(isPromoted));
  };
  for (const delayMs of PROMOTION_DELAYS_MS) {
    // No pod may lead between the two changes.
    const leaderlessMs = SEAMLESS.leaderlessMs + Math.max(0, delayMs);
    await workload.expectWithin({ ...SEAMLESS, leaderlessMs }, () => {
      relabel(stable, false, Math.max(0, -delayMs));
      relabel(canaries, true, Math.max(0, delayMs));
      return fleet.run(Math.abs(delayMs) + RELABEL_MS);
    });
    expect(canaries).toContain(fleet.leader);
    [stable, canaries] = [canaries, stable];
  }
}

describe.each([1, 2, 3, 5, 12])("a workload with %i replicas stays within the budget of", (pods) => {
  it.for(EVENTS)("%s", async ([, budgetOfOnePod, play]) => {
    const workload = await Workload.start(pods, pods);
    await workload.expectWithin(pods === 1 ? budgetOfOnePod : SEAMLESS, () => play(workload));
  });

  it("a promotion", async () => {
    await expectSeamlessPromotions(await Workload.start(pods, pods));
  });
});

describe.each([1, 3])("a promotion of %i replicas stays within its budget", (pods) => {
  it("beside a locks-only pod and a witness", async () => {
    const workload = await Workload.start(pods, pods);
    const { fleet } = workload;
    const others = [fleet.addPod({ locksOnly: true }), fleet.addPod({ witness: true }, "simulated-witness-0")];
    await fleet.until("the other pods", () => others.every(({ isReady, isMember }) => isReady && isMember));
    await expectSeamlessPromotions(workload);
  });

  it("under verified rollouts", async () => {
    await expectSeamlessPromotions(await Workload.start(pods, pods, { verifyRollouts: true }));
  });
});

it("a promotion stays within its budget beside a learner that has died", async () => {
  const workload = await Workload.start(5, 5);
  const { fleet } = workload;
  const witness = fleet.addPod({ witness: true });
  await fleet.until("the learner", () => witness.isMember);
  fleet.lose([witness]);
  await expectSeamlessPromotions(workload);
});
