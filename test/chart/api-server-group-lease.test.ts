/**
 * Tests the sidecar's requests against a real API server, with only the sidecar's RBAC permissions: the group lease
 * contract, the leader Service and Events.
 *
 * `npm run test:apiserver` installs the API server and runs these tests. CI always runs them.
 */
import { copyFile, mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeAll, describe, expect, it, vi } from "vitest";
import { toolSkipReason } from "../../scripts/tools.ts";
import { openKubernetesGroupLease } from "../../src/adapters/group-lease-store/kubernetes.ts";
import { connectToKubernetes } from "../../src/adapters/kubernetes/api.ts";
import { ElectionEvents } from "../../src/adapters/kubernetes/election-events.ts";
import { LeaderLabel } from "../../src/adapters/kubernetes/leader-label.ts";
import { updateLeaderService } from "../../src/adapters/kubernetes/leader-service.ts";
import { groupLeaseContract } from "../contract/group-lease.contract.ts";
import { reserveDeadPort } from "../support/dead-port.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../support/temporary-directory.ts";
import { WAIT_TIMEOUT_MS, waitFor } from "../support/timeout.ts";
import { ApiServer } from "./support/api-server.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";

const NAME = "app-tenure";
const NAMESPACE = "test";
const LEASE = `/apis/coordination.k8s.io/v1/namespaces/${NAMESPACE}/leases/${NAME}`;
const RBAC = "rbac.authorization.k8s.io";
const DEPLOYMENT_POD = "app-7d9c8b6f5-x2k4q";
const leases = { apiGroups: ["coordination.k8s.io"], resources: ["leases"] };
const LABEL_RULE = { apiGroups: [""], resources: ["pods/status"], verbs: ["patch"] };
// RBAC cannot restrict `create` to a resource name.
const RULES = [
  { ...leases, resourceNames: [NAME], verbs: ["get", "patch"] },
  { ...leases, verbs: ["create"] },
  { apiGroups: [""], resources: ["services"], resourceNames: ["app-leader"], verbs: ["get", "patch"] },
  { apiGroups: [""], resources: ["events"], verbs: ["create"] },
  LABEL_RULE,
];
const OBJECTS = [
  { apiVersion: "v1", kind: "Namespace", metadata: { name: NAMESPACE } },
  { apiVersion: "v1", kind: "ServiceAccount", metadata: { name: NAME } },
  {
    apiVersion: `${RBAC}/v1`,
    kind: "Role",
    metadata: { name: NAME },
    rules: RULES,
  },
  {
    apiVersion: `${RBAC}/v1`,
    kind: "RoleBinding",
    metadata: { name: NAME },
    roleRef: { apiGroup: RBAC, kind: "Role", name: NAME },
    subjects: [{ kind: "ServiceAccount", name: NAME, namespace: NAMESPACE }],
  },
  { apiVersion: "v1", kind: "Service", metadata: { name: "app-leader" }, spec: { ports: [{ port: 80 }] } },
  {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: DEPLOYMENT_POD, labels: { app: "app" } },
    spec: { serviceAccountName: NAME, containers: [{ name: "app", image: "app" }] },
  },
];

const missingTools = toolSkipReason("etcd", "kube-apiserver");

describe.skipIf(missingTools !== null)(`a real API server${missingTools === null ? "" : ` (${missingTools})`}`, () => {
  const defer = cleanUpAfterAll();
  let server: ApiServer;
  let pod: TemporaryDirectory;

  beforeAll(async () => {
    server = await ApiServer.start();
    defer(() => server.stop());
    for (const object of OBJECTS) {
      expect(await server.create(object, NAMESPACE, { dryRun: false })).toMatchObject({ status: 201 });
    }
    const account = `/api/v1/namespaces/${NAMESPACE}/serviceaccounts/${NAME}`;
    const { body } = await server.request("POST", `${account}/token`, { spec: {} });
    const { status } = JSON.parse(body) as { readonly status: { readonly token: string } };
    pod = await createTemporaryDirectory();
    defer(() => pod.remove());
    defer(() => vi.unstubAllEnvs());
    const directory = join(pod.path, "var/run/secrets/kubernetes.io/serviceaccount");
    await mkdir(directory, { recursive: true });
    await writeFile(join(directory, "token"), status.token);
    await writeFile(join(directory, "namespace"), NAMESPACE);
    await copyFile(join(server.directory, "certificates", "apiserver.crt"), join(directory, "ca.crt"));
    vi.stubEnv("KUBERNETES_SERVICE_HOST", "127.0.0.1");
    vi.stubEnv("KUBERNETES_SERVICE_PORT", String(server.port));
  });

  groupLeaseContract("with the sidecar's permissions", async () => {
    const setUnavailable = async (isUnavailable: boolean): Promise<void> => {
      vi.stubEnv("KUBERNETES_SERVICE_PORT", isUnavailable ? String(await reserveDeadPort()) : String(server.port));
    };
    const remove = async (): Promise<void> => void (await server.request("DELETE", LEASE));
    await setUnavailable(false);
    return {
      open: () => openKubernetesGroupLease({ name: NAME, group: "app", root: pod.path }),
      delete: remove,
      empty: async () => {
        const { metadata } = JSON.parse((await server.request("GET", LEASE)).body) as { readonly metadata: object };
        const blank = { ...metadata, annotations: {} };
        const object = { apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata: blank, spec: {} };
        expect(await server.request("PUT", LEASE, object)).toMatchObject({ status: 200 });
      },
      setUnavailable,
      close: remove,
    };
  });

  it("lets the leader label its pod and point the Service at it", async () => {
    const connected = connectToKubernetes({ timeoutMs: WAIT_TIMEOUT_MS, root: pod.path });
    const update = (name: string, token: number | null): Promise<void> =>
      updateLeaderService({ api: () => connected, name: "app-leader", pod: name, token: () => token });
    const read = async (path: string): Promise<unknown> =>
      JSON.parse((await server.request("GET", `/api/v1/namespaces/${NAMESPACE}/${path}`)).body);
    await update("app-0", 5);
    const selector = { "statefulset.kubernetes.io/pod-name": "app-0" };
    expect(await read("services/app-leader")).toHaveProperty("spec.selector", selector);
    await update(DEPLOYMENT_POD, 6);
    expect(await read("services/app-leader")).toHaveProperty("spec.selector", { "tenure/member": DEPLOYMENT_POD });
    const labels = { app: "app", "tenure/member": DEPLOYMENT_POD };
    expect(await read(`pods/${DEPLOYMENT_POD}`)).toHaveProperty("metadata.labels", labels);
    await update(DEPLOYMENT_POD, null);
    expect(await read("services/app-leader")).toHaveProperty("spec.selector", { "tenure/member": "Nobody" });
  });

  it("lets the leader mark and unmark its pod, but not another pod with the same name", async () => {
    const connected = connectToKubernetes({ timeoutMs: WAIT_TIMEOUT_MS, root: pod.path });
    const read = async (): Promise<{ readonly uid: string }> => {
      const { body } = await server.request("GET", `/api/v1/namespaces/${NAMESPACE}/pods/${DEPLOYMENT_POD}`);
      return (JSON.parse(body) as { readonly metadata: { readonly uid: string } }).metadata;
    };
    const settings = { api: () => connected, pod: DEPLOYMENT_POD, label: true, deletionCost: 1_000 };
    const update = (podUid: string, token: number | null): Promise<void> =>
      new LeaderLabel({
        ...settings,
        podUid,
        predecessor: () => "deleted",
        holder: () => null,
        token: () => token,
      }).update();
    const { uid } = await read();
    await update(uid, 5);
    const annotations = { "controller.kubernetes.io/pod-deletion-cost": "1000" };
    expect(await read()).toMatchObject({ labels: { app: "app", "tenure/leader": "true" }, annotations });
    await update(uid, null);
    await expect(update("00000000-0000-0000-0000-000000000000", 6)).rejects.toThrow(/uid/i);
    expect(await read()).not.toHaveProperty(["labels", "tenure/leader"]);
    expect(await read()).not.toHaveProperty("annotations");
  });

  it("lets the leader label its pod with permission for pods instead of pods/status", async () => {
    const name = "app-7d9c8b6f5-b7m2z";
    const spec = { serviceAccountName: NAME, containers: [{ name: "app", image: "app" }] };
    const pods = `/api/v1/namespaces/${NAMESPACE}/pods`;
    await server.request("POST", pods, { metadata: { name }, spec });
    const grant = async (resource: string): Promise<void> => {
      const rules = RULES.map((rule) => (rule === LABEL_RULE ? { ...rule, resources: [resource] } : rule));
      const role = `/apis/${RBAC}/v1/namespaces/${NAMESPACE}/roles/${NAME}`;
      expect(await server.request("PUT", role, { metadata: { name: NAME }, rules })).toMatchObject({ status: 200 });
    };
    const connected = connectToKubernetes({ timeoutMs: WAIT_TIMEOUT_MS, root: pod.path });
    const options = { api: () => connected, name: "app-leader", pod: name };
    let token = 100;
    const update = (): Promise<void> => updateLeaderService({ ...options, token: () => ++token });
    // The API server applies RBAC changes asynchronously.
    await grant("pods/log");
    await waitFor(() => expect(update()).rejects.toThrow("pods/status"));
    await grant("pods");
    await waitFor(update);
    const labeled: unknown = JSON.parse((await server.request("GET", `${pods}/${name}`)).body);
    expect(labeled).toHaveProperty("metadata.labels", { "tenure/member": name });
  });

  it("accepts at most one leader election Event in ten seconds", async () => {
    const lease = await openKubernetesGroupLease({ name: NAME, group: "app", root: pod.path });
    const record = { groupId: "0".repeat(32), tokenBase: 0, isReleased: false, durationMs: 15_000 };
    await lease.write({ ...record, leader: null, holder: null }, null);
    const connected = connectToKubernetes({ timeoutMs: WAIT_TIMEOUT_MS, root: pod.path });
    const options = { api: () => connected, lease: NAME, pod: "app-0", isVacant: () => true };
    vi.useFakeTimers({ toFake: ["Date"], now: Date.now() });
    await new ElectionEvents({ ...options, token: () => 5 }).update();
    const second = new ElectionEvents({ ...options, token: () => 6 }).update();
    await expect(second).rejects.toMatchObject({ code: "kubernetes_conflict" });
    vi.useRealTimers();
    const { body } = await server.request("GET", `/api/v1/namespaces/${NAMESPACE}/events`);
    expect(JSON.parse(body)).toMatchObject({ items: [{ reason: "LeaderElection" }] });
  });

  it("denies access to a Lease with a different name", async () => {
    const other = await openKubernetesGroupLease({ name: "other", group: "app", root: pod.path });
    await expect(other.read()).rejects.toThrow(/403, leases\.coordination\.k8s\.io "other" is forbidden/);
  });
});
