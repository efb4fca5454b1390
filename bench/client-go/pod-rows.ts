/** The rows in which pods are idle, stopped, killed or slowed down. */
import { appendFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { FORCE, freeze, haveExited, nowMs, type Pod, processesOf, signal, waitUntil } from "./cluster.ts";
import type { Election, InstallOptions } from "./election.ts";
import { install, installTenure, SETTLE_MS, sharedElections, WARM_UP_MS } from "./installation.ts";
import {
  type Cell,
  type Cells,
  cellsFrom,
  type Lines,
  measureGap,
  measureGaps,
  measureIdle,
  type Rows,
  splitOffWitness,
} from "./measure.ts";
import { withSlowApiServer, withSlowSyncs, withStarvedNodes } from "./slow-faults.ts";
import { longestStall } from "./stall-row.ts";

type PodFault = (leader: Pod, pods: readonly Pod[], election: Election) => Promise<void> | void;

const FREEZE_MS = 20_000;
/** Faults that replace all pods take turns, because a dozen starting pods would measure the machine. */
const TURN_MS = 10_000;
/** Also covers the wait for client-go's Lease, which killed pods cannot release. */
const REPLACEMENT_TURN_MS = 30_000;
const SLOW_SYNC_MS = 900;
const SLOW_API_MS = 3_000;
/** How long a slow fault lasts before the leader is killed. */
const SLOW_LEAD_MS = 15_000;
const SLOW_RECOVERY_TIMEOUT_MS = 30_000;
const STARVATION_MS = 60_000;
/** The longest interval that the README allows. */
const README_POLL_MS = 500;
const FORCE_DELETE_RUNS = 10;
/** How long the API server caches a verified service account token. */
const TOKEN_CACHE_MS = 10_000;
/** Far longer than the replacement pods need to start, and far shorter than the wait for a lost group. */
const RELEASE_TIMEOUT_MS = 40_000;
const STOP_TIMEOUT_MS = 90_000;
/** Below the size at which the kubelet rotates a log. */
const STORAGE_LIMIT_BYTES = 4 * 2 ** 20;

const deleteAll: PodFault = (_leader, pods, election) => election.delete(pods);

export const POD_ROWS: Rows = {
  idle: async () => measureIdle(await sharedElections()),
  "delete-leader": () => onSharedPods((leader, _pods, election) => election.delete([leader])),
  "kill-leader": () => onSharedPods((leader) => signal(processesOf(leader), "SIGKILL")),
  "freeze-leader": () => onSharedPods((leader) => freeze(processesOf(leader), FREEZE_MS)),
  "freeze-application": () => onSharedPods((leader) => freeze(processesOf(leader, ["app"]), FREEZE_MS)),
  "slow-disk": slowDisk,
  "delete-all": () => onSharedPods(deleteAll, TURN_MS),
  starvation,
  "force-delete-all": forceDeleteAll,
  "force-delete-rate": forceDeleteRate,
  "slow-api": slowApi,
  stall: longestStall,
  "kill-application": killApplication,
  "replace-all": replaceAll,
  eviction: () => hardStop({ replicas: 1, limits: { "ephemeral-storage": String(STORAGE_LIMIT_BYTES) } }, overfillLog),
  "ignore-sigterm": () => hardStop({ replicas: 1, args: ["-ignore-sigterm"] }, deleteAll),
  "ignore-sigterm-all": () => hardStop({ args: ["-ignore-sigterm"] }, deleteAll),
};

function applyFault(elections: readonly Election[], fault: PodFault, turnMs = 0): Promise<Cells> {
  return Promise.all(
    elections.map(async (election, index) => {
      await delay(index * turnMs);
      const pods = await election.pods();
      const leader = await election.leaderPod();
      const startMs = nowMs();
      await fault(leader, pods, election);
      await delay(SETTLE_MS);
      return measureGap(election, startMs);
    }),
  );
}

async function onSharedPods(fault: PodFault, turnMs = 0): Promise<Lines> {
  return { "": await applyFault(await sharedElections(), fault, turnMs) };
}

/** tenure's workers poll as the README shows, and their sidecars survive. */
async function killApplication(): Promise<Lines> {
  const elections = await install({ args: [`-poll=${README_POLL_MS}ms`] });
  return { "": await applyFault(elections, (leader) => signal(processesOf(leader, ["app"]), "SIGKILL")) };
}

/** Stopping the processes first keeps them from handling SIGTERM, and the kubelet from restarting them in place. */
async function killAndReplace(_leader: Pod, pods: readonly Pod[], election: Election): Promise<void> {
  const processes = pods.flatMap((pod) => processesOf(pod));
  signal(processes, "SIGSTOP");
  await election.delete(pods, ...FORCE);
  signal(processes, "SIGKILL");
}

async function replaceAll(): Promise<Lines> {
  const elections = await install({}, ["tenure", { witness: {} }]);
  await delay(WARM_UP_MS);
  return splitOffWitness(await applyFault(elections, killAndReplace, REPLACEMENT_TURN_MS));
}

/** Writes to the worker's standard output, which counts as ephemeral storage, so that the kubelet evicts the pod. */
function overfillLog(leader: Pod): Promise<void> {
  const [id] = processesOf(leader, ["app"]);
  return appendFile(`/proc/${id}/fd/1`, Buffer.alloc(STORAGE_LIMIT_BYTES + 1, "x"));
}

/**
 * A stop that leaves a native sidecar only 2 s between SIGTERM and SIGKILL. The old leader works until the kubelet
 * stops it, so the measurement must not end earlier.
 */
async function hardStop(options: InstallOptions, fault: PodFault): Promise<Lines> {
  const untilStopped: PodFault = async (leader, pods, election) => {
    const processes = pods.flatMap((pod) => processesOf(pod));
    await fault(leader, pods, election);
    if (!(await waitUntil(() => haveExited(processes), STOP_TIMEOUT_MS))) {
      throw new Error(`${election.name}: the kubelet did not stop the pods`);
    }
  };
  return { "": await applyFault(await install(options), untilStopped, TURN_MS) };
}

/** An earlier row may have replaced the groups, and a new group's lease is shorter than a settled one's. */
async function forceDeleteAll(): Promise<Lines> {
  await sharedElections();
  await delay(WARM_UP_MS);
  return onSharedPods((_leader, pods, election) => election.delete(pods, ...FORCE), TURN_MS);
}

/** Whether force-deleted pods release their group is a race, so `force-delete-all` shows only one of two outcomes. */
async function forceDeleteRate(): Promise<Lines> {
  const gaps: Cell[] = [];
  for (let index = 0; index < FORCE_DELETE_RUNS; index += 1) {
    const election = await installTenure();
    // Let the group settle, and spread the deletions evenly over the lifetime of the cached token.
    await delay(WARM_UP_MS + SETTLE_MS + (TOKEN_CACHE_MS * index) / FORCE_DELETE_RUNS);
    const [startMs, pods] = [nowMs(), await election.pods()];
    await election.delete(pods, ...FORCE);
    await delay(SETTLE_MS);
    gaps.push(await measureGap(election, startMs));
  }

  const releases = gaps.filter(({ value }) => value < RELEASE_TIMEOUT_MS).length;
  const longest = gaps.reduce((a, b) => (a.value > b.value ? a : b));
  const text = `released in ${releases} of ${FORCE_DELETE_RUNS} runs; at most ${longest.text}`;
  return { "": cellsFrom("tenure", [{ value: releases, text }]) };
}

async function podsOf(elections: readonly Election[]): Promise<readonly Pod[]> {
  return (await Promise.all(elections.map((election) => election.pods()))).flat();
}

/** The time before the kill counts too, because a slow fault alone can interrupt a leader. */
async function killLeadersLater(elections: readonly Election[], pods: readonly Pod[]): Promise<Lines> {
  const startMs = nowMs();
  await delay(SLOW_LEAD_MS);
  const leaders = new Set(elections.map((election) => election.leader()));
  for (const pod of pods) if (leaders.has(pod.metadata.name)) signal(processesOf(pod), "SIGKILL");
  await delay(SETTLE_MS);
  return { "": await measureGaps(elections, startMs, SLOW_RECOVERY_TIMEOUT_MS) };
}

async function slowDisk(): Promise<Lines> {
  const elections = await sharedElections();
  const pods = await podsOf(elections);
  const sidecars = pods.flatMap((pod) => processesOf(pod, ["tenure"]));
  return withSlowSyncs(sidecars, SLOW_SYNC_MS, () => killLeadersLater(elections, pods));
}

/** client-go's workers may exit, and the kubelet delays the restart of a container that has exited before. */
async function slowApi(): Promise<Lines> {
  const elections = await install();
  const pods = await podsOf(elections);
  return withSlowApiServer(SLOW_API_MS, () => killLeadersLater(elections, pods));
}

async function starvation(): Promise<Lines> {
  const elections = await sharedElections();
  const startMs = nowMs();
  return withStarvedNodes(async () => {
    await delay(STARVATION_MS);
    return { "": await measureGaps(elections, startMs, SLOW_RECOVERY_TIMEOUT_MS) };
  });
}
