/** Applies job records to plain lock requests: those of the HTTP API, and those in a session that name no job (J3). */
import { MAX_RETAINED_KEEP_MS } from "../../base/limits.ts";
import type { LocalHold } from "../../lock-protocol/effect.ts";
import type { Clock } from "../../ports/clock.ts";
import { isKeptAt } from "../../raft/job-rules.ts";
import type { PodState } from "../pod-state.ts";
import { unixMs } from "./wall-clock.ts";

/**
 * Releases a lock that must stay unavailable for `keepMs`. The pod retains the lock until the group has recorded the
 * keep time. The pod retains the lock for the whole keep time if that is at most MAX_RETAINED_KEEP_MS, if the group
 * cannot record it, or if a member would ignore the record.
 */
export function releaseWithKeep({ lockRequests, jobs }: PodState, clock: Clock, hold: LocalHold, keepMs: number): void {
  lockRequests.release(hold, keepMs);
  if (keepMs <= 0) return;
  const { name, token } = hold;
  const startedAt = clock.monotonic();
  jobs.submit(
    () => ({ kind: "keep", name, keepMs: Math.max(0, Math.ceil(keepMs - (clock.monotonic() - startedAt))) }),
    ({ kind, isMixed }) => {
      if (kind !== "recorded" || isMixed || keepMs <= MAX_RETAINED_KEEP_MS) return;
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
