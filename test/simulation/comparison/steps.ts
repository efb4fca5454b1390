/** The events of which the schedules of both comparisons consist. A step does not depend on chance. */
import { DEFAULT_LOCK } from "../black-box/holds.ts";
import type { Instance, Kind, Workload } from "./workload.ts";

/** What the kubelet allows after an eviction, and after an ordinary deletion. */
export const GRACE_MS = { short: 2_000, ordinary: 30_000 } as const;
/** The time that a new pod gets to become ready in a rolling update. */
const SURGE_MS = 3_000;
const API_OUTAGE_MS = 30_000;

export interface Step {
  readonly fault: keyof typeof FAULTS;
  /** The kind of pod that the fault affects. */
  readonly kind: Kind;
  /**
   * Which pods of that kind it affects. A majority is one of the voters, and includes the leader. A node and a zone are
   * those of the leader, with their pods of every kind.
   */
  readonly target: "all" | "leader" | "other" | "majority" | "node" | "zone";
  /** How long the fault lasts, or how long the pods take to be replaced. */
  readonly durationMs: number;
  /** How long a deleted pod may run after SIGTERM. */
  readonly graceMs: number;
  /** The number of pods to scale to. */
  readonly pods: number;
}

export function begin(workload: Workload, step: Step): void {
  workload.world.log(-1, JSON.stringify(step));
  FAULTS[step.fault](workload, step);
}

/** The leader is the pod that holds the lock, or else the oldest one. */
function targetsOf({ live }: Workload, { kind, target }: Step): readonly Instance[] {
  const leads = ({ application }: Instance): number => Number(application?.holds(DEFAULT_LOCK) === true);
  const leaderFirst = live[kind].toSorted((a, b) => leads(b) - leads(a));
  const [leader] = leaderFirst;
  const voters = leader?.pod.sidecar?.voters ?? [];
  const everyKind = Object.values(live).flat();
  return {
    all: leaderFirst,
    leader: leaderFirst.slice(0, 1),
    other: leaderFirst.slice(-1),
    majority: leaderFirst.filter(({ pod }) => voters.includes(pod.name)).slice(0, Math.floor(voters.length / 2) + 1),
    node: everyKind.filter(({ node }) => node === leader?.node),
    zone: everyKind.filter(({ node }) => node.zone === leader?.node.zone),
  }[target];
}

function roll(workload: Workload, [old, ...rest]: readonly Instance[], graceMs: number): void {
  if (old === undefined) return;
  if (!workload.live[old.kind].includes(old)) return roll(workload, rest, graceMs);
  workload.add(old.kind);
  workload.after(SURGE_MS, () => {
    workload.delete([old], graceMs);
    roll(workload, rest, graceMs);
  });
}

const FAULTS = {
  scale(workload, { pods, graceMs }) {
    workload.wanted.pods = pods;
    workload.delete(workload.live.pods.slice(pods), graceMs);
    workload.fill("pods");
  },
  recreate(workload, step) {
    workload.delete(targetsOf(workload, step), step.graceMs);
    workload.after(step.durationMs, () => workload.fill(step.kind));
  },
  roll: (workload, { kind, graceMs }) => roll(workload, workload.live[kind], graceMs),
  replaceNode(workload, step) {
    const targets = targetsOf(workload, step);
    workload.lose(targets);
    workload.after(step.durationMs, () => workload.fill(step.kind, ...targets.map(({ kind }) => kind)));
  },
  replaceUnderSameName: (workload, step) => workload.replaceUnderSameName(targetsOf(workload, step), step.durationMs),
  loseWitnessesForGood: (workload, step) => workload.lose(targetsOf(workload, { ...step, kind: "witnesses" })),
  crash(workload, step) {
    for (const target of targetsOf(workload, step)) workload.crash(target, step.durationMs);
  },
  crashApplication(workload, step) {
    for (const target of targetsOf(workload, step)) workload.crashApplication(target, step.durationMs);
  },
  stall(workload, step) {
    for (const target of targetsOf(workload, step)) workload.stall(target, step.durationMs);
  },
  isolate(workload, step) {
    for (const target of targetsOf(workload, step)) workload.isolate(target);
    workload.after(step.durationMs, () => workload.heal());
  },
  partition(workload) {
    workload.cut("pods", "witnesses");
    workload.cut("witnesses", "pods");
  },
  partitionOneWay: (workload, { kind }) => workload.cut(kind, kind === "pods" ? "witnesses" : "pods"),
  heal: (workload) => workload.heal(),
  apiOutage: (workload, { durationMs }) => workload.cutFromApi(durationMs),
  /** The witnesses are left alone while they cannot write the Lease. */
  stallInApiOutage(workload, step) {
    workload.cutFromApi(API_OUTAGE_MS);
    for (const target of targetsOf(workload, { ...step, kind: "pods" })) workload.stall(target, step.durationMs / 2);
  },
  /** The witnesses inherit the group, but can neither release it nor publish their address. */
  recreateWhileWitnessesLackApi(workload, step) {
    const witnesses = workload.live.witnesses.map(({ pod }) => pod);
    workload.cutFromApi(step.durationMs + API_OUTAGE_MS, witnesses);
    workload.delete(workload.live.pods, step.graceMs);
    workload.after(step.durationMs, () => workload.fill("pods"));
  },
} satisfies Record<string, (workload: Workload, step: Step) => void>;
