/**
 * The Prometheus metrics: an observer that counts events, and the text that a scrape returns.
 *
 * All metrics are registered at creation in a private registry, from which `npm run docs` generates
 * docs/reference/metrics.md.
 */
import type { NodeEvent, NodeSample, Observer } from "../../ports/observer.ts";
import { createEventMetrics } from "./event-metrics.ts";
import { MetricFactory } from "./metric-factory.ts";
import { createNodeMetrics } from "./node-metrics.ts";
import { createProcessMetrics } from "./process-metrics.ts";
import { Registry } from "prom-client";
import { createAlertMetrics, type AlertMetricsOptions } from "./alert-metrics.ts";

/** Registers the metrics of another module, such as a feature. `update` is called at each scrape. */
export type ExtraMetrics = (factory: MetricFactory) => {
  observe?(event: NodeEvent): void;
  update(sample: NodeSample): void;
};

export interface MetricsOptions {
  /** Called once per scrape. */
  readonly sample: () => NodeSample;
  readonly ready: () => boolean;
  readonly version: string;
  readonly isJobPod?: boolean;
  readonly alerting: AlertMetricsOptions;
  readonly extra?: readonly ExtraMetrics[];
}

/** A row of docs/reference/metrics.md. */
export interface MetricRow {
  readonly name: string;
  readonly type: string;
  readonly labels: readonly string[];
  readonly help: string;
}

export interface Metrics extends Observer {
  /** Renders the current values in the Prometheus text format. Rejects if `sample` throws. */
  render(): Promise<string>;
  describe(): readonly MetricRow[];
}

export function createMetrics(options: MetricsOptions): Metrics {
  const { sample, ready, version, isJobPod = false, alerting: watch, extra = [] } = options;
  const registry = new Registry();
  const factory = new MetricFactory(registry);

  const updateNode = createNodeMetrics(factory);
  const events = createEventMetrics(factory);
  const alerting = createAlertMetrics(factory, watch);
  const updateProcess = createProcessMetrics(factory, version, isJobPod);
  const others = extra.map((register) => register(factory));

  return {
    observe(event) {
      events.observe(event);
      alerting.observe(event);
      for (const other of others) other.observe?.(event);
    },
    async render() {
      const current = sample();
      updateNode(current, ready());
      alerting.set(current);
      events.keepPeers(current.peers.map((peer) => peer.name));
      updateProcess();
      for (const other of others) other.update(current);
      return registry.metrics();
    },
    describe: () => describe(registry),
  };
}

function describe(registry: Registry): readonly MetricRow[] {
  return registry.getMetricsAsArray().map((metric) => ({
    name: metric.name,
    type: String(metric.type),
    labels: "labelNames" in metric && Array.isArray(metric.labelNames) ? metric.labelNames.map(String) : [],
    help: metric.help,
  }));
}
