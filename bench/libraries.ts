/**
 * Measures named locks through the shipped client libraries, against the Go clients of etcd and Redis in the same run.
 * All three use TLS. The programs take turns, and each round shifts the callers by one server.
 */
import { execFileSync } from "node:child_process";
import { globSync } from "node:fs";
import { join } from "node:path";
import { missingProgram } from "../test/support/example-worker.ts";
import { hasEtcd, withEtcd } from "./etcd.ts";
import { withGroup } from "./group.ts";
import { CLIENTS, LOAD, type LoadCommand, LoadProgram, type Log, urlsOf, withGoProgram } from "./load-program.ts";
import { withRedis } from "./redis.ts";
import { type Row, rowOf, scalarRow } from "./statistics.ts";

type Workload = Omit<LoadCommand, "ms" | "first"> & { readonly title: string; readonly isForAllLanguages?: true };
/** The name and command line of each load program. */
type Commands = Readonly<Record<string, readonly string[]>>;

/** One for each server, so that a single caller is measured on the leader and on both followers. */
const ROUNDS = [0, 1, 2];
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

/** Needs Go. Python, Java, etcd and Redis are measured if they are installed. */
export function measureLibraries(quick: boolean, log: Log): Promise<readonly Row[]> {
  return withGoProgram(log, async (go, directory) => {
    const others = otherLanguages(directory);
    const measure = (workloads: readonly Workload[], delayMs: number): Promise<readonly Row[]> =>
      withPeers(go, delayMs, (peers) =>
        withGroup(
          (group) => {
            const urls = urlsOf(group);
            const languages = Object.entries(others).map(([name, command]) => [name, [...command, ...urls]] as const);
            const inGo = { ...peers, Go: [go, "tenure", ...urls] };
            return runWorkloads(workloads, inGo, Object.fromEntries(languages), quick ? 700 : 2_000, log);
          },
          { delayMs },
        ),
      );
    return [...(await measure(WORKLOADS, 0)), ...(await measure(DELAYED_WORKLOADS, DELAY_MS))];
  });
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
  execFileSync("javac", ["-d", directory, join(LOAD, "Load.java"), ...sources]);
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
  for (const first of ROUNDS) {
    for (const { program, rounds } of results) rounds.push(await program.run({ ...workload, ms, first }));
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
  const ratios = Object.entries({ etcd: "4 x", Redis: "0.5 x" }).flatMap(([peer, goal]) => {
    const ratio = (latencies.get("Go")?.length ?? 0) / (latencies.get(peer)?.length ?? 0);
    return latencies.has(peer) ? [scalarRow(`${title}, Go / ${peer}: cycles`, `${ratio.toFixed(2)} x`, goal)] : [];
  });
  return [...rows, ...ratios];
}
