/** Small parent charts whose manifests are wrapped in `tenure.addSidecar`. */
import { cpSync, mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { stringify } from "yaml";
import { CHART } from "../../support/chart/helm.ts";
import { wrap } from "./created-chart.ts";

export interface Shape {
  readonly kind?: string;
  readonly metadata?: object;
  readonly spec?: object;
  readonly podMetadata?: object;
  readonly pod?: object;
}

export function workload(name: string, { kind = "Deployment", metadata, spec, podMetadata, pod }: Shape = {}): string {
  const template = {
    metadata: { labels: { app: name }, ...podMetadata },
    spec: { serviceAccountName: "own", containers: [{ name: "app", image: "app" }], ...pod },
  };
  const selector = { matchLabels: { app: name } };
  return stringify({
    apiVersion: "apps/v1",
    kind,
    metadata: { name, ...metadata },
    spec: { selector, ...spec, template },
  });
}

/** A Job, or with that `kind` a CronJob. Its pod template has no metadata by default. */
export function job(name: string, { kind = "Job", metadata, podMetadata, pod }: Shape = {}): string {
  const containers = [{ name: "task", image: "task" }];
  const template = {
    metadata: podMetadata,
    spec: { serviceAccountName: "own", restartPolicy: "Never", containers, ...pod },
  };
  const spec = kind === "Job" ? { template } : { schedule: "0 3 * * *", jobTemplate: { spec: { template } } };
  return stringify({ apiVersion: "batch/v1", kind, metadata: { name, ...metadata }, spec });
}

export function account(annotations: object | null, name = "own"): string {
  return stringify({ apiVersion: "v1", kind: "ServiceAccount", metadata: { name, annotations } });
}

export const KEPT = { "helm.sh/resource-policy": "keep" };
export const HOOK = { ...KEPT, "helm.sh/hook": "pre-install,pre-upgrade" };

export const documents = (...texts: readonly string[]): string => texts.join("---\n");

/** Writes a chart below the directory, and returns its path. The files replace a wrapped Deployment and its account. */
export function writeChart(directory: string, files: Readonly<Record<string, string>>, alias?: string): string {
  const chart = mkdtempSync(join(directory, "chart-"));
  cpSync(CHART, join(chart, "charts", "tenure"), { recursive: true });
  const dependencies = [{ name: "tenure", version: "*", alias, condition: "tenure.enabled" }];
  writeFileSync(
    join(chart, "Chart.yaml"),
    stringify({ apiVersion: "v2", name: "shop", version: "1.0.0", dependencies }),
  );
  writeFileSync(join(chart, "values.yaml"), stringify({ [alias ?? "tenure"]: { enabled: true } }));

  mkdirSync(join(chart, "templates"));
  const all = { "web.yaml": wrap(workload("web")), "serviceaccount.yaml": account(KEPT), ...files };
  for (const [name, text] of Object.entries(all)) writeFileSync(join(chart, "templates", name), text);
  return chart;
}
