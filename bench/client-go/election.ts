/** One election under test: a StatefulSet of workers that use tenure or client-go, with a file for their beats. */
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathOf } from "../../scripts/tools.ts";
import { type Beat, parseBeats, STALL_MS } from "./beats.ts";
import { nowMs, type Pod, PROJECT, run, waitUntil } from "./cluster.ts";

/** `worker` is an unmodified program under tenure-run, with the recommended lease. */
export const SYSTEMS = ["worker", "tenure", "spot", "default", "tuned"] as const;
export type System = (typeof SYSTEMS)[number];

export const NAMESPACE = "comparison";
const CHART = join(PROJECT, "charts/tenure");
const WORKER_IMAGE = "worker:1";
const TUNED_ARGUMENTS = ["-lease=2s", "-renew=1500ms", "-retry=300ms"];
const START_TIMEOUT_MS = 240_000;
/** The chart's default. client-go's pods get the same, so that elections stopped in turns also end in turns. */
const GRACE_PERIOD_SECONDS = 39;
const OPS_PORT = 9464;
const RBAC = "rbac.authorization.k8s.io";
/** Every node mounts this directory at /tmp/beats. */
const BEATS = join(dirname(process.env["KUBECONFIG"] ?? ""), "volumes/beats");
const VOLUMES = [{ name: "beats", hostPath: { path: "/tmp/beats" } }];

export interface InstallOptions {
  /** Pod i runs on `nodes[i]`, and pod 0 becomes the leader. */
  readonly nodes?: readonly string[];
  /** The pods send their API requests to this address instead of the `kubernetes` Service. */
  readonly apiServer?: URL;
  /** The default is three. */
  readonly replicas?: number;
  readonly nodeSelector?: Readonly<Record<string, string>>;
  /** The worker's arguments. */
  readonly args?: readonly string[];
  /** The worker's resource limits. */
  readonly limits?: Readonly<Record<string, string>>;
  /** Adds tenure's witnesses, with these chart values. */
  readonly witness?: object;
}

function environmentFor(apiServer: URL | undefined): readonly object[] {
  if (apiServer === undefined) return [];
  return [
    { name: "KUBERNETES_SERVICE_HOST", value: apiServer.hostname },
    { name: "KUBERNETES_SERVICE_PORT", value: apiServer.port },
  ];
}

/** The options of the worker in examples/service. The chart gives a singleton the same lease. */
function singletonValues(replicas: number): object {
  const runOptions = replicas > 1 ? ["--then=exit"] : [];
  return { singleton: true, command: ["/worker"], runOptions, acceptLocalData: true };
}

export function kubectl(args: readonly string[], input?: object): Promise<string> {
  return run("kubectl", ["--namespace", NAMESPACE, ...args], input);
}

async function hasNormalLease({ status }: Pod): Promise<boolean> {
  const response = await fetch(`http://${status.podIP}:${OPS_PORT}/metrics`).catch(() => null);
  const lines = (await response?.text())?.split("\n") ?? [];
  const read = (metric: string): number => Number(lines.find((line) => line.startsWith(metric))?.split(" ")[1]);
  return read("tenure_lease_current_duration_seconds") <= read("tenure_lease_duration_seconds");
}

export class Election {
  readonly system: System;
  /** The name of the StatefulSet, its service account, and the FlowSchema that counts its requests. */
  readonly name: string;
  readonly #file: string;

  constructor(system: System, suffix: string) {
    this.system = system;
    this.name = `${system}-${suffix}`;
    this.#file = join(BEATS, this.name);
  }

  get #usesTenure(): boolean {
    return this.system !== "default" && this.system !== "tuned";
  }

  async install(options: InstallOptions = {}): Promise<void> {
    const { nodes, apiServer, replicas = 3, nodeSelector = {}, args = [], limits = {}, witness } = options;
    mkdirSync(BEATS, { recursive: true });
    writeFileSync(this.#file, "");
    chmodSync(this.#file, 0o666);
    const env = environmentFor(apiServer);
    const worker = {
      image: WORKER_IMAGE,
      args,
      env: [{ name: "BEATS", value: `/beats/${this.name}` }, ...env],
      volumeMounts: [{ name: "beats", mountPath: "/beats" }],
      resources: { requests: { cpu: "20m" }, limits },
    };
    const items = [this.#flowSchema(), ...(this.#usesTenure ? [] : this.#clientGoObjects(worker, nodeSelector))];
    await kubectl(["create", "--validate=false", "-f", "-"], { apiVersion: "v1", kind: "List", items });
    if (this.#usesTenure) {
      const podLabels = { election: this.name };
      const singleton = this.system === "worker" && singletonValues(replicas);
      const workload = { ...worker, ...singleton, kind: "StatefulSet", volumes: VOLUMES, podLabels, nodeSelector };
      const preset = this.system === "spot" ? ["-f", join(CHART, "values-spot.yaml")] : [];
      const command = ["install", this.name, CHART, "--namespace", NAMESPACE, ...preset, "-f", "-"];
      const values = { replicas: 0, image: { tag: "test" }, sidecar: { env }, workload };
      if (witness === undefined) await run(pathOf("helm"), command, values);
      else {
        // The number of witnesses depends on the number of replicas.
        await run(pathOf("helm"), [...command, "--wait"], {
          ...values,
          replicas,
          witness: { ...witness, enabled: true },
        });
      }
    }
    const template = { spec: { schedulerName: nodes === undefined ? "default-scheduler" : "manual" } };
    await kubectl(["patch", "statefulset", this.name, "-p", JSON.stringify({ spec: { replicas, template } })]);
    for (const [index, node] of (nodes ?? []).entries()) await this.#bind(`${this.name}-${index}`, node);
    await this.#waitUntilHealthy();
  }

  async pods(): Promise<readonly Pod[]> {
    const list = await kubectl(["get", "pods", `--selector=election=${this.name}`, "--output=json"]);
    return (JSON.parse(list) as { readonly items: readonly Pod[] }).items;
  }

  async delete(pods: readonly Pod[], ...flags: readonly string[]): Promise<void> {
    await kubectl(["delete", "pod", "--wait=false", ...flags, ...pods.map(({ metadata }) => metadata.name)]);
  }

  /** The longest time for which the leader can continue without a successful API request. */
  async leaseMs(): Promise<number> {
    const name = this.#usesTenure ? `${this.name}-peers` : this.name;
    return 1_000 * Number(await kubectl(["get", "lease", name, "--output=jsonpath={.spec.leaseDurationSeconds}"]));
  }

  beatsSince(startMs: number): readonly Beat[] {
    return parseBeats(readFileSync(this.#file, "utf8")).filter(({ atMs }) => atMs >= startMs - STALL_MS);
  }

  /** The pod that is acting as the leader, or null if there is none. */
  leader(): string | null {
    const last = parseBeats(readFileSync(this.#file).subarray(-1_000).toString()).at(-1);
    return last !== undefined && nowMs() - last.atMs < STALL_MS ? last.pod : null;
  }

  async leaderPod(): Promise<Pod> {
    const pods = await this.pods();
    const name = this.leader();
    const pod = pods.find(({ metadata }) => metadata.name === name);
    if (pod === undefined) throw new Error(`${this.name}: there was no leader before the fault`);
    return pod;
  }

  /** A dozen starting pods or an earlier fault can stretch tenure's lease, which would affect the next measurement. */
  async waitUntilSteady(): Promise<void> {
    await this.#waitUntilHealthy();
    if (!this.#usesTenure) return;
    for (const pod of await this.pods()) {
      const isSteady = await waitUntil(() => hasNormalLease(pod), START_TIMEOUT_MS);
      if (!isSteady) throw new Error(`${pod.metadata.name}: the lease stays stretched; is the machine busy?`);
    }
  }

  async #waitUntilHealthy(): Promise<void> {
    await kubectl(["rollout", "status", "statefulset", this.name, `--timeout=${START_TIMEOUT_MS}ms`]);
    await this.#waitForLeader();
  }

  async #waitForLeader(): Promise<void> {
    if (!(await waitUntil(() => this.leader() !== null, START_TIMEOUT_MS))) throw new Error(`${this.name}: no leader`);
  }

  async #bind(name: string, node: string): Promise<void> {
    await kubectl(["wait", "--for=create", `pod/${name}`, `--timeout=${START_TIMEOUT_MS}ms`]);
    const binding = { apiVersion: "v1", kind: "Binding", metadata: { name }, target: { kind: "Node", name: node } };
    await kubectl(["create", "--validate=false", "-f", "-"], binding);
    await this.#waitForLeader();
  }

  #flowSchema(): object {
    const subjects = [{ kind: "ServiceAccount", serviceAccount: { namespace: NAMESPACE, name: this.name } }];
    const resourceRules = [{ verbs: ["*"], apiGroups: ["*"], resources: ["*"], namespaces: ["*"] }];
    return {
      apiVersion: "flowcontrol.apiserver.k8s.io/v1",
      kind: "FlowSchema",
      metadata: { name: this.name, labels: { benchmark: NAMESPACE } },
      spec: { priorityLevelConfiguration: { name: "workload-low" }, rules: [{ subjects, resourceRules }] },
    };
  }

  #clientGoObjects(worker: { readonly args: readonly string[] }, nodeSelector: object): readonly object[] {
    const { name } = this;
    const [metadata, labels] = [{ name }, { election: name }];
    const tuning = this.system === "tuned" ? TUNED_ARGUMENTS : [];
    const args = [`-namespace=${NAMESPACE}`, `-lease-name=${name}`, ...tuning, ...worker.args];
    const containers = [{ ...worker, name: "app", args }];
    const pod = { serviceAccountName: name, containers, volumes: VOLUMES, nodeSelector };
    const template = { metadata: { labels }, spec: { ...pod, terminationGracePeriodSeconds: GRACE_PERIOD_SECONDS } };
    const rules = [{ apiGroups: ["coordination.k8s.io"], resources: ["leases"], verbs: ["get", "create", "update"] }];
    const [roleRef, subjects] = [{ apiGroup: RBAC, kind: "Role", name }, [{ kind: "ServiceAccount", name }]];
    const spec = { replicas: 0, podManagementPolicy: "Parallel", selector: { matchLabels: labels }, template };
    return [
      { apiVersion: "v1", kind: "ServiceAccount", metadata },
      { apiVersion: `${RBAC}/v1`, kind: "Role", metadata, rules },
      { apiVersion: `${RBAC}/v1`, kind: "RoleBinding", metadata, roleRef, subjects },
      { apiVersion: "apps/v1", kind: "StatefulSet", metadata, spec },
    ];
  }
}
