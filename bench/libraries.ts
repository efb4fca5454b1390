/**
 * Measures named locks through the shipped client libraries, against the Go clients of etcd and Redis in the same run.
 * All three use TLS. The programs take turns in alternating order, and each round shifts the callers by one server.
 */
import { execFileSync } from "node:child_process";
import { globSync } from "node:fs";
import { join } from "node:path";
import { missingProgram } from "../test/support/example-worker.ts";
import type { LocalGroup } from "../test/support/local-group.ts";
import { hasEtcd, withEtcd } from "./etcd.ts";
import { cpuMs, peakResidentMiB, pidOf } from "./footprint.ts";
import { withGroup } from "./group.ts";
import { CLIENTS, LOAD, type LoadCommand, LoadProgram, type Log, urlsOf, withGoProgram } from "./load-program.ts";
import { withRedis } from "./redis.ts";
import { type Row, rowOf, scalarRow } from "./statistics.ts";

type Workload = Omit<LoadCommand, "ms" | "first"> & { readonly title: string; readonly isForAllLanguages?: true };
/** The name and command line of each load program. */
type Commands = Readonly<Record<string, readonly string[]>>;

const SERVERS = 3;
/** The first caller's server in each round. A single caller is measured on the leader and on both followers. */
const ROUNDS = Array.from({ length: 9 }, (_, round) => round % SERVERS);
const WORKLOADS: readonly Workload[] = [
  { title: "1 caller", callers: 1 },
  { title: "16 callers", callers: 16, isForAllLanguages: true },
  { title: "64 callers", callers: 64 },
  { title: "64 callers in one pod", callers: 64, oneServer: true },
  { title: "16 callers, one lock", callers: 16, oneName: true },
];
/** In each direction. An application reaches its own sidecar without this delay, but not etcd or Redis. */
const DELAY_MS = 1;
const DELAYED_WORKLOADS: readonly Workload[] = [{ title: `16 callers, ${2 * DELAY_MS} ms round trip`, callers: 16 }];

/** Memory depends on the rate of the last few seconds, so it peaks only in a run that is this many rounds long. */
const SUSTAINED_ROUNDS = 10;
const BASELINE = " on the baseline";

/** The groups of sidecars, by the suffix that the names of their load programs get. */
type Groups = readonly (readonly [suffix: string, group: LocalGroup])[];

/**
 * Needs Go. Python, Java, etcd and Redis are measured if they are installed.
 *
 * @param baseline The bundle of another version, which serves the same client libraries.
 */
export function measureLibraries(quick: boolean, log: Log, baseline?: string): Promise<readonly Row[]> {
  return withGoProgram(log, async (go, directory) => {
    const others = otherLanguages(directory);
    const ms = quick ? 700 : 2_000;
    const measure = (workloads: readonly Workload[], delayMs: number): Promise<readonly Row[]> =>
      withPeers(go, delayMs, (peers) =>
        withGroups(baseline, delayMs, async (groups) => {
          const inGo = { ...peers, ...forEachGroup(groups, { Go: [go, "tenure"] }) };
          const rows = await runWorkloads(workloads, inGo, forEachGroup(groups, others), ms, log);
          return delayMs > 0 ? rows : [...rows, ...(await measureSustained(go, groups, SUSTAINED_ROUNDS * ms, log))];
        }),
      );
    return [...(await measure(WORKLOADS, 0)), ...(await measure(DELAYED_WORKLOADS, DELAY_MS))];
  });
}

function withGroups<T>(baseline: string | undefined, delayMs: number, run: (groups: Groups) => Promise<T>): Promise<T> {
  const addBaseline = (own: Groups): Promise<T> =>
    baseline === undefined
      ? run(own)
      : withGroup((group) => run([...own, [BASELINE, group]]), { delayMs, main: baseline });
  return withGroup((group) => addBaseline([["", group]]), { delayMs });
}

function forEachGroup(groups: Groups, commands: Commands): Commands {
  return Object.fromEntries(
    Object.entries(commands).flatMap(([name, command]) =>
      groups.map(([suffix, group]) => [`${name}${suffix}`, [...command, ...urlsOf(group)]] as const),
    ),
  );
}

async function measureSustained(go: string, groups: Groups, ms: number, log: Log): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const [suffix, group] of groups) {
    const title = `64 callers for ${ms / 1_000} s, Go${suffix}`;
    log(`named locks, ${title} …`);
    const pids = group.members.map(({ child }) => pidOf(child));
    const totalCpuMs = (): number => pids.reduce((sum, pid) => sum + cpuMs(pid), 0);
    const program = new LoadProgram(title, [go, "tenure", ...urlsOf(group)]);
    const beforeMs = totalCpuMs();
    const { length: cycles } = await program.run({ callers: 64, ms, first: 0 }).finally(() => program.stop());
    const peaks = pids.map(peakResidentMiB).toSorted((a, b) => b - a);
    rows.push(
      scalarRow(`${title}: cycles`, `${((cycles * 1_000) / ms).toFixed(0)} /s`, ""),
      scalarRow(
        `${title}: sidecar CPU per cycle`,
        `${(((totalCpuMs() - beforeMs) * 1_000) / cycles).toFixed(0)} µs`,
        "",
      ),
      scalarRow(`${title}: peak memory of each sidecar`, `${peaks.map(Math.round).join(", ")} MiB`, "96 MiB"),
    );
  }
  return rows;
}

function withPeers<T>(go: string, delayMs: number, run: (peers: Commands) => Promise<T>): Promise<T> {
  const commandOf = (kind: string, caFile: string, ports: readonly number[]): readonly string[] => [
    go,
    `-ca=${caFile}`,
    kind,
    ...ports.map((port) => `localhost:${port}`),
  ];
  const addRedis = (peers: Commands): Promise<T> =>
    missingProgram(["redis-server"]) === null
      ? withRedis(({ caFile, port }) => run({ ...peers, Redis: commandOf("redis", caFile, [port]) }), delayMs)
      : run(peers);
  if (!hasEtcd()) return addRedis({});
  return withEtcd(({ caFile, ports }) => addRedis({ etcd: commandOf("etcd", caFile, ports) }), delayMs);
}

function otherLanguages(directory: string): Commands {
  const python = ["python3", join(LOAD, "load.py")];
  return {
    TypeScript: [process.execPath, join(LOAD, "load.ts")],
    ...(missingProgram(["javac"]) === null && { Java: buildJava(directory) }),
    ...(missingProgram(["python3"]) === null && {
      "Python, threads": [...python, "threads"],
      "Python, asyncio": [...python, "asyncio"],
    }),
  };
}

function buildJava(directory: string): readonly string[] {
  const sources = globSync(join(CLIENTS, "java", "client", "src", "main", "java", "**", "*.java"));
  execFileSync("javac", ["--release", "25", "-d", directory, join(LOAD, "Load.java"), ...sources]);
  return ["java", "-cp", directory, "Load"];
}

async function runWorkloads(
  workloads: readonly Workload[],
  inGo: Commands,
  inOtherLanguages: Commands,
  ms: number,
  log: Log,
): Promise<readonly Row[]> {
  const start = (commands: Commands): LoadProgram[] =>
    Object.entries(commands).map(([name, command]) => new LoadProgram(name, command));
  const always = start(inGo);
  const all = [...always, ...(workloads.some((each) => each.isForAllLanguages) ? start(inOtherLanguages) : [])];
  try {
    log("warming up …");
    for (const program of all) await program.warmUp(ms);
    const rows: Row[] = [];
    for (const workload of workloads) {
      log(`named locks, ${workload.title} …`);
      rows.push(...(await compare(workload.isForAllLanguages === true ? all : always, workload, ms)));
    }
    return rows;
  } finally {
    for (const program of all) program.stop();
  }
}

async function compare(programs: readonly LoadProgram[], { title, ...workload }: Workload, ms: number): Promise<Row[]> {
  const results = programs.map((program) => ({ program, rounds: [] as (readonly number[])[] }));
  for (const [round, first] of ROUNDS.entries()) {
    const order = round % 2 === 0 ? results : results.toReversed();
    for (const { program, rounds } of order) rounds.push(await program.run({ ...workload, ms, first }));
  }

  const latencies = new Map(results.map(({ program, rounds }) => [program.name, rounds.flat()]));
  const rows = [...latencies].flatMap(([name, values]) => [
    scalarRow(
      `${title}, ${name}: cycles`,
      `${((values.length * 1_000) / (ROUNDS.length * ms)).toFixed(0)} /s`,
      "",
      ROUNDS.length,
    ),
    rowOf(`${title}, ${name}: acquire`, values, "ms", ""),
  ]);

  const cycles = new Map(results.map(({ program, rounds }) => [program.name, rounds.map(({ length }) => length)]));
  const ratioRow = (name: string, peer: string, goal: string): readonly Row[] => {
    const [own, theirs] = [cycles.get(name), cycles.get(peer)];
    return own && theirs ? [scalarRow(`${title}, ${name} / ${peer}: cycles`, ratioWithRange(own, theirs), goal)] : [];
  };
  const ratios = [
    ...ratioRow("Go", "etcd", "5 x"),
    ...ratioRow("Go", "Redis", ""),
    ...programs.flatMap(({ name }) => ratioRow(name, `${name}${BASELINE}`, "1 x")),
  ];
  return [...rows, ...ratios];
}

/** The range compares whole turns through the servers, because the leader's pod is faster than a follower's. */
function ratioWithRange(own: readonly number[], theirs: readonly number[]): string {
  const sum = (counts: readonly number[]): number => counts.reduce((total, count) => total + count, 0);
  const ratioOf = (from: number, to: number): number => sum(own.slice(from, to)) / sum(theirs.slice(from, to));
  const turns = ROUNDS.slice(SERVERS - 1).map((_, round) => ratioOf(round, round + SERVERS));
  const range = `${Math.min(...turns).toFixed(1)} to ${Math.max(...turns).toFixed(1)}`;
  return `${ratioOf(0, ROUNDS.length).toFixed(2)} x (${range})`;
}
