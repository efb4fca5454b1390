/**
 * A witness never makes a group worse. A schedule of faults is played once without witnesses and once with them, and
 * each step may cost at most 15 s more without a leader, or longer if an earlier stall has stretched the lease.
 *
 * A step begins once the group has recovered from the previous one, but partitions and missing witnesses persist. The
 * schedules therefore leave out the exceptions in docs/internals/group-lease.md#what-a-witness-can-cost.
 */
import { present } from "../../../src/base/assert.ts";
import { TenureNode } from "../../../src/node/node.ts";
import { Prng } from "../engine/prng.ts";
import { DEFAULT_TIMING } from "../configuration/scenario.ts";
import { CURRENT } from "../black-box/current.ts";
import { check } from "../invariants/violation.ts";
import { begin, GRACE_MS, type Step } from "./steps.ts";
import { type Instance, type Shape, Workload } from "./workload.ts";

const MAX_ADDED_MS = 15_000;
/** The part of that bound that stretches: an election, and then the TTL of a named lock. */
const STRETCHING_LEASES = 3.5;
/** A random sequence that is independent of the seed's world and scenario. */
const SCHEDULE_STREAM = 2 ** 49;
const STEPS = 5;
const SHAPE = {
  leaseMs: DEFAULT_TIMING.leaseDurationMs,
  locksOnly: 0,
  hasLocks: false,
  onDeletion: "lingers",
} as const;
const FAULTS: readonly Step["fault"][] = [
  "scale",
  "recreate",
  "roll",
  "recreateWhileWitnessesLackApi",
  "scale",
  "replaceNode",
  "replaceNode",
  "loseWitnessesForGood",
  "crash",
  "stall",
  "partition",
  "partitionOneWay",
  "heal",
  "stallInApiOutage",
];

export interface WitnessSchedule extends Pick<Shape, "pods" | "witnesses" | "apiLatencyMs"> {
  readonly seed: number;
  readonly steps: readonly Step[];
}

export function drawWitnessSchedule(seed: number): WitnessSchedule {
  const prng = new Prng(seed + SCHEDULE_STREAM);
  // An autoscaled workload has the two witnesses that its largest size needs, but usually runs at its smallest.
  const isAutoscaled = prng.happens(0.4);
  const pods = isAutoscaled ? prng.pick([0, 1, 1]) : prng.pick([1, 1, 2, 3, 4, 6]);
  const steps = Array.from({ length: STEPS }, (): Step => ({
    fault: prng.pick(FAULTS),
    kind: prng.pick(["pods", "pods", "witnesses"]),
    target: prng.pick(["all", "all", "leader", "other"]),
    durationMs: Math.round(prng.pick([prng.between(0, 15_000), prng.logUniform(100, 40_000)])),
    graceMs: prng.pick([GRACE_MS.short, GRACE_MS.ordinary]),
    pods: isAutoscaled ? prng.pick([0, 0, 1, 1, 2, 5]) : prng.pick([0, pods]),
  }));
  const witnesses = isAutoscaled || pods > 2 ? 2 : 1;
  return { seed, pods, witnesses, apiLatencyMs: prng.pick([2, 20, 200]), steps };
}

interface StepResult {
  readonly leaderlessMs: number;
  /** The duration in the Lease when the step began. */
  readonly groupLeaseMs: number;
  /** The longest leader lease, as far as a stall in an earlier step may have stretched it. */
  readonly leaseMs: number;
}

function promiseMsOf({ pod }: Instance): number {
  const node = pod.sidecar?.services.node;
  return node instanceof TenureNode ? (node.replica?.core.promise.largestMs ?? 0) : 0;
}

/** Returns the results of the installation and of each step. */
function play({ seed, steps, ...size }: WitnessSchedule): readonly StepResult[] {
  const workload = new Workload({ ...SHAPE, ...size }, CURRENT, seed);
  const { live, world } = workload;
  const currentLeaseMs = (): number =>
    Math.max(SHAPE.leaseMs, ...[...live.pods, ...live.witnesses].map((instance) => promiseMsOf(instance)));
  let longestLeaseMs = 0;
  const sample = (): void => {
    longestLeaseMs = Math.max(longestLeaseMs, currentLeaseMs());
    world.scheduler.after(SHAPE.leaseMs, sample);
  };
  sample();

  const measure = (action: () => void, earlier: readonly Step[]): StepResult => {
    const groupLeaseMs = world.lease.durationMs;
    const initialLeaseMs = currentLeaseMs();
    longestLeaseMs = initialLeaseMs;
    const { leaderlessMs } = workload.measure(action);
    // The stall of a follower stretches the lease only once that pod leads.
    const hasStalled = earlier.some(({ fault }) => fault === "stall" || fault === "stallInApiOutage");
    return { leaderlessMs, groupLeaseMs, leaseMs: hasStalled ? longestLeaseMs : initialLeaseMs };
  };
  const installation = measure(() => workload.fill("witnesses", "pods"), []);
  return [installation, ...steps.map((step, index) => measure(() => begin(workload, step), steps.slice(0, index)))];
}

/** Throws a `Violation`. Returns the longest time that the witnesses added to a step, apart from a stretch. */
export function compareWitnesses(schedule: WitnessSchedule): number {
  const { steps } = schedule;
  const without = play({ ...schedule, witnesses: 0 });
  const added = play(schedule).map(({ leaderlessMs, groupLeaseMs, leaseMs }, index) => {
    const control = present(without[index], "both runs must have every step");
    // A group that is lost either way waits for its group lease, whose default is longer with three voters.
    const isLost = control.leaderlessMs >= control.groupLeaseMs;
    const longerLeaseMs = isLost ? Math.max(0, groupLeaseMs - control.groupLeaseMs) : 0;
    const stretchMs = STRETCHING_LEASES * (leaseMs - SHAPE.leaseMs);
    const addedMs = leaderlessMs - control.leaderlessMs - longerLeaseMs - stretchMs;
    const times = `${leaderlessMs} ms with witnesses, and ${control.leaderlessMs} ms without`;
    const played = JSON.stringify({ ...schedule, steps: steps.slice(0, index) });
    check(addedMs <= MAX_ADDED_MS, "comparison", () => `the last step has no leader for ${times}: ${played}`);
    return addedMs;
  });
  return Math.max(...added);
}
