/** The attempts of an occurrence (J15). Only a job's last run has a count, so a record needs a single number. */
import { occurrenceAt } from "./history.ts";
import type { JobClaim } from "./operation.ts";
import type { JobRecord } from "./table.ts";

/** How many attempts may still follow the run that the record lists for this occurrence. */
export function attemptsLeftOf(record: JobRecord, dueAt: number | null): number {
  const { attemptsLeft = 0 } = record;
  if (attemptsLeft === 0) return 0;
  const listed = occurrenceAt(record, dueAt);
  return listed?.run !== record.run || listed.state === "succeeded" || listed.state === "unknown" ? 0 : attemptsLeft;
}

/** Whether the last run has failed or was interrupted, and another attempt may still complete its occurrence. */
export function awaitsAttempt(record: JobRecord): boolean {
  return (record.state === "failed" || record.state === "interrupted") && attemptsLeftOf(record, record.dueAt) > 0;
}

/** A claim names its place in the count, so a caller cannot follow a failure that it has not seen and paused for. */
export function isNextAttempt(record: JobRecord, { dueAt, attemptsLeft }: JobClaim): boolean {
  return awaitsAttempt(record) && attemptsLeftOf(record, dueAt) - 1 === attemptsLeft;
}

/**
 * Of two records whose last runs are different attempts of one occurrence, returns the one that has succeeded, or else
 * the later one. The count decides that, because the start times come from different clocks. Otherwise returns null.
 */
export function prevailingAttempt(one: JobRecord, other: JobRecord): JobRecord | null {
  if (one.dueAt !== other.dueAt || one.run === other.run) return null;
  if (one.attemptsLeft === undefined && other.attemptsLeft === undefined) return null;
  if ((one.state === "succeeded") !== (other.state === "succeeded")) return one.state === "succeeded" ? one : other;
  const lead = (one.attemptsLeft ?? 0) - (other.attemptsLeft ?? 0) || other.startedAt - one.startedAt;
  return lead > 0 ? other : one;
}
