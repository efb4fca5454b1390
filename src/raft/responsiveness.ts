/**
 * Defines when the leader regards a member as responsive, and as caught up. Successors and voters are chosen by these
 * definitions. Irrelevant to safety.
 */
import type { HolderMs, MonotonicMs, Now } from "../base/types.ts";
import { type LeaseTiming, usableLeaseMs } from "../lease/timing.ts";
import type { CoreState, Progress } from "./state.ts";

/** Replies arrive once per heartbeat interval. The rest allows for jitter. */
const PROMPT_HEARTBEATS = 1.5;
/** A member stops responding once a sync has taken three lease durations. The rest is a margin. */
const SLOW_DISK_LEASES = 2;

interface Contact {
  readonly lastContactAt: MonotonicMs | null;
}

/** Whether the member has missed no heartbeat, and so is worth waiting for if it lacks the newest entries. */
export function isPrompt({ lastContactAt }: Contact, timing: LeaseTiming, now: Now): boolean {
  return now.monotonicMs - (lastContactAt ?? -Infinity) < PROMPT_HEARTBEATS * timing.heartbeatIntervalMs;
}

/** Whether the member has been silent for longer than the lease. A member that has yet to reply has not. */
export function isSilent({ lastContactAt }: Contact, leaseMs: number, now: Now): boolean {
  return lastContactAt !== null && now.monotonicMs - lastContactAt > leaseMs;
}

/** Whether a quorum may rely on the member. Like the lease, this counts from the sending of a round, not the reply. */
export function isResponsive(ackedRoundSentAt: HolderMs | null, timing: LeaseTiming, now: Now): boolean {
  return ackedRoundSentAt !== null && now.holderMs - ackedRoundSentAt <= responseTimeoutMs(timing);
}

/** Shorter than the usable lease, which leaves time to demote an unresponsive voter before the lease expires. */
export function responseTimeoutMs({ leaseDurationMs, clockDrift, heartbeatIntervalMs }: LeaseTiming): number {
  return Math.min(3 * heartbeatIntervalMs, usableLeaseMs(leaseDurationMs, clockDrift) - heartbeatIntervalMs);
}

/**
 * Called after each reply that accepts an append. A member that trails a busy log may never have the newest entry, so
 * its progress is measured in rounds of replication (dissertation, 4.2.1).
 */
export function trackLag({ log, timing }: CoreState, progress: Progress, hasAdvanced: boolean, now: Now): void {
  const { match, lag } = progress;
  if (lag !== null && match < lag.index) return;
  const isSlow = lag !== null && now.monotonicMs - lag.at > SLOW_DISK_LEASES * timing.leaseDurationMs;
  if (hasAdvanced) progress.slowSyncAt = isSlow ? now.monotonicMs : null;
  progress.lag =
    match === log.lastIndex ? null : { index: log.lastIndex, at: now.monotonicMs, reachedAsOf: lag?.at ?? null };
}

/** How far the member is behind the leader's log: 0 if it has every entry, and Infinity if it may be stuck. */
export function lagMsOf({ log }: CoreState, { match, lag }: Progress, now: Now): number {
  return match === log.lastIndex ? 0 : now.monotonicMs - (lag?.reachedAsOf ?? -Infinity);
}

/** Whether the member has the whole log, or is behind only because the log keeps growing. */
export function isKeepingUp(lagMs: number, timing: LeaseTiming): boolean {
  return lagMs < timing.leaseDurationMs;
}

/** Whether the member would have the whole log before a resigned leader falls back to another successor. */
export function isCaughtUp(lagMs: number, timing: LeaseTiming): boolean {
  return lagMs <= timing.heartbeatIntervalMs;
}
