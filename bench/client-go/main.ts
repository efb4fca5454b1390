/**
 * Applies the same faults to tenure and to client-go's leader election at the same time, and prints one Markdown table
 * row per fault. The arguments select rows by name; the default is all rows. `--runs N` repeats the rows of LANES,
 * `kill-application` and `api-outage`. run.sh prepares the cluster.
 */
import { appendFile } from "node:fs/promises";
import { loadavg } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { cpuMs, residentMiB } from "../footprint.ts";
import { ApiProxy } from "./api-proxy.ts";
import { outcomeOf } from "./beats.ts";
import {
  haveExited,
  interruptApiServer,
  machine,
  nowMs,
  type Pod,
  processesOf,
  requestCount,
  run,
  signal,
  waitUntil,
  workingSetMiB,
} from "./cluster.ts";
import { Election, type InstallOptions, NAMESPACE, type System, SYSTEMS } from "./election.ts";
import { withSlowApiServer, withSlowSyncs, withStarvedNodes } from "./slow-faults.ts";

type Cells = readonly string[];
type SlowFault = (elections: readonly Election[], body: () => Promise<Cells>) => Promise<Cells>;
type PodFault = (election: Election, pods: readonly Pod[], leader: Pod) => Promise<void> | void;

const WHOLE_POD = ["app", "tenure"];
const FORCE = ["--force", "--grace-period=0"];
const FREEZE_MS = 20_000;
const OUTAGE_MS = 30_000;
const NODE_FAILURE_MS = 30_000;
const IDLE_MS = 60_000;
/** tenure adopts the group lease duration for three voters after one minute. */
const WARM_UP_MS = 70_000;
/** Long enough for a deleted leader to stop, and for a thawed one to notice that it was replaced. */
const SETTLE_MS = 13_000;
/** Faults that replace all pods take turns, because a dozen starting pods would measure the machine. */
const TURN_MS = 5_000;
const RECOVERY_TIMEOUT_MS = 420_000;
const SLOW_RECOVERY_TIMEOUT_MS = 30_000;
const SLOW_SYNC_MS = 900;
const SLOW_API_MS = 3_000;
/** How long a slow fault lasts before the leader is killed, and how long it lasts if the leader is not. */
const SLOW_LEAD_MS = 15_000;
const STARVATION_MS = 60_000;
/** The longest interval that the README allows. */
const README_POLL_MS = 500;
const FAILING_NODE = "node-3";
const FORCE_DELETE_RUNS = 20;
/** How long the API server caches a verified service account token. */
const TOKEN_CACHE_MS = 10_000;
/** Far longer than the replacement pods need to start, and far shorter than the wait for a lost group. */
const RELEASE_TIMEOUT_MS = 40_000;
const STOP_TIMEOUT_MS = 90_000;
/** Below the size at which the kubelet rotates a log. */
const STORAGE_LIMIT_BYTES = 4 * 2 ** 20;

/** The lanes run concurrently, each on its own pods, so that the waits for a lost group overlap. */
const LANES: readonly Readonly<Record<string, PodFault>>[] = [
  {
    "delete-leader": (election, _pods, leader) => election.delete([leader]),
    "kill-leader": (_election, _pods, leader) => signal(processesOf(leader, WHOLE_POD), "SIGKILL"),
    "freeze-leader": (_election, _pods, leader) => freeze(processesOf(leader, WHOLE_POD)),
    "freeze-application": (_election, _pods, leader) => freeze(processesOf(leader, ["app"])),
    "delete-all": (election, pods) => election.delete(pods),
  },
  { "force-delete-all": (election, pods) => election.delete(pods, ...FORCE) },
  { "replace-all": replaceAll },
];

/** Stops that leave a native sidecar only 2 s between SIGTERM and SIGKILL. */
const HARD_STOPS: Readonly<Record<string, readonly [InstallOptions, PodFault]>> = {
  eviction: [{ replicas: 1, limits: { "ephemeral-storage": String(STORAGE_LIMIT_BYTES) } }, overfillLog],
  "ignore-sigterm": [{ replicas: 1, args: ["-ignore-sigterm"] }, (election, pods) => election.delete(pods)],
  "ignore-sigterm-all": [{ args: ["-ignore-sigterm"] }, (election, pods) => election.delete(pods)],
};

/** The nodes of the leader and of its two followers. */
const PLACEMENTS: Readonly<Record<string, readonly string[]>> = {
  "node-with-followers": ["node-2", FAILING_NODE, FAILING_NODE],
  "node-with-leader": [FAILING_NODE, FAILING_NODE, "node-2"],
};

/** Each affects the whole machine, so they run one after another. */
const SLOW_FAULTS: Readonly<Record<string, SlowFault>> = {
  "slow-disk": async (elections, body) => {
    const pods = (await Promise.all(elections.map((election) => election.pods()))).flat();
    return withSlowSyncs(
      pods.flatMap((pod) => processesOf(pod, ["tenure"])),
      SLOW_SYNC_MS,
      body,
    );
  },
  "slow-api": (_elections, body) => withSlowApiServer(SLOW_API_MS, body),
  starvation: (_elections, body) => withStarvedNodes(body),
};

/** The command of the test cluster that stops all nodes and the control plane. */
const REBOOTS: Readonly<Record<string, string>> = { "orderly-reboot": "shut-down", "power-cut": "power-off" };

const ROWS = [
  "idle",
  ...[...LANES, HARD_STOPS, SLOW_FAULTS, PLACEMENTS, REBOOTS].flatMap(Object.keys),
  "force-delete-rate",
  "kill-application",
  "api-outage",
  "api-replaced",
  "vanished-node",
  "vanished-node-witness",
];
const { values, positionals } = parseArgs({
  options: { runs: { type: "string", default: "1" } },
  allowPositionals: true,
});
const runs = Array.from({ length: Number(values.runs) }, (_, each) => each);
const selected = positionals.length > 0 ? positionals : ROWS;
const isSelected = ([row]: readonly [string, unknown]): boolean => selected.includes(row);

async function freeze(processes: readonly number[]): Promise<void> {
  signal(processes, "SIGSTOP");
  await delay(FREEZE_MS);
  signal(processes, "SIGCONT");
}

/** Stopping the processes first keeps them from handling SIGTERM, and the kubelet from restarting them in place. */
async function replaceAll(election: Election, pods: readonly Pod[]): Promise<void> {
  const processes = pods.flatMap((pod) => processesOf(pod, WHOLE_POD));
  signal(processes, "SIGSTOP");
  await election.delete(pods, ...FORCE);
  signal(processes, "SIGKILL");
}

/** Writes to the worker's standard output, which counts as ephemeral storage, so that the kubelet evicts the pod. */
function overfillLog(_election: Election, _pods: readonly Pod[], leader: Pod): Promise<void> {
  const [id] = processesOf(leader, ["app"]);
  return appendFile(`/proc/${id}/fd/1`, Buffer.alloc(STORAGE_LIMIT_BYTES + 1, "x"));
}

/** The old leader works until the kubelet stops it, so the measurement must not end earlier. */
function untilStopped(fault: PodFault): PodFault {
  return async (election, pods, leader) => {
    const processes = pods.flatMap((pod) => processesOf(pod, WHOLE_POD));
    await fault(election, pods, leader);
    if (!(await waitUntil(() => haveExited(processes), STOP_TIMEOUT_MS))) {
      throw new Error(`${election.name}: the kubelet did not stop the pods`);
    }
  };
}

async function install(
  suffix: string,
  options?: InstallOptions,
  systems: readonly System[] = SYSTEMS,
): Promise<readonly Election[]> {
  const elections = systems.map((system) => new Election(system, suffix));
  await Promise.all(elections.map((election) => election.install(options)));
  return elections;
}

function printRow(row: string, cells: readonly string[]): void {
  console.log(`| ${[row, ...cells, loadavg()[0]?.toFixed(0)].join(" | ")} |`);
}

/** Waits for a leader, and describes the time without one since `startMs`. */
async function measure(election: Election, startMs: number, timeoutMs = RECOVERY_TIMEOUT_MS): Promise<string> {
  await waitUntil(() => election.leader() !== null, timeoutMs);
  const endMs = nowMs();
  const { leaderlessMs, overlapMs, hasRecovered } = outcomeOf(election.beatsSince(startMs), endMs);
  const overlap = overlapMs > 0 ? `, two leaders for ${(overlapMs / 1_000).toFixed(1)} s` : "";
  return `${hasRecovered ? "" : "over "}${(leaderlessMs / 1_000).toFixed(1)} s${overlap}`;
}

/** The API requests of the whole group, and the mean resource usage of a pod including its worker. */
async function measureIdle(election: Election): Promise<string> {
  const pods = await election.pods();
  const processes = pods.flatMap((pod) => processesOf(pod, WHOLE_POD));
  const perPod = (read: (id: number) => number): number =>
    processes.reduce((sum, id) => sum + read(id), 0) / pods.length;
  const [requestsBefore, cpuBeforeMs] = [await requestCount(election.name), perPod(cpuMs)];
  await delay(IDLE_MS);
  const millicores = ((perPod(cpuMs) - cpuBeforeMs) / IDLE_MS) * 1_000;
  const requests = (await requestCount(election.name)) - requestsBefore;
  const workingSet = pods.reduce((sum, pod) => sum + workingSetMiB(pod), 0) / pods.length;
  const memory = `${perPod(residentMiB).toFixed(0)} MiB resident, ${workingSet.toFixed(0)} MiB working set`;
  return `${requests} requests per minute, ${memory}, ${millicores.toFixed(0)} millicores`;
}

async function applyPodFault(election: Election, fault: PodFault, afterMs: number): Promise<string> {
  await delay(afterMs);
  await election.waitUntilHealthy();
  const pods = await election.pods();
  const [startMs, name] = [nowMs(), election.leader()];
  const leader = pods.find(({ metadata }) => metadata.name === name);
  if (leader === undefined) return "no leader before the fault";
  await fault(election, pods, leader);
  await delay(SETTLE_MS);
  return measure(election, startMs);
}

async function runLane(lane: Readonly<Record<string, PodFault>>, index: number): Promise<void> {
  const faults = Object.entries(lane).filter(isSelected);
  const measuresIdle = index === 0 && selected.includes("idle");
  if (faults.length === 0 && !measuresIdle) return;
  const runOnce = async (elections: readonly Election[]): Promise<void> => {
    if (measuresIdle) printRow("idle", await Promise.all(elections.map(measureIdle)));
    for (const [row, fault] of faults) {
      const turnMs = row.endsWith("-all") ? TURN_MS : 0;
      const cells = elections.map((each, at) => applyPodFault(each, fault, (LANES.length * at + index) * turnMs));
      printRow(row, await Promise.all(cells));
    }
  };
  // The first lane repeats its short rows on the same pods. In the others, each run has its own pods and its own turns.
  const sets: (readonly Election[])[] = [];
  for (const each of index === 0 ? [0] : runs) sets.push(await install(`lane${index}-${each}`));
  await delay(WARM_UP_MS);
  const turnsMs = LANES.length * SYSTEMS.length * TURN_MS;
  await Promise.all(
    sets.map(async (elections, at) => {
      await delay(at * turnsMs);
      for (const _ of index === 0 ? runs : [0]) await runOnce(elections);
    }),
  );
}

/** The rows run concurrently, each on its own pods. */
async function runHardStops(): Promise<void> {
  const stops = Object.entries(HARD_STOPS).filter(isSelected);
  if (stops.length === 0) return;
  const rows = await Promise.all(
    stops.map(async ([row, [options, fault]]) => [row, await install(row, options), untilStopped(fault)] as const),
  );
  await delay(WARM_UP_MS);
  await Promise.all(
    rows.map(async ([row, elections, fault], index) => {
      const cells = elections.map((each, at) => applyPodFault(each, fault, (rows.length * at + index) * TURN_MS));
      printRow(row, await Promise.all(cells));
    }),
  );
}

/** Whether force-deleted pods release their group is a race, so `force-delete-all` shows only one of two outcomes. */
async function runForceDeleteRate(): Promise<void> {
  if (!selected.includes("force-delete-rate")) return;
  let releases = 0;
  for (let index = 0; index < FORCE_DELETE_RUNS; index += 1) {
    const election = new Election("tenure", `force${index}`);
    await election.install();
    // Spread the deletions evenly over the lifetime of the cached token.
    await delay(TOKEN_CACHE_MS * (0.5 + index / FORCE_DELETE_RUNS));
    const pods = await election.pods();
    const processes = pods.flatMap((pod) => processesOf(pod, WHOLE_POD));
    await election.delete(pods, ...FORCE);
    await waitUntil(() => haveExited(processes), RELEASE_TIMEOUT_MS);
    const stoppedMs = nowMs();
    const hasNewLeader = (): boolean => election.beatsSince(stoppedMs).some(({ atMs }) => atMs > stoppedMs);
    if (await waitUntil(hasNewLeader, RELEASE_TIMEOUT_MS)) releases += 1;
    await run("kubectl", ["delete", "statefulset", election.name, "--namespace", NAMESPACE]);
  }
  printRow("force-delete-rate", [`released in ${releases} of ${FORCE_DELETE_RUNS} runs`, "-", "-", "-"]);
}

/** On a slow disk or API server, the leader is also killed. On starved nodes, the question is whether it stays. */
async function runSlowFaults(): Promise<void> {
  const faults = Object.entries(SLOW_FAULTS).filter(isSelected);
  if (faults.length === 0) return;
  const elections = await install("slow");
  for (const [row, fault] of faults) {
    await Promise.all(elections.map((election) => election.waitUntilHealthy()));
    await delay(SETTLE_MS);
    const pods = (await Promise.all(elections.map((election) => election.pods()))).flat();
    const startMs = nowMs();
    const cells = await fault(elections, async () => {
      if (row === "starvation") await delay(STARVATION_MS);
      else {
        await delay(SLOW_LEAD_MS);
        const names = new Set(elections.map((election) => election.leader()));
        const leaders = pods.filter(({ metadata }) => names.has(metadata.name));
        signal(
          leaders.flatMap((pod) => processesOf(pod, WHOLE_POD)),
          "SIGKILL",
        );
        await delay(SETTLE_MS);
      }
      return Promise.all(elections.map((election) => measure(election, startMs, SLOW_RECOVERY_TIMEOUT_MS)));
    });
    printRow(row, cells);
  }
  await run("kubectl", ["delete", "statefulsets", "--all", "--namespace", NAMESPACE]);
}

/** tenure's workers poll as the README shows, and their sidecars survive. */
async function runApplicationCrash(): Promise<void> {
  if (!selected.includes("kill-application")) return;
  const crash: PodFault = (_election, _pods, leader) => signal(processesOf(leader, ["app"]), "SIGKILL");
  const elections = await install("crash", { args: [`-poll=${README_POLL_MS}ms`] });
  for (const _ of runs) {
    printRow("kill-application", await Promise.all(elections.map((each) => applyPodFault(each, crash, SETTLE_MS))));
  }
  await run("kubectl", ["delete", "statefulsets", "--all", "--namespace", NAMESPACE]);
}

/** The same outage also gives the row `api-outage-recovery`, in which client-go uses its recovery mode. */
async function runApiOutage(): Promise<void> {
  if (!selected.includes("api-outage")) return;
  for (const each of runs) {
    // Each run has new pods, because the kubelet delays the restart of a container that has exited before.
    const [elections, recovering] = await Promise.all([
      install(`outage${each}`),
      install(`recovery${each}`, { args: ["-recovery"] }, ["default", "tuned"]),
    ]);
    await delay(SETTLE_MS);
    const startMs = nowMs();
    await interruptApiServer(OUTAGE_MS);
    const cells = await Promise.all([...elections, ...recovering].map((election) => measure(election, startMs)));
    printRow("api-outage", cells.slice(0, elections.length));
    printRow("api-outage-recovery", ["-", "-", ...cells.slice(elections.length)]);
    await run("kubectl", ["delete", "statefulsets", "--all", "--namespace", NAMESPACE]);
  }
}

/** Observes the longest lease in full, because a leader that cannot renew it continues until nearly its end. */
async function runApiReplacement(): Promise<void> {
  if (!selected.includes("api-replaced")) return;
  const proxy = await ApiProxy.start();
  const elections = await install("replaced", { apiServer: proxy.url });
  await delay(SETTLE_MS);
  const startMs = nowMs();
  proxy.refuseOpenConnections();
  await delay(Math.max(...(await Promise.all(elections.map((election) => election.leaseMs())))));
  printRow("api-replaced", await Promise.all(elections.map((election) => measure(election, startMs))));
  proxy.close();
}

/** The time without a leader includes the shutdown and the boot, which all elections share. */
async function runReboots(): Promise<void> {
  const reboots = Object.entries(REBOOTS).filter(isSelected);
  if (reboots.length === 0) return;
  const elections = await install("reboot");
  for (const [row, command] of reboots) {
    await Promise.all(elections.map((election) => election.waitUntilHealthy()));
    await delay(SETTLE_MS);
    const startMs = nowMs();
    await machine(command);
    await machine("up");
    printRow(row, await Promise.all(elections.map((election) => measure(election, startMs))));
  }
  await run("kubectl", ["delete", "statefulsets", "--all", "--namespace", NAMESPACE]);
}

/** One node failure serves both placements. The node stays down until every election has a leader again. */
async function runNodeFailure(): Promise<void> {
  const placements = Object.entries(PLACEMENTS).filter(isSelected);
  if (placements.length === 0) return;
  const rows = await Promise.all(placements.map(async ([row, nodes]) => [row, await install(row, { nodes })] as const));
  await delay(SETTLE_MS);
  const hasMoved = new Set(rows.flatMap(([, all]) => all).filter((each) => each.leader() !== `${each.name}-0`));
  const startMs = nowMs();
  await machine("halt", FAILING_NODE);
  await delay(NODE_FAILURE_MS);
  for (const [row, elections] of rows) {
    const cells = elections.map(async (each) => (hasMoved.has(each) ? "leader had moved" : measure(each, startMs)));
    printRow(row, await Promise.all(cells));
  }
  await machine("up");
}

/**
 * The node of single replicas is powered off and deleted. Its pods are deleted at once, because the time that the pod
 * garbage collector takes is the same for every election. The node does not return, so these rows run last.
 */
async function runVanishedNode(): Promise<void> {
  const [hasPlain, hasWitness] = [selected.includes("vanished-node"), selected.includes("vanished-node-witness")];
  if (!hasPlain && !hasWitness) return;
  await run("kubectl", ["label", "node", FAILING_NODE, "pool=spot"]);
  const options = { replicas: 1, nodeSelector: { pool: "spot" } };
  const witnessed = hasWitness ? [new Election("tenure", "witnessed")] : [];
  const [elections] = await Promise.all([
    install("vanished", options),
    ...witnessed.map((election) => election.install({ ...options, witnessNode: "node-1" })),
  ]);
  await run("kubectl", ["label", "node", "node-2", "pool=spot"]);
  await delay(WARM_UP_MS);
  const startMs = nowMs();
  await machine("halt", FAILING_NODE);
  await run("kubectl", ["delete", "node", FAILING_NODE]);
  await run("kubectl", ["delete", "pods", "-A", `--field-selector=spec.nodeName=${FAILING_NODE}`, ...FORCE]);
  await delay(SETTLE_MS);
  const cells = await Promise.all([...elections, ...witnessed].map((election) => measure(election, startMs)));
  const [tenure = "", spot = "", standard = "", tuned = "", withWitness = ""] = cells;
  if (hasPlain) printRow("vanished-node", [tenure, spot, standard, tuned]);
  if (hasWitness) printRow("vanished-node-witness", [withWitness, "-", standard, tuned]);
}

const unknown = selected.filter((row) => !ROWS.includes(row));
if (unknown.length > 0) throw new Error(`unknown rows: ${unknown.join(", ")}; expected any of ${ROWS.join(", ")}`);
if (runs.length === 0) throw new Error(`invalid --runs ${values.runs}: expected 1 or more`);
await run("kubectl", ["create", "namespace", NAMESPACE]);
console.log("| Row | tenure | tenure, spot preset | client-go, default | client-go, tuned | Load average |");
console.log("| --- | --- | --- | --- | --- | --- |");
await Promise.all(LANES.map(runLane));
await run("kubectl", ["delete", "statefulsets", "--all", "--namespace", NAMESPACE]);
await runSlowFaults();
await runForceDeleteRate();
await runNodeFailure();
await run("kubectl", ["delete", "statefulsets", "--all", "--namespace", NAMESPACE]);
await runReboots();
await Promise.all([runApiReplacement(), runHardStops()]);
await run("kubectl", ["delete", "statefulsets", "--all", "--namespace", NAMESPACE]);
await runApplicationCrash();
await runApiOutage();
await runVanishedNode();
await run("kubectl", ["delete", "namespace", NAMESPACE, "--wait=false"]);
await run("kubectl", ["delete", "flowschemas", `--selector=benchmark=${NAMESPACE}`]);
