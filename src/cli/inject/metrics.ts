/** Finds scrapes of every pod of a singleton. Through the relay, each returns the metrics of the one program. */
import * as v from "valibot";
import { fieldOf, isEmpty, itemsOf } from "./document.ts";
import type { Group } from "./group.ts";
import type { Manifest } from "./manifests.ts";
import type { Report } from "./report.ts";
import { Anything, SelectorSchema } from "./schemas.ts";
import { labelsOf, selects, servicesOf, titleOf, type Workload } from "./workload.ts";

/** How Prometheus presents the pod label tenure/leader to a relabeling rule. */
const LEADER_LABEL = "__meta_kubernetes_pod_label_tenure_leader";

const Labels = v.record(v.string(), v.unknown());

function isSelected(monitor: unknown, labels: unknown): boolean {
  const selector = fieldOf(monitor, "spec", "selector");
  return v.is(SelectorSchema, selector) && selects(selector, v.is(Labels, labels) ? labels : {});
}

function watchesNamespace(monitor: Manifest, { namespace }: Manifest): boolean {
  const selector = fieldOf(monitor.as(Anything), "spec", "namespaceSelector");
  if (namespace === undefined || fieldOf(selector, "any") === true) return true;
  const names = itemsOf(selector, "matchNames");
  return names.length > 0 ? names.includes(namespace) : (monitor.namespace ?? namespace) === namespace;
}

/** The entries of a PodMonitor or a ServiceMonitor that apply to the workload's pods. */
function endpointsOf(manifest: Manifest, workload: Workload, services: readonly unknown[]): readonly unknown[] {
  if (manifest.group !== "monitoring.coreos.com" || !watchesNamespace(manifest, workload.manifest)) return [];
  const monitor = manifest.as(Anything);
  if (isSelected(monitor, labelsOf(workload)) && manifest.kind === "PodMonitor") {
    return itemsOf(monitor, "spec", "podMetricsEndpoints");
  }
  const ports = services
    .filter((service) => isSelected(monitor, fieldOf(service, "metadata", "labels")))
    .flatMap((service) => itemsOf(service, "spec", "ports"));
  return itemsOf(monitor, "spec", "endpoints").filter((endpoint) => {
    const name = fieldOf(endpoint, "port");
    return ports.some((port) => isEmpty(name) || fieldOf(port, "name") === name);
  });
}

/** The documented rule drops nothing if it was copied with another group's name. */
function selectsLeader(rule: unknown, { name }: Group): boolean {
  const named = /^(?<group>[a-z0-9-]+);$/u.exec(String(fieldOf(rule, "regex")))?.groups?.["group"];
  return itemsOf(rule, "sourceLabels").includes(LEADER_LABEL) && (named ?? name) === name;
}

export function checkMetrics(workload: Workload, group: Group, report: Report): void {
  const { spec, pod, title, input } = workload;
  const replicas = spec.replicas ?? 1;
  if (replicas < 2) return;

  // Each sidecar has its own metrics.
  const isSidecar = (port: unknown): boolean => port === "ops" || Number(port) === group.ports.ops;
  const hasLabel = group.sidecar.env?.some(({ name, value }) => name === "TENURE_LEADER_LABEL" && value === "true");
  const isRepeated = (endpoint: unknown): boolean =>
    !["port", "targetPort", "portNumber"].some((key) => isSidecar(fieldOf(endpoint, key))) &&
    !(hasLabel && itemsOf(endpoint, "relabelings").some((rule) => selectsLeader(rule, group)));
  const isAnnotated = (object: unknown): boolean =>
    fieldOf(object, "metadata", "annotations", "prometheus.io/scrape") === "true" &&
    !isSidecar(fieldOf(object, "metadata", "annotations", "prometheus.io/port"));

  const services = servicesOf(workload).map((service) => service.as(Anything));
  const sources = [
    ...input.filter((monitor) => endpointsOf(monitor, workload, services).some(isRepeated)).map(titleOf),
    ...([pod, ...services].some(isAnnotated) ? ["prometheus.io/scrape"] : []),
  ];
  if (sources.length === 0) return;

  const problem =
    `Because of ${sources.join(", ")}, Prometheus scrapes all ${replicas} pods. It counts the program ${replicas} ` +
    "times on a relayed port, and finds the standby pods down on any other.";
  const remedy = `Set leader.label in --values, and drop the targets without ${LEADER_LABEL}`;
  report.found("repeated-metrics", title, `${problem} ${remedy}: see docs/reference/inject.md#metrics.`);
}
