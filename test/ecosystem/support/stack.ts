/** The Prometheus Operator with the objects of stack.yaml, and the webhook for Alertmanager's notifications. */
import { once } from "node:events";
import { readFileSync, symlinkSync } from "node:fs";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { pathOf } from "../../../scripts/tools.ts";
import { machine } from "../../cluster/support/kubernetes.ts";
import { createTemporaryDirectory } from "../../support/temporary-directory.ts";
import { type Defer, installDefinitions, kubectl, startComponent } from "./components.ts";

const IMAGE = "monitoring:1";
const IN_IMAGE = ["prometheus3", "prometheus-config-reloader", "alertmanager", "kube-state-metrics"] as const;
export const STACK_TOOLS = ["prometheus-operator", ...IN_IMAGE] as const;

type Labels = Readonly<Record<string, string>>;

export interface Alert {
  readonly labels: Labels;
  readonly annotations: Labels;
}

export interface Rule {
  readonly query: string;
  readonly health: string;
}

async function loadImage(): Promise<void> {
  const directory = await createTemporaryDirectory();
  try {
    for (const name of IN_IMAGE) symlinkSync(pathOf(name), join(directory.path, name));
    await machine("load-program", IMAGE, directory.path);
  } finally {
    await directory.remove();
  }
}

export class Stack {
  readonly #alerts: Alert[] = [];

  /** Charts can create monitors and rules once this has returned. */
  static async prepare(): Promise<Stack> {
    await Promise.all([installDefinitions("prometheus-operator"), loadImage()]);
    return new Stack();
  }

  /** Prometheus starts with the monitors and rules that exist. Later ones reach it only with the kubelet's delay. */
  async start(defer: Defer): Promise<void> {
    const webhook = await this.#listen(defer);
    const flags = [`--prometheus-config-reloader=${IMAGE}`, "--web.listen-address=127.0.0.1:0"];
    startComponent(defer, "prometheus-operator", flags);

    const objects = readFileSync(join(import.meta.dirname, "stack.yaml"), "utf8").replace("WEBHOOK", webhook);
    await kubectl(["create", "--filename=-"], objects);
    defer(() => kubectl(["delete", "--filename=-"], objects));
  }

  /** The alerts of a namespace that have reached the webhook. */
  alertsOf(namespace: string): readonly Alert[] {
    return this.#alerts.filter(({ labels }) => labels["namespace"] === namespace);
  }

  /** Returns the labels of each series in the result. */
  async query(query: string): Promise<readonly Labels[]> {
    const { result } = await this.#get<{ result: { metric: Labels }[] }>(`query?query=${encodeURIComponent(query)}`);
    return result.map(({ metric }) => metric);
  }

  async rulesOf(namespace: string): Promise<readonly Rule[]> {
    const { groups } = await this.#get<{ groups: { rules: Rule[] }[] }>("rules");
    return groups.flatMap(({ rules }) => rules).filter(({ query }) => query.includes(`namespace="${namespace}"`));
  }

  async #get<T>(path: string): Promise<T> {
    const pod = ["--namespace=monitoring", "pod/prometheus-stack-0"];
    const address = await kubectl(["get", ...pod, "-o=jsonpath={.status.podIP}"]);
    const response = await fetch(`http://${address}:9090/api/v1/${path}`);
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
    return ((await response.json()) as { data: T }).data;
  }

  /** The tests run in the network of the control plane, which every pod can reach. */
  async #listen(defer: Defer): Promise<string> {
    const { hostname } = new URL(await kubectl(["config", "view", "-o=jsonpath={.clusters[0].cluster.server}"]));
    const server = createServer((request, response) => void this.#receive(request).then(() => response.end()));
    await once(server.listen(0, hostname), "listening");
    defer(() => server.close());
    return `http://${hostname}:${(server.address() as AddressInfo).port}/`;
  }

  async #receive(request: IncomingMessage): Promise<void> {
    const { alerts } = (await json(request)) as { alerts: readonly Alert[] };
    for (const { labels, annotations } of alerts) console.log(`${labels["alertname"]}: ${annotations["description"]}`);
    this.#alerts.push(...alerts);
  }
}
