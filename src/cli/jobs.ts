/** The table of scheduled jobs, for the CLI and the status page: when and where each job last started. */
import type { JobListResponse, JobListing } from "../ports/application.ts";
import { formatElapsed, printable, renderTable } from "./format.ts";

const JOB_HEADERS = ["JOB", "LAST START", "POD", "DUE", "KEPT FOR"];

/** Returns the header, followed by one row for each of the first `limit` jobs. */
export function jobRows({ now, jobs }: JobListResponse, limit = Infinity): readonly (readonly string[])[] {
  const rows = jobs.slice(0, limit).map((job) => rowOf(job, now));
  const more = jobs.length - rows.length;
  return [JOB_HEADERS, ...rows, ...(more > 0 ? [[`and ${more} more`, "", "", "", ""]] : [])];
}

export function renderJobs(response: JobListResponse): string {
  if (response.jobs.length === 0) return "no jobs are recorded";
  return renderTable(jobRows(response).map((row) => row.map(printable))).join("\n");
}

function rowOf({ name, pod, startedAt, dueAt, keepUntil }: JobListing, now: number): readonly string[] {
  return [
    name,
    `${formatTime(startedAt)} (${formatElapsed(Math.max(0, now - startedAt))} ago)`,
    pod,
    dueAt === null ? "-" : formatTime(dueAt),
    keepUntil === null || keepUntil <= now ? "-" : formatElapsed(keepUntil - now),
  ];
}

/** Formats a time in UTC, to the second. A scheduler may have sent one that is outside the range of `Date`. */
function formatTime(unixMs: number): string {
  const date = new Date(unixMs);
  return Number.isNaN(date.getTime()) ? "invalid" : date.toISOString().replace(/\.\d+Z$/u, "Z");
}
