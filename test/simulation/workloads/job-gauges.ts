/** The shipped job metrics of every sidecar. It stands in for prom-client, which can only be read asynchronously. */
import type { MetricFactory } from "../../../src/adapters/ops/metric-factory.ts";
import type { CalendarLookup } from "../../../src/features/jobs/attention.ts";
import { jobMetrics } from "../../../src/features/jobs/metrics.ts";
import type { NodeEvent } from "../../../src/ports/observer.ts";
import { unixMs } from "../../../src/ports/wall-clock.ts";
import { featuresOf } from "../engine/features.ts";
import type { NodeProcess } from "../engine/node-process.ts";

/** TenureJobFailed fires for each series of these gauges that is above 0. */
export const ALERT_GAUGES = ["tenure_job_failed", "tenure_job_recent_failure_timestamp_seconds"];

type Labels = Readonly<Record<string, string>>;

interface Target {
  readonly metrics: ReturnType<ReturnType<typeof jobMetrics>>;
  /** By gauge, the labels of its series that are above 0. */
  readonly series: Map<string, readonly Labels[]>;
}

export class JobGauges {
  readonly #targets = new WeakMap<NodeProcess, Target>();
  readonly #calendarIn: CalendarLookup | undefined;

  /** @param calendarIn without it, the records' next due times decide alone whether a job is overdue */
  constructor(calendarIn?: CalendarLookup) {
    this.#calendarIn = calendarIn;
  }

  observe(sidecar: NodeProcess, event: NodeEvent): void {
    this.#targetOf(sidecar).metrics.observe?.(event);
  }

  /** Scrapes the sidecar, and returns the labels for which TenureJobFailed fires. */
  alertsOf(sidecar: NodeProcess): readonly Labels[] {
    const { metrics, series } = this.#targetOf(sidecar);
    // The job metrics take their own sample.
    metrics.update(undefined as never);
    return ALERT_GAUGES.flatMap((name) => series.get(name) ?? []);
  }

  #targetOf(sidecar: NodeProcess): Target {
    const target = this.#targets.get(sidecar) ?? createTarget(sidecar, this.#calendarIn);
    this.#targets.set(sidecar, target);
    return target;
  }
}

function createTarget({ node, clock }: NodeProcess, calendarIn?: CalendarLookup): Target {
  const series = new Map<string, readonly Labels[]>();
  const gauge = (name: string) => ({
    reset: () => series.delete(name),
    set: (labels: Labels, value = 0) => value > 0 && series.set(name, [...(series.get(name) ?? []), labels]),
  });
  const factory = { gauge, counter: () => ({ inc: () => {} }) } as unknown as MetricFactory;
  const create = jobMetrics(
    () => featuresOf(node).jobs.sample(calendarIn),
    () => unixMs(clock),
  );
  return { metrics: create(factory), series };
}
