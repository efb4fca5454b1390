/** What a real Lease keeps of a record's jobs and marks. The encoding needs Node's modules, which browsers lack. */
import {
  decodeJobs,
  decodeMarks,
  encodeMarks,
  encodeRelease,
} from "../../../../src/adapters/group-lease-store/job-records.ts";
import { MAX_LEASE_JOBS_BYTES, MAX_MARKS_BYTES } from "../../../../src/base/limits.ts";
import type { GroupRecord } from "../../../../src/ports/group-lease.ts";

export function storedRecord(written: GroupRecord): GroupRecord {
  const { jobs, marks, ...record } = written;
  if (jobs !== undefined) return { ...record, ...decodeJobs(encodeRelease(jobs, MAX_LEASE_JOBS_BYTES).text) };
  return marks === undefined ? written : { ...record, ...decodeMarks(encodeMarks(marks, MAX_MARKS_BYTES).text) };
}
