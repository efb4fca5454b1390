/**
 * The rules for a call in an unpromoted pod (docs/internals/jobs.md#unpromoted-pods). Such a call makes
 * no claim, but waits in case no promoted pod calls the same run.
 *
 * Schedulers with a fixed delay or rate fire at a different time in each pod. A wait for the other pods would then
 * block a healthy canary's scheduler, so a call waits only if they are expected now, or if none of them is promoted.
 */
import { denialOf, isRepeated } from "../../../core/job-records/claim.ts";
import type { JobClaim } from "../../../core/job-records/operation.ts";
import { isRunning, type JobRecord } from "../../../core/job-records/table.ts";
import type { JobSkip } from "../api.ts";
import type { CallFacts } from "./state.ts";

/** The libraries give up on a call after 30 s. */
const MAX_UNPROMOTED_WAIT_MS = 25_000;
/** A caller with a count repeats its request, and can be dismissed in between. */
const COUNTED_WAIT_MS = 1_000;
/** Calls of one schedule that are this close count as simultaneous. */
const TOGETHER_MS = 5_000;
const MINUTE_MS = 60_000;
/** Outlasts the wait of tenure-run, and a late call in a promoted pod. */
export const MISSED_AFTER_MS = 120_000;

/** Whether the record shows that another call has started this run. */
export function hasStartedElsewhere(record: JobRecord | undefined, jobClaim: JobClaim, wallMs: number): boolean {
  if (record === undefined || isRepeated(record, jobClaim)) return false;
  const { attemptsLeft: _, retryFailed: __, ...firstClaim } = jobClaim;
  const denial = denialOf(record, firstClaim, wallMs);
  if (jobClaim.dueAt !== null) return denial !== null && denial.cause !== "tooOld";

  // Without a due time, only its start distinguishes this run from cron's next one.
  const delayMs = record.startedAt - jobClaim.calledAt;
  return delayMs < MINUTE_MS - TOGETHER_MS && (denial !== null || delayMs > -TOGETHER_MS);
}

export function mayKeepWaiting(facts: CallFacts): boolean {
  const { jobClaim, replica, wallMs, waitedMs, pod } = facts;
  if (hasStartedElsewhere(replica.latest, jobClaim, wallMs)) return false;
  if (jobClaim.attemptsLeft !== undefined) return waitedMs < COUNTED_WAIT_MS;
  return waitedMs < MAX_UNPROMOTED_WAIT_MS && (!pod.seesPromotedPod || isExpectedNow(facts));
}

export function skipOfUnpromoted(facts: CallFacts): JobSkip {
  const { jobClaim, replica, pod } = facts;
  const isSuperseded = (replica.latest?.dueAt ?? 0) > (jobClaim.dueAt ?? 0);
  const callsAgain = jobClaim.attemptsLeft !== undefined && !isSuperseded;

  if (!callsAgain && !pod.seesPromotedPod && missedInMs(facts) !== null)
    return { routine: false, message: "no pod with the label tenure/promoted=true was there to run it" };
  const message = "this pod leaves jobs to the pods with the label tenure/promoted=true";
  return { routine: true, message, ...(callsAgain && { awaitsPromotion: true }) };
}

/** How long after the end of this call its run counts as missed, unless it has started. Null if it never does. */
export function missedInMs(facts: CallFacts): number | null {
  const { jobClaim, replica, wallMs, waitedMs, pod } = facts;
  const { calledAt, dueAt, periodMs = 0 } = jobClaim;
  const { committed } = replica;
  if (!hasLastRun(committed) || hasStartedElsewhere(committed, jobClaim, wallMs)) return null;
  // A promoted pod also skips a run while the previous one is in progress, which has its own alert.
  if (isRunning(committed.state) && committed.run !== jobClaim.run) return null;

  const leftMs = MISSED_AFTER_MS - waitedMs;
  if (isExpectedNow(facts)) return leftMs;
  if (dueAt === null) return pod.seesPromotedPod ? null : leftMs;
  return leftMs + Math.max(0, dueAt + periodMs - calledAt);
}

/** Whether the job's last run suggests that the promoted pods call it at the same time as this one. */
function isExpectedNow({ jobClaim, replica: { committed } }: CallFacts): boolean {
  if (!hasLastRun(committed)) return false;
  const { calledAt, dueAt, periodMs = Infinity } = jobClaim;
  if (dueAt === null) return [calledAt, committed.startedAt].every((time) => time % MINUTE_MS < TOGETHER_MS);

  const delayMs = calledAt - dueAt;
  const lastDelayMs = committed.startedAt - (committed.dueAt ?? 0);
  const isTogether = Math.abs(delayMs - lastDelayMs) < Math.min(TOGETHER_MS, periodMs / 10);
  // Only a due time that is derived from a period leaves each pod the choice of when to call.
  return isTogether || (periodMs === Infinity && delayMs < MINUTE_MS);
}

function hasLastRun(record: JobRecord | undefined): record is JobRecord {
  return record !== undefined && record.run !== null;
}
