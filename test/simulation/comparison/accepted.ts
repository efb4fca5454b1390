/** The ways in which the source may be worse than a release. An entry applies only if that release is the baseline. */
import { namedLockTtlMs } from "../../../src/core/lease/timing.ts";
import { LONGEST_DEFAULT_GROUP_LEASE_MS } from "../configuration/scenario.ts";
import type { Step } from "./steps.ts";
import type { Schedule } from "./versions.ts";
import type { Cost } from "./workload.ts";

interface Difference {
  /** The release that is better in this respect. */
  readonly since: string;
  readonly reason: string;
  /** The additional cost that the schedule may have. */
  readonly allows: (schedule: Schedule) => Partial<Cost>;
}

const LOST_GROUP = {
  leaderlessMs: LONGEST_DEFAULT_GROUP_LEASE_MS,
  locklessMs: LONGEST_DEFAULT_GROUP_LEASE_MS,
  repeatedJobs: 1,
};

/** The steps after the first one that can leave the group without a pod that may lead. */
function stepsAfterDesertion({ shape, steps }: Schedule): readonly Step[] {
  let left = shape.pods;
  for (const [index, { fault, kind, target, pods }] of steps.entries()) {
    const removesPods = kind === "pods" && (fault === "recreate" || fault === "replaceNode");
    if (fault === "scale") left = pods;
    else if (removesPods) left = target === "leader" || target === "other" ? left - 1 : 0;
    if (left === 0) return steps.slice(index + 1);
  }
  return [];
}

const ACCEPTED: readonly Difference[] = [
  {
    since: "0.10.0",
    reason: "Witnesses release a deserted group, and the next group grants named locks only after its grace period.",
    allows: ({ shape }) => (shape.witnesses > 0 ? { locklessMs: namedLockTtlMs(shape.leaseMs) } : {}),
  },
  {
    since: "0.11.0",
    reason: "Witnesses wait 2.5 leases instead of 3 s before a release. If their node dies meanwhile, there is none.",
    allows: (schedule) => {
      const losesWitness = ({ fault, kind }: Step): boolean => fault === "replaceNode" && kind === "witnesses";
      return stepsAfterDesertion(schedule).some(losesWitness) ? LOST_GROUP : {};
    },
  },
];

export function allowanceOf(measure: keyof Cost, schedule: Schedule, baseline: string): number {
  const accepted = ACCEPTED.filter(({ since }) => since === baseline);
  return Math.max(0, ...accepted.map(({ allows }) => allows(schedule)[measure] ?? 0));
}
