/** Tests the monitors, rules and dashboard that the chart renders for a release. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { parse, stringify } from "yaml";
import {
  alertsOf,
  DASHBOARD_FILE,
  groupsOf,
  MAX_GROUP_RULES,
  missingPromtool,
  promtool,
  readRules,
  type Rule,
  rulesOf,
} from "./support/monitoring.ts";
import { at, type KubeObject, needs, renderError, render } from "../support/chart/helm.ts";
import { recipe } from "../support/chart/recipes.ts";

const ENDPOINT = ["spec", "podMetricsEndpoints", 0] as const;
const ALL_OFF = { podMonitor: {}, serviceMonitor: {}, prometheusRule: {}, dashboard: {} };

type Monitoring = Readonly<Partial<Record<keyof typeof ALL_OFF, unknown>>>;

const withMonitoring = (monitoring: Monitoring, others: object = {}, args: readonly string[] = []) =>
  render({ values: { monitoring, ...others }, args });

function prometheusRule(settings: object = {}): KubeObject {
  const monitoring = { prometheusRule: { enabled: true, ...settings } };
  return withMonitoring(monitoring, {}, ["-n", "shop"]).get("PrometheusRule");
}

const rulesIn = (object: KubeObject): readonly Rule[] => rulesOf(stringify(at(object, "spec")));
const alertIn = (object: KubeObject, name: string) => alertsOf(rulesIn(object)).find(({ alert }) => alert === name);

describe("monitoring in the chart", () => {
  needs("helm");

  it("is disabled by default", () => {
    const kinds = render().objects.map(({ kind }) => kind);
    expect(kinds).toContain("StatefulSet");
    for (const kind of ["PodMonitor", "ServiceMonitor", "PrometheusRule"]) expect(kinds).not.toContain(kind);
    expect(render().text).not.toContain("grafana_dashboard");
  });

  it("scrapes the operations port of the group's pods, and adds the group label", () => {
    const settings = { enabled: true, labels: { release: "watch" }, annotations: { a: "b" }, scrapeTimeout: "5s" };
    const rendering = withMonitoring({ podMonitor: settings });
    const monitor = rendering.get("PodMonitor");
    const pods = rendering.get("StatefulSet");
    expect(monitor.metadata.labels).toMatchObject({ release: "watch", "app.kubernetes.io/name": "tenure" });
    expect(monitor.metadata.annotations).toEqual({ a: "b" });
    const podLabels = at(pods, "spec", "template", "metadata", "labels");
    expect(podLabels).toMatchObject(at(monitor, "spec", "selector", "matchLabels") as object);
    expect(at(monitor, ...ENDPOINT)).toMatchObject({
      port: "ops",
      path: "/metrics",
      interval: "15s",
      scrapeTimeout: "5s",
    });
    // Prometheus derives the name of this meta label from the pod label.
    const [[label] = []] = Object.entries(at(monitor, "spec", "selector", "matchLabels") as object);
    expect(at(monitor, ...ENDPOINT, "relabelings", 0)).toEqual({
      sourceLabels: [`__meta_kubernetes_pod_label_${String(label).replaceAll(/\W/gu, "_")}`],
      targetLabel: "group",
    });
    expect(at(pods, "spec", "template", "spec", "initContainers", 0, "ports")).toContainEqual(
      expect.objectContaining({ name: "ops", containerPort: 9464 }),
    );
  });

  it("can create the monitor in another namespace and still select the release's pods", () => {
    const monitoring = {
      podMonitor: { enabled: true, namespace: "watch", interval: "", relabelings: [{ action: "drop" }] },
    };
    const monitor = withMonitoring(monitoring, {}, ["-n", "shop"]).get("PodMonitor");
    expect(monitor.metadata.namespace).toBe("watch");
    expect(at(monitor, "spec", "namespaceSelector")).toEqual({ matchNames: ["shop"] });
    expect(at(monitor, ...ENDPOINT, "interval")).toBeUndefined();
    expect(at(monitor, ...ENDPOINT, "relabelings")).toHaveLength(3);
  });

  it("can select the headless Service by a label that no other tool overwrites", () => {
    const rendering = withMonitoring({ serviceMonitor: { enabled: true } });
    const monitor = rendering.get("ServiceMonitor");
    const services = rendering.all("Service");
    const wanted = Object.entries(at(monitor, "spec", "selector", "matchLabels") as Readonly<Record<string, string>>);
    const chosen = services.filter(({ metadata }) => wanted.every(([key, value]) => metadata.labels?.[key] === value));
    expect(wanted).toEqual([["tenure/group", "app"]]);
    expect(chosen).toHaveLength(1);
    expect(at(chosen[0], "spec", "ports")).toContainEqual(expect.objectContaining({ name: "ops" }));
    expect(at(monitor, "spec", "endpoints", 0)).toMatchObject({ port: "ops", path: "/metrics" });
  });

  it.each([
    [
      "both monitors",
      { podMonitor: { enabled: true }, serviceMonitor: { enabled: true } },
      {},
      "enable only one of them",
    ],
    [
      "a ServiceMonitor without a Service",
      { serviceMonitor: { enabled: true } },
      { service: { create: false, name: "x" } },
      "use monitoring.podMonitor instead",
    ],
    [
      "an unknown alert",
      { prometheusRule: { enabled: true, alerts: { TenureNoHolders: { for: "5m" } } } },
      {},
      'unknown alert "TenureNoHolders": expected one of TenureNoHolder, TenureAll',
    ],
    ["an unknown threshold", { prometheusRule: { thresholds: { tenures: 1 } } }, {}, "tenures"],
    ["a threshold of zero", { prometheusRule: { thresholds: { certificateDays: 0 } } }, {}, "certificateDays"],
    [
      "a duration without a unit",
      { prometheusRule: { alerts: { TenureNoHolder: { for: "5" } } } },
      {},
      "TenureNoHolder",
    ],
    ["an interval without a unit", { podMonitor: { interval: "15" } }, {}, "interval"],
  ])("rejects %s with a specific message", (_, monitoring, others, message) => {
    expect(renderError({ values: { monitoring, ...others } })).toContain(message);
  });

  it("scopes the rules to the release, and otherwise leaves them unchanged", () => {
    const own = rulesIn(prometheusRule());
    const shipped = readRules();
    expect(own.map(({ alert, record }) => alert ?? record)).toEqual(
      shipped.map(({ alert, record }) => alert ?? record),
    );
    for (const [index, { expr, labels, annotations }] of own.entries()) {
      const bare = (shipped[index]?.expr ?? "").replaceAll(/ # .*$/gmu, "");
      expect(expr).toBe(bare.replaceAll('group!=""', 'namespace="shop",group="app"'));
      expect(labels).toEqual(shipped[index]?.labels);
      expect(annotations).toEqual(shipped[index]?.annotations);
    }
  });

  it("expects a witness that has never run only with witness.enabled", () => {
    const monitoring = { prometheusRule: { enabled: true } };
    const witnessed = withMonitoring(monitoring, { witness: { enabled: true } }).get("PrometheusRule");
    expect(alertIn(witnessed, "TenureWitnessMissing")?.expr).toMatch(/tenure_witnesses\{.*\n>= 0$/u);
    expect(alertIn(prometheusRule(), "TenureWitnessMissing")?.expr).toMatch(/\n>= 1$/u);
  });

  it("applies every threshold, and changes nothing else", () => {
    const thresholds = {
      tenuresIn15m: 11,
      syncLeaseRatio: 0.5,
      eventLoopLeaseRatio: 0.75,
      clockBoundRatio: 0.125,
      suspendedSeconds: 7.5,
      certificateDays: 21,
    };
    const before = rulesIn(prometheusRule());
    const after = rulesIn(prometheusRule({ thresholds }));
    const changed = after.filter(({ expr }, index) => expr !== before[index]?.expr);
    const ends = changed.map(({ expr }) => Number(/[<>] (?<value>[\d.]+)$/u.exec(expr)?.groups?.["value"]));
    expect(ends.toSorted((a, b) => a - b)).toEqual(Object.values(thresholds).toSorted((a, b) => a - b));
  });

  it("applies alert overrides, labels, additional rules and the runbook URL", () => {
    const object = prometheusRule({
      labels: { release: "watch" },
      alertLabels: { team: "shop" },
      runbookBaseUrl: "https://runbooks.example.org/tenure/",
      alerts: { TenureFlapping: { enabled: false }, TenureNoHolder: { for: "30s", severity: "page" } },
      additionalRules: [
        { alert: "Mine", expr: "vector(1)", labels: { severity: "info" }, annotations: { summary: "x" } },
      ],
    });
    expect(object.metadata.labels).toMatchObject({ release: "watch" });
    expect(alertIn(object, "TenureFlapping")).toBeUndefined();
    const changed = alertIn(object, "TenureNoHolder");
    expect(changed).toMatchObject({ for: "30s", labels: { severity: "page", team: "shop" } });
    expect(changed?.annotations).toMatchObject({
      runbook_url: "https://runbooks.example.org/tenure/TenureNoHolder.md",
    });
    expect(changed?.annotations).not.toHaveProperty("runbook");
    expect(alertIn(object, "TenureTwoHolders")?.labels).toEqual({ severity: "critical", team: "shop" });
    expect(alertIn(object, "Mine")).toMatchObject({ expr: "vector(1)" });
    expect(alertIn(object, "TenureTwoHolders")?.annotations["description"]).toContain("{{ with $labels.pod }}");
  });

  it.each([
    [{ severity: "page" }, ["page", "warning"]],
    [{ severity: "info" }, ["info", "info"]],
    [{ noPollingSeverity: "page" }, ["critical", "page"]],
    [{ severity: "info", noPollingSeverity: "none" }, ["info", "none"]],
  ])("gives the rules of TenureLeaderIdle with %j the severities %j", (override, severities) => {
    const object = prometheusRule({ alerts: { TenureLeaderIdle: { ...override, for: "5m" } } });
    const expected = severities.map((severity) => ({ for: "5m", labels: { severity } }));
    expect(rulesIn(object).filter(({ alert }) => alert === "TenureLeaderIdle")).toMatchObject(expected);
  });

  it("rejects noPollingSeverity for another alert", () => {
    const alerts = { TenureNoHolder: { noPollingSeverity: "page" } };
    expect(() => prometheusRule({ alerts })).toThrow("applies only to TenureLeaderIdle");
  });

  it("renders no group that is too large for Mimir, even with many additional rules", () => {
    const additionalRules = Array.from({ length: 41 }, (_, n) => ({ record: `mine:${n}`, expr: "vector(1)" }));
    const groups = groupsOf(stringify(at(prometheusRule({ additionalRules }), "spec")));
    for (const { name, rules } of groups) expect(rules.length, name).toBeLessThanOrEqual(MAX_GROUP_RULES);
    expect(new Set(groups.map(({ name }) => name)).size).toBe(groups.length);
    expect(groups.flatMap(({ rules }) => rules).slice(readRules().length)).toEqual(additionalRules);
  });

  it("renders rules that promtool accepts", (context) => {
    const skipReason = missingPromtool();
    context.skip(skipReason !== null, skipReason ?? undefined);
    const directory = mkdtempSync(join(tmpdir(), "tenure-rules-"));
    try {
      const path = join(directory, "rules.yaml");
      writeFileSync(path, stringify(at(prometheusRule({ runbookBaseUrl: "https://runbooks.example.org" }), "spec")));
      const { status, output } = promtool(["check", "rules", "--lint-fatal", path]);
      expect(output).toContain(`${readRules().length} rules found`);
      expect(status, output).toBe(0);
    } finally {
      rmSync(directory, { recursive: true });
    }
  });

  it("accepts the values of the production checklist", () => {
    const values: unknown = parse(recipe("monitoring", "docs/operations/production.md"));
    const kinds = render({ values }).objects.map(({ kind }) => kind);
    expect(kinds).toEqual(expect.arrayContaining(["PodMonitor", "PrometheusRule", "ConfigMap"]));
  });

  it("puts the unchanged dashboard in a ConfigMap that Grafana selects", () => {
    const monitoring = { dashboard: { enabled: true, namespace: "watch", annotations: { folder: "locks" } } };
    const found = withMonitoring(monitoring).get("ConfigMap", "app-dashboard");
    expect(found.metadata).toMatchObject({ namespace: "watch", annotations: { folder: "locks" } });
    expect(found.metadata.labels).toMatchObject({ grafana_dashboard: "1" });
    expect(found.data?.["tenure.json"]?.trim()).toBe(readFileSync(DASHBOARD_FILE, "utf8").trim());
  });
});
