/**
 * A clock that all processes on a machine share, so that their timestamps are comparable. `process.hrtime` reads
 * CLOCK_MONOTONIC, whereas `performance.now` starts at zero in each process.
 */

/** The current time in milliseconds, with microsecond resolution. */
export function machineMs(): number {
  return Number(process.hrtime.bigint() / 1_000n) / 1_000;
}

/** Converts the lock API's `deadlineMonotonicNs` to the scale of `machineMs`. */
export function machineMsOf(monotonicNs: string | null): number | null {
  return monotonicNs === null ? null : Number(BigInt(monotonicNs) / 1_000n) / 1_000;
}
