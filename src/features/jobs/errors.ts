/** The errors that several parts of the jobs share, or that end a call instead of skipping it. */
import { TenureError } from "../../base/errors.ts";
import { MAX_JOB_OCCURRENCES, MAX_JOB_RECORDS } from "../../base/limits.ts";
import type { JobClaim } from "../../core/job-records/operation.ts";

export function tableIsFull(name: string): TenureError {
  const problem = `cannot record the job ${JSON.stringify(name)}: the group has reached its limit on job records`;
  return new TenureError("too_many_jobs", `${problem}; use fewer job names or shorter keep times`);
}

export function occurrenceIsTooOld({ name, dueAt }: JobClaim): TenureError {
  const due = new Date(dueAt ?? 0).toISOString();
  const problem = `cannot determine whether the job ${JSON.stringify(name)} has run for ${due}`;
  const cause = `a group was lost since then, or it is older than the ${MAX_JOB_OCCURRENCES} occurrences in the record`;
  const remedy = "to run it anyway, use `tenure jobs run --force` for a schedule, or call the job without a due time";
  return new TenureError("job_unrecorded", `${problem}: ${cause}; ${remedy}`);
}

export function occurrenceIsTooLate({ name, dueAt }: JobClaim): TenureError {
  const subject = `the run of ${JSON.stringify(name)} for ${new Date(dueAt ?? 0).toISOString()}`;
  const problem = "could not start within the maximum delay, or before the next one was due";
  return new TenureError("job_too_late", `${subject} ${problem}; to run it anyway, use \`tenure jobs run\``);
}

export function jobIsPaused(name: string): TenureError {
  return new TenureError("job_paused", `the job ${JSON.stringify(name)} is paused; see \`tenure jobs resume\``);
}

export function tooManySchedules(name: string): TenureError {
  const problem = `cannot follow the schedule ${JSON.stringify(name)}: the limit is ${MAX_JOB_RECORDS} jobs`;
  return new TenureError("too_many_jobs", `${problem}; use fewer job names, or let one job serve several tenants`);
}

export function scheduleInJob(): TenureError {
  const problem = "this pod belongs to a Kubernetes Job, which a schedule would keep from ever completing";
  const remedy = "follow the schedule in a Deployment or StatefulSet, or let a CronJob call the job with --try";
  return new TenureError("schedule_invalid", `${problem}; ${remedy}`);
}

export function outsideError(): TenureError {
  const problem = "this pod waits outside its group, which has reached TENURE_MAX_MEMBERS";
  const remedy = "use them in a workload without that setting (the chart's maxMembers)";
  return new TenureError("group_full", `${problem}, so it cannot use named locks or jobs; ${remedy}`);
}
