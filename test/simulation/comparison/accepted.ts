/** The ways in which the source may be worse than the last release. */
import { RELEASED_VERSION } from "../../support/last-release.ts";
import type { Schedule } from "./versions.ts";
import type { Cost } from "./workload.ts";

interface Difference {
  /** The release that is better in this respect. The entry stops applying once a later one is recorded. */
  readonly release: string;
  readonly reason: string;
  /** The additional cost that the schedule may have. */
  readonly allows: (schedule: Schedule) => Partial<Cost>;
}

const ACCEPTED: readonly Difference[] = [
  {
    release: "0.16.0",
    reason: "The survivor of a pair keeps its locks by replacing the group, whose free locks wait for a grace period.",
    allows: ({ shape, steps }) => {
      const restarts = steps.filter(({ fault }) => fault === "crash").length;
      return shape.pods + shape.witnesses === 2 ? { locklessMs: restarts * shape.leaseMs } : {};
    },
  },
];

export function allowanceOf(measure: keyof Cost, schedule: Schedule): number {
  const accepted = ACCEPTED.filter(({ release }) => release === RELEASED_VERSION);
  return Math.max(0, ...accepted.map(({ allows }) => allows(schedule)[measure] ?? 0));
}
