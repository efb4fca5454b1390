/**
 * Compares tenure-run's relay with a direct connection and with HAProxy, on loopback. A connection to the leader's pod
 * passes one relay and a connection to a standby pod passes two, so they are compared with one and with two HAProxies.
 */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { missingProgram } from "../test/support/example-worker.ts";
import { newLoopbackAddress, RELAY_PORTS, RelayPods } from "../test/support/relay-pods.ts";
import { waitFor } from "../test/support/timeout.ts";
import { pidOf, residentMiB } from "./footprint.ts";
import { median } from "./statistics.ts";

const DURATION = "1s";
const IDLE_CONNECTIONS = 1_000;
const HELD_CONNECTIONS = 1_024;
const WORKLOADS = ["latency", "requests", "connections", "bulk"] as const;
const run = promisify(execFile);

type Workload = (typeof WORKLOADS)[number];

interface Sample {
  readonly count: number;
  readonly perSecond: number;
  readonly p50Us: number;
  readonly p99Us: number;
  /** The CPU time of all proxies on the path, per operation. */
  readonly cpuUs: number;
}

interface Path {
  readonly name: string;
  readonly host: string;
  readonly port: number;
  readonly pids: readonly number[];
  readonly samples: (Sample & { readonly workload: Workload })[];
}

function pathOf(name: string, host: string, port: number, pids: readonly number[]): Path {
  return { name, host, port, pids, samples: [] };
}

/** Starts HAProxy with its default threads and buffers. */
function startHaproxy(directory: string, name: string, next: Path, children: ChildProcess[]): Path {
  const [host, file] = [newLoopbackAddress(), join(directory, `haproxy-${children.length}.cfg`)];
  const timeouts = ["connect", "client", "server"].map((kind) => `timeout ${kind} 1m`);
  const proxy = ["mode tcp", ...timeouts, `bind ${host}:${RELAY_PORTS.front}`, `server next ${next.host}:${next.port}`];
  writeFileSync(file, ["global", "maxconn 2048", "listen proxy", ...proxy, ""].join("\n"));
  const child = spawn("haproxy", ["-db", "-f", file], { stdio: "inherit" });
  children.push(child);
  return pathOf(name, host, RELAY_PORTS.front, [pidOf(child), ...next.pids]);
}

function cpuUsOf({ pids }: Path): number {
  const files = pids.flatMap((pid) =>
    readdirSync(`/proc/${pid}/task`).map((id) => `/proc/${pid}/task/${id}/schedstat`),
  );
  return files.reduce((sum, file) => sum + Number(readFileSync(file, "utf8").split(" ")[0]) / 1_000, 0);
}

async function measure(load: string, path: Path, workload: Workload): Promise<void> {
  const before = cpuUsOf(path);
  const { stdout } = await run(load, [workload, `${path.host}:${path.port}`, DURATION]);
  const sample = JSON.parse(stdout) as Omit<Sample, "cpuUs">;
  path.samples.push({ ...sample, workload, cpuUs: (cpuUsOf(path) - before) / sample.count });
}

async function open({ host, port }: Path, event: "connect" | "data"): Promise<Socket> {
  const socket = connect(port, host);
  socket.write("x");
  await once(socket, event);
  return socket.on("error", () => undefined);
}

/** The resident memory of the largest proxy on the path while connections are open. */
async function measureMemory(path: Path, count: number, event: "connect" | "data"): Promise<string> {
  const sockets: Socket[] = [];
  while (sockets.length < count) sockets.push(await open(path, event));
  await delay(500);
  const largest = Math.max(...path.pids.map(residentMiB));
  for (const socket of sockets) socket.destroy();
  return largest.toFixed(1);
}

function valueOf({ samples }: Path, workload: Workload, field: keyof Sample): number {
  return median(samples.filter((sample) => sample.workload === workload).map((sample) => sample[field]));
}

function printResults(direct: Path, proxies: readonly Path[], idleMemory: readonly string[]): void {
  const paths = [direct, ...proxies];
  const print = (label: string, cells: readonly string[]): void => console.log(`| ${[label, ...cells].join(" | ")} |`);
  const printRow = (label: string, value: (path: Path) => number): void => {
    print(label, paths.map(value).map(Math.round).map(String));
  };
  const names = paths.map(({ name }) => name);
  print("Measurement", names);
  print("---", Array<string>(paths.length).fill("---"));
  printRow("Round trip, median (µs)", (path) => valueOf(path, "latency", "p50Us"));
  printRow("Round trip, p99 (µs)", (path) => valueOf(path, "latency", "p99Us"));
  printRow("Added latency (µs)", (path) => valueOf(path, "latency", "p50Us") - valueOf(direct, "latency", "p50Us"));
  const units = [
    ["requests", "request"],
    ["connections", "connection"],
    ["bulk", "MiB echoed"],
  ] as const;
  for (const [workload, unit] of units) {
    const rate = (path: Path): number => valueOf(path, workload, "perSecond");
    printRow(`Throughput (${unit}/s)`, rate);
    // Each relay follows the HAProxy path with the same number of proxies.
    const share = (path: Path, index: number): string =>
      index % 2 === 0 ? "" : `${Math.round((100 * rate(path)) / rate(proxies[index - 1] ?? path))}%`;
    print("Share of HAProxy's (goal: 80%)", ["", ...proxies.map(share)]);
    printRow(`Proxy CPU per ${unit} (µs)`, (path) => valueOf(path, workload, "cpuUs"));
  }
  print(`Memory with ${IDLE_CONNECTIONS} connections (MiB; goal: 20)`, ["", ...idleMemory]);
}

async function compare(pods: RelayPods, children: ChildProcess[], rounds: number): Promise<void> {
  const { directory, members } = pods.group;
  const load = join(directory, "load");
  await run("go", ["build", "-buildvcs=false", "-o", load, "."], { cwd: join(import.meta.dirname, "relay-load") });
  await Promise.all(members.map((sidecar) => pods.run(sidecar, ["--", load, "serve", String(RELAY_PORTS.program)])));
  const leader = await pods.group.until(
    "the program",
    () => pods.all.find((pod) => pod.run.output.includes("acquired the lock")) ?? null,
  );
  const standby = pods.all.find((pod) => pod !== leader) ?? leader;
  const [leaderPid = 0, standbyPid = 0] = [leader.run.pid, standby.run.pid];
  const direct = pathOf("Direct", leader.address, RELAY_PORTS.program, []);
  const haproxy = startHaproxy(directory, "HAProxy", direct, children);
  const viaStandby = pathOf("Relay, standby pod", standby.address, RELAY_PORTS.front, [standbyPid, leaderPid]);
  const proxies = [
    haproxy,
    pathOf("Relay, leader's pod", leader.address, RELAY_PORTS.front, [leaderPid]),
    startHaproxy(directory, "Two HAProxies", haproxy, children),
    viaStandby,
  ];
  for (const path of [direct, ...proxies]) (await waitFor(() => open(path, "data"), 10_000)).destroy();

  // The paths alternate, so that a change in the machine's load affects all of them.
  for (let round = 0; round < rounds; round += 1) {
    for (const workload of WORKLOADS) for (const path of [direct, ...proxies]) await measure(load, path, workload);
  }
  const idleMemory: string[] = [];
  for (const path of proxies) idleMemory.push(await measureMemory(path, IDLE_CONNECTIONS, "data"));
  printResults(direct, proxies, idleMemory);

  // Without sidecars, no program runs.
  await Promise.all(members.map((sidecar) => sidecar.crash()));
  await pods.group.until("the program to stop", () => (/stopping|killing/u.test(leader.run.output) ? true : null));
  const held = await measureMemory({ ...viaStandby, pids: [standbyPid] }, HELD_CONNECTIONS, "connect");
  console.log(`\nMemory of tenure-run with ${HELD_CONNECTIONS} held connections: ${held} MiB`);
}

/** Prints a table of its own, with one column for each path. A round takes 20 s. */
export async function compareRelay(rounds: number): Promise<void> {
  const missing = missingProgram(["go", "haproxy"]);
  if (missing !== null) return console.log(`skipped the relay benchmark, which needs ${missing}`);
  const [version] = (await run("haproxy", ["-v"])).stdout.split(" - ");
  console.log(`\nThe relay and ${version}, medians of ${rounds} runs of ${DURATION}:\n`);
  const pods = await RelayPods.start(2);
  const children: ChildProcess[] = [];
  try {
    await compare(pods, children, rounds);
  } finally {
    for (const child of children) child.kill("SIGKILL");
    await pods.stop();
  }
}
