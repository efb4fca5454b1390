/** How soon the callers of a schedule ask again, which bounds both a pod's load and the delay of a command (J21). */
import type { MonotonicMs } from "../../../base/types.ts";
import { MAX_WAIT_MS, SHORT_WAIT_MS } from "./plan.ts";

const MIN_POLL_MS = 250;
/** Limits the requests of all schedules that are waiting for runs in progress to 200 per second. */
const POLL_MS_PER_SCHEDULE = 5;
const MIN_TURN_MS = 2_500;
/** A waiting caller learns of an operator's command by asking. Up to 100 schedules cost 100 requests a minute. */
const TURN_MS_PER_SCHEDULE = 600;

/** What a pod remembers of the requests for one schedule. */
export interface Pace {
  readonly askedAt: MonotonicMs;
  /** The wait of the caller that has asked last. */
  readonly waitMs: number;
  /** The first request, or the last one without a Raft leader. */
  readonly unsettledAt: MonotonicMs;
  /** The latest time at which one of the callers will ask again. */
  readonly lastTurnAt: number;
}

interface PaceFacts {
  readonly askedAt: MonotonicMs;
  readonly plannedMs: number;
  /** The number of schedules that the pod follows. */
  readonly schedules: number;
  readonly hasLeader: boolean;
  readonly isNewCaller: boolean;
}

/** The wait while another attempt may become necessary at any moment. */
export function pollMsFor(schedules: number): number {
  return Math.min(Math.max(MIN_POLL_MS, POLL_MS_PER_SCHEDULE * schedules), MAX_WAIT_MS);
}

/** Shortens the planned wait, so that the pod's callers notice a change of the record in time. */
export function paceAfter(previous: Pace | undefined, facts: PaceFacts): Pace {
  const { askedAt, plannedMs, schedules, hasLeader, isNewCaller } = facts;

  // The records may be about to arrive, so the waits grow from one second.
  const unsettledAt = hasLeader ? (previous?.unsettledAt ?? askedAt) : askedAt;
  const settlingMs = Math.max(SHORT_WAIT_MS, askedAt - unsettledAt);

  // The callers take turns. A new one starts the queue again, because it may have replaced the others.
  const queuedMs = isNewCaller ? 0 : Math.max(0, (previous?.lastTurnAt ?? 0) - askedAt);
  const untilTurnMs = queuedMs + Math.max(MIN_TURN_MS, TURN_MS_PER_SCHEDULE * schedules);

  const waitMs = Math.ceil(Math.min(plannedMs, settlingMs, untilTurnMs));
  return { askedAt, waitMs, unsettledAt, lastTurnAt: askedAt + Math.max(queuedMs, waitMs) };
}
