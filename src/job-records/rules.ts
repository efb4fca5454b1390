/**
 * The operations on a job's record, and the rules by which the Raft leader decides them (docs/internals/jobs.md).
 *
 * Every operation is idempotent, because a member repeats it when the leader changes before it has responded.
 */
import { unreachable } from "../base/assert.ts";
import { MAX_JOB_CLOCK_ERROR_MS, MAX_JOB_KEEP_MS, MAX_JOB_OCCURRENCES } from "../base/limits.ts";
import type { JobRecord, Occurrence } from "./table.ts";

/** A request to start a run. Its times are from the clock of the scheduler that sent it. */
export interface JobClaim {
  readonly kind: "claim";
  readonly name: string;
  readonly run: number;
  readonly calledAt: number;
  readonly startedAt: number;
  readonly keepMs: number;
  readonly dueAt: number | null;
}

export type JobOperation =
  | JobClaim
  /** Replaces the keep time of a run. A `keepUntil` of 0 also withdraws the run's claim on its occurrence. */
  | { readonly kind: "amend"; readonly name: string; readonly run: number; readonly keepUntil: number }
  /** Records the keep time of a released lock. */
  | { readonly kind: "keep"; readonly name: string; readonly keepMs: number }
  /** Merges a record that the member has brought from an earlier group. */
  | { readonly kind: "restore"; readonly record: JobRecord };

export type JobResult =
  | { readonly kind: "recorded" }
  /** `pod` started the job's last run. */
  | { readonly kind: "duplicate"; readonly pod: string }
  | { readonly kind: "full" };

type History = Pick<JobRecord, "occurrences" | "floor">;

const NO_HISTORY: History = { occurrences: [], floor: null };

export function jobNameOf(operation: JobOperation): string {
  return operation.kind === "restore" ? operation.record.name : operation.name;
}

/** Whether another run has started the claim's occurrence (J2). */
export function hasOccurrenceStarted(record: JobRecord, claim: JobClaim): boolean {
  if (claim.dueAt === null) return false;
  const { occurrences, floor } = credibleHistory(record, claim);
  const started = occurrences.find(([dueAt]) => dueAt === claim.dueAt);
  if (started !== undefined) return started[1] !== claim.run;
  return floor !== null && claim.dueAt <= floor;
}

/** Whether the record's keep time is running at this wall-clock time (J3, J6). */
export function isKeptAt(record: JobRecord, wallMs: number): boolean {
  return wallMs < record.keepUntil && isCredible(record, wallMs);
}

export function isDuplicate(record: JobRecord, claim: JobClaim): boolean {
  if (hasOccurrenceStarted(record, claim)) return true;
  if (isRepeated(record, claim) || (claim.dueAt !== null && record.dueAt !== null)) return false;
  const { calledAt } = claim;
  return isKeptAt(record, calledAt) || (calledAt < (record.earlierKeepUntil ?? 0) && isCredible(record, calledAt));
}

/** Whether the record prevents the operation. The keep time of a lock never replaces one that ends later. */
export function isRefused(record: JobRecord, operation: JobOperation, wallMs: number): boolean {
  if (operation.kind === "keep") return isKeptAt(record, wallMs + operation.keepMs);
  return operation.kind === "claim" && isDuplicate(record, operation);
}

/** Whether the record may be evicted from a full table (J7). */
export function hasExpired(record: JobRecord, wallMs: number): boolean {
  const occurrencesEnd = record.occurrences.length > 0 ? record.startedAt + MAX_JOB_KEEP_MS : 0;
  return wallMs >= Math.max(record.keepUntil, occurrencesEnd);
}

export function unexpired(records: readonly JobRecord[], wallMs: number): readonly JobRecord[] {
  return records.filter((record) => !hasExpired(record, wallMs));
}

/**
 * Returns the job's record after the operation, which is `current` itself if nothing changes. The operation must not
 * have been refused.
 *
 * @param wallMs the leader's wall clock
 */
export function recordAfter(
  current: JobRecord | undefined,
  operation: JobOperation,
  pod: string,
  wallMs: number,
): JobRecord | undefined {
  switch (operation.kind) {
    case "claim":
      return afterClaim(current, operation, pod);
    case "amend":
      return current && afterAmendment(current, operation.run, operation.keepUntil);
    case "keep": {
      const { name, keepMs } = operation;
      const { occurrences, floor } = current ?? NO_HISTORY;
      return { name, run: null, pod, startedAt: wallMs, keepUntil: wallMs + keepMs, dueAt: null, occurrences, floor };
    }
    case "restore":
      return mergeRecords(current, operation.record);
    default:
      return unreachable(operation);
  }
}

/** Combines two records of one job from different groups (J5). Returns `current` itself if `other` adds nothing. */
export function mergeRecords(current: JobRecord | undefined, other: JobRecord): JobRecord {
  if (current === undefined) return other;
  const floors = [current.floor, other.floor].filter((floor) => floor !== null);
  const floor = floors.length === 0 ? null : Math.max(...floors);
  const known = new Set(current.occurrences.map(([dueAt]) => dueAt));
  const missing = other.occurrences.filter(([dueAt]) => !known.has(dueAt) && dueAt > (floor ?? -1));
  const newer = other.startedAt > current.startedAt ? other : current;
  if (newer === current && missing.length === 0 && floor === current.floor) return current;
  return { ...newer, ...withOccurrences({ occurrences: current.occurrences, floor }, missing) };
}

function afterClaim(current: JobRecord | undefined, claim: JobClaim, pod: string): JobRecord {
  if (current !== undefined && isRepeated(current, claim)) return current;
  const { name, run, calledAt, startedAt, keepMs, dueAt } = claim;
  const history = current === undefined ? NO_HISTORY : credibleHistory(current, claim);
  const keepUntil = keepMs === 0 ? 0 : calledAt + keepMs;
  const added: readonly Occurrence[] = dueAt === null ? [] : [[dueAt, run]];
  const earlier = current === undefined ? 0 : lastKeepEndBy(current, calledAt);
  const record = { name, run, pod, startedAt, keepUntil, dueAt, ...withOccurrences(history, added) };
  return earlier === 0 ? record : { ...record, earlierKeepUntil: earlier };
}

/** The latest keep time in the record that has ended by this wall-clock time, or 0 if there is none. */
function lastKeepEndBy({ keepUntil, earlierKeepUntil = 0 }: JobRecord, wallMs: number): number {
  return Math.max(0, ...[keepUntil, earlierKeepUntil].filter((end) => end <= wallMs));
}

function afterAmendment(current: JobRecord, run: number, keepUntil: number): JobRecord {
  const occurrences = current.occurrences.filter((occurrence) => keepUntil > 0 || occurrence[1] !== run);
  // A later run has its own keep time.
  const amended = { ...current, occurrences, ...(current.run === run && { keepUntil }) };
  const isUnchanged = amended.keepUntil === current.keepUntil && occurrences.length === current.occurrences.length;
  return isUnchanged ? current : amended;
}

/** Whether the record already contains this claim. A claim that has been withdrawn must be recorded again. */
export function isRepeated(record: JobRecord, { run, dueAt }: JobClaim): boolean {
  if (dueAt === null) return record.run === run && record.keepUntil > 0;
  return record.occurrences.some((occurrence) => occurrence[0] === dueAt && occurrence[1] === run);
}

/** Drops the oldest occurrences beyond the limit, and raises the floor so that they still count as started. */
function withOccurrences({ occurrences, floor }: History, added: readonly Occurrence[]): History {
  const all = [...occurrences, ...added].toSorted(([a], [b]) => a - b);
  const dropped = all.at(-MAX_JOB_OCCURRENCES - 1)?.[0];
  return {
    occurrences: all.slice(-MAX_JOB_OCCURRENCES),
    floor: dropped === undefined ? floor : Math.max(floor ?? 0, dropped),
  };
}

/** One pod whose clock is far ahead must not block a job until the other clocks have caught up (J6). */
function isCredible({ startedAt }: JobRecord, wallMs: number): boolean {
  return startedAt <= wallMs + MAX_JOB_CLOCK_ERROR_MS;
}

/** The same rule for occurrences. */
function credibleHistory({ occurrences, floor }: History, { calledAt, dueAt }: JobClaim): History {
  const horizon = Math.max(calledAt, dueAt ?? 0) + MAX_JOB_CLOCK_ERROR_MS;
  return {
    occurrences: occurrences.filter(([at]) => at <= horizon),
    floor: floor !== null && floor <= horizon ? floor : null,
  };
}
