/** The durations that govern recovery tickets in a group of three or more voters (R2, R5). */
import { MAX_LEASE_DURATION_MS } from "../../base/limits.ts";
import { capacityLimits, type NodeOptions } from "../options.ts";

export interface RecoveryTiming {
  /** How long a voter pledges (W), or null if three or more voters do not use tickets. */
  readonly pledgeMs: number | null;
  /** How often the Raft leader writes the Lease in order to detect an outage. */
  readonly probeIntervalMs: number;
  /** A request that takes longer than this indicates an outage. */
  readonly slowRequestMs: number;
}

/** A pledge must outlast a failover and the revocation that follows it. */
const MIN_PLEDGE_LEASES = 3;

/** An outage is detected within 70% of a pledge, which leaves time for the waiver before the usable part ends. */
export function recoveryTimingOf(options: Pick<NodeOptions, "fastRecovery" | "limits" | "timing">): RecoveryTiming {
  const { minPledgeMs } = capacityLimits(options);
  const pledgeMs = Math.max(minPledgeMs, MIN_PLEDGE_LEASES * options.timing.leaseDurationMs);
  return {
    pledgeMs: options.fastRecovery ? Math.min(pledgeMs, MAX_LEASE_DURATION_MS) : null,
    probeIntervalMs: options.fastRecovery ? pledgeMs / 2 : Infinity,
    slowRequestMs: pledgeMs / 5,
  };
}
