/**
 * Encodes the job records that a released group leaves to its successor (J5). Both stores are small, so the encoding
 * keeps as many records as fit.
 */
import * as v from "valibot";
import type { GroupRecord } from "../../ports/group-lease.ts";
import { historyOf, trimmed, withHistory } from "../../core/job-records/history.ts";
import { type JobRecord, withoutDetails } from "../../core/job-records/table.ts";
import { jobRecord } from "../schemas/state.ts";

/**
 * Returns undefined if there are no records. The records at the end of the list have priority. Outcomes and other
 * details use only the space that is left, because a lost record can repeat a run.
 *
 * @param maxBytes the limit on the result when it is itself encoded as a JSON string.
 */
export function encodeJobs({ jobs = [] }: Pick<GroupRecord, "jobs">, maxBytes: number): string | undefined {
  const fitting: JobRecord[] = [];
  let bytes = 4;
  for (const job of jobs.toReversed()) {
    const record = withHistory(job, trimmed(historyOf(job), 1));
    const size = sizeOf(withoutDetails(record));
    if (bytes + size > maxBytes) break;
    bytes += size;
    fitting.push(record);
  }
  const encoded = fitting.map((record) => {
    bytes += sizeOf(record) - sizeOf(withoutDetails(record));
    return bytes > maxBytes ? withoutDetails(record) : record;
  });
  return encoded.length === 0 ? undefined : JSON.stringify(encoded.toReversed());
}

/** Ignores damaged text, because losing job records is better than being unable to form a group. */
export function decodeJobs(text: string | undefined): Pick<GroupRecord, "jobs"> {
  const { success, output } = v.safeParse(v.pipe(v.string(), v.parseJson(), v.array(jobRecord)), text);
  return success ? { jobs: output } : {};
}

/** The two quotation marks around the inner string leave room for a comma. */
function sizeOf(record: JobRecord): number {
  return Buffer.byteLength(JSON.stringify(JSON.stringify(record)));
}
