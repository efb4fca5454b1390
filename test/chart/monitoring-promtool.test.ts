/** Runs promtool on the rules, their unit tests, the dashboard queries and the output of /metrics. */
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { parse, stringify } from "yaml";
import { ERRORS } from "../../src/base/errors.ts";
import { MAX_METRIC_PEERS } from "../../src/adapters/ops/event-metrics.ts";
import { RUN_OUTCOMES } from "../../src/core/job-records/table.ts";
import { LISTED_OUTCOMES, JOB_REQUEST_OUTCOMES } from "../../src/features/jobs/api.ts";
import { ELECTION_OUTCOMES } from "../../src/ports/observer.ts";
import {
  alertsOf,
  checkRules,
  fillIn,
  groupsOf,
  MAX_GROUP_RULES,
  missingPromtool,
  promtool,
  queriesOf,
  readDashboard,
  readRules,
  ROOT,
  RULES_FILE,
  rulesNeededBy,
  seriesIn,
  type ToolRun,
} from "./support/monitoring.ts";
import { recipe } from "../support/chart/recipes.ts";
import { nodeSample } from "../support/node-sample.ts";
import { watchOptions } from "../support/watch-options.ts";
import { createAllMetrics } from "../support/all-metrics.ts";

const skipReason = missingPromtool();
const GUIDE = readFileSync(join(ROOT, "docs", "operations", "monitoring.md"), "utf8");

const asRules = (exprs: readonly string[]): unknown => ({
  groups: [{ name: "queries", rules: exprs.map((expr, index) => ({ record: `query:${index}`, expr })) }],
});

describe("promtool check rules", () => {
  it("accepts every rule", (context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const { status, output } = promtool(["check", "rules", "--lint-fatal", RULES_FILE]);
    expect(output).toContain(`${readRules().length} rules found`);
    expect(status, output).toBe(0);
  });

  it("accepts every query of the dashboard", (context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const queries = queriesOf(readDashboard()).map(({ expr }) => fillIn(expr));
    expect(queries.length).toBeGreaterThan(20);
    const { status, output } = checkRules(asRules(queries));
    expect(status, output).toBe(0);
  });

  it("rejects a query that does not parse", (context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    expect(checkRules(asRules(["sum(tenure_term"])).status).not.toBe(0);
  });
});

describe("promtool test rules", () => {
  const rules = readRules();
  const names = new Set(alertsOf(rules).map(({ alert }) => alert));

  it.for([...names])("%s fires when it should, and only then", (alert, context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const tests = readFileSync(join(import.meta.dirname, "rules", `${alert}.yaml`), "utf8");
    // promtool evaluates every rule at every step, so it gets only those that can affect the result.
    const needed = stringify({ groups: [{ name: "tenure", rules: rulesNeededBy(tests, rules) }] });
    const { status, output } = checkRules(tests.replace(/^rule_files: .*/mu, "rule_files: [needed.yaml]"), "test", {
      "needed.yaml": needed,
    });
    expect(status, output).toBe(0);
  });

  // A file has one evaluation interval, and a day takes too long at the 15 s of TenureNoHolder.yaml.
  it("TenureNoHolder keeps firing when every sidecar is down for more than a day", (context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const labels = '{job="tenure",namespace="shop",group="app",pod="app-0"}';
    const test = {
      interval: "5m",
      input_series: [
        { series: `up${labels}`, values: "1 0x300" },
        { series: `tenure_is_leader${labels}`, values: "1 stale" },
      ],
      promql_expr_test: [
        {
          // Every evaluation from an hour before the end of the day to an hour after it.
          expr: 'sum(count_over_time(ALERTS{alertname="TenureNoHolder",alertstate="firing"}[119m]))',
          eval_time: "25h",
          exp_samples: [{ labels: "{}", value: 24 }],
        },
      ],
    };
    const { status, output } = checkRules(
      { rule_files: [RULES_FILE], evaluation_interval: "5m", tests: [test] },
      "test",
    );
    expect(status, output).toBe(0);
  });
});

describe("the dashboard's leader panel", () => {
  // The panel shows the name of a series, so Grafana leaves it blank if there is none.
  it("names the leader, or the lack of one", (context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const expr = fillIn(queriesOf(readDashboard()).find(({ where }) => where === "Leader")?.expr ?? "");
    const test = {
      interval: "1m",
      input_series: Object.entries({ a: "1 0 stale", b: "0 0 stale" }).map(([pod, values]) => ({
        series: `tenure_is_leader{namespace="default",group="app",pod="${pod}"}`,
        values,
      })),
      promql_expr_test: [
        { expr, eval_time: "0m", exp_samples: [{ labels: '{pod="a"}', value: 1 }] },
        { expr, eval_time: "1m", exp_samples: [{ labels: '{pod="no leader"}', value: 0 }] },
        { expr, eval_time: "2m", exp_samples: [] },
      ],
    };
    const { status, output } = checkRules({ tests: [test] }, "test");
    expect(status, output).toBe(0);
  });
});

describe("the dashboard's variable cluster", () => {
  it.for(["us", ""])("selects only the series with the value '%s'", (cluster, context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const query = queriesOf(readDashboard()).find(({ where }) => where === "Leader");
    const test = {
      interval: "1m",
      input_series: ["us", "eu", ""].map((each) => ({
        series: `tenure_is_leader{namespace="default",group="app",pod="in-${each}"${each && `,cluster="${each}"`}}`,
        values: "1",
      })),
      promql_expr_test: [
        {
          expr: fillIn(query?.expr ?? "", undefined, cluster),
          eval_time: "0m",
          exp_samples: [{ labels: `{pod="in-${cluster}"}`, value: 1 }],
        },
      ],
    };
    const { status, output } = checkRules({ tests: [test] }, "test");
    expect(status, output).toBe(0);
  });
});

describe("the dashboard's clock panel", () => {
  it("shows a slow clock, but neither a late scrape of a new pod nor a deleted pod", (context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const query = queriesOf(readDashboard()).find(({ where }) => where === "Clock rate error");
    const clocks = { slow: "0+24x20", good: "0+30x20", late: "_x19 2 30", deleted: "0+24x17 stale" };
    const test = {
      // The longest scrape interval that the guide allows.
      interval: "30s",
      input_series: Object.entries(clocks).map(([pod, values]) => ({
        series: `tenure_clock_monotonic_seconds_total{namespace="default",group="app",pod="${pod}"}`,
        values,
      })),
      promql_expr_test: [
        {
          expr: `round(100 * ${fillIn(query?.expr ?? "")})`,
          eval_time: "10m",
          exp_samples: [
            { labels: '{pod="slow"}', value: -20 },
            { labels: '{pod="good"}', value: 0 },
          ],
        },
      ],
    };
    const { status, output } = checkRules({ tests: [test] }, "test");
    expect(status, output).toBe(0);
  });
});

describe("the dashboard's counters and histograms", () => {
  /** The longest scrape interval that the guide allows. */
  const SCRAPE_S = 30;
  const targets = readDashboard()
    .panels.flatMap((panel) => panel.targets ?? [])
    .filter(({ expr }) => /\b(?:increase|rate)\(/u.test(expr));
  const labels = 'namespace="default",group="app",pod="app-0"';
  const series = [...new Set(targets.flatMap(({ expr }) => seriesIn(expr)))].flatMap((name) =>
    name.endsWith("_bucket") ? ["1", "+Inf"].map((le) => `${name}{${labels},le="${le}"}`) : [`${name}{${labels}}`],
  );

  // Grafana divides the time range by the width of the panel, and rounds the result.
  it.for([
    { view: "1 hour", stepS: 30 },
    { view: "6 hours", stepS: 60 },
    { view: "24 hours", stepS: 120 },
    { view: "7 days", stepS: 1_200 },
    { view: "30 days", stepS: 3_600 },
    { view: "30 days in a narrow panel", stepS: 7_200 },
  ])("show every event in a view of $view", ({ stepS }, context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    expect(targets.length).toBeGreaterThan(15);
    const queries = targets.map(({ expr, interval = "15s" }) => {
      const minimumS = Number(interval.replace(/s$/u, ""));
      return `group((${fillIn(expr, Math.max(stepS + minimumS, 4 * minimumS))}) > 0)`;
    });
    // Each point of the graph comes just before a scrape, so that the next point must look back furthest.
    const pointS = 10 * SCRAPE_S + stepS - 1;
    const scrapes = stepS / SCRAPE_S;
    const tests = [0, Math.floor(scrapes / 2), scrapes - 1].map((phase) => ({
      interval: `${SCRAPE_S}s`,
      input_series: series.map((name) => ({ series: name, values: `0x${9 + phase} 1x${scrapes}` })),
      promql_expr_test: queries.map((expr) => ({
        expr,
        eval_time: `${pointS}s`,
        exp_samples: [{ labels: "{}", value: 1 }],
      })),
    }));
    const { status, output } = checkRules({ evaluation_interval: `${pointS}s`, tests }, "test");
    expect(status, output).toBe(0);
  });
});

describe("the documented alerts for witnesses", () => {
  const check = (query: string, series: Readonly<Record<string, number>>, expected: readonly string[]): ToolRun => {
    const expr = `group by (cluster, deployment, node) (${recipe(query, "docs/operations/monitoring.md")})`;
    const test = {
      input_series: Object.entries(series).map(([name, value]) => ({ series: name, values: String(value) })),
      promql_expr_test: [{ expr, eval_time: "0m", exp_samples: expected.map((labels) => ({ labels, value: 1 })) }],
    };
    return checkRules({ tests: [{ interval: "1m", ...test }] }, "test");
  };

  it.for([
    { available: 1, expected: ['{deployment="shop-tenure-witness"}'] },
    { available: 2, expected: [] },
  ])("reports whether a witness is missing if $available of 2 are available", ({ available, expected }, context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const labels = '{namespace="shop",deployment="shop-tenure-witness"}';
    const series = {
      [`kube_deployment_status_replicas_available${labels}`]: available,
      [`kube_deployment_spec_replicas${labels}`]: 2,
    };
    const { status, output } = check("missing-witness", series, expected);
    expect(status, output).toBe(0);
  });

  // Each letter is the node of one pod, and "-" is a pod without a node. The first three pods vote.
  it.for([
    { name: "a witness beside the only pod", pods: "a", witnesses: "a", voters: 2, node: "a" },
    { name: "a witness beside both pods", pods: "aa", witnesses: "a", voters: 3, node: "a" },
    { name: "both witnesses of one pod on one node", pods: "a", witnesses: "ss", voters: 3, node: "s" },
    { name: "one of three pods beside both witnesses", pods: "abs", witnesses: "ss", voters: 5, node: "s" },
    { name: "a witness on a node of its own", pods: "a", witnesses: "s", voters: 2, node: null },
    { name: "three pods on a node without a witness", pods: "aaa", witnesses: "ss", voters: 5, node: null },
    { name: "one of three pods beside each witness", pods: "abc", witnesses: "ab", voters: 5, node: null },
    { name: "learners beside a witness", pods: "abcsss", witnesses: "st", voters: 5, node: null },
    { name: "pending witnesses", pods: "a", witnesses: "--", voters: 1, node: null },
    { name: "the idle witnesses of a workload at zero", pods: "", witnesses: "ss", voters: 0, node: null },
  ])("finds the node $node for $name", ({ pods, witnesses, voters, node }, context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const series: Record<string, number> = { 'kube_pod_info{namespace="shop",pod="unrelated",node="s"}': 1 };
    const place = (prefix: string, nodes: string): readonly string[] =>
      nodes.split("").map((letter, index) => {
        const labels = `namespace="shop",pod="${prefix}-${index}",node="${letter.replace("-", "")}"`;
        series[`kube_pod_info{${labels}}`] = 1;
        return labels;
      });
    place("shop-tenure-witness", witnesses);
    for (const [index, labels] of place("shop-worker", pods).entries()) {
      series[`tenure_raft_role{${labels},group="shop-tenure",role="follower"}`] = Number(index < 3);
      series[`tenure_raft_role{${labels},group="shop-tenure",role="learner"}`] = Number(index >= 3);
      series[`tenure_members{${labels},group="shop-tenure",kind="voter"}`] = voters;
    }
    const { status, output } = check("shared-node", series, node === null ? [] : [`{node="${node}"}`]);
    expect(status, output).toBe(0);
  });

  it.for([
    { on: "both sources", kube: true, sidecar: true },
    { on: "kube-state-metrics alone", kube: true, sidecar: false },
    { on: "the sidecars alone", kube: false, sidecar: true },
  ])("finds a shared node if the label cluster is on $on", ({ kube, sidecar }, context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const series: Record<string, number> = {};
    // Only in "us" is the witness beside the pod. Without the label, the larger group in "eu" would hide that.
    const clusters = [["us", "a", "a", 2] as const, ...(kube ? [["eu", "b", "c", 5] as const] : [])];
    for (const [cluster, podNode, witnessNode, voters] of clusters) {
      const labels = (isLabeled: boolean): string => `${isLabeled ? `cluster="${cluster}",` : ""}namespace="shop"`;
      const pod = `pod="shop-worker-0",node="${podNode}"`;
      series[`kube_pod_info{${labels(kube)},pod="shop-tenure-witness-0",node="${witnessNode}"}`] = 1;
      series[`kube_pod_info{${labels(kube)},${pod}}`] = 1;
      series[`tenure_raft_role{${labels(sidecar)},${pod},group="shop-tenure",role="leader"}`] = 1;
      series[`tenure_members{${labels(sidecar)},${pod},group="shop-tenure",kind="voter"}`] = voters;
    }
    const { status, output } = check("shared-node", series, [kube ? '{cluster="us",node="a"}' : '{node="a"}']);
    expect(status, output).toBe(0);
  });
});

describe("the guide's rule for a job that has not started", () => {
  const STEP_S = 300;
  const HOUR_S = 3_600;
  const END_HOUR = 75;
  /** A pod's name, the hours between which it is scraped, and the hours of the starts that it knows of. */
  type Life = readonly [pod: string, fromHour: number, untilHour: number, starts: readonly number[]];
  const NIGHTS = [2, 26, 50, 74];

  const seriesOf = ([pod, fromHour, untilHour, starts]: Life, name = "report"): object => ({
    series:
      "tenure_job_last_start_timestamp_seconds" +
      `{namespace="default",group="shop-tenure",pod="${pod}",name="${name}"}`,
    values: Array.from({ length: (END_HOUR * HOUR_S) / STEP_S + 1 }, (_, step) => {
      const hour = (step * STEP_S) / HOUR_S;
      const start = starts.findLast((each) => each <= hour);
      return start === undefined || hour < fromHour || hour >= untilHour ? "stale" : start * HOUR_S;
    }).join(" "),
  });

  it.for<readonly [string, readonly Life[], readonly number[]]>([
    [
      "is silent during a failover at the due time",
      [
        ["a", 0, 26, NIGHTS],
        ["b", 0, 99, [2, 26.1, 50, 74]],
      ],
      [],
    ],
    [
      "is silent during a rollout, even one with a gap that loses the records",
      [
        ["a", 0, 10, NIGHTS],
        ["b", 10, 30, NIGHTS],
        ["c", 31, 99, [50, 74]],
      ],
      [],
    ],
    [
      "fires from 25 hours after the last start until the next, across a failover and a rollout",
      [
        ["a", 0, 20, [2]],
        ["b", 0, 30, [2]],
        ["c", 30.5, 99, [2, 50, 74]],
      ],
      [27, 50],
    ],
    ["gives a job that has never run one day", [], [24, END_HOUR]],
  ])("%s", ([, lives, [fromHour = 0, untilHour = 0]], context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const rules: unknown = parse(recipe("job-not-started", "docs/operations/monitoring.md"));
    const firing = 'ALERTS{alertname="ReportNotStarted",alertstate="firing"}';
    const expectValue = (expr: string, atS: number, value: number): object => ({
      expr: `sum(${expr}) or vector(0)`,
      eval_time: `${atS}s`,
      exp_samples: [{ labels: "{}", value }],
    });
    const steps = ((untilHour - fromHour) * HOUR_S) / STEP_S;
    const test = {
      interval: `${STEP_S}s`,
      input_series: [...lives.map((life) => seriesOf(life)), seriesOf(["a", 0, 99, NIGHTS], "another")],
      promql_expr_test: [
        expectValue(`count_over_time(${firing}[${END_HOUR}h])`, END_HOUR * HOUR_S - STEP_S, steps),
        expectValue(firing, fromHour * HOUR_S, Math.sign(steps)),
      ],
    };
    const document = { rule_files: ["guide.yaml"], evaluation_interval: `${STEP_S}s`, tests: [test] };
    const files = { "guide.yaml": stringify({ groups: [{ name: "mine", rules }] }) };
    const { status, output } = checkRules(document, "test", files);
    expect(status, output).toBe(0);
  });
});

describe("promtool check metrics", () => {
  it("reports no problems in /metrics", async (context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const metrics = createAllMetrics({
      sample: nodeSample,
      ready: () => true,
      version: "1.2.3",
      alerting: watchOptions({ certificateNotAfterMs: () => 1_800_000_000_000 }),
    });
    metrics.observe({ kind: "peerRoundTrip", peer: "app-0", durationMs: 0.3 });
    const body = await metrics.render();
    expect(promtool(["check", "metrics"], body)).toEqual({ status: 0, output: "" });
    // Verify that promtool can detect a problem.
    expect(promtool(["check", "metrics"], body.replaceAll("_total", "")).status).not.toBe(0);
  });
});

describe("promtool check config", () => {
  it("accepts the scrape configuration in the reference", (context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const shown = recipe("scrape", "docs/operations/monitoring.md");
    // Debian's build lacks Kubernetes service discovery. The rest of the configuration is checked unchanged.
    const config = shown.replace(/kubernetes_sd_configs: \[\{ role: pod \}\]/u, "static_configs: [{ targets: [a:1] }]");
    expect(config).not.toBe(shown);
    const directory = mkdtempSync(join(tmpdir(), "tenure-config-"));
    try {
      copyFileSync(RULES_FILE, join(directory, "rules.yaml"));
      writeFileSync(join(directory, "prometheus.yaml"), config);
      const { status, output } = promtool(["check", "config", join(directory, "prometheus.yaml")]);
      expect(output).toContain(`${readRules().length} rules found`);
      expect(status, output).toBe(0);
    } finally {
      rmSync(directory, { recursive: true });
    }
  });
});

describe("the number of series", () => {
  it("is bounded for any number of peers", async () => {
    const peers = Array.from({ length: 2 * MAX_METRIC_PEERS }, (_, n) => ({ name: `app-${n}`, connected: true }));
    const metrics = createAllMetrics({
      sample: () => nodeSample({ peers }),
      ready: () => true,
      version: "1.2.3",
      alerting: watchOptions(),
    });
    for (const { name } of peers) metrics.observe({ kind: "peerRoundTrip", peer: name, durationMs: 1 });
    const body = await metrics.render();
    const counts = new Map<string, number>();
    for (const line of body.split("\n").filter((row) => row !== "" && !row.startsWith("#"))) {
      const name = line.split(/[{ ]/u, 1)[0] ?? "";
      counts.set(name, (counts.get(name) ?? 0) + 1);
    }
    const bounds: Readonly<Record<string, number>> = {
      tenure_faults_total: Object.keys(ERRORS).length,
      tenure_elections_total: ELECTION_OUTCOMES.length,
      tenure_job_requests_total: JOB_REQUEST_OUTCOMES.length,
      tenure_job_runs_total: RUN_OUTCOMES.length,
      tenure_jobs: LISTED_OUTCOMES.length,
      tenure_raft_role: 6,
      tenure_members: 2,
      tenure_application_failures_total: 2,
      tenure_application_failure_streak: 2,
      tenure_locks: 3,
      tenure_peer_connected: peers.length,
      tenure_peer_round_trip_seconds_bucket: 14 * MAX_METRIC_PEERS,
      tenure_peer_round_trip_seconds_sum: MAX_METRIC_PEERS,
      tenure_peer_round_trip_seconds_count: MAX_METRIC_PEERS,
    };
    // The guide documents a bound per pod, plus a number of series per peer.
    const perPeer = ["connected", "round_trip_seconds_bucket", "round_trip_seconds_sum", "round_trip_seconds_count"];
    const ofPeers = new Set(perPeer.map((end) => `tenure_peer_${end}`));
    const others = [...counts].filter(([name]) => !ofPeers.has(name)).map(([, count]) => count);
    const stated = /(?<ofPod>\d+)\s+series\D+(?<ofPeer>\d+)/u.exec(GUIDE)?.groups;
    expect(others.reduce((sum, count) => sum + count, 0)).toBeLessThan(Number(stated?.["ofPod"]));
    expect(body.match(/peer="app-0"/gu)).toHaveLength(Number(stated?.["ofPeer"]));
    for (const [name, count] of counts) {
      const bound = bounds[name] ?? (name.endsWith("_bucket") ? 20 : 1);
      expect(count, name).toBeLessThanOrEqual(bound);
    }
  });
});

describe("the rules file", () => {
  it("has no group that is too large for Mimir", () => {
    for (const { name, rules } of groupsOf(readFileSync(RULES_FILE, "utf8")))
      expect(rules.length, name).toBeLessThanOrEqual(MAX_GROUP_RULES);
  });

  it("contains no template syntax, so Prometheus can load it directly", () => {
    expect(readFileSync(RULES_FILE, "utf8")).not.toMatch(/\{\{-|\.Values|\$__/u);
  });
});
