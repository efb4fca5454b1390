/** The spans of named locks, in ms, all made from the settings of the lease. */
import { type LeaseTiming, namedLockTtlMs, usableLeaseMs } from "../lease/timing.ts";

export interface LockTiming {
  /** D. */
  readonly leaseDurationMs: number;
  /** H. */
  readonly heartbeatMs: number;
  /** S: how long a leader waits for an answer to end. */
  readonly spanMs: number;
  /** What the receiver of an answer may use of S. */
  readonly usableMs: number;
}

export function lockTimingOf({ leaseDurationMs, clockDrift, heartbeatIntervalMs }: LeaseTiming): LockTiming {
  const spanMs = namedLockTtlMs(leaseDurationMs);
  return { leaseDurationMs, heartbeatMs: heartbeatIntervalMs, spanMs, usableMs: usableLeaseMs(spanMs, clockDrift) };
}
