/**
 * A Prometheus that scrapes the shipped job metrics of every pod, and an operator who follows up on TenureJobFailed. A
 * metric has no due time, so an alert counts for the occurrences that the log or `tenure jobs NAME` then names.
 */
import type { JobListResponse } from "../../../src/features/jobs/api.ts";
import type { Calendar } from "../../../src/features/jobs/schedule/plan.ts";
import { describes } from "../../../src/features/jobs/schedule/definition.ts";
import type { NodeEvent } from "../../../src/ports/observer.ts";
import type { Environment } from "../engine/environment.ts";
import { featuresOf } from "../engine/features.ts";
import type { NodeProcess } from "../engine/node-process.ts";
import type { ScheduleChecks } from "../invariants/schedule-checks.ts";
import { JobGauges } from "./job-gauges.ts";

/** `tenure jobs NAME`. Like its route, this evaluates the schedule that the record describes. */
export function listIn({ node }: NodeProcess, name: string, calendars: readonly Calendar[]): JobListResponse {
  const { jobs } = featuresOf(node);
  const [record] = jobs.described(name);
  const recorded = calendars.filter((calendar) => record?.definition && describes(record.definition, calendar));
  return jobs.list(name, new Map(recorded.map((calendar) => [name, calendar])));
}

/** A log line about occurrences that have not succeeded. It needs a later scrape to reach anybody. */
interface Report {
  readonly job: ScheduleChecks;
  readonly span: readonly [firstAt: number, lastAt: number];
}

export class JobScraper {
  readonly #env: Environment;
  readonly #jobs: readonly ScheduleChecks[];
  readonly #gauges = new JobGauges();
  #unseen: Report[] = [];
  #isStopped = false;

  constructor(env: Environment, jobs: readonly ScheduleChecks[]) {
    this.#env = env;
    this.#jobs = jobs;
  }

  start(intervalMs: number): void {
    this.#env.scheduler.after(intervalMs, () => {
      if (this.#isStopped) return;
      for (const { sidecar, paused } of this.#env.machines) if (sidecar !== null && !paused) this.#scrape(sidecar);
      this.start(intervalMs);
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  onNodeEvent(sidecar: NodeProcess, event: NodeEvent): void {
    if (event.kind !== "jobMissed" && event.kind !== "jobEnded") return;
    const job = this.#jobs.find(({ name }) => name === event.name);
    if (job === undefined || event.dueAt === null) return;

    const isMiss = event.kind === "jobMissed";
    const span = [event.dueAt, (isMiss ? event.lastDueAt : undefined) ?? event.dueAt] as const;
    this.#gauges.observe(sidecar, event);
    if (isMiss) job.onMissLogged(sidecar, span, "mayHaveRun" in event);
    else if (event.outcome === "interrupted") job.onInterruptionLogged(event.dueAt);

    const isFinal = !isMiss && event.attemptsLeft === undefined;
    if (isMiss || (isFinal && (event.outcome === "failed" || event.outcome === "interrupted")))
      this.#unseen.push({ job, span });
  }

  #scrape(sidecar: NodeProcess): void {
    const failing = new Set(this.#gauges.alertsOf(sidecar).map(({ name }) => name));

    for (const job of this.#jobs) {
      const { statuses = [], schedules = [], history = [] } = listIn(sidecar, job.name, job.variants);
      if (statuses.length > 0) job.onListed(sidecar, schedules[0]?.cron);
      for (const { dueAt, lastDueAt = dueAt, outcome } of history) {
        const isFailure = outcome === "failed" || outcome === "interrupted" || outcome === "missed";
        if (outcome === "succeeded") job.onSuccessListed(sidecar, dueAt);
        else if (isFailure && failing.has(job.name)) job.onAlert([dueAt, lastDueAt]);
      }
    }

    // The record lists only the latest miss, and the log has those before it.
    for (const { job, span } of this.#unseen) if (failing.has(job.name)) job.onAlert(span);
    this.#unseen = this.#unseen.filter(({ job }) => !failing.has(job.name));
  }
}
