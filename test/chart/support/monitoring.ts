/** Parses the chart's alert rules and dashboard, and extracts the series that their queries use. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { IS_LATEST, pathOf, toolSkipReason } from "../../../scripts/tools.ts";
import { FEWER_COLLECTIONS } from "../../support/chart/go-runtime.ts";

export const ROOT = join(import.meta.dirname, "..", "..", "..");
export const RULES_FILE = join(ROOT, "charts", "tenure", "files", "rules.yaml");
export const DASHBOARD_FILE = join(ROOT, "charts", "tenure", "files", "dashboard.json");

export interface Rule {
  readonly record?: string;
  readonly alert?: string;
  readonly expr: string;
  readonly for?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
}

export interface Alert extends Rule {
  readonly alert: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
}

export interface Target {
  readonly expr: string;
  readonly legendFormat: string;
  /** Grafana's minimum step, which it also takes as the scrape interval. */
  readonly interval?: string;
}

export interface Panel {
  readonly id: number;
  readonly type: "row" | "stat" | "timeseries" | "state-timeline";
  readonly title: string;
  readonly description?: string;
  readonly gridPos: { readonly x: number; readonly y: number; readonly w: number; readonly h: number };
  readonly targets?: readonly Target[];
  readonly fieldConfig?: {
    readonly defaults: {
      readonly unit?: string;
      readonly decimals?: number;
      readonly min?: number;
      readonly max?: number;
      readonly color?: { readonly mode: string };
      readonly custom?: {
        readonly drawStyle?: string;
        readonly showPoints?: string;
        readonly scaleDistribution?: { readonly type: "log"; readonly log: number };
      };
      readonly thresholds?: { readonly steps: readonly { readonly color: string; readonly value: number | null }[] };
      readonly mappings?: readonly {
        readonly options: Readonly<Record<string, { readonly text: string; readonly color: string }>>;
      }[];
    };
  };
  readonly options?: { readonly textMode?: string };
}

export interface Dashboard {
  readonly title: string;
  readonly panels: readonly Panel[];
  readonly annotations: { readonly list: readonly { readonly expr: string }[] };
  readonly templating: { readonly list: readonly { readonly name: string; readonly definition?: string }[] };
}

interface RuleGroup {
  readonly name: string;
  readonly rules: readonly Rule[];
}

/** The default of Mimir's `ruler.max-rules-per-rule-group`. */
export const MAX_GROUP_RULES = 20;

export function groupsOf(text: string): readonly RuleGroup[] {
  return (parse(text) as { readonly groups: readonly RuleGroup[] }).groups;
}

export function rulesOf(text: string): readonly Rule[] {
  return groupsOf(text).flatMap(({ rules }) => rules);
}

export function readRules(): readonly Rule[] {
  return rulesOf(readFileSync(RULES_FILE, "utf8"));
}

/** The rules that the text names, and those whose series they read, in their original order. */
export function rulesNeededBy(text: string, rules: readonly Rule[]): readonly Rule[] {
  const named = rules.filter(({ alert, record }) => text.includes(alert ?? record ?? ""));
  const unread = named.map(({ expr }) => expr).filter((expr) => !text.includes(expr));
  return unread.length === 0 ? named : rulesNeededBy([text, ...unread].join("\n"), rules);
}

/** Every alert must have labels and annotations. */
export function alertsOf(rules: readonly Rule[]): readonly Alert[] {
  return rules.flatMap((rule) => {
    const { alert, labels, annotations } = rule;
    if (alert === undefined) return [];
    if (labels === undefined || annotations === undefined) throw new Error(`${alert} has no labels or annotations`);
    return [{ ...rule, alert, labels, annotations }];
  });
}

export function readDashboard(): Dashboard {
  return JSON.parse(readFileSync(DASHBOARD_FILE, "utf8")) as Dashboard;
}

export function queriesOf({
  panels,
  annotations,
}: Dashboard): readonly { readonly where: string; readonly expr: string }[] {
  return [
    ...panels.flatMap(({ title, targets = [] }) => targets.map(({ expr }) => ({ where: title, expr }))),
    ...annotations.list.map(({ expr }) => ({ where: "annotations", expr })),
  ];
}

/** The tiles of the dashboard's first section. */
export function overviewOf({ panels }: Dashboard): readonly Panel[] {
  const end = panels.findIndex(({ type }, index) => index > 0 && type === "row");
  return panels.slice(1, end);
}

/** A query that has a series, with the label `tile`, for each of these tiles that shows a value in this color. */
export function tilesIn(color: string, tiles: readonly Panel[]): string {
  const queries = tiles.flatMap(({ title, targets = [], fieldConfig }) => {
    const steps = fieldConfig?.defaults.thresholds?.steps ?? [];
    const ranges = steps.flatMap((step, index) =>
      step.color === color ? [`>= ${step.value ?? "-Inf"} < ${steps[index + 1]?.value ?? "Inf"}`] : [],
    );
    return ranges.flatMap((range) =>
      targets.map(({ expr }) => `label_replace(group((${fillIn(expr)}) ${range}), "tile", "${title}", "", "")`),
    );
  });
  return `(${queries.join(" or ")})`;
}

/** Substitutes the dashboard variables as Grafana would for a time range of one hour, or another rate interval. */
export function fillIn(expr: string, rateIntervalS = 120, cluster = ""): string {
  return expr
    .replaceAll("$__rate_interval", `${rateIntervalS}s`)
    .replaceAll("$__range", "3600s")
    .replaceAll("$namespace", "default")
    .replaceAll("$group", "app")
    .replaceAll("$cluster", cluster);
}

/** The names of the metrics and recorded series in a query, ignoring comments and strings. */
export function seriesIn(expr: string): readonly string[] {
  const code = expr.replaceAll(/"[^"]*"|#.*$/gmu, "");
  const found = code.match(/\b(?:\w+:\w+:\w+|(?:tenure|process)_\w+|ALERTS|up)\b/gu) ?? [];
  return [...new Set(found)];
}

export interface ToolRun {
  readonly status: number | null;
  readonly output: string;
}

/** Returns the skip reason, or null if promtool is installed. */
export function missingPromtool(): string | null {
  if (IS_LATEST) return toolSkipReason("promtool");
  return spawnSync("promtool", ["--version"]).status === 0 ? null : "needs promtool: Debian's package prometheus";
}

export function promtool(args: readonly string[], input = ""): ToolRun {
  const env = { ...process.env, ...FEWER_COLLECTIONS };
  const program = IS_LATEST ? pathOf("promtool") : "promtool";
  const { status, stdout, stderr, error } = spawnSync(program, args, { input, env, encoding: "utf8", cwd: ROOT });
  return { status, output: error === undefined ? `${stdout}${stderr}` : error.message };
}

/** @param files further files for the document's directory */
export function checkRules(
  document: unknown,
  command = "check",
  files: Readonly<Record<string, string>> = {},
): ToolRun {
  const directory = mkdtempSync(join(tmpdir(), "tenure-rules-"));
  try {
    const path = join(directory, "rules.yaml");
    writeFileSync(path, typeof document === "string" ? document : stringify(document));
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
    return promtool([command, "rules", path]);
  } finally {
    rmSync(directory, { recursive: true });
  }
}
