/**
 * Checks that a real API server admits every object of the chart and the manifests under the restricted Pod Security
 * Standard, and that the certificate Job has exactly the permissions that it needs.
 *
 * `npm run test:apiserver` installs the API server and runs these tests. CI always runs them.
 */
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { parseAllDocuments } from "yaml";
import { CRD_MODULES, folderOf } from "../../scripts/schemas.ts";
import { toolSkipReason, pathOf, TOOLS, versionOf } from "../../scripts/tools.ts";
import { connectToKubernetes } from "../../src/adapters/kubernetes/api.ts";
import {
  ensurePeerSecret,
  type PeerSecretOptions,
  rotatePeerSecret,
} from "../../src/adapters/kubernetes/peer-secret.ts";
import { WAIT_TIMEOUT_MS, waitFor } from "../support/timeout.ts";
import { ApiServer } from "./support/api-server.ts";
import {
  type RenderOptions,
  at,
  CHART,
  type KubeObject,
  needs,
  render,
  Rendering,
  ROOT,
} from "../support/chart/helm.ts";

const API_SERVER_VERSION = versionOf("kube-apiserver").slice(1);
const TOOLS_NEEDED = ["helm", "kustomize", "schemas", "etcd", "kube-apiserver"] as const;
const NAMESPACE = "restricted";
const LEVELS = {
  "pod-security.kubernetes.io/enforce": "restricted",
  "pod-security.kubernetes.io/warn": "restricted",
};

const CASES: Readonly<Record<string, RenderOptions>> = {
  default: {},
  ha: { preset: "ha" },
  deployment: { values: { workload: { kind: "Deployment", ports: [{ containerPort: 8080 }] } } },
  plain: { values: { sidecar: { native: false } } },
  "cert-manager": { values: { tls: { mode: "cert-manager" } } },
  "a percentage in the PodDisruptionBudget": { values: { podDisruptionBudget: { maxUnavailable: "20%" } } },
  "a NetworkPolicy": {
    values: { networkPolicy: { enabled: true, opsFrom: [{ podSelector: {} }], openOtherPorts: true } },
  },
  monitoring: {
    values: {
      monitoring: { podMonitor: { enabled: true }, prometheusRule: { enabled: true }, dashboard: { enabled: true } },
    },
  },
  "a ServiceMonitor": { values: { monitoring: { serviceMonitor: { enabled: true } } } },
};

/** The pod that the StatefulSet would create. Pod Security rejects pods, but only warns about workloads. */
function podOf(set: KubeObject): KubeObject {
  const template = at(set, "spec", "template") as Pick<KubeObject, "metadata"> & { readonly spec: object };
  const claims = (at(set, "spec", "volumeClaimTemplates") ?? []) as readonly KubeObject[];
  const volumes = claims.map(({ metadata }) => ({
    name: metadata.name,
    persistentVolumeClaim: { claimName: metadata.name },
  }));
  const spec = {
    ...template.spec,
    // The chart's service account does not exist, because these tests use dry runs.
    serviceAccountName: "default",
    volumes: [...((at(template.spec, "volumes") ?? []) as object[]), ...volumes],
  };
  const pod = { apiVersion: "v1", kind: "Pod", metadata: { ...template.metadata, name: "a-pod" }, spec };
  return pod;
}

describe("an API server", () => {
  needs(...TOOLS_NEEDED);
  let started: ApiServer | null = null;
  const api = (): ApiServer => {
    if (started === null) throw new Error("the API server has not started");
    return started;
  };

  beforeAll(async () => {
    if (toolSkipReason(...TOOLS_NEEDED) !== null) return;
    started = await ApiServer.start();
    for (const object of [
      { apiVersion: "v1", kind: "Namespace", metadata: { name: NAMESPACE, labels: LEVELS } },
      // In a real cluster, a controller creates this account.
      { apiVersion: "v1", kind: "ServiceAccount", metadata: { name: "default" } },
    ]) {
      expect(await api().create(object, NAMESPACE, { dryRun: false })).toMatchObject({ status: 201 });
    }
  });

  afterAll(async () => {
    vi.unstubAllEnvs();
    await started?.stop();
  });

  /** Expects every object, and the pod of each StatefulSet, to be admitted without a warning. */
  async function expectAdmitted(objects: readonly KubeObject[]): Promise<void> {
    for (const object of objects) {
      const candidates = [object, ...(object.kind === "StatefulSet" ? [podOf(object)] : [])];
      for (const candidate of candidates) {
        const response = await api().create(candidate, NAMESPACE, { dryRun: true });
        expect(response, `${candidate.kind} ${candidate.metadata.name}: ${response.body}`).toMatchObject({
          status: 201,
          warnings: [],
        });
      }
    }
  }

  const helm = (...args: readonly string[]): string => api().helm(NAMESPACE, ...args);
  const secretOf = async (name: string): Promise<KubeObject> => {
    const { body } = await api().request("GET", `/api/v1/namespaces/${NAMESPACE}/secrets/${name}`);
    return JSON.parse(body) as KubeObject;
  };

  describe("the certificate Job's permissions", () => {
    const tls = "app-peers-tls";
    const secrets = `/api/v1/namespaces/${NAMESPACE}/secrets`;
    let options: PeerSecretOptions;

    beforeAll(async () => {
      if (toolSkipReason(...TOOLS_NEEDED) !== null) return;
      helm("install", "app", CHART);
      const account = `/api/v1/namespaces/${NAMESPACE}/serviceaccounts/app-certs`;
      const { body } = await api().request("POST", `${account}/token`, {});
      const directory = join(api().directory, "var/run/secrets/kubernetes.io/serviceaccount");
      mkdirSync(directory, { recursive: true });
      writeFileSync(join(directory, "token"), String(at(JSON.parse(body), "status", "token")));
      writeFileSync(join(directory, "namespace"), NAMESPACE);
      cpSync(join(api().directory, "certificates", "apiserver.crt"), join(directory, "ca.crt"));
      vi.stubEnv("KUBERNETES_SERVICE_HOST", "127.0.0.1");
      vi.stubEnv("KUBERNETES_SERVICE_PORT", String(api().port));
      const kubernetes = await connectToKubernetes({ timeoutMs: WAIT_TIMEOUT_MS, root: api().directory });
      const service = `app-peers.${NAMESPACE}.svc.cluster.local`;
      options = { api: kubernetes, name: tls, service, log: () => undefined };
    });

    it("allow it to create and rotate the Secret, which upgrades and rollbacks leave unchanged", async () => {
      await ensurePeerSecret(options, () => Promise.resolve());
      const created = await secretOf(tls);
      helm("upgrade", "app", CHART, "--set", "lease.duration=3s");
      expect(await secretOf(tls)).toEqual(created);
      await rotatePeerSecret(options, () => Promise.resolve());
      const rotated = await secretOf(tls);
      expect(rotated.data).not.toEqual(created.data);
      helm("rollback", "app", "1");
      expect(await secretOf(tls)).toEqual(rotated);
    });

    it("allow nothing else", async () => {
      const other = { apiVersion: "v1", kind: "Secret", metadata: { name: "other" } };
      expect(await api().create(other, NAMESPACE, { dryRun: false })).toMatchObject({ status: 201 });
      const { api: kubernetes } = options;
      for (const forbidden of [
        () => kubernetes.get(secrets),
        () => kubernetes.get(`${secrets}/other`),
        () => kubernetes.patch(`${secrets}/other`, {}),
        () => kubernetes.get(`/api/v1/namespaces/${NAMESPACE}/pods`),
        () => kubernetes.create("/api/v1/namespaces/default/secrets", other),
      ]) {
        await expect(forbidden()).rejects.toMatchObject({ code: "kubernetes_forbidden" });
      }
    });
  });

  describe("with third-party CRDs", () => {
    beforeAll(async () => {
      if (toolSkipReason(...TOOLS_NEEDED) !== null) return;
      for (const { module, folder } of CRD_MODULES) {
        const directory = join(folderOf(module, TOOLS), folder);
        for (const file of readdirSync(directory).filter((name) =>
          /_(?:issuers|certificates|.*monitors|prometheusrules)\.yaml$/u.test(name),
        )) {
          for (const document of parseAllDocuments(readFileSync(join(directory, file), "utf8"))) {
            const crd = document.toJSON() as KubeObject;
            expect(await api().create(crd, NAMESPACE, { dryRun: false })).toMatchObject({ status: 201 });
          }
        }
      }
      // New CRDs are served after a short delay.
      for (const path of ["cert-manager.io/v1", "monitoring.coreos.com/v1"]) {
        await waitFor(async () => {
          const { body } = await api().request("GET", `/apis/${path}`);
          expect(body).toMatch(/"kind":"(?:Certificate|PrometheusRule)"/u);
        });
      }
    });

    it.each(Object.entries(CASES).map(([name, input]) => ({ name, input })))(
      "admits the chart: $name",
      async ({ input }) => {
        const { objects } = render({
          release: "other",
          ...input,
          kubernetes: API_SERVER_VERSION,
          args: ["--namespace", NAMESPACE],
        });
        await expectAdmitted(objects);
      },
    );

    it("admits the manifests", async () => {
      const args = ["build", join(ROOT, "manifests", "example")];
      const { stdout } = spawnSync(pathOf("kustomize"), args, { encoding: "utf8" });
      const objects = new Rendering(stdout).objects.map((object) => ({
        ...object,
        metadata: { ...object.metadata, ...(object.kind === "Namespace" ? {} : { namespace: NAMESPACE }) },
      }));
      await expectAdmitted(objects);
    });

    it.each<readonly [string, RenderOptions, string]>([
      ["a container that runs as root", { values: { sidecar: { securityContext: { runAsUser: 0 } } } }, "runAsUser=0"],
      [
        "privilege escalation",
        { values: { workload: { securityContext: { allowPrivilegeEscalation: true } } } },
        "allowPrivilegeEscalation",
      ],
      [
        "a hostPath volume",
        { values: { workload: { volumes: [{ name: "a", hostPath: { path: "/" } }] } } },
        "hostPath",
      ],
    ])("rejects a pod with %s", async (_, input, message) => {
      const set = render({
        release: "wrong",
        ...input,
        kubernetes: API_SERVER_VERSION,
        args: ["--namespace", NAMESPACE],
      }).get("StatefulSet");
      const response = await api().create(podOf(set), NAMESPACE, { dryRun: true });
      expect(response.body).toContain(message);
      expect(response.status).toBe(403);
      expect(await api().create(set, NAMESPACE, { dryRun: true })).toMatchObject({
        status: 201,
        warnings: [expect.stringContaining("restricted")],
      });
    });
  });
});
