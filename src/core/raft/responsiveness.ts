/**
 * Defines when the leader regards a member as responsive, and as caught up. Irrelevant to safety.
 *
 * A member that stops replying passes through four stages. They differ in what a false alarm costs:
 * 1. After one missed heartbeat it is no longer prompt, and another successor is preferred. That costs nothing.
 * 2. After two it is overdue, and loses its recovery ticket, and its seat if it is one of two voters. That costs
 *    writes, but must happen before a client library stops its work.
 * 3. After three it is no longer responsive, and the membership policy plans without it. That costs a seat, so it
 *    happens as late as still lets a demotion save the lease.
 * 4. After the usable lease it is silent, and cannot take over even if no other member can. That fails the handover.
 *
 * No stage shows that a member is alive now, which a change of voters needs (src/node/membership/roll-call.ts).
 */
import type { HolderMs, MemberId, Now } from "../../base/types.ts";
import { type LeaseTiming, usableLeaseMs } from "../lease/timing.ts";
import { hasBacklog } from "./leadership.ts";
import type { CoreState, Leadership, Progress } from "./state.ts";

/** Replies arrive once per heartbeat interval. The rest allows for jitter. */
const PROMPT_HEARTBEATS = 1.5;
/** Slightly below 2, so that the second round detects an overdue member despite timer jitter. */
const OVERDUE_HEARTBEATS = 1.9;
/**
 * The minimum timeouts for a member that may be syncing its disk, as fractions of the usable lease. Without them,
 * frequent heartbeats would cost it its ticket or its seat again and again. They have no effect at the default timing.
 */
const SYNCING_FRACTIONS = { overdue: 0.45, unresponsive: 0.7 };
/**
 * The minimum timeout for the ticket of one of three or more voters, as a fraction of the pledge. A revocation costs
 * two log entries and two writes of the Lease, and leaves a voter that has merely paused without a ticket meanwhile.
 */
const PAUSE_TOLERANCE_FRACTION = 0.2;
/** The timeout after a stall of the leader, in leases. A leader that keeps stalling must still revoke in time. */
const BACKLOG_TIMEOUT_LEASES = 2;
/** A member stops responding once a sync has taken three lease durations. The rest is a margin. */
const SLOW_DISK_LEASES = 2;

/** Whether the member has missed no heartbeat, and so is worth waiting for if it lacks the newest entries. */
export function isPrompt({ lastContactAt }: Progress, timing: LeaseTiming, now: Now): boolean {
  return now.monotonicMs - (lastContactAt ?? -Infinity) < PROMPT_HEARTBEATS * timing.heartbeatIntervalMs;
}

/** Whether the member has not replied for the usable lease. A member that has yet to reply is not silent. */
export function isSilent({ electionTimeoutMs }: CoreState, { lastContactAt }: Progress, now: Now): boolean {
  return lastContactAt !== null && now.monotonicMs - lastContactAt > electionTimeoutMs;
}

/** Whether a quorum may rely on the member. Like the lease, this counts from the sending of a round, not the reply. */
export function isResponsive(ackedRoundSentAt: HolderMs | null, timing: LeaseTiming, now: Now): boolean {
  return ackedRoundSentAt !== null && now.holderMs - ackedRoundSentAt <= responseTimeoutMs(timing);
}

/** Shorter than the usable lease, which leaves time to demote an unresponsive voter before the lease expires. */
export function responseTimeoutMs(timing: LeaseTiming, isSyncing = false): number {
  const { leaseDurationMs, clockDrift, heartbeatIntervalMs } = timing;
  const usableMs = usableLeaseMs(leaseDurationMs, clockDrift);
  const syncMs = isSyncing ? SYNCING_FRACTIONS.unresponsive * usableMs : 0;
  return Math.min(Math.max(3 * heartbeatIntervalMs, syncMs), usableMs - heartbeatIntervalMs);
}

export function overdueTimeoutMs(timing: LeaseTiming, isSyncing = false): number {
  const syncMs = isSyncing ? SYNCING_FRACTIONS.overdue * usableLeaseMs(timing.leaseDurationMs, timing.clockDrift) : 0;
  return Math.max(OVERDUE_HEARTBEATS * timing.heartbeatIntervalMs, syncMs);
}

/** One heartbeat interval, stretched like the member's durable promise (L9), so a stalling voter keeps its ticket. */
export function toleratedDelayMs({ timing }: CoreState, { lease }: Leadership, id: MemberId): number {
  return timing.heartbeatIntervalMs * lease.durableStretch(id);
}

/** Whether the owner of a ticket, which pledges `pledgeMs` beyond its promise, should lose the ticket (R4). */
export function isOverdue(state: CoreState, leadership: Leadership, id: MemberId, pledgeMs: number, now: Now): boolean {
  const { self, timing, log } = state;
  const { lease, electedAt, progress } = leadership;
  const { match = 0, lastContactAt = null } = progress.get(id) ?? {};
  // The first reply after a sync acknowledges a round from before the sync, so `ackedAt` lags until the next reply.
  const hasJustReplied = lastContactAt !== null && now.monotonicMs - lastContactAt < timing.heartbeatIntervalMs;
  const isSyncing = match < log.configurationIndex || hasJustReplied;
  const missedMs = lease.durableStretch(id) * overdueTimeoutMs(timing, isSyncing);
  // If the owner has never replied to this leader, the failover has already used up part of its pledge.
  const pauseMs = lastContactAt === null ? 0 : PAUSE_TOLERANCE_FRACTION * pledgeMs;
  const backlogMs = hasBacklog(state, now) ? BACKLOG_TIMEOUT_LEASES * timing.leaseDurationMs : 0;
  const ackedAt = lease.ackedAt(id) ?? electedAt.holderMs;
  return id !== self.id && now.holderMs - ackedAt >= Math.max(missedMs, pauseMs, backlogMs);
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
