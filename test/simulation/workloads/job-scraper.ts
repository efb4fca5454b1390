/**
 * A Prometheus that scrapes the shipped job metrics of every pod, and an operator who follows up on TenureJobFailed. A
 * metric has no due time, so an alert counts for the occurrences that the log or `tenure jobs NAME` then names.
 */
import type { MetricFactory } from "../../../src/adapters/ops/metric-factory.ts";
import { jobMetrics } from "../../../src/features/jobs/metrics.ts";
import type { NodeEvent } from "../../../src/ports/observer.ts";
import type { Environment } from "../engine/environment.ts";
import { featuresOf } from "../engine/features.ts";
import type { NodeProcess } from "../engine/node-process.ts";
import type { ScheduleChecks } from "../invariants/schedule-checks.ts";

type Labels = Readonly<Record<string, string>>;

/** The metrics of one sidecar process. It stands in for prom-client, whose registry can only be read asynchronously. */
class Target {
  readonly #sidecar: NodeProcess;
  readonly #metrics: ReturnType<ReturnType<typeof jobMetrics>>;
  readonly #gauges = new Map<string, (readonly [Labels, number])[]>();

  constructor(sidecar: NodeProcess) {
    this.#sidecar = sidecar;
    const gauge = (name: string) => ({
      reset: () => this.#gauges.delete(name),
      set: (labels: Labels | number, value = 0) =>
        this.#gauges.set(name, typeof labels === "number" ? [[{}, labels]] : [...this.#series(name), [labels, value]]),
    });
    const factory = { gauge, counter: () => ({ inc: () => {} }) } as unknown as MetricFactory;
    this.#metrics = jobMetrics(() => featuresOf(this.#sidecar.node).jobs.sample())(factory);
  }

  observe(event: NodeEvent): void {
    this.#metrics.observe?.(event);
  }

  /** Returns the names for which the rule fires. */
  scrape(): ReadonlySet<string | undefined> {
    this.#gauges.clear();
    // The job metrics take their own sample.
    this.#metrics.update(undefined as never);
    const series = ["tenure_job_failed", "tenure_job_recent_failure_timestamp_seconds"].flatMap((name) =>
      this.#series(name),
    );
    return new Set(series.filter(([, value]) => value > 0).map(([{ name }]) => name));
  }

  #series(name: string): readonly (readonly [Labels, number])[] {
    return this.#gauges.get(name) ?? [];
  }
}

/** A log line about occurrences that have not succeeded. It needs a later scrape to reach anybody. */
interface Report {
  readonly job: ScheduleChecks;
  readonly span: readonly [firstAt: number, lastAt: number];
}

export class JobScraper {
  readonly #env: Environment;
  readonly #jobs: readonly ScheduleChecks[];
  readonly #targets = new WeakMap<NodeProcess, Target>();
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
    this.#targetOf(sidecar).observe(event);
    if (isMiss) job.onMissLogged(sidecar, span, "mayHaveRun" in event);
    else if (event.outcome === "interrupted") job.onInterruptionLogged(event.dueAt);

    const isFinal = !isMiss && event.attemptsLeft === undefined;
    if (isMiss || (isFinal && (event.outcome === "failed" || event.outcome === "interrupted")))
      this.#unseen.push({ job, span });
  }

  #scrape(sidecar: NodeProcess): void {
    const failing = this.#targetOf(sidecar).scrape();

    for (const job of this.#jobs) {
      const { statuses = [], history = [] } = featuresOf(sidecar.node).jobs.list(job.name);
      if (statuses.length > 0) job.onListed(sidecar);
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

  #targetOf(sidecar: NodeProcess): Target {
    const target = this.#targets.get(sidecar) ?? new Target(sidecar);
    this.#targets.set(sidecar, target);
    return target;
  }
}
