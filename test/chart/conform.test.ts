/** Validates every rendered object against the schema of each supported Kubernetes version. */
import { describe, expect, it } from "vitest";
import { KUBERNETES_VERSIONS, NEWEST_KUBERNETES } from "../../scripts/schemas.ts";
import { conform } from "./support/conform.ts";
import { type RenderOptions, needs, render } from "../support/chart/helm.ts";

const EVERYTHING_ON = {
  networkPolicy: { enabled: true, opsFrom: [{ podSelector: {} }], openOtherPorts: true },
  workload: {
    image: "app:1",
    command: ["a"],
    args: ["b"],
    env: [{ name: "A", value: "b" }],
    envFrom: [{ configMapRef: { name: "a" } }],
    ports: [{ containerPort: 80 }],
    lifecycle: { preStop: { exec: { command: ["a"] } } },
    startupProbe: { httpGet: { path: "/", port: 80 } },
    livenessProbe: { tcpSocket: { port: 80 } },
    readinessProbe: { exec: { command: ["a"] } },
    resources: { limits: { memory: "1Gi" } },
    volumeMounts: [{ name: "a", mountPath: "/a" }],
    volumes: [{ name: "a", emptyDir: {} }],
    podAnnotations: { a: "b" },
    podLabels: { a: "b" },
    priorityClassName: "a",
    nodeSelector: { a: "b" },
    tolerations: [{ key: "a", operator: "Exists" }],
    affinity: { nodeAffinity: {} },
    topologySpreadConstraints: [{ maxSkew: 1, topologyKey: "a", whenUnsatisfiable: "DoNotSchedule" }],
  },
  image: { pullSecrets: [{ name: "a" }] },
  service: { annotations: { a: "b" } },
  commonLabels: { a: "b" },
  serviceAccount: { name: "a" },
  monitoring: { podMonitor: { enabled: true }, prometheusRule: { enabled: true }, dashboard: { enabled: true } },
};

const CASES: Readonly<Record<string, RenderOptions>> = {
  default: {},
  ha: { preset: "ha" },
  plain: { values: { sidecar: { native: false } } },
  "cert-manager": { values: { tls: { mode: "cert-manager" } } },
  "all features enabled": { values: EVERYTHING_ON },
  "a ServiceMonitor": { values: { monitoring: { serviceMonitor: { enabled: true } } } },
};

describe.each(KUBERNETES_VERSIONS)("Kubernetes %s", (version) => {
  needs("helm", "kubeconform", "schemas");

  it.each(Object.entries(CASES).map(([name, input]) => ({ name, input })))(
    "accepts every field: $name",
    ({ input }) => {
      const rendering = render({ ...input, kubernetes: version });
      const { status, stdout } = conform(version, rendering.text);
      expect(stdout).toContain(`${rendering.objects.length} resources found`);
      expect(stdout).toContain("Invalid: 0, Errors: 0, Skipped: 0");
      expect(status).toBe(0);
    },
  );
});

describe("the schemas", () => {
  needs("helm", "kubeconform", "schemas");

  it.each([
    ["a misspelled field", "publishNotReadyAddresses:", "publishNotReadyAddress:"],
    ["a misplaced field", "restartPolicy: Always", "serviceName: Always"],
    ["a string instead of a number", "replicas: 3", "replicas: three"],
    ["a missing field", "containerPort: 7400", "hostPort: 7400"],
    ["an unknown kind", "kind: StatefulSet", "kind: StatefulSets"],
  ])("reject %s", (_, right, wrong) => {
    const { text } = render();
    expect(text).toContain(right);
    expect(conform(NEWEST_KUBERNETES, text.replace(right, wrong)).status).not.toBe(0);
  });
});
