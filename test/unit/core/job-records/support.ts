/** Builds job records by applying operations as the Raft leader does. */
import { present } from "../../../../src/base/assert.ts";
import { denialOf } from "../../../../src/core/job-records/claim.ts";
import type { JobClaim, JobOperation } from "../../../../src/core/job-records/operation.ts";
import { recordAfter } from "../../../../src/core/job-records/rules.ts";
import type { JobRecord, RunOutcome } from "../../../../src/core/job-records/table.ts";

export const T = Date.UTC(2026, 0, 1);
export const HOUR_MS = 3_600_000;
export const DAY_MS = 24 * HOUR_MS;
export const CLOCKS = { wallMs: T, groupMs: T };

export function claim(run: number, fields: Partial<JobClaim> = {}): JobClaim {
  const calledAt = fields.calledAt ?? T;
  const times = { calledAt, startedAt: calledAt, keepMs: 0, dueAt: null };
  return { kind: "claim", name: "report", run, ...times, ...fields };
}

export function amend(run: number, keepUntil: number): JobOperation {
  return { kind: "amend", name: "report", run, keepUntil };
}

export function finish(run: number, outcome: RunOutcome, durationMs: number | null = 7): JobOperation {
  return { kind: "finish", name: "report", run, outcome, durationMs };
}

export function recordOf(...operations: readonly JobOperation[]): JobRecord {
  let record: JobRecord | undefined;
  for (const operation of operations) record = recordAfter(record, operation, "app-0", CLOCKS);
  return present(record, "the operations must create a record");
}

export function isDuplicate(record: JobRecord, next: JobClaim): boolean {
  return denialOf(record, next, T) !== null;
}
