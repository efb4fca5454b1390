/** Formats the final report: the tenures, the handover and failover times, the rejected writes and the verdict. */
import { renderTable } from "../src/cli/format.ts";
import type { Tenure } from "./history.ts";
import { type Measurement, noteIfSlow } from "./script.ts";

export interface Outcome {
  /** Ordered by start time. */
  readonly tenures: readonly Tenure[];
  readonly endReasons: ReadonlyMap<number, string>;
  readonly measurements: readonly Measurement[];
  readonly rejections: ReadonlyMap<string, number>;
  readonly violations: readonly string[];
  /** When the demo started, on the machine's monotonic clock. */
  readonly startedMs: number;
}

export function reportLines(outcome: Outcome): readonly string[] {
  const { tenures, measurements, violations } = outcome;
  const writes = tenures.reduce((sum, tenure) => sum + tenure.writes, 0);
  return [
    "",
    ...tenureTable(outcome),
    "",
    ...durations(measurements),
    `writes     ${writes} accepted; rejected: ${formatRejections(outcome.rejections)}`,
    "",
    ...verdict(tenures.length, violations),
  ];
}

function tenureTable({ tenures, endReasons, startedMs }: Outcome): readonly string[] {
  const seconds = (instantMs: number): string => ((instantMs - startedMs) / 1_000).toFixed(2);
  const rows = tenures.map((tenure, position) => [
    String(position + 1),
    tenure.worker,
    String(tenure.token),
    seconds(tenure.fromMs),
    seconds(tenure.untilMs),
    String(tenure.writes),
    String(tenure.rejected),
    endReasons.get(tenure.token) ?? (position === tenures.length - 1 ? "demo ended" : "-"),
  ]);
  const titles = ["#", "holder", "token", "start (s)", "end (s)", "writes", "rejected", "ended by"];
  return renderTable([titles, ...rows]);
}

function durations(measurements: readonly Measurement[]): readonly string[] {
  const lines = (["handover", "failover"] as const).flatMap((kind) => {
    const found = measurements.filter((measurement) => measurement.kind === kind);
    const [first] = found;
    if (first === undefined) return [];
    const list = found.map(({ durationMs }) => Math.round(durationMs)).join(", ");
    const slowestMs = Math.max(...found.map(({ durationMs }) => durationMs));
    return [`${kind}s  ${list} ms${noteIfSlow(slowestMs, first.expectedMs)}`];
  });
  return lines.length === 0 ? [] : ["time from the fault to the next holder's first write:", ...lines];
}

function formatRejections(rejections: ReadonlyMap<string, number>): string {
  if (rejections.size === 0) return "none";
  return [...rejections].map(([reason, count]) => `${count} (${reason})`).join(", ");
}

function verdict(tenures: number, violations: readonly string[]): readonly string[] {
  if (violations.length === 0) {
    return [`PASSED: ${tenures} tenures, with no overlap and with strictly increasing tokens.`];
  }
  return ["FAILED:", ...violations.map((violation) => `  - ${violation}`)];
}
