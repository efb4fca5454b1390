/**
 * A witness never makes a group worse. A schedule of faults is played once without witnesses and once with them, and
 * each step may cost at most 15 s more without a leader.
 *
 * A step begins once the group has recovered from the previous one, but partitions and missing witnesses persist. The
 * schedules therefore leave out the exceptions in docs/internals/group-lease.md#what-a-witness-can-cost.
 */
import { present } from "../../src/base/assert.ts";
import { namedLockTtlMs } from "../../src/core/lease/timing.ts";
import type { Machine } from "./machine.ts";
import { Prng } from "./prng.ts";
import { DEFAULT_TIMING, LONGEST_DEFAULT_GROUP_LEASE_MS } from "./scenario.ts";
import type { Counters } from "./swarm.ts";
import { check } from "./violation.ts";
import { type Kind, WitnessedWorkload } from "./witnessed-workload.ts";

const MAX_ADDED_MS = 15_000;
/** A random sequence that is independent of the seed's world and scenario. */
const SCHEDULE_STREAM = 2 ** 49;
const STEPS = 5;
/** Outlasts a pledge and the election of a witness, so that every fault has had its effect. */
const SETTLE_MS = 15_000;
/** Outlasts every group lease. */
const LONGEST_WAIT_MS = LONGEST_DEFAULT_GROUP_LEASE_MS + 60_000;
/** The time that a new pod gets to become ready in a rolling update. */
const SURGE_MS = 3_000;
/** What the kubelet allows after an eviction. */
const SHORT_GRACE_MS = 2_000;
const DELETING_FAULTS = new Set<Step["fault"]>(["scale", "recreate", "roll", "recreateWhileWitnessesLackApi"]);
const RANDOM_FAULTS_MS = 60_000;

export interface Step {
  readonly fault: keyof typeof FAULTS;
  /** The kind of pod that the fault affects. */
  readonly kind: Kind;
  /** Which pods of that kind it affects. */
  readonly target: "all" | "leader" | "other";
  /** How long the fault lasts, or how long the pods take to be replaced. */
  readonly durationMs: number;
  /** How long a deleted pod may run after SIGTERM. */
  readonly graceMs: number;
  /** The number of pods to scale to. */
  readonly pods: number;
}

export interface WitnessSchedule {
  readonly seed: number;
  readonly pods: number;
  readonly witnesses: number;
  readonly apiLatencyMs: number;
  readonly steps: readonly Step[];
}

/** The leader is the pod that holds the lock, or else the oldest one. */
function targetsOf({ live }: WitnessedWorkload, { kind, target }: Step): readonly Machine[] {
  const leaderFirst = live[kind].toSorted((a, b) => Number(b.holds) - Number(a.holds));
  return { all: leaderFirst, leader: leaderFirst.slice(0, 1), other: leaderFirst.slice(-1) }[target];
}

const FAULTS = {
  scale(workload, { pods, graceMs }) {
    workload.wanted.pods = pods;
    workload.delete(workload.live.pods.slice(pods), graceMs);
    workload.fill("pods");
  },
  recreate(workload, step) {
    workload.delete(targetsOf(workload, step), step.graceMs);
    workload.run(step.durationMs);
    workload.fill(step.kind);
  },
  roll(workload, { kind, graceMs }) {
    for (const old of workload.live[kind]) {
      workload.add(kind);
      workload.run(SURGE_MS);
      workload.delete([old], graceMs);
    }
  },
  replaceNode(workload, step) {
    workload.lose(targetsOf(workload, step));
    workload.run(step.durationMs);
    workload.fill(step.kind);
  },
  loseWitnessesForGood: (workload, step) => workload.lose(targetsOf(workload, { ...step, kind: "witnesses" })),
  crash: (workload, step) => workload.disturb(targetsOf(workload, step), "crash", step.durationMs),
  stall: (workload, step) => workload.disturb(targetsOf(workload, step), "stall", step.durationMs),
  partition(workload) {
    workload.cutFrom("pods");
    workload.cutFrom("witnesses");
  },
  partitionOneWay: (workload, { kind }) => workload.cutFrom(kind),
  heal: ({ world }) => world.heal(),
  /** An application pod also stalls, so that the witnesses are left alone while they cannot write the Lease. */
  apiOutage(workload, step) {
    workload.setApiAvailable(false);
    workload.disturb(targetsOf(workload, { ...step, kind: "pods" }), "stall", step.durationMs / 2);
    workload.run(30_000 - step.durationMs / 2);
    workload.setApiAvailable(true);
  },
  /** The witnesses inherit the group, but can neither release it nor publish their address. */
  recreateWhileWitnessesLackApi(workload, step) {
    workload.setApiAvailable(false, workload.live.witnesses);
    workload.delete(workload.live.pods, step.graceMs);
    workload.run(step.durationMs);
    workload.fill("pods");
    workload.run(2 * MAX_ADDED_MS);
    workload.setApiAvailable(true);
  },
} satisfies Record<string, (workload: WitnessedWorkload, step: Step) => void>;

export function drawWitnessSchedule(seed: number): WitnessSchedule {
  const prng = new Prng(seed + SCHEDULE_STREAM);
  // An autoscaled workload has the two witnesses that its largest size needs, but usually runs at its smallest.
  const isAutoscaled = prng.happens(0.4);
  const pods = isAutoscaled ? prng.pick([0, 1, 1]) : prng.pick([1, 1, 2, 3, 4]);
  const faults = Object.keys(FAULTS) as Step["fault"][];
  const steps = Array.from({ length: STEPS }, (): Step => ({
    fault: prng.pick([...faults, "scale", "replaceNode"]),
    kind: prng.pick(["pods", "pods", "witnesses"]),
    target: prng.pick(["all", "all", "leader", "other"]),
    durationMs: Math.round(prng.pick([prng.between(0, 15_000), prng.logUniform(100, 40_000)])),
    graceMs: prng.pick([SHORT_GRACE_MS, 30_000]),
    pods: isAutoscaled ? prng.pick([0, 0, 1, 1, 2, 4]) : prng.pick([0, pods]),
  }));
  const witnesses = isAutoscaled || pods > 2 ? 2 : 1;
  return { seed, pods, witnesses, apiLatencyMs: prng.pick([2, 20, 200]), steps };
}

interface StepResult {
  readonly leaderlessMs: number;
  /** The duration in the Lease when the step began. */
  readonly groupLeaseMs: number;
  /** The longest leader lease when the step began, which a stall in an earlier step may have stretched. */
  readonly leaseMs: number;
}

/** Returns the results of the installation and of each step. */
function play(workload: WitnessedWorkload, steps: readonly Step[]): readonly StepResult[] {
  const measure = (act: () => void): StepResult => {
    const groupLeaseMs = workload.world.groupLease.object?.record?.durationMs ?? 0;
    const promises = workload.live.pods.map(({ sidecar }) => sidecar?.core?.promise.largestMs ?? 0);
    const leaseMs = Math.max(DEFAULT_TIMING.leaseDurationMs, ...promises);
    workload.leaderlessMs = 0;
    act();
    workload.run(SETTLE_MS);
    if (workload.isLeaderless) {
      workload.runWhile(() => workload.isLeaderless, LONGEST_WAIT_MS);
      workload.run(SETTLE_MS);
    }
    return { leaderlessMs: workload.leaderlessMs, groupLeaseMs, leaseMs };
  };
  const installation = measure(() => workload.fill("witnesses", "pods"));
  return [installation, ...steps.map((step) => measure(() => FAULTS[step.fault](workload, step)))];
}

/** Throws a `Violation`. Returns the workload with the witnesses, and the longest time that they added to a step. */
export function compareWitnesses(schedule: WitnessSchedule): { workload: WitnessedWorkload; addedMs: number } {
  const { seed, pods, witnesses, apiLatencyMs, steps } = schedule;
  const without = play(new WitnessedWorkload(seed, { pods, witnesses: 0 }, apiLatencyMs), steps);
  const workload = new WitnessedWorkload(seed, { pods, witnesses }, apiLatencyMs);
  const added = play(workload, steps).map(({ leaderlessMs, groupLeaseMs, leaseMs }, index) => {
    const control = present(without[index], "both runs must have every step");
    const step = steps[index - 1];
    // A group that is lost either way waits for its group lease, whose default is longer with three voters.
    const isLost = control.leaderlessMs >= control.groupLeaseMs;
    const longerLeaseMs = isLost ? Math.max(0, groupLeaseMs - control.groupLeaseMs) : 0;
    // The runs can differ in whether a stall has stretched the lease, and a notice lasts as long as a named lock.
    const isEviction = step?.graceMs === SHORT_GRACE_MS && DELETING_FAULTS.has(step.fault);
    const longerNoticeMs = isEviction ? namedLockTtlMs(Math.max(0, leaseMs - control.leaseMs)) : 0;
    const addedMs = leaderlessMs - control.leaderlessMs - longerLeaseMs - longerNoticeMs;
    const times = `${leaderlessMs} ms with witnesses, and ${control.leaderlessMs} ms without`;
    const played = JSON.stringify({ ...schedule, steps: steps.slice(0, index) });
    check(addedMs <= MAX_ADDED_MS, "witness", () => `the last step has no leader for ${times}: ${played}`);
    return addedMs;
  });
  return { workload, addedMs: Math.max(...added) };
}

/** Compares the seed's schedule, and then checks safety under overlapping faults. Throws a `Violation`. */
export function checkWitnesses(seed: number, counters: Counters): void {
  const { workload } = compareWitnesses(drawWitnessSchedule(seed));
  const { world, wanted } = workload;
  world.heal();
  wanted.pods = Math.max(wanted.pods, 1);
  workload.fill("witnesses", "pods");
  workload.run(SURGE_MS);
  workload.injectFaults(RANDOM_FAULTS_MS);
  counters.witnessComparison += 1;
  counters.groupDeserted += world.events.filter(({ event }) => event.kind === "groupDeserted").length;
}
