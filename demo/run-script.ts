/** The demo's scripted mode: runs the script, prints timestamped lines and ends with the verdict. */
import { messageOf } from "../src/base/errors.ts";
import { findViolations } from "./check.ts";
import { formatTime, type Journal } from "./journal.ts";
import { machineMs } from "./machine-clock.ts";
import { reportLines } from "./report.ts";
import { type Measurement, Script } from "./script.ts";
import type { DemoCluster } from "./cluster.ts";

/** How many lines of each sidecar's log are printed after a failed step. */
const SHOWN_LOG_LINES = 12;

export type Print = (line: string) => void;

export function printJournal(journal: Journal, print: Print): void {
  journal.onLine(({ atMs, kind, text }) => print(`${formatTime(atMs)}  ${kind === "action" ? ">" : " "} ${text}`));
}

/** Resolves to whether every step and the safety check passed. Rejects if the demo is aborted. */
export async function runScript(cluster: DemoCluster, print: Print): Promise<boolean> {
  const { journal, signal } = cluster.options;
  const since = (): string => formatTime(machineMs() - journal.startedMs);
  const script = new Script(cluster, {
    step: (number, title) => print(`\n${since()}  ${number}. ${title}`),
    done: (text) => print(`${since()}  = ${text}`),
  });
  const problems: string[] = [];
  try {
    await script.play();
  } catch (error) {
    signal.throwIfAborted();
    problems.push(messageOf(error));
    print(`\n${since()}  FAILED  ${messageOf(error)}`);
    printLogs(cluster, print);
  }
  return printVerdict(cluster, script.measurements, problems, print);
}

/** Prints the final report and returns whether the run passed. `problems` lists the failures found so far. */
export function printVerdict(
  cluster: DemoCluster,
  measurements: readonly Measurement[],
  problems: readonly string[],
  print: Print,
): boolean {
  const { tenures } = cluster.history;
  const violations = [...problems, ...findViolations(tenures)];
  const { endReasons, ledger, options } = cluster;
  const { rejections } = ledger;
  const { startedMs } = options.journal;
  for (const line of reportLines({ tenures, endReasons, measurements, rejections, violations, startedMs })) print(line);
  return violations.length === 0;
}

function printLogs(cluster: DemoCluster, print: Print): void {
  for (const { name, sidecar } of cluster.pods) {
    print(`--- last log lines of ${name}'s sidecar`);
    for (const line of sidecar?.log.slice(-SHOWN_LOG_LINES) ?? []) print(JSON.stringify(line));
    if (sidecar !== null && sidecar.stderr !== "") print(sidecar.stderr);
  }
}
