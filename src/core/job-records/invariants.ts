/**
 * Asserts the invariants of docs/internals/jobs.md#invariants on each record that the leader makes.
 *
 * The schema accepts records that no operation makes, and those must not stop a sidecar. The assertions therefore apply
 * only if every input is well-formed.
 */
import { assert } from "../../base/assert.ts";
import { MAX_JOB_OCCURRENCES } from "../../base/limits.ts";
import { occurrenceAt } from "./history.ts";
import { isBusy } from "./last-run.ts";
import type { JobClaim, JobOperation } from "./operation.ts";
import { stateOf } from "./outcome.ts";
import { isPaused } from "./steering.ts";
import { hasFinalOutcome, isRunning, type JobRecord } from "./table.ts";
import { updateIn } from "./updates.ts";

export function isWellFormed({ run, dueAt, attemptsLeft, occurrences, missed }: JobRecord): boolean {
  const isAscending = occurrences.every((each, at) => each.dueAt > (occurrences[at - 1]?.dueAt ?? -1));
  return (
    isAscending &&
    occurrences.length <= MAX_JOB_OCCURRENCES &&
    (dueAt === null || run !== null) &&
    (attemptsLeft === undefined || dueAt !== null) &&
    (missed === undefined || missed.firstAt <= missed.lastAt)
  );
}

export function assertInvariants(before: JobRecord | undefined, operation: JobOperation, after: JobRecord): void {
  if (before !== undefined && !isWellFormed(before)) return;
  if (operation.kind === "restore" && !isWellFormed(operation.record)) return;
  assert(isWellFormed(after), "an operation leaves a record well-formed");
  if (before === undefined) return;

  if (operation.kind === "claim") assertClaim(before, operation, after);
  if (operation.kind === "finish" || operation.kind === "amend") assertEnd(before, operation.run, after);
  if (updateIn(operation) !== null) assertUpdate(before, after);
}

function assertClaim(before: JobRecord, { run, dueAt }: JobClaim, after: JobRecord): void {
  assert(dueAt === null || occurrenceAt(after, dueAt)?.run === run, "an accepted claim has its occurrence");
  assert(!isPaused(before) || isRunning(stateOf(before, run)), "no run of a paused job starts");
  assert(after.run === before.run || (after.request?.until ?? 0) === 0, "every start closes the request");
}

function assertEnd(before: JobRecord, run: number, after: JobRecord): void {
  const state = stateOf(before, run);
  assert(after.run === before.run, "the end of a run starts none");
  assert(!hasFinalOutcome(state) || stateOf(after, run) === state, "a success or a failure is final");
}

function assertUpdate(before: JobRecord, after: JobRecord): void {
  const { request, missed } = after;
  assert(after.run === before.run, "an update starts no run");

  if (request !== undefined && request !== before.request) {
    assert(!isBusy(before) && !isPaused(before), "only an idle job that is not paused takes a request");
    assert(request.afterRun === before.run, "a request follows the last run");
  }

  if (missed !== undefined && missed !== before.missed) {
    const hasStarted = (occurrenceAt(before, missed.firstAt) ?? occurrenceAt(before, missed.lastAt)) !== undefined;
    assert(!hasStarted, "a miss neither begins nor ends with an occurrence that has started");
  }
}
