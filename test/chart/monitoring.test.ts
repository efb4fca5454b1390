/** Checks that the alerts, runbooks, rule tests, metrics, chart values and dashboard are consistent with each other. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import {
  type Alert,
  alertsOf,
  overviewOf,
  queriesOf,
  readDashboard,
  readRules,
  ROOT,
  seriesIn,
} from "./support/monitoring.ts";
import { ALERT_GAUGES } from "../simulation/workloads/job-gauges.ts";
import { nodeSample } from "../support/node-sample.ts";
import { watchOptions } from "../support/watch-options.ts";
import { createAllMetrics } from "../support/all-metrics.ts";

const RUNBOOKS = join(ROOT, "docs", "runbooks");
const RULE_TESTS = join(ROOT, "test", "chart", "rules");
const SECTIONS = ["Diagnosis", "Mitigation", "Meaning"];
/** Labels that Prometheus adds when scraping. `token` comes from count_values. */
const TARGET_LABELS = ["cluster", "namespace", "pod", "node", "group", "job", "endpoint", "token"];
/** The labels of `ALERTS` and of kube-state-metrics. */
const FOREIGN_LABELS = new Set(["alertname", "alertstate", "severity", "reason"]);

const rules = readRules();
const alerts = alertsOf(rules);
const names = [...new Set(alerts.map(({ alert }) => alert))];
const dashboard = readDashboard();
const text = (...path: readonly string[]): string => readFileSync(join(ROOT, ...path), "utf8");

function knownMetrics(): { readonly series: ReadonlySet<string>; readonly labels: ReadonlySet<string> } {
  const metrics = createAllMetrics({ sample: nodeSample, ready: () => true, version: "1", alerting: watchOptions() });
  const rows = metrics.describe();
  const series = rows.flatMap(({ name, type }) =>
    type === "histogram" ? ["bucket", "sum", "count"].map((end) => `${name}_${end}`) : [name],
  );
  return { series: new Set(series), labels: new Set([...rows.flatMap(({ labels }) => labels), "le"]) };
}

const { series: metricSeries, labels: metricLabels } = knownMetrics();
const recorded = new Set(rules.flatMap(({ record }) => (record === undefined ? [] : [record])));
const known = (name: string): boolean =>
  metricSeries.has(name) || recorded.has(name) || ["ALERTS", "up"].includes(name);

/** Labels in selectors and in `by (…)`, `on (…)` and the like. */
function labelsIn(expr: string): readonly string[] {
  const lists = [...expr.matchAll(/\b(?:by|without|on|ignoring) \((?<list>[^)]*)\)/gu)].flatMap(({ groups }) =>
    (groups?.["list"] ?? "").split(",").map((label) => label.trim()),
  );
  const selectors = [...expr.matchAll(/(?<label>\w+)\s*(?:!=|=~|!~|=)\s*"/gu)].map(
    ({ groups }) => groups?.["label"] ?? "",
  );
  return [...lists, ...selectors].filter((label) => label !== "");
}

describe("alerts and runbooks", () => {
  it("correspond one to one", () => {
    const pages = readdirSync(RUNBOOKS).filter((file) => file !== "README.md");
    expect(pages.toSorted()).toEqual(names.map((name) => `${name}.md`).toSorted());
  });

  it.each(names)("%s has a runbook that begins with one sentence and then a command", (name) => {
    const [head = "", ...sections] = text("docs", "runbooks", `${name}.md`).split(/^## /mu);
    const [title, risk] = head.split("\n\n");
    expect(title).toBe(`# ${name}`);
    expect(risk?.split(/\.\s/u)).toHaveLength(1);
    expect(sections[0]).toMatch(/^Diagnosis\n\n(?:.+:\n\n)?```/u);
    expect(sections.map((section) => section.split("\n", 1)[0])).toEqual(SECTIONS);
    for (const section of sections) expect(section.split(/\s+/u).length).toBeGreaterThan(15);
  });

  it.each(alerts.map((alert) => [alert.alert, alert] as const))(
    "%s links to its runbook, and has a summary, description and severity",
    (name, alert) => {
      expect(alert.annotations["runbook"]).toBe(`docs/runbooks/${name}.md`);
      expect(alert.annotations["summary"]).toMatch(/^[A-Z].*\.$/u);
      expect(alert.annotations["description"]?.length).toBeGreaterThan(40);
      expect(["warning", "critical"]).toContain(alert.labels["severity"]);
      expect(alert.for).toMatch(/^\d+m$/u);
    },
  );

  it("are listed in the runbook index with their severity", () => {
    const page = text("docs", "runbooks", "README.md");
    const listed = [...page.matchAll(/^\| \[(?<name>Tenure\w+)\]\([^)]*\) \| (?<severities>[\w ]+) \|/gmu)].flatMap(
      ({ groups }) => groups?.["severities"]?.split(" or ").map((severity) => `${groups["name"]} ${severity}`) ?? [],
    );
    const expected = alerts.map(({ alert, labels }) => `${alert} ${labels["severity"]}`);
    expect(listed.toSorted()).toEqual(expected.toSorted());
  });
});

describe("alerts and their tests", () => {
  interface RuleTest {
    readonly tests: readonly {
      readonly alert_rule_test?: readonly { readonly alertname: string; readonly exp_alerts: readonly unknown[] }[];
    }[];
  }

  it.each(names)("%s has a test in which it fires and one in which it does not", (name) => {
    const path = join(RULE_TESTS, `${name}.yaml`);
    expect(existsSync(path)).toBe(true);
    const evaluations = (parse(readFileSync(path, "utf8")) as RuleTest).tests.flatMap(
      (test) => test.alert_rule_test ?? [],
    );
    expect(new Set(evaluations.map(({ alertname }) => alertname))).toEqual(new Set([name]));
    expect(evaluations.some(({ exp_alerts: expected }) => expected.length > 0)).toBe(true);
    expect(evaluations.some(({ exp_alerts: expected }) => expected.length === 0)).toBe(true);
  });

  it("correspond one to one", () => {
    expect(readdirSync(RULE_TESTS).toSorted()).toEqual(names.map((name) => `${name}.yaml`).toSorted());
  });
});

describe("queries", () => {
  const all = [
    ...rules.map(({ alert, record, expr }) => ({ where: alert ?? record ?? "", expr })),
    ...queriesOf(dashboard),
  ];

  it.each(all)("of $where use only existing metrics and labels", ({ expr }) => {
    const series = seriesIn(expr);
    expect(series.length).toBeGreaterThan(0);
    expect(series.filter((name) => !known(name))).toEqual([]);
    const labels = labelsIn(expr).filter((label) => !FOREIGN_LABELS.has(label));
    expect(labels.filter((label) => !metricLabels.has(label) && !TARGET_LABELS.includes(label))).toEqual([]);
  });

  it.each(rules)("of $record$alert have the release placeholder in every selector", ({ expr }) => {
    const selectors = expr.match(/(?:\w+:\w+:\w+|tenure_\w+|\bup\b)(?:\{[^}]*\})?/gu) ?? [];
    expect(selectors.filter((selector) => !selector.includes('{group!=""'))).toEqual([]);
  });

  it("keep clusters apart, except where one side may lack the label", () => {
    const merging = rules.filter(({ expr }) => /\b(?:by|on) \((?!cluster, )/u.test(expr));
    expect(merging.map(({ alert, record }) => alert ?? record)).toEqual([
      "pod:tenure_application_failure_streak:crash_looping",
      "TenureNoHolder",
    ]);
  });

  it("of TenureJobFailed read the gauges by which the simulation judges", () => {
    const queries = alerts.filter(({ alert }) => alert === "TenureJobFailed");
    expect(queries.flatMap(({ expr }) => seriesIn(expr))).toEqual(ALERT_GAUGES);
  });

  it("use every recorded series", () => {
    const used = new Set(rules.flatMap(({ expr }) => seriesIn(expr)));
    expect([...recorded].filter((name) => !used.has(name))).toEqual([]);
  });

  it("are reported if they use an unknown metric or label", () => {
    expect(seriesIn('sum(tenure_holders{group="tenure_term"}) # tenure_x').filter((name) => !known(name))).toEqual([
      "tenure_holders",
    ]);
    expect(labelsIn('sum by (pod, shard) (a{zone=~"b"})')).toEqual(["pod", "shard", "zone"]);
  });
});

describe("alert annotations", () => {
  it.each(alerts)("of $alert use labels that its query keeps", ({ expr, annotations }: Alert) => {
    const used = new Set(
      [
        ...Object.values(annotations)
          .join(" ")
          .matchAll(/\$labels\.(\w+)/gu),
      ].map(([, name]) => name),
    );
    const dropsPod = /^\s*(?:\(\s*)?(?:group:|max by \(cluster, namespace, group\)|absent)/u.test(expr);
    if (dropsPod) expect(used.has("pod")).toBe(false);
    for (const label of used) expect([...TARGET_LABELS, "peer", "name", "outcome"]).toContain(label);
  });
});

describe("thresholds", () => {
  it("in the rules match the chart values and their defaults", () => {
    const values = parse(text("charts", "tenure", "values.yaml")) as {
      readonly monitoring: { readonly prometheusRule: { readonly thresholds: Readonly<Record<string, number>> } };
    };
    const marks = rules.flatMap(({ expr }) =>
      [...expr.matchAll(/(?<value>[\d.]+) # monitoring\.prometheusRule\.thresholds\.(?<name>\w+)$/gmu)].map(
        ({ groups }): [string, number] => [groups?.["name"] ?? "", Number(groups?.["value"])],
      ),
    );
    expect(Object.fromEntries(marks)).toEqual(values.monitoring.prometheusRule.thresholds);
    expect(rules.filter(({ expr }) => /#(?! witness\.enabled$)/mu.test(expr)).length).toBe(marks.length);
  });
});

describe("the dashboard", () => {
  it("has panels with unique IDs that do not overlap", () => {
    const { panels } = dashboard;
    expect(new Set(panels.map(({ id }) => id)).size).toBe(panels.length);
    const cells = panels.flatMap(({ gridPos: { x, y, w, h } }) =>
      Array.from({ length: w * h }, (_, n) => `${x + (n % w)}/${y + Math.floor(n / w)}`),
    );
    expect(new Set(cells).size).toBe(cells.length);
    for (const { x, w } of panels.map(({ gridPos }) => gridPos)) expect(x + w).toBeLessThanOrEqual(24);
  });

  it("describes every panel, and filters every query by namespace, group and cluster", () => {
    for (const { type, title, description, targets = [] } of dashboard.panels) {
      if (type === "row") continue;
      expect(description, title).toMatch(/\S{3,}.*\.$/u);
      for (const { expr, legendFormat } of targets) {
        expect(legendFormat, title).not.toBe("");
        const selectors = expr.match(/(?:tenure|process)_[\w:]+(?:\{[^}]*\})?/gu) ?? [];
        for (const selector of selectors)
          expect(selector).toContain('{namespace="$namespace",group="$group",cluster="$cluster"');
      }
    }
    expect(dashboard.templating.list.map(({ name }) => name)).toEqual(["datasource", "namespace", "group", "cluster"]);
  });

  // Grafana gives a tile without data the color of its lowest step.
  it("has no tile that shows a lack of data as a fault or as health", () => {
    for (const { title, fieldConfig } of overviewOf(dashboard))
      expect(fieldConfig?.defaults.thresholds?.steps[0], title).toEqual({ color: "text", value: null });
  });

  it("gives each state of a timeline its own label and color", () => {
    const timelines = dashboard.panels.filter(({ type }) => type === "state-timeline");
    expect(timelines).not.toEqual([]);
    for (const { title, fieldConfig } of timelines) {
      // In the mode "thresholds", Grafana replaces each value with its step, and ignores the mappings.
      expect(fieldConfig?.defaults.color?.mode, title).toBe("fixed");
      const states = fieldConfig?.defaults.mappings?.flatMap(({ options }) => Object.values(options)) ?? [];
      expect(states, title).not.toEqual([]);
      for (const key of ["text", "color"] as const)
        expect(new Set(states.map((state) => state[key])).size, title).toBe(states.length);
      // Grafana replaces the opacity of any color but #rrggbbaa, so that "transparent" becomes black.
      for (const { color } of states) expect(color, title).toMatch(/^(?:green|yellow|red|blue|#[\da-f]{8})$/u);
    }
  });

  it("draws a sample that has no neighbor", () => {
    const lines = dashboard.panels.filter(({ fieldConfig }) => fieldConfig?.defaults.custom?.drawStyle === "line");
    expect(new Set(lines.map(({ fieldConfig }) => fieldConfig?.defaults.custom?.showPoints))).toEqual(
      new Set(["auto"]),
    );
  });

  it("shows the key leadership, latency and election metrics", () => {
    const shown = new Set(queriesOf(dashboard).flatMap(({ expr }) => seriesIn(expr)));
    for (const name of [
      "tenure_is_leader tenure_holding_since_timestamp_seconds tenure_fencing_token tenure_lease_remaining_seconds",
      "tenure_failover_duration_seconds_sum tenure_handover_duration_seconds_sum tenure_elections_total",
      "tenure_peer_round_trip_seconds_bucket tenure_storage_sync_duration_seconds_bucket",
    ].flatMap((line) => line.split(" "))) {
      expect(shown).toContain(name);
    }
  });
});
