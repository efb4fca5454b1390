/** The ways in which the source may be worse than a release. An entry applies only if that release is the baseline. */
import { namedLockTtlMs } from "../../../src/core/lease/timing.ts";
import type { Schedule } from "./versions.ts";
import type { Cost } from "./workload.ts";

interface Difference {
  /** The release that is better in this respect. */
  readonly since: string;
  readonly reason: string;
  /** The additional cost that the schedule may have. */
  readonly allows: (schedule: Schedule) => Partial<Cost>;
}

export const ACCEPTED: readonly Difference[] = [
  {
    since: "0.10.0",
    reason: "Witnesses release a deserted group, and the next group grants named locks only after its grace period.",
    allows: ({ shape }) => (shape.witnesses > 0 ? { locklessMs: namedLockTtlMs(shape.leaseMs) } : {}),
  },
];
