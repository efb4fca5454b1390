/** What a real Lease keeps of a record's jobs and marks. The encoding needs Node's modules, which browsers lack. */
import {
  decodeJobs,
  decodeJobsCopy,
  encodeJobsCopy,
  encodeRelease,
} from "../../../../src/adapters/group-lease-store/job-records.ts";
import { MAX_LEASE_JOBS_BYTES, MAX_JOBS_COPY_BYTES } from "../../../../src/base/limits.ts";
import type { GroupRecord } from "../../../../src/ports/group-lease.ts";

export function storedRecord(written: GroupRecord): GroupRecord {
  const { jobs, jobsCopy, ...record } = written;
  if (jobs !== undefined) return { ...record, ...decodeJobs(encodeRelease(jobs, MAX_LEASE_JOBS_BYTES).text) };
  return jobsCopy === undefined
    ? written
    : { ...record, ...decodeJobsCopy(encodeJobsCopy(jobsCopy, MAX_JOBS_COPY_BYTES).text) };
}
