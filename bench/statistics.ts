/** Percentiles, and the formatting of the results table. */

/** The nearest-rank percentile, for `part` from 0 to 1. Returns NaN if there are no values. */
export function percentile(values: readonly number[], part: number): number {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.max(0, Math.ceil(sorted.length * part) - 1)] ?? Number.NaN;
}

export function median(values: readonly number[]): number {
  return percentile(values, 0.5);
}

export interface Row {
  readonly label: string;
  readonly runs: number;
  readonly p50: string;
  readonly p99: string;
  readonly max: string;
  readonly goal: string;
}

export function rowOf(label: string, values: readonly number[], unit: string, goal: string): Row {
  const show = (value: number): string => `${value.toFixed(1)} ${unit}`;
  return {
    label,
    runs: values.length,
    p50: show(percentile(values, 0.5)),
    p99: show(percentile(values, 0.99)),
    max: show(percentile(values, 1)),
    goal,
  };
}

/** A row for a single value instead of a distribution. */
export function scalarRow(label: string, p50: string, goal: string, runs = 1): Row {
  return { label, runs, p50, p99: "", max: "", goal };
}

export function renderTable(rows: readonly Row[]): string {
  const head: Record<keyof Row, string> = {
    label: "benchmark",
    runs: "runs",
    p50: "p50",
    p99: "p99",
    max: "max",
    goal: "goal",
  };
  const keys = ["label", "runs", "p50", "p99", "max", "goal"] as const;
  const cells = [head, ...rows].map((row) => keys.map((key) => String(row[key])));
  const widths = keys.map((_, column) => Math.max(...cells.map((row) => row[column]?.length ?? 0)));
  const lines = cells.map((row) => `| ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(" | ")} |`);
  const rule = `| ${widths.map((width) => "-".repeat(width)).join(" | ")} |`;
  return [lines[0], rule, ...lines.slice(1)].join("\n");
}
