/**
 * A Prometheus that scrapes the shipped job metrics of every pod, and an operator who follows up on TenureJobFailed. A
 * metric has no due time, so an alert counts for the occurrences that the log or `tenure jobs NAME` then names.
 */
import type { MetricFactory } from "../../../src/adapters/ops/metric-factory.ts";
import { jobMetrics } from "../../../src/features/jobs/metrics.ts";
import type { NodeEvent } from "../../../src/ports/observer.ts";
import { EPOCH_2025_MS } from "../../../src/ports/wall-clock.ts";
import { WALL_EPOCH_MS } from "../engine/clocks.ts";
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
  /** The sum of the counters whose increase raises the alert. */
  #alertCount = 0;

  constructor(sidecar: NodeProcess) {
    this.#sidecar = sidecar;
    const gauge = (name: string) => ({
      reset: () => this.#gauges.delete(name),
      set: (labels: Labels | number, value = 0) =>
        this.#gauges.set(name, typeof labels === "number" ? [[{}, labels]] : [...this.series(name), [labels, value]]),
    });
    const counter = (name: string) => ({
      inc: ({ outcome }: Labels = {}, amount = 1) => {
        const isFailure = name === "tenure_job_runs_total" && (outcome === "failed" || outcome === "interrupted");
        if (isFailure || name === "tenure_job_missed_runs_total") this.#alertCount += amount;
      },
    });
    const factory = { gauge, counter } as unknown as MetricFactory;
    this.#metrics = jobMetrics(() => featuresOf(this.#sidecar.node).jobs.sample())(factory);
  }

  /** Returns whether the event has increased a counter of the alert. */
  observe(event: NodeEvent): boolean {
    const before = this.#alertCount;
    this.#metrics.observe?.(event);
    return this.#alertCount > before;
  }

  scrape(): void {
    this.#gauges.clear();
    // The job metrics take their own sample.
    this.#metrics.update(undefined as never);
  }

  series(name: string): readonly (readonly [Labels, number])[] {
    return this.#gauges.get(name) ?? [];
  }
}

/** A log line about occurrences that have not succeeded. It needs a later scrape to reach anybody. */
interface Report {
  readonly job: ScheduleChecks;
  readonly sidecar: NodeProcess;
  readonly span: readonly [firstAt: number, lastAt: number];
  readonly isMiss: boolean;
  readonly isCounted: boolean;
  readonly loggedAt: number;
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
      this.#excuseLostCounters();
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
    const isCounted = this.#targetOf(sidecar).observe(event);
    if (isMiss) job.onMissLogged(sidecar, span, "mayHaveRun" in event);
    else if (event.outcome === "interrupted") job.onInterruptionLogged(event.dueAt);

    const loggedAt = EPOCH_2025_MS + WALL_EPOCH_MS + this.#env.scheduler.nowMs;
    if (isMiss || isCounted) this.#unseen.push({ job, sidecar, span, isMiss, isCounted, loggedAt });
  }

  #scrape(sidecar: NodeProcess): void {
    const target = this.#targetOf(sidecar);
    target.scrape();
    const lastMissAt = 1_000 * (target.series("tenure_job_last_miss_timestamp_seconds")[0]?.[1] ?? 0);
    const failing = new Set(target.series("tenure_job_failed").map(([{ name }]) => name));

    for (const job of this.#jobs) {
      const { statuses = [], history = [] } = featuresOf(sidecar.node).jobs.list(job.name);
      if (statuses.length > 0) job.onListed(sidecar);
      for (const { dueAt, lastDueAt = dueAt, outcome } of history) {
        const isFailure = outcome === "failed" || outcome === "interrupted";
        if (outcome === "succeeded") job.onSuccessListed(sidecar, dueAt);
        else if (outcome === "missed" ? lastMissAt > 0 : isFailure && failing.has(job.name))
          job.onAlert([dueAt, lastDueAt]);
      }
    }

    // The record lists only the latest miss, and the log has those before it.
    this.#unseen = this.#unseen.filter(({ job, span, isMiss, isCounted, loggedAt, sidecar: source }) => {
      const isSeen = (isCounted && source === sidecar) || failing.has(job.name) || (isMiss && lastMissAt > loggedAt);
      if (isSeen) job.onAlert(span);
      return !isSeen;
    });
  }

  /**
   * The named alert ends with the next success, so a failure that no scrape has seen by then is left to a counter. That
   * counter is lost if its process ends before the next scrape.
   */
  #excuseLostCounters(): void {
    this.#unseen = this.#unseen.filter(({ job, span, isMiss, sidecar }) => {
      const isLost = !isMiss && sidecar.ended && job.hasSucceededAfter(span[1]);
      if (isLost) job.onAlert(span);
      return !isLost;
    });
  }

  #targetOf(sidecar: NodeProcess): Target {
    const target = this.#targets.get(sidecar) ?? new Target(sidecar);
    this.#targets.set(sidecar, target);
    return target;
  }
}
