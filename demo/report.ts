/** The summary at the end: who held the lock and when, how long changes took, what was refused, and the verdict. */
import { renderTable } from "../src/cli/format.ts";
import type { Tenure } from "./evidence.ts";
import type { Measurement } from "./script.ts";

export interface Outcome {
  /** In the order of their beginning. */
  readonly tenures: readonly Tenure[];
  readonly endings: ReadonlyMap<number, string>;
  readonly measurements: readonly Measurement[];
  readonly refusals: ReadonlyMap<string, number>;
  readonly faults: readonly string[];
  /** When the demo began, on the machine's clock. */
  readonly startedMs: number;
}

export function reportLines(outcome: Outcome): readonly string[] {
  const { tenures, measurements, faults } = outcome;
  const writes = tenures.reduce((sum, tenure) => sum + tenure.writes, 0);
  return [
    "",
    ...tenureTable(outcome),
    "",
    ...durations(measurements),
    `writes     ${writes} accepted; refused: ${refusalText(outcome.refusals)}`,
    "",
    ...verdict(tenures.length, faults),
  ];
}

function tenureTable({ tenures, endings, startedMs }: Outcome): readonly string[] {
  const seconds = (instantMs: number): string => ((instantMs - startedMs) / 1_000).toFixed(2);
  const rows = tenures.map((tenure, position) => [
    String(position + 1),
    tenure.worker,
    String(tenure.token),
    seconds(tenure.fromMs),
    seconds(tenure.untilMs),
    String(tenure.writes),
    String(tenure.refused),
    endings.get(tenure.token) ?? (position === tenures.length - 1 ? "demo ended" : "-"),
  ]);
  const titles = ["#", "holder", "token", "from s", "until s", "writes", "refused", "ended by"];
  return renderTable([titles, ...rows]);
}

function durations(measurements: readonly Measurement[]): readonly string[] {
  const lines = (["handover", "failover"] as const).flatMap((kind) => {
    const found = measurements.filter((measurement) => measurement.kind === kind);
    const [first] = found;
    if (first === undefined) return [];
    const list = found.map(({ durationMs }) => Math.round(durationMs)).join(", ");
    return [`${kind}s  ${list} ms; limit ${first.limitMs} ms`];
  });
  return lines.length === 0 ? [] : ["from the fault to the next holder's first write:", ...lines];
}

function refusalText(refusals: ReadonlyMap<string, number>): string {
  if (refusals.size === 0) return "none";
  return [...refusals].map(([reason, count]) => `${count} (${reason})`).join(", ");
}

function verdict(tenures: number, faults: readonly string[]): readonly string[] {
  if (faults.length === 0) {
    return [`PASSED: ${tenures} tenures, never two valid at once, each with a token above the last.`];
  }
  return ["FAILED:", ...faults.map((fault) => `  - ${fault}`)];
}
