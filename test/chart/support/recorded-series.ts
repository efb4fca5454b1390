/** Turns the record of a simulated group into the series that a ruler would read, and evaluates queries on them. */
import {
  alertsOf,
  checkRules,
  overviewOf,
  readDashboard,
  readRules,
  rulesNeededBy,
  seriesIn,
  type ToolRun,
} from "./monitoring.ts";
import { type Observation, type RecordedPod, STEP_S } from "./recorded-group.ts";

const CRITICAL = alertsOf(readRules()).filter(({ labels }) => labels["severity"] === "critical");
/** promtool's cost grows with the rules and the series, so it gets only those that the histories check. */
const RULES = rulesNeededBy([...CRITICAL.map(({ alert }) => alert), "TenureFlapping"].join(" "), readRules());
const TILES = overviewOf(readDashboard()).flatMap(({ targets = [] }) => targets);
const USED = new Set([...RULES, ...TILES].flatMap(({ expr }) => seriesIn(expr)));

/** Spreads the scrapes over a whole minute, at steps at which each pod has been observed. */
const SPREAD_STEPS = 7;

export type Source = "sidecar" | "up" | "kube-state-metrics";

/** How the samples reach the ruler. */
export interface Setup {
  readonly scrapeS: number;
  readonly evaluationS: number;
  /** Federation loses the staleness markers. */
  readonly isFederated?: boolean;
  /** The sources whose series have the label `cluster`. */
  readonly labeled?: readonly Source[];
  readonly lacksKubeState?: boolean;
}

type Sample = readonly [source: Source, series: string, value: string];

function samplesOf({ metrics, backoffStatus }: Observation, { lacksKubeState = false }: Setup): readonly Sample[] {
  const samples: Sample[] = [["up", "up", metrics === null ? "0" : "1"]];
  for (const line of metrics?.split("\n") ?? []) {
    const [series = "", value = ""] = line.split(" ");
    if (USED.has(series.split("{", 1)[0] ?? "")) samples.push(["sidecar", series, value]);
  }
  if (backoffStatus === null || lacksKubeState) return samples;

  const reasons = { waiting: "CrashLoopBackOff", last_terminated: backoffStatus === 0 ? "Completed" : "Error" };
  for (const [state, reason] of Object.entries(reasons))
    samples.push(["kube-state-metrics", `kube_pod_container_status_${state}_reason{reason="${reason}"}`, "1"]);
  return samples;
}

/** Each pod is scraped at its own offset within the interval. */
export function inputOf(pods: readonly RecordedPod[], setup: Setup, cluster: string): readonly object[] {
  const { scrapeS, isFederated = false, labeled = [] } = setup;
  const stride = scrapeS / STEP_S;
  const all = new Map<string, (string | undefined)[]>();
  for (const { name, ordinal, observations } of pods) {
    const labelsOf = (source: Source): string => {
      const own =
        source === "kube-state-metrics" ? 'container="app"' : `job="tenure",group="app",instance="${ordinal}"`;
      return `${own},namespace="default",pod="${name}"${labeled.includes(source) ? `,cluster="${cluster}"` : ""}`;
    };
    for (let step = (SPREAD_STEPS * ordinal) % stride; step < observations.length; step += stride) {
      const observation = observations[step];
      for (const [source, series, value] of observation === undefined ? [] : samplesOf(observation, setup)) {
        const labels = labelsOf(source);
        const key = series.includes("{") ? series.replace("{", `{${labels},`) : `${series}{${labels}}`;
        const values = all.get(key) ?? [];
        values[step] = value;
        // The next scrape overwrites this marker if the series still exists.
        if (!isFederated) values[step + stride] = "stale";
        all.set(key, values);
      }
    }
  }
  return [...all].map(([series, values]) => ({ series, values: Array.from(values, (each) => each ?? "_").join(" ") }));
}

/** A query, and the labels of the series that it must return at that time. */
export type Expectation = readonly [atS: number, query: string, ...labels: readonly string[]];

export function checkInput(input: readonly object[], setup: Setup, expectations: readonly Expectation[]): ToolRun {
  const queries = expectations.map(([atS, expr, ...expected]) => ({
    expr,
    eval_time: `${atS}s`,
    exp_samples: expected.map((labels) => ({ labels, value: 1 })),
  }));
  const tests = [{ interval: `${STEP_S}s`, input_series: input, promql_expr_test: queries }];
  const document = { rule_files: ["paging.yaml"], evaluation_interval: `${setup.evaluationS}s`, tests };
  const rules = JSON.stringify({ groups: [{ name: "tenure", rules: RULES }] });
  return checkRules(JSON.stringify(document), "test", { "paging.yaml": rules });
}
