/**
 * How a keep time is enforced (J3). The job record is the primary mechanism: it denies claims
 * (src/job-records) and tries (`jobKeepOf`), and delays grants (`JobDriver.keepOf`).
 * Where a record is not enough, the pod also retains the lock.
 * `needsRetention` alone decides that, for jobs and for plain locks.
 */
import { MAX_RETAINED_KEEP_MS } from "../../base/limits.ts";
import type { LocalHold } from "../../lock-protocol/effect.ts";
import type { Clock } from "../../ports/clock.ts";
import { isKeptAt } from "../../job-records/rules.ts";
import type { PodState } from "../pod-state.ts";
import { unixMs } from "../jobs/wall-clock.ts";

export interface RecordedKeep {
  readonly keepMs: number;
  /** Whether the run named an occurrence, which identifies a duplicate without comparing clocks. */
  readonly hasOccurrence: boolean;
  /** Whether the group has a member that ignores records (J9). */
  readonly isMixed: boolean;
}

/**
 * Whether the pod must retain a released lock until its keep time has elapsed on the monotonic clock, although the
 * group has recorded that keep time. Records compare wall clocks, and an offset would cancel much of a short keep time.
 */
export function needsRetention({ keepMs, hasOccurrence, isMixed }: RecordedKeep): boolean {
  return isMixed || (!hasOccurrence && keepMs <= MAX_RETAINED_KEEP_MS);
}

/**
 * Releases a plain lock that must stay unavailable for `keepMs`. The pod retains the lock at least until the group has
 * recorded the keep time.
 */
export function releaseWithKeep({ lockRequests, jobs }: PodState, clock: Clock, hold: LocalHold, keepMs: number): void {
  lockRequests.release(hold, keepMs);
  if (keepMs <= 0) return;
  const { name, token } = hold;
  const startedAt = clock.monotonic();
  jobs.submit(
    () => ({ kind: "keep", name, keepMs: Math.max(0, Math.ceil(keepMs - (clock.monotonic() - startedAt))) }),
    ({ kind, isMixed }) => {
      if (kind !== "recorded" || needsRetention({ keepMs, hasOccurrence: false, isMixed })) return;
      lockRequests.driver?.step({ kind: "endKeep", name, token });
    },
  );
}

/** Returns the reason to deny a try for this lock, if a job of the same name is within its keep time. */
export function jobKeepOf(
  { jobs }: PodState,
  podName: string,
  clock: Clock,
  name: string,
): { readonly holder: string; readonly reason: "kept" | "follower" } | null {
  const record = jobs.driver?.latest(name);
  // The Raft leader enforces the keep time of a released lock itself.
  if (record === undefined || record.run === null || !isKeptAt(record, unixMs(clock))) return null;
  return { holder: record.pod, reason: record.pod === podName ? "kept" : "follower" };
}
