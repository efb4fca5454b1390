/** Records the connections of a namespace's pods from the nodes' connection tracking tables. */
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import type { Connection, Endpoint } from "../../chart/support/network-policy.ts";
import { machine } from "./kubernetes.ts";

export const NODES = ["node-1", "node-2", "node-3"];
/** The kernel keeps an entry for at least 10 s after its connection has closed. */
const POLL_MS = 4_000;
/** The second source is that of the replies. Like a NetworkPolicy, it has the endpoint behind a Service's address. */
const ENTRY = /^(tcp|udp) .*? src=(\S+) .*? src=(\S+) dst=\S+ sport=(\d+)/gmu;
/** A late packet of a closed connection creates such an entry, which can have the wrong direction. */
const STRAY = /^.*ESTABLISHED.*UNREPLIED.*/gmu;
/** A node's address on its pod network. No policy applies to the kubelet's probes, which come from there. */
const KUBELET = /^10\.244\.\d+\.1$/u;
const POD_FORMAT = String.raw`{.status.podIP} {.metadata.namespace} {.metadata.labels}{"\n"}`;

export interface Recording {
  connections(): Promise<readonly Connection[]>;
  stop(): Promise<void>;
}

export function recordConnections(namespace: string): Recording {
  // A watch also sees the pods that last only a moment. A node reuses an address only after about 250 others.
  const endpoints = new Map<string, Endpoint>();
  const watch = spawn("kubectl", ["get", "pods", "--all-namespaces", "--watch", `--output=jsonpath=${POD_FORMAT}`]);
  createInterface(watch.stdout).on("line", (line) => {
    const [address = "", home = "", labels] = line.split(" ");
    const pod = { namespace: home, labels: JSON.parse(labels || "{}") as Record<string, string> };
    endpoints.set(address, { address, pod });
  });

  const entries = new Set<string>();
  const readTables = async (): Promise<void> => {
    const tables = await Promise.all(NODES.map((node) => machine("in", node, "conntrack", "--dump")));
    for (const [, ...fields] of tables.join("").replaceAll(STRAY, "").matchAll(ENTRY)) entries.add(fields.join(" "));
  };
  const polling = (async (): Promise<void> => {
    while (!watch.killed) await Promise.all([readTables(), delay(POLL_MS)]);
  })();

  const endpointAt = (address = ""): Endpoint => endpoints.get(address) ?? { address };
  const parse = (entry: string): Connection => {
    const [protocol = "", from, to, port] = entry.split(" ");
    return { protocol: protocol.toUpperCase(), from: endpointAt(from), to: endpointAt(to), port: Number(port) };
  };

  return {
    async connections() {
      await readTables();
      return [...entries]
        .map(parse)
        .filter(({ from }) => !KUBELET.test(from.address ?? ""))
        .filter(({ from, to }) => from.pod?.namespace === namespace || to.pod?.namespace === namespace);
    },
    stop() {
      watch.kill();
      return polling;
    },
  };
}
