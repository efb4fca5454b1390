/** Renders the report of a campaign, and saves its artifacts. */
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { percentile } from "../../bench/statistics.ts";
import type { ResourceMonitor } from "./resource-monitor.ts";
import { FAULT_KINDS, type FaultKind } from "./kinds.ts";
import type { Runner } from "./runner.ts";
import type { Testbed } from "./testbed.ts";
import { renderTimeline } from "./timeline.ts";
import type { Verdict } from "./verdict.ts";
import type { LockStats } from "./workload-history.ts";

export interface ReportInput {
  readonly testbed: Testbed;
  readonly runner: Runner;
  readonly monitor: ResourceMonitor;
  readonly verdict: Verdict;
  readonly rounds: number;
  /** The command that replays the same schedule. */
  readonly replay: string;
  readonly notes: readonly string[];
}

export function renderReport(input: ReportInput): string {
  const { testbed, verdict, monitor, rounds } = input;
  const { runInterval, faults, claims, liveness, gaps } = verdict;
  const seconds = (runInterval.toMs - runInterval.fromMs) / 1_000;
  const proven = faults.filter(({ proof }) => proof !== null).length;
  const gapMs = gaps.reduce((sum, gap) => sum + gap.toMs - gap.fromMs, 0);
  const stalledMs = monitor.stalls.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0);
  const { ledger } = testbed;
  return [
    "",
    kindTable(input),
    "",
    `${proven} of ${faults.length} faults had a proven effect, in ${rounds} rounds and ${seconds.toFixed(0)} s`,
    `${claims.length} tenures; a holder existed ${(100 - gapMs / 10 / seconds).toFixed(1)}% of the time`,
    `recoveries checked ${liveness.recoveries.length + liveness.late.length}, late ${liveness.late.length}, ` +
      `cut short by the next fault ${liveness.cutShort}`,
    `ledger: ${ledger.accepted} writes accepted, ${ledger.refused} stale writes rejected`,
    ...workloadLines(input),
    `the machine stalled ${monitor.stalls.length} times, for ${Math.round(stalledMs)} ms in total`,
    ...monitor.peaks.map(
      ({ name, residentMib, descriptors, sockets, logBytes, longestUptimeS }) =>
        `${name}: at most ${residentMib.toFixed(0)} MiB, ${descriptors} descriptors, ${sockets} sockets, ` +
        `${(logBytes / 1_024).toFixed(0)} KiB of log, longest uptime ${longestUptimeS.toFixed(0)} s`,
    ),
    `safety violations: ${verdict.safety.length}, resource violations: ${verdict.other.length}, ` +
      `timeouts: ${verdict.timeouts.length}`,
    ...[...verdict.safety, ...verdict.other].map((text) => `  VIOLATION ${text}`),
    ...verdict.timeouts.map((text) => `  TIMEOUT ${text}`),
  ].join("\n");
}

function workloadLines({ testbed, runner }: ReportInput): readonly string[] {
  if (testbed.workload === null) return [];
  const { namedLocks, partitions, burstLocks, outcomes } = testbed.workload.stats(runner.records);
  const line = (title: string, locks: readonly LockStats[]): string => {
    const sum = (field: keyof LockStats): number => locks.reduce((total, lock) => total + lock[field], 0);
    return (
      `${title}: ${sum("acquisitions")} acquisitions, ${sum("duringFaults")} held during a fault, ` +
      `${sum("accepted")} writes accepted, ${sum("refused")} stale writes rejected`
    );
  };
  const counts = Object.entries(outcomes).map(([outcome, count]) => `${count} ${outcome}`);
  return [
    ...Object.entries(namedLocks).map(([lock, lockStats]) => line(`lock "${lock}"`, [lockStats])),
    line(`${Object.keys(partitions).length} partitions`, Object.values(partitions)),
    line("bursts", Object.values(burstLocks)),
    `named-lock requests: ${counts.join(", ")}`,
  ];
}

const COLUMNS = [
  "fault",
  "injected",
  "proven",
  "missed",
  "skipped",
  "failovers",
  "p50 ms",
  "p99 ms",
  "max ms",
] as const;

function kindTable({ runner, verdict }: ReportInput): string {
  const rows = FAULT_KINDS.flatMap((kind) => {
    const injected = verdict.faults.filter((fault) => fault.kind === kind);
    const missed = runner.missed.get(kind)?.length ?? 0;
    const skipped = runner.skipped.get(kind)?.length ?? 0;
    if (injected.length + missed + skipped === 0) return [];
    const took = verdict.failovers.filter((failover) => failover.kind === kind).map(({ tookMs }) => tookMs);
    const proven = injected.filter(({ proof }) => proof !== null).length;
    return [[kind, injected.length, proven, missed, skipped, ...stats(took)]];
  });
  const sum = (column: number): number => rows.reduce((total, row) => total + Number(row[column]), 0);
  const several = verdict.failovers.filter(({ kind }) => kind === "several").map(({ tookMs }) => tookMs);
  const mixed = ["concurrent faults", "", "", "", "", ...stats(several)];
  const all = verdict.failovers.map(({ tookMs }) => tookMs);
  const total = ["all", sum(1), sum(2), sum(3), sum(4), ...stats(all)];
  const cells = [COLUMNS, ...rows, mixed, total].map((row) => row.map(String));
  const widths = COLUMNS.map((_, column) => Math.max(...cells.map((row) => row[column]?.length ?? 0)));
  const lines = cells.map((row) => {
    const shown = row.map((cell, column) =>
      column === 0 ? cell.padEnd(widths[0] ?? 0) : cell.padStart(widths[column] ?? 0),
    );
    return `| ${shown.join(" | ")} |`;
  });
  const dashes = widths.map((width, column) => (column === 0 ? "-".repeat(width) : `${"-".repeat(width - 1)}:`));
  const rule = `| ${dashes.join(" | ")} |`;
  return [lines[0], rule, ...lines.slice(1)].join("\n");
}

function stats(took: readonly number[]): readonly (string | number)[] {
  if (took.length === 0) return [0, "", "", ""];
  return [took.length, ...[0.5, 0.99, 1].map((part) => percentile(took, part).toFixed(0))];
}

/** Lists the distinct reasons for which each fault kind was skipped. */
export function skippedKinds(runner: Runner): readonly { readonly kind: FaultKind; readonly reason: string }[] {
  return [...runner.skipped].flatMap(([kind, reasons]) => [...new Set(reasons)].map((reason) => ({ kind, reason })));
}

/** Saves the report, the records, the timeline and the sidecar logs. */
export function saveArtifacts(directory: string, input: ReportInput): void {
  const { testbed, runner, verdict, replay, notes, monitor, rounds } = input;
  mkdirSync(directory, { recursive: true });
  const { seed, nodes, leaseMs } = testbed.options;
  const count = `${rounds} rounds, ${verdict.faults.length} faults`;
  const title = `tenure, seed ${seed}, ${nodes} pods, lease ${leaseMs} ms, ${count}`;
  writeFileSync(join(directory, "report.txt"), `${replay}\n${renderReport(input)}\n`);
  writeFileSync(join(directory, "rounds.txt"), `${notes.join("\n")}\n`);
  const summary = {
    replay,
    seed,
    nodes,
    leaseMs,
    rounds,
    violations: { safety: verdict.safety, other: verdict.other },
    timeouts: verdict.timeouts,
    kinds: Object.fromEntries(FAULT_KINDS.map((kind) => [kind, countsOf(input, kind)])),
    skipped: skippedKinds(runner),
    missed: Object.fromEntries(runner.missed),
    clocks: testbed.pods.map(({ name, options, measuredRate }) => ({ name, clock: options.clock, measuredRate })),
    ledger: { accepted: testbed.ledger.accepted, refused: testbed.ledger.refused },
    workload: testbed.workload?.stats(runner.records) ?? null,
    peaks: monitor.peaks,
    recoveries: verdict.liveness,
    failovers: verdict.failovers,
    faults: verdict.faults,
    claims: verdict.claims,
    namedLockClaims: Object.fromEntries(
      [...(testbed.workload?.locks ?? [])].map(([lock, { claims }]) => [lock, claims.all]),
    ),
  };
  writeFileSync(join(directory, "records.json"), `${JSON.stringify(summary, null, 1)}\n`);
  const { names } = testbed;
  const { claims, faults, runInterval } = verdict;
  writeFileSync(
    join(directory, "timeline.svg"),
    renderTimeline({ title, names, claims, faults, runInterval, marks: [] }),
  );
  cpSync(testbed.logDirectory, join(directory, "logs"), { recursive: true });
}

function countsOf({ runner, verdict }: ReportInput, kind: FaultKind): Record<string, number> {
  const injected = verdict.faults.filter((fault) => fault.kind === kind);
  return {
    injected: injected.length,
    proven: injected.filter(({ proof }) => proof !== null).length,
    missed: runner.missed.get(kind)?.length ?? 0,
    skipped: runner.skipped.get(kind)?.length ?? 0,
  };
}
