/** The copy of the job records that every write of the Lease carries, for the next group (J19). */
import { inDoubt } from "../../core/job-records/doubt.ts";
import { mergeRecords } from "../../core/job-records/merge.ts";
import { hasActiveSchedule } from "../../core/job-records/next-due.ts";
import { isRunning, type JobRecord, JobTable } from "../../core/job-records/table.ts";
import type { Effects } from "../../core/raft/effect.ts";
import type { GroupRecord } from "../../ports/group-lease.ts";

/** Every renewal carries the copy, and a group can have thousands of such records. */
const MAX_OTHER_RUNS = 16;

/**
 * Besides the schedules, the retry of a Kubernetes Job must find the runs that were lost with its node.
 *
 * @param isJobPod a retry would repeat this pod's whole command, so the copy has as many runs as fit
 */
export function withJobsCopy(
  record: GroupRecord,
  jobs: readonly JobRecord[],
  wallMs: number,
  isJobPod: boolean,
): GroupRecord {
  const others = jobs.filter((job) => isOtherRun(job, wallMs));
  const latest = isJobPod ? others : others.filter(({ state }) => isRunning(state)).slice(-MAX_OTHER_RUNS);

  const copied = [...jobs.filter((job) => hasActiveSchedule(job, wallMs)), ...latest];
  return copied.length === 0 ? record : { ...record, jobsCopy: { writtenAt: wallMs, jobs: copied } };
}

/** Whether the batch commits the start or the end of another scheduler's run. */
export function changesOtherRun(batch: readonly Effects[], wallMs: () => number): boolean {
  return batch.some(({ apply }) =>
    apply.some((entry) => entry.kind === "noop" && entry.job !== undefined && isOtherRun(entry.job.record, wallMs())),
  );
}

/** Only a due time tells a retry from the next run. */
function isOtherRun(job: JobRecord, wallMs: number): boolean {
  return job.dueAt !== null && !hasActiveSchedule(job, wallMs);
}

/** Returns the first records of a group whose predecessor has expired, or was released by an operator. */
export function recoveredJobs(lost: GroupRecord | null, carried: readonly JobRecord[], wallMs: number): JobRecord[] {
  const untilMs = doubtEnd(lost, wallMs);
  const records = merged(new JobTable(carried), lost?.jobsCopy?.jobs ?? [], wallMs);
  return records.map((record) => (hasActiveSchedule(record, wallMs) ? inDoubt(record, untilMs) : record));
}

/**
 * The owner of a ticket has the claim of every last attempt that has started (J18), so nothing is in doubt. It can
 * still lack a new schedule or a pause. The other copies would only shorten its histories.
 */
export function jobsWithTicket(
  lost: GroupRecord | null,
  carried: readonly JobRecord[],
  wallMs: number,
): readonly JobRecord[] {
  const table = new JobTable(carried);
  const isNews = ({ name, pause }: JobRecord): boolean => {
    const own = table.get(name);
    return own === undefined || (pause?.changedAt ?? 0) > (own.pause?.changedAt ?? 0);
  };
  return merged(table, lost?.jobsCopy?.jobs.filter(isNews) ?? [], wallMs);
}

function merged(table: JobTable, copies: readonly JobRecord[], wallMs: number): readonly JobRecord[] {
  for (const copy of copies) table.apply({ record: mergeRecords(table.get(copy.name), copy, wallMs) });
  return table.records;
}

/**
 * The lost group could start no run after its Lease had expired (G4). The Lease may come from a backup, however, and
 * its time from a wrong clock. The doubt therefore lasts at least until this pod began to watch the Lease.
 */
function doubtEnd(lost: GroupRecord | null, wallMs: number): number {
  if (lost?.jobsCopy === undefined || lost.isReleased) return wallMs;
  return Math.min(Math.max(lost.jobsCopy.writtenAt + lost.durationMs, wallMs - lost.durationMs), wallMs);
}
