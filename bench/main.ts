/**
 * The entry point of `npm run bench`. The benchmarks run the built bundle as real processes, with real fsync,
 * mutual TLS and the default settings. Goals are printed next to the results, but missing a goal does not fail the run.
 */
import { parseArgs } from "node:util";
import { MAX_LOCKS } from "../src/base/limits.ts";
import type { LocalGroup } from "../test/support/local-group.ts";
import { MAIN } from "../test/support/sidecar.ts";
import { measureClients } from "./clients.ts";
import { hasEtcd, measureEtcdHandovers, withEtcd } from "./etcd.ts";
import { type Footprint, measureFootprint, measureStarts } from "./footprint.ts";
import { measureFullTable } from "./full-table.ts";
import { withGroup } from "./group.ts";
import { measureIdle } from "./idle.ts";
import { measureLeaderCost } from "./leader-throughput.ts";
import { measureLibraries } from "./libraries.ts";
import { measureDefaultLock } from "./interference.ts";
import { measureRollingRestart } from "./members.ts";
import { measureKilledProcesses, measureIdleHandover } from "./processes.ts";
import { measureUnderQuota } from "./quota.ts";
import { measureReads, measureStatusPage } from "./reads.ts";
import { compareRelay } from "./relay.ts";
import { measureScale } from "./scale.ts";
import { median, percentile, renderTable, type Row, rowOf, scalarRow } from "./statistics.ts";
import { LEASE_MS, measureFailovers, measureHandovers } from "./leader-changes.ts";
import { measureSyncs } from "./sync.ts";

const NAMES = [
  "successor",
  "leader",
  "footprint",
  "idle",
  "members",
  "processes",
  "locks",
  "scale",
  "interference",
  "clients",
  "table",
  "quota",
  "reads",
  "page",
  "relay",
] as const;

const HELP = `npm run bench -- [--quick] [--only NAME] [--locks N] [--pods N] [--baseline FILE] [--event NAME]
                 [--millicores N] [--runs N]

Measures a group of real sidecars: failover, handover, GET /leader, resource usage, a rolling restart,
a crash of the lock-holding process, named locks and client overhead. To compare with etcd, first run
\`npm run tools -- bench-etcd\`, or set BENCH_ETCD to the path of an etcd binary. Redis is included if redis-server is
installed.

  --quick       use fewer runs (takes a few minutes)
  --only NAME   run one benchmark, of which the last needs haproxy:
                ${NAMES.join(", ")}
  --locks N     the size of the full lock table (default: ${MAX_LOCKS})
  --pods N      the size of the group in the benchmark "idle" (default: 3 and, without --quick, 30),
                and of the large group in "reads" (default: 16; 0 omits it)
  --event NAME, --millicores N
                like --locks and --pods, select the cells of "quota": the events whose names begin with NAME,
                and one CPU limit (0 for none)
  --runs N      the number of runs for each cell of "quota"
  --baseline FILE
                the dist/main.js of another version, which is then also measured in "leader", "footprint", "idle",
                "locks", "quota" and "successor".
                It runs with the flags of its own Dockerfile, and in "idle" with its own Go client
  --help        print this help
`;

const { values } = parseArgs({
  options: {
    quick: { type: "boolean" },
    only: { type: "string" },
    locks: { type: "string" },
    pods: { type: "string" },
    baseline: { type: "string" },
    event: { type: "string" },
    millicores: { type: "string" },
    runs: { type: "string" },
    help: { type: "boolean" },
  },
});
const quick = values.quick === true;
const wants = (name: (typeof NAMES)[number]): boolean => values.only === undefined || values.only === name;

function log(text: string): void {
  console.log(`[${(performance.now() / 1_000).toFixed(0).padStart(4)} s] ${text}`);
}

/** @param baseline the bundle to measure instead of this version */
async function leaderChanges(baseline?: string): Promise<readonly Row[]> {
  const suffix = baseline === undefined ? "" : ", baseline";
  const measure = async (group: LocalGroup): Promise<readonly Row[]> => {
    log(`handovers${suffix} …`);
    const handovers = await measureHandovers(group, quick ? 20 : 200);
    log(`failovers${suffix}: killing the leader, about 3 s each …`);
    const failovers = await measureFailovers(group, quick ? 8 : 60);
    const over = failovers.map(({ overLeaseMs }) => overLeaseMs);
    const total = failovers.map(({ totalMs }) => totalMs);
    return [
      rowOf(`handover${suffix}`, handovers, "ms", "0.6 x etcd"),
      rowOf(`failover minus remaining lease${suffix}`, over, "ms", "p50 3, p99 15 ms"),
      rowOf(`failover, kill to first 200${suffix}`, total, "ms", "lease duration"),
    ];
  };
  return withGroup(measure, { main: baseline ?? MAIN });
}

async function twoPodFailovers(): Promise<readonly Row[]> {
  const runs = quick ? 8 : 100;
  log("failovers with two pods …");
  const failovers = await withGroup((group) => measureFailovers(group, runs), { size: 2 });
  const durations = failovers.map(({ totalMs }) => totalMs);
  return [rowOf("failover with two pods, kill to first 200", durations, "ms", "p99 2,500 ms")];
}

async function etcd(): Promise<readonly Row[]> {
  if (!hasEtcd()) return [];
  log("handovers, etcd …");
  return [rowOf("handover, etcd election API", await measureEtcdHandovers(quick ? 20 : 200), "ms", "")];
}

function leader(): Promise<readonly Row[]> {
  log("GET /leader and lock cycles over HTTP, alternating with a bare node:http server …");
  return measureLeaderCost(quick ? 5 : 15, values.baseline);
}

async function footprint(baseline?: string): Promise<readonly Row[]> {
  const measureGroup = async (group: LocalGroup): Promise<readonly Row[]> => {
    log("resource usage of an idle group after polls, probes and scrapes …");
    const measure = (others: readonly number[]): Promise<Footprint> =>
      measureFootprint(group, quick ? 10_000 : 60_000, others);
    const cost = await (hasEtcd() ? withEtcd(({ pids }) => measure(pids)) : measure([]));
    log("startup time …");
    const starts = await measureStarts(group, quick ? 5 : 20);
    const memory = (extra: number): string => `+${extra.toFixed(1)} MiB over ${cost.bareMiB.toFixed(1)}`;
    return [
      scalarRow("resident memory, leader, vs. bare node:http", memory(cost.holderMiB), "+26 MiB"),
      scalarRow("resident memory, leader before the first request", memory(cost.freshMiB), ""),
      scalarRow("resident memory, follower", memory(cost.followerMiB), "+26 MiB"),
      scalarRow("anonymous memory, leader", `${cost.anonymousMiB.holder.toFixed(1)} MiB`, ""),
      scalarRow("anonymous memory, follower", `${cost.anonymousMiB.follower.toFixed(1)} MiB`, ""),
      scalarRow("anonymous memory, bare node:http", `${cost.anonymousMiB.bare.toFixed(1)} MiB`, ""),
      scalarRow("CPU (one core), leader", `${cost.holderCpu.toFixed(2)} %`, "0.6 %"),
      scalarRow("CPU (one core), follower", `${cost.followerCpu.toFixed(2)} %`, "0.4 %"),
      ...(cost.others === null
        ? []
        : [
            scalarRow("resident memory, idle etcd member", `${cost.others.residentMiB.toFixed(1)} MiB`, ""),
            scalarRow("CPU (one core), idle etcd member", `${cost.others.cpu.toFixed(2)} %`, ""),
          ]),
      rowOf("startup time, sidecar", starts.sidecar, "ms", "400 ms"),
      rowOf("startup time, bare node:http", starts.bare, "ms", ""),
    ];
  };
  if (baseline === undefined) return withGroup(measureGroup);
  const rows = await withGroup(measureGroup, { main: baseline });
  return rows.map((row) => ({ ...row, label: `${row.label}, on the baseline` }));
}

function idleCost(): Promise<readonly Row[]> {
  if (values.pods === undefined) return measureIdle(quick ? [3] : [3, 30], quick, log, values.baseline);
  const size = Number(values.pods);
  if (!Number.isInteger(size) || size < 2) throw new Error(`--pods must be an integer from 2, not ${values.pods}`);
  return measureIdle([size], quick, log, values.baseline);
}

async function members(): Promise<readonly Row[]> {
  log("rolling restart without volumes …");
  const replacements = await measureRollingRestart(quick ? 2 : 10);
  const gapsOf = (held: boolean, confirmed: boolean): readonly number[] =>
    replacements.filter((each) => each.held === held && each.confirmed === confirmed).map((each) => each.gapMs);
  const votes = replacements.map(({ voterAfterMs }) => voterAfterMs);
  return [
    rowOf("longest leadership gap, leader replaced after resigning", gapsOf(true, true), "ms", "50 ms"),
    rowOf("longest leadership gap, leader resigns during the drain", gapsOf(true, false), "ms", "50 ms"),
    rowOf("longest leadership gap, follower replaced", gapsOf(false, false), "ms", ""),
    rowOf("replacement pod, start to voter", votes, "ms", "1 s"),
  ];
}

/** The default value of TENURE_APPLICATION_TIMEOUT. */
const APPLICATION_TIMEOUT_MS = 10 * LEASE_MS;

async function processes(): Promise<readonly Row[]> {
  log("killing the lock-holding process, about 2 s each …");
  const killed = await withGroup((group) => measureKilledProcesses(group, quick ? 20 : 200));
  log("stopping an application that sends no client ID, 40 s …");
  const idle = await withGroup((group) => measureIdleHandover(group, APPLICATION_TIMEOUT_MS));
  return [
    rowOf("lock-holding process killed, to next holder", killed, "ms", "p99 lease duration"),
    rowOf("application without a client ID stopped, to next holder", [idle], "ms", ""),
  ];
}

function underQuota(): Promise<readonly Row[]> {
  const [locks, pods, millicores, runs] = [values.locks, values.pods, values.millicores, values.runs].map((text) =>
    text === undefined ? undefined : Number(text),
  );
  return measureUnderQuota({ ...values, locks, pods, millicores, runs: runs ?? (quick ? 1 : undefined) }, log);
}

function interference(): Promise<readonly Row[]> {
  log("default lock under named-lock traffic …");
  return measureDefaultLock(quick);
}

async function main(): Promise<void> {
  if (values.help === true) return console.log(HELP);
  if (!NAMES.some(wants)) {
    process.exitCode = 2;
    return console.error(`unknown benchmark "${values.only}"; expected one of ${NAMES.join(", ")}`);
  }
  const syncs = await measureSyncs(200);
  log(`append and fdatasync: p50 ${median(syncs).toFixed(2)} ms, p99 ${percentile(syncs, 0.99).toFixed(2)} ms`);
  const rows: Row[] = [rowOf("append and fdatasync of 200 bytes", syncs, "ms", "")];
  if (wants("successor")) {
    rows.push(...(await leaderChanges()));
    if (values.baseline !== undefined) rows.push(...(await leaderChanges(values.baseline)));
    rows.push(...(await etcd()), ...(await twoPodFailovers()));
  }
  if (wants("leader")) rows.push(...(await leader()));
  if (wants("footprint")) rows.push(...(await footprint()));
  if (wants("footprint") && values.baseline !== undefined) rows.push(...(await footprint(values.baseline)));
  if (wants("idle")) rows.push(...(await idleCost()));
  if (wants("members")) rows.push(...(await members()));
  if (wants("processes")) rows.push(...(await processes()));
  if (wants("locks")) rows.push(...(await measureLibraries(quick, log, values.baseline)));
  if (wants("scale")) rows.push(...(await measureScale(quick, log)));
  if (wants("table")) rows.push(...(await measureFullTable(Number(values.locks ?? MAX_LOCKS), quick ? 2 : 20, log)));
  if (wants("quota")) rows.push(...(await underQuota()));
  if (wants("reads"))
    rows.push(...(await measureReads(Number(values.locks ?? MAX_LOCKS), Number(values.pods ?? 16), log)));
  if (wants("page")) rows.push(...(await measureStatusPage(Number(values.locks ?? MAX_LOCKS), log)));
  if (wants("interference")) rows.push(...(await interference()));
  if (wants("clients")) rows.push(...(await measureClients()));
  if (wants("relay")) await compareRelay(quick ? 1 : 4);
  console.log(`\n${renderTable(rows)}\n\nlease duration 2 s (default), Node ${process.version}, ${process.platform}`);
}

await main();
