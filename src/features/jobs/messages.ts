/** The schemas of the messages in src/ports/snapshot-parts.ts. */
import * as v from "valibot";
import { MAX_JOB_KEEP_MS, MAX_JOB_OPERATIONS, MAX_LOCK_KEEP_MS, MAX_SNAPSHOT_PART_RECORDS } from "../../base/limits.ts";
import type {
  JobReply,
  JobRequest,
  SnapshotMessage,
  SnapshotPart,
  SnapshotPartAck,
} from "../../ports/snapshot-parts.ts";
import { DENIAL_CAUSES, type JobOperation, type JobResult } from "../../job-records/operation.ts";
import { RUN_OUTCOMES, RUN_STATES } from "../../job-records/table.ts";
import { count, jobName, jobRecord, jobTime, list, liveTerm, nameSchema, type Schema } from "../../schemas/state.ts";

const integer = v.custom<number>((value) => Number.isSafeInteger(value), "must be an integer");
const wholeMsUpTo = (maxMs: number): Schema<number> => v.pipe(count, v.maxValue(maxMs));

const operation: Schema<JobOperation> = v.variant("kind", [
  v.object({
    kind: v.literal("claim"),
    name: jobName,
    run: count,
    calledAt: jobTime,
    startedAt: jobTime,
    keepMs: wholeMsUpTo(MAX_JOB_KEEP_MS),
    dueAt: v.nullable(jobTime),
    periodMs: v.exactOptional(count),
    retryFailed: v.exactOptional(v.literal(true)),
    reportsEnd: v.exactOptional(v.literal(true)),
  }),
  v.object({
    kind: v.literal("finish"),
    name: jobName,
    run: count,
    outcome: v.picklist(RUN_OUTCOMES),
    durationMs: v.nullable(count),
  }),
  v.object({
    kind: v.literal("forget"),
    name: jobName,
    last: v.exactOptional(v.object({ run: v.nullable(count), startedAt: jobTime })),
  }),
  v.object({ kind: v.literal("amend"), name: jobName, run: count, keepUntil: jobTime }),
  v.object({ kind: v.literal("keep"), name: jobName, keepMs: wholeMsUpTo(MAX_LOCK_KEEP_MS) }),
  v.object({ kind: v.literal("restore"), record: jobRecord }),
]);

const denial = v.object({ cause: v.picklist(DENIAL_CAUSES), state: v.picklist(RUN_STATES) });

const result: Schema<JobResult> = v.variant("kind", [
  v.object({ kind: v.literal("recorded") }),
  v.object({ kind: v.literal("duplicate"), pod: nameSchema, denial: v.exactOptional(denial) }),
  v.object({ kind: v.literal("full") }),
]);

export const jobRequest: Schema<JobRequest> = v.object({
  kind: v.literal("jobRequest"),
  term: liveTerm,
  round: count,
  bootId: integer,
  seq: count,
  wallMs: v.exactOptional(integer),
  operations: list(operation, 1, MAX_JOB_OPERATIONS),
});

export const jobReply: Schema<JobReply> = v.object({
  kind: v.literal("jobReply"),
  bootId: integer,
  seq: count,
  results: list(result, 1, MAX_JOB_OPERATIONS),
  isMixed: v.boolean(),
});

export function snapshotPartOf(message: Schema<SnapshotMessage>): Schema<SnapshotPart> {
  return v.object({
    kind: v.literal("snapshotPart"),
    transfer: integer,
    offset: count,
    jobs: list(jobRecord, 1, MAX_SNAPSHOT_PART_RECORDS),
    message: v.exactOptional(message),
  });
}

export const snapshotPartAck: Schema<SnapshotPartAck> = v.object({
  kind: v.literal("snapshotPartAck"),
  transfer: integer,
  offset: count,
});
