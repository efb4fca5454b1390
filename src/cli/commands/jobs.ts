/** The commands `jobs` and `jobs forget`. */
import { TenureError } from "../../base/errors.ts";
import type { Environment } from "../../config/environment.ts";
import type { JobListResponse } from "../../features/jobs/api.ts";
import { RUN_IN_MEMBER } from "../../node/leader-wait.ts";
import { callSidecar } from "../client.ts";
import { formatJson, printable } from "../format.ts";
import { forgetWarning, renderJobs } from "../jobs.ts";
import { EXIT, print, usageError } from "../output.ts";

export async function showJobs(env: Environment, prefix: string, asJson: boolean): Promise<number> {
  const all = await listJobs(env);
  const isSelected = ({ name }: { readonly name: string }): boolean => name.startsWith(prefix);
  const schedules = all.schedules && { schedules: all.schedules.filter(isSelected) };
  const response = { ...all, jobs: all.jobs.filter(isSelected), ...schedules };
  if (prefix === "forget" && response.jobs.length === 0) return usageError("jobs forget requires the name of a job");
  return print(asJson ? formatJson(response) : renderJobs(response, prefix));
}

export async function forgetJob(
  env: Environment,
  name: string,
  confirm: string | undefined,
  asJson: boolean,
): Promise<number> {
  if (confirm === name) {
    const response = await callSidecar(env, "/jobs/forget", { name });
    return print(asJson ? formatJson(response) : printable(`forgot the job ${name}`));
  }
  if (confirm !== undefined) return usageError("--confirm must repeat the name of the job");

  const all = await listJobs(env);
  const jobs = all.jobs.filter((job) => job.name === name);
  if (jobs.length === 0) throw new TenureError("job_not_found", `no job is named ${JSON.stringify(name)}`);
  console.error(`${renderJobs({ ...all, jobs, schedules: [] })}\n\n${forgetWarning(name)}`);
  return EXIT.usage;
}

/** A pod that waits outside has no records, which must not pass for a group without jobs. */
async function listJobs(env: Environment): Promise<JobListResponse> {
  const response = await callSidecar(env, "/jobs");
  if (response.jobs.length === 0 && (await callSidecar(env, "/cluster")).waitingOutside === true)
    throw new TenureError("pod_unavailable", RUN_IN_MEMBER);
  return response;
}
