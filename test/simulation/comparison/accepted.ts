/** The ways in which the source may be worse than a release. An entry has no effect once a later release is recorded. */
import type { Schedule } from "./versions.ts";
import type { Cost } from "./workload.ts";

interface Difference {
  /** The release that is better in this respect. */
  readonly since: string;
  readonly reason: string;
  /** The additional cost that the schedule may have. */
  readonly allows: (schedule: Schedule) => Partial<Cost>;
}

export const ACCEPTED: readonly Difference[] = [];
