/** The ways in which the source may be worse than the last release. */
import { LONGEST_DEFAULT_GROUP_LEASE_MS } from "../configuration/scenario.ts";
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
  {
    release: "0.16.0",
    reason: "The survivor of a quorum loss waits for four leases instead of three, and a second event can strike then.",
    allows: ({ shape: { leaseMs }, steps: [first, ...later] }) => {
      if (leaseMs <= 2_500 || !["majority", "node", "zone"].includes(first?.target ?? "")) return {};
      const extraMs = Math.max(0, ...later.map((step) => delayInLastLeaseMs(step, leaseMs)));
      // The job records are lost with the last survivor.
      return {
        leaderlessMs: extraMs,
        locklessMs: extraMs,
        repeatedJobs: Number(extraMs === LONGEST_DEFAULT_GROUP_LEASE_MS),
      };
    },
  },
];

/** What a step can add to a recovery, if it strikes after a pledge of three leases has ended, but not one of four. */
function delayInLastLeaseMs({ fault, atMs, graceMs, durationMs }: Schedule["steps"][number], leaseMs: number): number {
  // A pledge ends up to half a lease early, because it counts from the last heartbeat, and is used before its end.
  const isInLastLease = (timeMs: number): boolean => timeMs >= 2.5 * leaseMs && timeMs <= 4 * leaseMs;
  if (fault === "apiOutage") return isInLastLease(atMs) ? durationMs + leaseMs : 0;

  // If the survivor is killed before it has used its ticket, the other pods wait for the group lease.
  const isDeletion = ["recreate", "roll", "scale"].includes(fault);
  const isLoss = fault === "replaceNode" || fault === "crash";
  const isKilled = (isLoss && isInLastLease(atMs)) || (isDeletion && isInLastLease(atMs + graceMs));
  return isKilled ? LONGEST_DEFAULT_GROUP_LEASE_MS : 0;
}

export function allowanceOf(measure: keyof Cost, schedule: Schedule): number {
  const accepted = ACCEPTED.filter(({ release }) => release === RELEASED_VERSION);
  return Math.max(0, ...accepted.map(({ allows }) => allows(schedule)[measure] ?? 0));
}
