/** The events that the leader reports for a change of a job's record. */
import { awaitsAttempt } from "../job-records/attempts.ts";
import { isMissInDoubt } from "../job-records/doubt.ts";
import { occurrenceOfRun } from "../job-records/history.ts";
import type { JobOperation } from "../job-records/operation.ts";
import { isForgotten, type JobRecord } from "../job-records/table.ts";
import { updateIn } from "../job-records/updates.ts";
import { isAhead } from "../job-records/wrong-clocks.ts";
import type { JobBatch, JobEvent } from "./effect.ts";

/** A failed attempt becomes final if a run of another occurrence takes its place in the record (J15). */
export function supersededEnd(before: JobRecord | undefined, after: JobRecord): JobEvent | null {
  if (before === undefined || !awaitsAttempt(before) || after.dueAt === before.dueAt || isForgotten(after)) return null;
  const { name, dueAt, pod, state, durationMs = null } = before;
  return { kind: "jobEnded", name, dueAt, pod, outcome: state === "failed" ? state : "interrupted", durationMs };
}

export function eventOf(operation: JobOperation, record: JobRecord, batch: JobBatch): JobEvent | null {
  const { name } = record;
  const { pod, groupMs } = batch;
  if (operation.kind === "forget") return { kind: "jobForgotten", name, pod };

  const missed = updateIn(operation)?.missed;
  if (missed !== undefined && missed === record.missed) {
    const { firstAt: dueAt, lastAt: lastDueAt } = missed;
    const doubt = isMissInDoubt(record) && { mayHaveRun: true as const };
    return { kind: "jobMissed", name, pod, dueAt, ...(lastDueAt > dueAt && { lastDueAt }), ...doubt };
  }

  if (operation.kind === "finish") {
    const { run, outcome, durationMs } = operation;
    const isLast = record.run === run;
    const dueAt = isLast ? record.dueAt : (occurrenceOfRun(record, run)?.dueAt ?? null);
    const left = isLast && awaitsAttempt(record) && { attemptsLeft: record.attemptsLeft ?? 0 };
    return { kind: "jobEnded", name, dueAt, pod: isLast ? record.pod : pod, outcome, durationMs, ...left };
  }

  if (operation.kind !== "claim" || !isAhead(operation, groupMs)) return null;
  return { kind: "jobAhead", name, pod, aheadMs: Math.max(operation.startedAt, operation.dueAt ?? 0) - groupMs };
}
