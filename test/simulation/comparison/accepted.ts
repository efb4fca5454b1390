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
      // The schedule does not identify the survivor, so any loss in this time may have killed it before it used its
      // ticket. The other pods then wait for the group lease, and the job records are lost.
      if (later.some((step) => killsInLastLease(step, leaseMs))) {
        const waitMs = LONGEST_DEFAULT_GROUP_LEASE_MS;
        return { leaderlessMs: waitMs, locklessMs: waitMs, repeatedJobs: 1 };
      }

      const outages = later.filter(({ fault, atMs }) => fault === "apiOutage" && isInLastLease(atMs, leaseMs));
      const extraMs = Math.max(0, ...outages.map(({ durationMs }) => durationMs + leaseMs));
      return { leaderlessMs: extraMs, locklessMs: extraMs };
    },
  },
];

/**
 * Whether a pledge of three leases has ended by this time, but not one of four. A pledge ends up to half a lease early,
 * because it counts from the last heartbeat, and is used before its end.
 */
function isInLastLease(timeMs: number, leaseMs: number): boolean {
  return timeMs >= 2.5 * leaseMs && timeMs <= 4 * leaseMs;
}

function killsInLastLease({ fault, atMs, graceMs }: Schedule["steps"][number], leaseMs: number): boolean {
  if (["recreate", "roll", "scale"].includes(fault)) return isInLastLease(atMs + graceMs, leaseMs);
  return (fault === "replaceNode" || fault === "crash") && isInLastLease(atMs, leaseMs);
}

export function allowanceOf(measure: keyof Cost, schedule: Schedule): number {
  const accepted = ACCEPTED.filter(({ release }) => release === RELEASED_VERSION);
  return Math.max(0, ...accepted.map(({ allows }) => allows(schedule)[measure] ?? 0));
}
