/** The job records as `/jobs` and the metrics show them. */
import { isForgotten } from "../../core/job-records/rules.ts";
import type { JobRecord } from "../../core/job-records/table.ts";
import type { JobListing, ListedOutcome } from "./api.ts";

export function listJobs(records: readonly JobRecord[]): readonly JobListing[] {
  return records
    .filter((record) => !isForgotten(record))
    .map(listingOf)
    .toSorted((a, b) => b.startedAt - a.startedAt);
}

function listingOf(record: JobRecord): JobListing {
  const { name, pod, startedAt, dueAt, keepUntil, durationMs = null } = record;
  return { name, pod, startedAt, dueAt, keepUntil: keepUntil || null, outcome: outcomeOf(record), durationMs };
}

export function countJobs(records: readonly JobRecord[]): Readonly<Record<ListedOutcome, number>> {
  const counts = { running: 0, succeeded: 0, failed: 0, interrupted: 0, unknown: 0 };
  for (const record of records) {
    const outcome = outcomeOf(record);
    if (outcome !== null) counts[outcome] += 1;
  }
  return counts;
}

function outcomeOf({ run, state = "unknown" }: JobRecord): ListedOutcome | null {
  if (run === null) return null;
  return state === "retrying" ? "running" : state;
}
