/**
 * The rows in which the API server or nodes fail. Each run has new pods, because the kubelet delays the restart of a
 * container that has exited before.
 */
import { setTimeout as delay } from "node:timers/promises";
import { ApiProxy } from "./api-proxy.ts";
import { FORCE, interruptApiServer, machine, nowMs, run } from "./cluster.ts";
import { SYSTEMS } from "./election.ts";
import { install, SETTLE_MS } from "./installation.ts";
import { cellsFrom, type Lines, measureGaps, type Rows, splitOffWitness } from "./measure.ts";

const OUTAGE_MS = 30_000;
const FAILING_NODE = "node-3";

export const OUTAGE_ROWS: Rows = {
  "api-outage": apiOutage,
  "api-replaced": apiReplacement,
  "node-with-leader": () => nodeFailure([FAILING_NODE, FAILING_NODE, "node-2"]),
  "node-with-followers": () => nodeFailure(["node-2", FAILING_NODE, FAILING_NODE]),
  "orderly-reboot": () => reboot("shut-down"),
  "power-cut": () => reboot("power-off"),
  "vanished-node": vanishedNode,
};

async function apiOutage(): Promise<Lines> {
  const recovery = { args: ["-recovery"] };
  const elections = await install({}, ["default", recovery], ["tuned", recovery]);
  const startMs = nowMs();
  await interruptApiServer(OUTAGE_MS);
  const cells = await measureGaps(elections, startMs);
  return { "": cells.slice(0, SYSTEMS.length), "-recovery": cellsFrom("default", cells.slice(SYSTEMS.length)) };
}

/** Observes the longest lease in full, because a leader that cannot renew it continues until nearly its end. */
async function apiReplacement(): Promise<Lines> {
  const proxy = await ApiProxy.start();
  try {
    const elections = await install({ apiServer: proxy.url });
    const startMs = nowMs();
    proxy.refuseOpenConnections();
    await delay(Math.max(...(await Promise.all(elections.map((election) => election.leaseMs())))));
    return { "": await measureGaps(elections, startMs) };
  } finally {
    proxy.close();
  }
}

/**
 * The node stays down until every election has a leader again.
 *
 * @param nodes The nodes of the leader and of its two followers.
 */
async function nodeFailure(nodes: readonly string[]): Promise<Lines> {
  const elections = await install({ nodes });
  const moved = elections.find((election) => election.leader() !== `${election.name}-0`);
  if (moved !== undefined) throw new Error(`${moved.name}: the leader moved before the fault`);
  const startMs = nowMs();
  await machine("halt", FAILING_NODE);
  await delay(OUTAGE_MS);
  const cells = await measureGaps(elections, startMs);
  await machine("up");
  return { "": cells };
}

/** The time without a leader includes the shutdown and the boot, which all elections share. */
async function reboot(command: "shut-down" | "power-off"): Promise<Lines> {
  const elections = await install();
  const startMs = nowMs();
  await machine(command);
  await machine("up");
  return { "": await measureGaps(elections, startMs) };
}

/**
 * The node of single replicas is powered off and deleted. Its pods are deleted at once, because the time that the pod
 * garbage collector takes is the same for every election.
 */
async function vanishedNode(): Promise<Lines> {
  await run("kubectl", ["label", "node", FAILING_NODE, "pool=spot"]);
  const options = { replicas: 1, nodeSelector: { pool: "spot" } };
  const witness = { nodeSelector: { "kubernetes.io/hostname": "node-1" } };
  const elections = await install(options, ["tenure", { ...options, witness }]);
  await run("kubectl", ["label", "node", "node-2", "pool=spot"]);
  const startMs = nowMs();
  await machine("halt", FAILING_NODE);
  await run("kubectl", ["delete", "node", FAILING_NODE]);
  await run("kubectl", ["delete", "pods", "-A", `--field-selector=spec.nodeName=${FAILING_NODE}`, ...FORCE]);
  await delay(SETTLE_MS);
  const cells = await measureGaps(elections, startMs);
  await run("kubectl", ["label", "node", "node-2", "pool-"]);
  await machine("up");
  await run("kubectl", ["wait", "--for=create", `node/${FAILING_NODE}`]);
  return splitOffWitness(cells);
}
