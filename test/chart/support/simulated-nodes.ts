/**
 * A control plane with the real scheduler and workload controllers, and nine unevenly loaded nodes in three zones. This
 * file stands in for their kubelets: it starts a pod unless its ReadWriteOnce claim is in use on another node.
 */
import { at, type KubeObject } from "../../support/chart/helm.ts";
import { waitFor } from "../../support/timeout.ts";
import { ApiServer, pathOfKind } from "./api-server.ts";

export const ZONE = "topology.kubernetes.io/zone";
export const FIRST_ZONE = "zone-0";
/** The claims that every namespace has, and their access modes. */
export const CLAIMS = { disk: "ReadWriteOnce", share: "ReadWriteMany" } as const;

/** The busy share of each node. The nodes are too large for the tested pods to change it. */
const LOADS = [0.1, 0.55, 0.7, 0.4, 0.6, 0.65, 0.5, 0.75, 0.8];
const CAPACITY = 100_000;
const STORAGE = { storage: "1Gi" };

const zoneOf = (node: string): string => `zone-${Number(node.replace("node-", "")) % 3}`;

interface Pod {
  readonly metadata: {
    readonly name: string;
    readonly annotations: Readonly<Record<string, string>>;
    readonly deletionTimestamp?: string;
  };
  readonly spec: { readonly nodeName?: string; readonly volumes?: readonly object[] };
  readonly status: { readonly phase: string };
}

export interface Place {
  readonly node: string;
  readonly zone: string;
}

/** The result of a rollout whose new pod cannot attach its claim. */
export const STUCK = "stuck";

const isRunning = ({ status }: Pod): boolean => status.phase === "Running";
const isDeleted = ({ metadata }: Pod): boolean => metadata.deletionTimestamp !== undefined;
const hasDisk = ({ spec }: Pod): boolean =>
  (spec.volumes ?? []).some((volume) => at(volume, "persistentVolumeClaim", "claimName") === "disk");

export class SimulatedNodes {
  readonly #server: ApiServer;
  #namespaces = 0;
  #revisions = 0;

  private constructor(server: ApiServer) {
    this.#server = server;
  }

  static async start(defer: (step: () => unknown) => void): Promise<SimulatedNodes> {
    // No controller here creates service accounts, or removes the taint of a new node.
    const server = await ApiServer.start(["--disable-admission-plugins=ServiceAccount,TaintNodesByCondition"]);
    defer(() => server.stop());
    server.startComponent("kube-scheduler");
    server.startComponent("kube-controller-manager", "--controllers=deployment,replicaset,statefulset");

    const nodes = new SimulatedNodes(server);
    await waitFor(() => nodes.#send("GET", "/api/v1/namespaces/default"));
    for (const [index, load] of LOADS.entries()) await nodes.#addNode(`node-${index}`, load);
    return nodes;
  }

  async #send(method: string, path: string, object?: object): Promise<unknown> {
    const { status, body } = await this.#server.request(method, path, object);
    if (status >= 300) throw new Error(`${method} ${path}: ${body}`);
    return JSON.parse(body);
  }

  async #addNode(name: string, load: number): Promise<void> {
    const resources = (amount: number): object => ({ cpu: `${amount}`, memory: `${amount}Gi` });
    const capacity = { ...resources(CAPACITY), pods: "5000", "ephemeral-storage": "100Ti" };
    const metadata = { name, labels: { "kubernetes.io/hostname": name, [ZONE]: zoneOf(name) } };
    await this.#send("POST", "/api/v1/nodes", { metadata, status: { capacity, allocatable: capacity } });

    const container = { name: "load", image: "load", resources: { requests: resources(Math.round(CAPACITY * load)) } };
    const pod = { metadata: { name }, spec: { nodeName: name, containers: [container] } };
    await this.#send("POST", "/api/v1/namespaces/default/pods", pod);
  }

  /** Creates a namespace with the bound CLAIMS, and returns its name. */
  async addNamespace(): Promise<string> {
    const namespace = `placement-${++this.#namespaces}`;
    await this.#send("POST", "/api/v1/namespaces", { metadata: { name: namespace } });

    for (const [name, mode] of Object.entries(CLAIMS)) {
      const volumeName = `${namespace}-${name}`;
      const csi = { driver: "disk.example.com", volumeHandle: volumeName };
      await this.#send("POST", "/api/v1/persistentvolumes", {
        metadata: { name: volumeName },
        spec: { accessModes: [mode], capacity: STORAGE, csi, claimRef: { namespace, name } },
      });
      await this.#send("POST", `/api/v1/namespaces/${namespace}/persistentvolumeclaims`, {
        metadata: { name, annotations: { "pv.kubernetes.io/bind-completed": "yes" } },
        spec: { accessModes: [mode], resources: { requests: STORAGE }, volumeName },
      });
    }
    return namespace;
  }

  /** Creates the workload or replaces its pods, and returns their places when the rollout has ended. */
  async rollOut(namespace: string, workload: KubeObject): Promise<readonly Place[] | typeof STUCK> {
    const { name } = workload.metadata;
    const revision = `${++this.#revisions}`;
    const spec = runnable(workload, { workload: name, revision });
    const path = pathOfKind(workload, namespace);
    const exists = (await this.#server.request("GET", `${path}/${name}`)).status === 200;
    await this.#send(exists ? "PUT" : "POST", exists ? `${path}/${name}` : path, { metadata: { name }, spec });

    return waitFor(async () => {
      const pods = at(await this.#send("GET", `/api/v1/namespaces/${namespace}/pods`), "items") as readonly Pod[];
      const own = pods.filter(({ metadata }) => metadata.annotations["workload"] === name);
      const isCurrent = (pod: Pod): boolean => pod.metadata.annotations["revision"] === revision && isRunning(pod);
      if (own.length === spec.replicas && own.every(isCurrent)) {
        return own.map(({ spec: { nodeName = "" } }) => ({ node: nodeName, zone: zoneOf(nodeName) }));
      }
      if (!(await this.#runKubelets(namespace, pods))) return STUCK;
      throw new Error(`the rollout of ${name} has not ended: ${JSON.stringify(own.map(({ status }) => status))}`);
    });
  }

  /** Stops the deleted pods, and starts the scheduled ones. Returns false if one of them cannot attach its claim. */
  async #runKubelets(namespace: string, pods: readonly Pod[]): Promise<boolean> {
    const pathOf = ({ metadata }: Pod): string => `/api/v1/namespaces/${namespace}/pods/${metadata.name}`;
    for (const pod of pods.filter(isDeleted)) await this.#send("DELETE", `${pathOf(pod)}?gracePeriodSeconds=0`);

    const scheduled = pods.filter((pod) => pod.spec.nodeName !== undefined && !isDeleted(pod));
    if (new Set(scheduled.filter(hasDisk).map(({ spec }) => spec.nodeName)).size > 1) return false;

    const status = { phase: "Running", conditions: [{ type: "Ready", status: "True" }] };
    for (const pod of scheduled.filter((each) => !isRunning(each))) {
      await this.#send("PUT", `${pathOf(pod)}/status`, { ...pod, status: { ...pod.status, ...status } });
    }
    return true;
  }
}

/** The workload's spec, with the parts filled in for which no controller runs here. */
function runnable(workload: KubeObject, annotations: object): { readonly replicas: unknown } {
  const spec = at(workload, "spec") as object;
  const pod = at(spec, "template", "spec") as Pod["spec"];
  // An ephemeral volume is provisioned wherever its pod runs, as an emptyDir is.
  const volumes = pod.volumes?.map((each) => ("ephemeral" in each ? { name: at(each, "name"), emptyDir: {} } : each));
  const metadata = { labels: at(spec, "template", "metadata", "labels"), annotations };
  const changes = { minReadySeconds: 0, template: { metadata, spec: { ...pod, volumes } } };
  // An autoscaler would set the number of replicas.
  return { replicas: 3, ...spec, ...changes };
}
