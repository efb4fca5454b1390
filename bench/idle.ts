/**
 * Measures what an idle pod costs, with each client library and with a plain poller. A floor (bench/floor) runs beside
 * each group with the same probes and scrapes, because the ratio depends far less on the machine than either figure.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { build } from "esbuild";
import { Driver } from "../test/clients/driver.ts";
import { LANGUAGES } from "../test/clients/languages.ts";
import { childOf } from "../test/support/child-of.ts";
import { missingProgram } from "../test/support/example-worker.ts";
import type { LocalGroup } from "../test/support/local-group.ts";
import { checkoutOf, entrypointOf, MAIN, Sidecar } from "../test/support/sidecar.ts";
import { anonymousMiB, cpuMs, pidOf } from "./footprint.ts";
import { withGroup } from "./group.ts";
import type { Log } from "./load-program.ts";
import { probeAndScrape, repeatRequest } from "./probes.ts";
import { type Row, scalarRow } from "./statistics.ts";

const FLOOR = join(import.meta.dirname, "floor");
const PLAIN_POLL_MS = 100;
const MEMORY_SAMPLES = 12;
/** Larger groups run only the Go client, because the cost of a library does not depend on the size. */
const MAX_PODS_FOR_ALL_CLIENTS = 5;
const GO_GOALS = { millicores: "3 x", wakeups: "2 x", memoryMiB: "2 x" };
/** The image's launcher stays beside Node.js only if it is PID 1. */
const CONTAINER = ["unshare", "--map-root-user", "--pid", "--fork", "--kill-child"];

interface Client {
  readonly name: string;
  /** Null for the plain poller. It runs in this process, so only the sidecars are measured. */
  readonly command: readonly string[] | null;
  /** The bundle of another version. */
  readonly main?: string;
}

interface Setup {
  readonly floorSidecar: string;
  readonly floorClient: string;
  /** Node.js compiles a function after about 400 calls, so it compiles the heartbeat path in minutes three to five. */
  readonly warmUpMs: number;
  readonly measureMs: number;
}

/** The mean over all pods. Memory is that of the sidecar's container, without the application's runtime. */
type Cost = Readonly<Record<keyof typeof GO_GOALS, number>>;

/** The sidecars of one group, with their applications and monitoring. */
class Pods {
  readonly #sidecars: readonly Sidecar[];
  readonly #applications: Driver[] = [];

  constructor(sidecars: readonly Sidecar[], command: readonly string[] | null) {
    this.#sidecars = sidecars;
    for (const sidecar of sidecars) {
      probeAndScrape(sidecar);
      if (command === null) repeatRequest(sidecar, () => sidecar.leader(), PLAIN_POLL_MS);
      else this.#applications.push(new Driver(command, `http://127.0.0.1:${sidecar.ports.api}`));
    }
    for (const application of this.#applications) application.send("elects");
  }

  async measure(durationMs: number): Promise<Cost> {
    const sidecarPids = this.#sidecars.flatMap(processesOf);
    const pids = [...sidecarPids, ...this.#applications.map(({ pid }) => pid)];
    const before = { atMs: performance.now(), cpuMs: sum(pids, cpuMs), wakeups: sum(pids, wakeups) };
    // Memory rises and falls with garbage collection.
    let memoryMiB = 0;
    for (let sample = 0; sample < MEMORY_SAMPLES; sample += 1) {
      await delay(durationMs / MEMORY_SAMPLES);
      memoryMiB += sum(sidecarPids, anonymousMiB) / this.#sidecars.length / MEMORY_SAMPLES;
    }
    const podSeconds = ((performance.now() - before.atMs) / 1_000) * this.#sidecars.length;
    const millicores = (sum(pids, cpuMs) - before.cpuMs) / podSeconds;
    return { millicores, wakeups: (sum(pids, wakeups) - before.wakeups) / podSeconds, memoryMiB };
  }

  stop(): void {
    for (const application of this.#applications) application.kill("SIGKILL");
  }
}

/** The words before `node` in the entrypoint of the bundle's image, run as in a container. */
function launcherOf(main: string): readonly string[] {
  const entrypoint = entrypointOf(main);
  const launcher = entrypoint.slice(0, entrypoint.indexOf("node"));
  return launcher.length === 0 ? [] : [...CONTAINER, ...launcher];
}

/** The processes that the sidecar's container would have. */
function processesOf({ child }: Sidecar): readonly number[] {
  if (child.spawnfile !== CONTAINER[0]) return [pidOf(child)];
  const launcher = childOf(child.pid);
  return [launcher, childOf(launcher)];
}

function sum(pids: readonly number[], read: (pid: number) => number): number {
  return pids.reduce((total, pid) => total + read(pid), 0);
}

/** How often the threads of the process have gone to sleep. */
function wakeups(pid: number): number {
  return sum(readdirSync(`/proc/${pid}/task`).map(Number), (thread) => {
    const status = readFileSync(`/proc/${pid}/task/${thread}/status`, "utf8");
    return Number(/^voluntary_ctxt_switches:\s+(\d+)/mu.exec(status)?.[1]);
  });
}

async function startFloor(group: LocalGroup, main: string): Promise<readonly Sidecar[]> {
  const start = (name: string, env = {}): Sidecar =>
    new Sidecar(name, { FLOOR_TLS_DIR: group.tlsDir(name), ...env }, [], main);
  const [first = "", ...others] = group.names;
  const followers = others.map((name) => start(name));
  const ports = await Promise.all(followers.map((follower) => follower.listening()));
  const leader = start(first, { FLOOR_FOLLOWERS: ports.map(({ peers }) => peers).join(",") });
  await leader.listening();
  return [leader, ...followers];
}

/** Identifies the tenure and the process that holds it. */
async function tenureOf(group: LocalGroup, { name, command }: Client): Promise<string> {
  const { token, client } = await (await group.untilFormed()).leader();
  if (command !== null && client === null) throw new Error(`the client for ${name} has not become the leader`);
  return `${token} ${client}`;
}

async function compare(group: LocalGroup, client: Client, setup: Setup): Promise<readonly Row[]> {
  const floorSidecars = await startFloor(group, setup.floorSidecar);
  const real = new Pods(group.members, client.command);
  const floor = new Pods(floorSidecars, client.command && [setup.floorClient]);
  try {
    await delay(setup.warmUpMs);
    const tenure = await tenureOf(group, client);
    const [cost, floorCost] = await Promise.all([real.measure(setup.measureMs), floor.measure(setup.measureMs)]);
    const note = (await tenureOf(group, client)) === tenure ? "" : " (invalid: the leader changed)";
    const row = (subject: string, key: keyof Cost, unit: string): Row => {
      const ratio = (cost[key] / floorCost[key]).toFixed(2);
      const value = `${ratio} x (${cost[key].toFixed(1)} / ${floorCost[key].toFixed(1)} ${unit})${note}`;
      const goal = client.name === "go" ? GO_GOALS[key] : "";
      return scalarRow(`idle pod of ${group.names.length}, ${client.name} / floor: ${subject}`, value, goal);
    };
    return [
      row("CPU", "millicores", "millicores"),
      row("wakeups", "wakeups", "per second"),
      row("anonymous memory of the sidecar", "memoryMiB", "MiB"),
    ];
  } finally {
    real.stop();
    floor.stop();
    await Promise.all(floorSidecars.map((sidecar) => sidecar.stop()));
  }
}

/** The groups form one at a time and before any other process starts, because a large one needs the whole machine. */
async function compareAll(
  [client, ...others]: readonly Client[],
  size: number,
  setup: Setup,
  formed: readonly (readonly [LocalGroup, Client])[] = [],
): Promise<readonly Row[]> {
  if (client === undefined) return (await Promise.all(formed.map((each) => compare(...each, setup)))).flat();
  const next = async (group: LocalGroup): Promise<readonly Row[]> => {
    const startMs = sum(group.members.flatMap(processesOf), cpuMs) / size;
    const start = scalarRow(
      `pod of ${size}, ${client.name}: CPU until the group has formed`,
      `${startMs.toFixed(0)} ms`,
      "",
    );
    return [start, ...(await compareAll(others, size, setup, [...formed, [group, client]]))];
  };
  const { main = MAIN } = client;
  return withGroup(next, { size, main, command: launcherOf(main) });
}

/** The Go client of another version, with its sidecar. */
function baselineOf(main: string, directory: string): readonly Client[] {
  const own = mkdtempSync(join(directory, "baseline-"));
  const go = LANGUAGES.filter(({ name }) => name === "go");
  return go.map(({ command }) => ({ name: "go, baseline", command: command(own, checkoutOf(main)), main }));
}

async function prepare(directory: string, quick: boolean): Promise<Setup> {
  const [floorSidecar, floorClient] = [join(directory, "floor.cjs"), join(directory, "floor-client")];
  // Stripping the types at run time would add a compiler to the floor's memory.
  await build({ entryPoints: [join(FLOOR, "sidecar.ts")], outfile: floorSidecar, platform: "node", format: "cjs" });
  execFileSync("go", ["build", "-buildvcs=false", "-o", floorClient, "."], { cwd: join(FLOOR, "client") });
  return { floorSidecar, floorClient, warmUpMs: quick ? 30_000 : 300_000, measureMs: quick ? 30_000 : 60_000 };
}

export async function measureIdle(
  sizes: readonly number[],
  quick: boolean,
  log: Log,
  baseline?: string,
): Promise<readonly Row[]> {
  if (missingProgram(["go"]) !== null || spawnSync("unshare", [...CONTAINER.slice(1), "true"]).status !== 0) {
    log("skipping the idle cost, which needs Go and the permission to create namespaces");
    return [];
  }
  const directory = mkdtempSync(join(tmpdir(), "tenure-bench-"));
  try {
    const setup = await prepare(directory, quick);
    const libraries = LANGUAGES.filter(
      ({ name, needs }) => name !== "python asyncio" && missingProgram(needs) === null,
    );
    const clients: readonly Client[] = [
      ...libraries.map(({ name, command }) => ({ name, command: command(directory) })),
      { name: "plain poller", command: null },
    ];
    const go = clients.filter(({ name }) => name === "go");
    const older = baseline === undefined ? [] : baselineOf(baseline, directory);
    const rows: Row[] = [];
    for (const size of sizes) {
      const batch = [...(size <= MAX_PODS_FOR_ALL_CLIENTS ? clients : go), ...older];
      log(`idle cost of ${size} pods with ${batch.map(({ name }) => name).join("; ")} …`);
      rows.push(...(await compareAll(batch, size, setup)));
    }
    return rows;
  } finally {
    rmSync(directory, { recursive: true });
  }
}
