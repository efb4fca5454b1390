/**
 * Implements `--peer etcd`, which applies the same pod kills and pauses first to tenure and then to etcd.
 *
 * It measures two commands of Debian's etcd package: `etcdctl elect`, which has a fixed 60 s session, and `etcdctl lock
 * --ttl`. etcd's results cannot fail the run, because etcd does not guarantee mutual exclusion in real time.
 */
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { percentile } from "../../bench/statistics.ts";
import { machineMs } from "../../demo/machine-clock.ts";
import type { CampaignRequest } from "./arguments.ts";
import { runCampaign } from "./campaign.ts";
import { EtcdPod } from "./etcd-pod.ts";
import type { FaultKind } from "./kinds.ts";
import type { Network } from "./network.ts";
import { within } from "./wait.ts";
import { type PlannedFault, roundsOf } from "./schedule.ts";
import { run, tryRun } from "./shell.ts";
import { openNetworkSandbox } from "./sandbox.ts";

/** Only faults of whole pods, because etcd's client runs in the application. */
const KINDS: readonly FaultKind[] = ["kill-pod", "pause-pod"];
/** The shortest lease that etcd grants with an election timeout of 1 s. */
const LEASE_MS = 2_000;
const HEARTBEAT_MS = 100;
const ELECTION_MS = 1_000;
/** Longer than the 60 s session of `etcdctl elect`. */
const TIMEOUT_MS = 120_000;
const MS_PER_MINUTE = 60_000;

interface Measured {
  readonly label: string;
  readonly faults: number;
  readonly tookMs: readonly number[];
  /** The duration of each interval during which two pods considered themselves the leader. */
  readonly overlapsMs: readonly number[];
}

export function missingEtcd(): string | null {
  return tryRun(["etcd", "--version"]) && tryRun(["etcdctl", "version"]) ? null : "needs etcd-server and etcd-client";
}

/** Resolves with whether tenure passed. The time limit is divided among the three campaigns. */
export async function compareWithEtcd(
  request: CampaignRequest,
  bundle: string,
  signal: AbortSignal,
  print: (text: string) => void,
): Promise<boolean> {
  const shared: CampaignRequest = {
    ...request,
    kinds: KINDS,
    leaseMs: LEASE_MS,
    namedLocks: false,
    minutes: request.minutes / 3,
  };
  print(`== tenure, lease ${LEASE_MS} ms`);
  const { passed, verdict } = await runCampaign(shared, bundle, signal, print);
  const rows: Measured[] = [
    {
      label: `tenure, lease ${LEASE_MS / 1_000} s`,
      faults: verdict.faults.length,
      tookMs: verdict.failovers.map(({ tookMs }) => tookMs),
      overlapsMs: overlapsOf(verdict.claims.map(({ fromMs, untilMs }) => ({ fromMs, toMs: untilMs }))),
    },
  ];
  const campaigns = [
    ["etcdctl lock --ttl=2", ["lock", `--ttl=${LEASE_MS / 1_000}`, "chaos"]],
    ["etcdctl elect (60 s)", ["elect", "chaos", "x"]],
  ] as const;
  for (const [label, campaign] of campaigns) {
    if (signal.aborted) break;
    print(`== ${label}`);
    rows.push(await measureEtcd(label, campaign, shared, signal));
  }
  print(`\n${renderComparison(rows)}`);
  return passed;
}

async function measureEtcd(
  label: string,
  campaign: readonly string[],
  request: CampaignRequest,
  signal: AbortSignal,
): Promise<Measured> {
  const names = Array.from({ length: request.nodes }, (_, ordinal) => `app-${ordinal}`);
  const sandbox = await openNetworkSandbox(names);
  try {
    await mkdir(join(sandbox.directory, "etcd"));
    // Use tmpfs, as the volumes of tenure's pods do.
    await run(["mount", "-t", "tmpfs", "none", join(sandbox.directory, "etcd")]);
    const pods = podsOf(sandbox.network, sandbox.directory, sandbox.mark, campaign);
    for (const pod of pods) pod.start();
    await within(TIMEOUT_MS, () => signal.aborted || pods.some(({ isLeader }) => isLeader));
    const tookMs: number[] = [];
    let faults = 0;
    const endMs = machineMs() + request.minutes * MS_PER_MINUTE;
    for (const round of roundsOf(request)) {
      const injections = round.faults.map((fault) => inject(pods, fault, tookMs));
      faults += (await Promise.all(injections)).filter(Boolean).length;
      await within(TIMEOUT_MS, () => signal.aborted || pods.some(({ isLeader }) => isLeader));
      if (machineMs() >= endMs || signal.aborted) break;
    }
    const overlapsMs = overlapsOf(pods.flatMap(({ allLeaderships }) => allLeaderships));
    await Promise.all(pods.map((pod) => pod.kill()));
    return { label, faults, tookMs, overlapsMs };
  } finally {
    await sandbox.close();
  }
}

function podsOf(
  network: Network,
  directory: string,
  mark: Readonly<Record<string, string>>,
  campaign: readonly string[],
): readonly EtcdPod[] {
  const data = join(directory, "etcd");
  return network.hosts.map(
    (host) =>
      new EtcdPod({
        host,
        all: network.hosts,
        directory: data,
        mark,
        campaign,
        heartbeatMs: HEARTBEAT_MS,
        electionMs: ELECTION_MS,
      }),
  );
}

/** Injects and heals one fault, timing any failover meanwhile. Resolves with whether a target was available. */
async function inject(pods: readonly EtcdPod[], fault: PlannedFault, tookMs: number[]): Promise<boolean> {
  await delay(fault.atMs);
  const holder = pods.find(({ isLeader }) => isLeader);
  const others = pods.filter((pod) => pod !== holder);
  const preferred = fault.target === "holder" ? holder : others[fault.target % Math.max(1, others.length)];
  const pod = preferred?.running === true ? preferred : pods.find(({ running }) => running);
  if (pod === undefined) return false;
  const atMs = machineMs();
  if (fault.kind === "kill-pod") await pod.kill();
  else pod.pause();
  const timed = pod === holder ? timeFailover(pods, pod, atMs, fault.forMs, tookMs) : Promise.resolve();
  await delay(fault.forMs);
  if (fault.kind === "kill-pod") pod.start();
  else pod.resume();
  await timed;
  return true;
}

/** Measures the time until another pod leads. A pause that ends before then is not a failover. */
async function timeFailover(
  pods: readonly EtcdPod[],
  victims: EtcdPod,
  atMs: number,
  forMs: number,
  tookMs: number[],
): Promise<void> {
  const next = (): EtcdPod | undefined =>
    pods.find((pod) => pod.isLeader && (pod !== victims || machineMs() > atMs + forMs));
  await within(TIMEOUT_MS, () => next() !== undefined);
  if (next() !== undefined && next() !== victims) tookMs.push(machineMs() - atMs);
}

/** Returns the duration of each overlap between different pods. The intervals of one pod never overlap. */
function overlapsOf(intervals: readonly { readonly fromMs: number; readonly toMs: number }[]): readonly number[] {
  const overlaps: number[] = [];
  let reachingMs = Number.NEGATIVE_INFINITY;
  for (const { fromMs, toMs } of intervals.toSorted((a, b) => a.fromMs - b.fromMs)) {
    if (fromMs < reachingMs) overlaps.push(Math.min(toMs, reachingMs) - fromMs);
    reachingMs = Math.max(reachingMs, toMs);
  }
  return overlaps;
}

function renderComparison(rows: readonly Measured[]): string {
  const head = ["", "faults", "failovers", "p50 ms", "p99 ms", "max ms", "overlaps", "longest ms"];
  const cells = rows.map(({ label, faults, tookMs, overlapsMs }) => {
    const took = tookMs.length === 0 ? ["", "", ""] : [0.5, 0.99, 1].map((part) => percentile(tookMs, part).toFixed(0));
    const longest = overlapsMs.length === 0 ? "" : Math.max(...overlapsMs).toFixed(0);
    return [label, String(faults), String(tookMs.length), ...took, String(overlapsMs.length), longest];
  });
  const widths = head.map((text, column) => Math.max(text.length, ...cells.map((row) => row[column]?.length ?? 0)));
  const line = (row: readonly string[]): string =>
    `| ${row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join(" | ")} |`;
  return [line(head), `| ${widths.map((width) => "-".repeat(width)).join(" | ")} |`, ...cells.map(line)].join("\n");
}
