/**
 * Encodes the job records that a released group leaves to its successor (J5). Both stores are small, so the encoding
 * keeps as many records as fit.
 */
import * as v from "valibot";
import type { GroupRecord } from "../ports/group-lease.ts";
import type { JobRecord } from "../job-records/table.ts";
import { jobRecord } from "../schemas/state.ts";

/**
 * Returns undefined if there are no records. The records at the end of the list have priority.
 *
 * @param maxBytes the limit on the result when it is itself encoded as a JSON string.
 */
export function encodeJobs({ jobs = [] }: Pick<GroupRecord, "jobs">, maxBytes: number): string | undefined {
  const encoded: string[] = [];
  let bytes = 4;
  for (const record of jobs.toReversed()) {
    const text = JSON.stringify(withLastOccurrence(record));
    bytes += Buffer.byteLength(JSON.stringify(text));
    if (bytes > maxBytes) break;
    encoded.push(text);
  }
  return encoded.length === 0 ? undefined : `[${encoded.toReversed().join(",")}]`;
}

/** Ignores damaged text, because losing job records is better than being unable to form a group. */
export function decodeJobs(text: string | undefined): Pick<GroupRecord, "jobs"> {
  const { success, output } = v.safeParse(v.pipe(v.string(), v.parseJson(), v.array(jobRecord)), text);
  return success ? { jobs: output } : {};
}

/** Saves space by raising the floor over the earlier occurrences. */
function withLastOccurrence(record: JobRecord): JobRecord {
  const { occurrences, floor } = record;
  return { ...record, occurrences: occurrences.slice(-1), floor: occurrences.at(-2)?.[0] ?? floor };
}
