/** Tests the chart's defaults, and the fields that it derives from the user's values. */
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { at, environmentOf, type KubeObject, needs, podSpecOf, render, sidecarOf } from "../support/chart/helm.ts";
import { KEPT } from "../support/chart/kept.ts";

const GROUP = { "tenure/group": "app" };

function containersOf(object: KubeObject): readonly unknown[] {
  const spec = podSpecOf(object);
  return [at(spec, "initContainers"), at(spec, "containers")].flat().filter((container) => container !== undefined);
}

describe("the peer Service", () => {
  needs("helm");

  it("is headless, has a port named peer, and publishes pods that are not ready", () => {
    const service = render().get("Service");
    expect(at(service, "spec")).toMatchObject({
      clusterIP: "None",
      publishNotReadyAddresses: true,
      selector: GROUP,
      ports: [{ name: "peer", port: 7400, targetPort: 7400, protocol: "TCP" }, { name: "ops" }],
    });
    expect(at(service, "metadata", "name")).toBe("app-peers");
  });

  it("can be an existing Service in a custom cluster domain", () => {
    const values = { service: { create: false, name: "mine", clusterDomain: "example.org" } };
    const rendering = render({ values });
    expect(rendering.all("Service")).toEqual([]);
    expect(at(rendering.get("StatefulSet"), "spec", "serviceName")).toBe("mine");
    const { TENURE_SERVICE } = environmentOf(rendering.get("StatefulSet"), "app-0");
    expect(TENURE_SERVICE).toBe("mine.default.svc.example.org");
  });
});

describe("the pods", () => {
  needs("helm");

  it("request the only token lifetime that the API server extends, however they are installed", () => {
    const copies = ["manifests/group/patch.yaml", "src/cli/inject/default-group.json"].map((path) =>
      readFileSync(new URL(`../../${path}`, import.meta.url), "utf8"),
    );
    const rendered = [
      render().get("StatefulSet"),
      render({ values: { inject: true, serviceAccount: { name: "web" } } }).get("PodTemplate"),
    ];
    for (const text of [...rendered.map((object) => JSON.stringify(object)), ...copies]) {
      expect(new Set(text.match(/(?<=expirationSeconds"?: ?)\d+/gu))).toEqual(new Set(["3607"]));
    }
  });

  it("start in parallel, roll out with a delay, and are spread across nodes and zones", () => {
    const set = render().get("StatefulSet");
    expect(at(set, "spec")).toMatchObject({
      replicas: 3,
      serviceName: "app-peers",
      podManagementPolicy: "Parallel",
      minReadySeconds: 10,
      selector: { matchLabels: GROUP },
    });
    expect(podSpecOf(set)).toMatchObject({
      topologySpreadConstraints: ["kubernetes.io/hostname", "topology.kubernetes.io/zone"].map((topologyKey) => ({
        maxSkew: 1,
        topologyKey,
        whenUnsatisfiable: "ScheduleAnyway",
        labelSelector: { matchLabels: GROUP },
      })),
    });
    // The scheduler ignores those constraints on nodes without a zone.
    const term = { topologyKey: "kubernetes.io/hostname", labelSelector: { matchLabels: GROUP } };
    expect(at(podSpecOf(set), "affinity", "podAntiAffinity")).toEqual({
      preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: term }],
    });
    const spread = at(podSpecOf(render({ preset: "ha" }).get("StatefulSet")), "topologySpreadConstraints");
    expect([at(spread, 0, "whenUnsatisfiable"), at(spread, 1, "whenUnsatisfiable")]).toEqual([
      "DoNotSchedule",
      "ScheduleAnyway",
    ]);
  });

  it.each([
    ["Deployment", "1.26.0", { constraints: 0, terms: 0 }],
    ["Deployment", "1.27.0-eks-1", { constraints: 2, terms: 0 }],
    ["Deployment", "1.30.0", { constraints: 2, terms: 0 }],
    ["Deployment", "1.31.0", { constraints: 2, terms: 1 }],
    ["StatefulSet", "1.37.0", { constraints: 0, terms: 0 }],
  ])("of a %s on %s are spread by revision in %j", (kind, kubernetes, expected) => {
    const sidecar = { native: kubernetes >= "1.29" };
    const spec = podSpecOf(render({ kubernetes, values: { workload: { kind }, sidecar } }).get(kind));
    const count = (key: string): number =>
      JSON.stringify(at(spec, key)).split('"matchLabelKeys":["pod-template-hash"]').length - 1;
    expect({ constraints: count("topologySpreadConstraints"), terms: count("affinity") }).toEqual(expected);
  });

  it("have no affinity term that a cluster before 1.29 rejects, if the sidecar is a plain container", () => {
    const values = { workload: { kind: "Deployment" }, sidecar: { native: false } };
    const affinity = at(podSpecOf(render({ kubernetes: "1.37.0", values }).get("Deployment")), "affinity");
    expect(affinity).toHaveProperty("podAntiAffinity");
    expect(JSON.stringify(affinity)).not.toContain("matchLabelKeys");
  });

  it("mount a service account token only in the sidecar, and disable service links", () => {
    const rendering = render();
    for (const object of [...rendering.all("StatefulSet"), ...rendering.all("Pod")]) {
      expect(podSpecOf(object)).toMatchObject({ automountServiceAccountToken: false, enableServiceLinks: false });
    }
    const spec = podSpecOf(rendering.get("StatefulSet"));
    expect(JSON.stringify(at(spec, "initContainers"))).toContain("/var/run/secrets/kubernetes.io/serviceaccount");
    expect(JSON.stringify(at(spec, "containers"))).not.toContain("serviceaccount");
  });

  it("meet the restricted Pod Security Standard in every container", () => {
    const rendering = render();
    const pods = ["StatefulSet", "Pod", "Job"].flatMap((kind) => rendering.all(kind));
    const containers = pods.flatMap((object) =>
      containersOf(object).map((container) => ({
        ...(at(podSpecOf(object), "securityContext") as object),
        ...(at(container, "securityContext") as object),
      })),
    );
    expect(containers).toHaveLength(4);
    for (const context of containers) {
      expect(context).toMatchObject({
        runAsNonRoot: true,
        allowPrivilegeEscalation: false,
        readOnlyRootFilesystem: true,
        capabilities: { drop: ["ALL"] },
        seccompProfile: { type: "RuntimeDefault" },
      });
    }
  });

  it("request CPU and memory, and have no CPU limit", () => {
    expect(at(sidecarOf(render().get("StatefulSet")), "resources")).toEqual({
      requests: { cpu: "50m", memory: "96Mi" },
      limits: { memory: "256Mi" },
    });
  });

  it("are evicted one at a time", () => {
    expect(at(render().get("PodDisruptionBudget"), "spec")).toEqual({
      maxUnavailable: 1,
      selector: {
        matchLabels: GROUP,
        matchExpressions: [
          { key: "batch.kubernetes.io/job-name", operator: "DoesNotExist" },
          { key: "pod-template-generation", operator: "DoesNotExist" },
        ],
      },
    });
  });

  it("can belong to a Deployment without a replica count", () => {
    const deployment = render({ values: { replicas: null, workload: { kind: "Deployment" } } }).get("Deployment");
    expect(at(deployment, "spec")).toMatchObject({ selector: { matchLabels: GROUP } });
    for (const key of ["replicas", "serviceName", "podManagementPolicy"]) {
      expect(at(deployment, "spec")).not.toHaveProperty(key);
    }
  });

  it("have no persistent volumes", () => {
    const set = render().get("StatefulSet");
    expect(at(podSpecOf(set), "volumes", 0)).toEqual({ name: "tenure-data", emptyDir: { sizeLimit: "64Mi" } });
    expect(at(set, "spec")).not.toHaveProperty("volumeClaimTemplates");
  });
});

describe("the sidecar", () => {
  needs("helm");

  it("is a native sidecar that delays the application's start and hands over on SIGTERM", () => {
    const spec = podSpecOf(render().get("StatefulSet"));
    expect(at(spec, "initContainers")).toHaveLength(1);
    expect(at(spec, "initContainers", 0)).toMatchObject({
      name: "tenure",
      image: "tenure:0.21.0",
      restartPolicy: "Always",
      startupProbe: {
        httpGet: { path: "/readyz?wait&recovering", port: "ops" },
        timeoutSeconds: 10,
        failureThreshold: 600,
      },
      livenessProbe: { httpGet: { path: "/healthz", port: "ops" } },
      readinessProbe: { httpGet: { path: "/readyz?recovering", port: "ops" } },
    });
    expect(at(spec, "containers")).toHaveLength(1);
    const environment = environmentOf(render().get("StatefulSet"), "app-2");
    expect(environment).toMatchObject({ TENURE_NAME: "app-2", TENURE_SIGTERM: "handover" });
    expect(environment).not.toHaveProperty("TENURE_DRAIN_TIMEOUT");
  });

  it("is a plain container on older clusters, and drains", () => {
    const values = { sidecar: { native: false }, stopping: { drainTimeout: "20s" } };
    const set = render({ kubernetes: "1.28.0", values }).get("StatefulSet");
    expect(at(podSpecOf(set), "initContainers")).toBeUndefined();
    expect(at(podSpecOf(set), "containers")).toHaveLength(2);
    expect(sidecarOf(set)).not.toHaveProperty("restartPolicy");
    expect(environmentOf(set, "a-0")).toMatchObject({ TENURE_SIGTERM: "drain", TENURE_DRAIN_TIMEOUT: "20s" });
  });

  it("is killed soon after a failed probe, whatever the pod's grace period", () => {
    const set = render({ values: { stopping: { applicationSeconds: 1_800 } } }).get("StatefulSet");
    expect(at(podSpecOf(set), "terminationGracePeriodSeconds")).toBeGreaterThan(1_800);
    const shortGrace = { terminationGracePeriodSeconds: 10 };
    expect(sidecarOf(set)).toMatchObject({ startupProbe: shortGrace, livenessProbe: shortGrace });
  });

  it("is killed only after it has hung for longer than the lease duration", () => {
    for (const [duration, seconds] of [
      ["2s", 30],
      ["30s", 40],
      ["1m", 70],
    ] as const) {
      const probe = at(sidecarOf(render({ values: { lease: { duration } } }).get("StatefulSet")), "livenessProbe");
      expect(Number(at(probe, "periodSeconds")) * Number(at(probe, "failureThreshold")), duration).toBe(seconds);
    }
  });

  it.each([
    // Application shutdown + two lease durations + 5 s.
    ["native", { native: true }, { applicationSeconds: 30 }, "2s", 39],
    ["native, long lease", { native: true }, { applicationSeconds: 0 }, "1.5s", 8],
    // A plain sidecar first waits for the longer of application shutdown and drain timeout + one lease duration.
    ["plain", { native: false }, { applicationSeconds: 3, drainTimeout: "10s" }, "2s", 21],
    ["plain, slow application", { native: false }, { applicationSeconds: 60, drainTimeout: "10s" }, "2s", 69],
  ])("has a grace period that covers the handover: %s", (_, sidecar, stopping, duration, seconds) => {
    const set = render({ values: { sidecar, stopping, lease: { duration } } }).get("StatefulSet");
    expect(at(podSpecOf(set), "terminationGracePeriodSeconds")).toBe(seconds);
  });

  it("uses the image tag, or the digest if one is set", () => {
    const imageOf = (image: object): unknown =>
      at(sidecarOf(render({ values: { image } }).get("StatefulSet")), "image");
    expect(imageOf({ repository: "r", tag: "1" })).toBe("r:1");
    expect(imageOf({ repository: "r", tag: "1", digest: `sha256:${"a".repeat(64)}` })).toBe(
      `r@sha256:${"a".repeat(64)}`,
    );
  });
});

describe("the other containers of a pod", () => {
  needs("helm");

  it("share neither volumes nor a process namespace with the sidecar", () => {
    const set = render({ values: { workload: { image: "shop:1" } } }).get("StatefulSet");
    expect(podSpecOf(set)).not.toHaveProperty("shareProcessNamespace");
    expect(podSpecOf(set)).not.toHaveProperty("hostPID");
    const others = containersOf(set).filter((container) => at(container, "name") !== "tenure");
    expect(others).toHaveLength(1);
    expect(others.map((container) => at(container, "volumeMounts"))).toEqual([undefined]);
  });
});

describe("the NetworkPolicy", () => {
  needs("helm");

  const PEERS = { from: [{ podSelector: { matchLabels: GROUP } }], ports: [{ protocol: "TCP", port: 7400 }] };
  const TEST = { podSelector: { matchLabels: { "tenure/test": "app" } } };
  const OTHERS = [{ protocol: "UDP" }, { protocol: "SCTP" }];
  const policyOf = (networkPolicy: object, ports: object = {}): KubeObject =>
    render({ values: { networkPolicy: { enabled: true, ...networkPolicy }, sidecar: { ports } } }).get("NetworkPolicy");
  const openPorts = (ports: object, networkPolicy: object = {}): unknown =>
    at(policyOf({ openOtherPorts: true, ...networkPolicy }, ports), "spec", "ingress", 2);

  it("is disabled by default, because it would block the application's ports", () => {
    expect(render().all("NetworkPolicy")).toEqual([]);
  });

  it("opens only the peer port to the group and the operations port to opsFrom", () => {
    expect(at(policyOf({}), "spec")).toEqual({
      podSelector: { matchLabels: GROUP },
      policyTypes: ["Ingress"],
      ingress: [PEERS, { from: [TEST], ports: [{ protocol: "TCP", port: 9464 }] }],
    });
    const opsFrom = [{ namespaceSelector: { matchLabels: { team: "watch" } } }];
    expect(at(policyOf({ opsFrom }), "spec", "ingress")).toEqual([
      PEERS,
      { from: [...opsFrom, TEST], ports: [{ protocol: "TCP", port: 9464 }] },
    ]);
    expect(render().get("Pod").metadata.labels).toMatchObject({ "tenure/test": "app" });
  });

  it("opens every other port if openOtherPorts is set", () => {
    expect(openPorts({})).toEqual({
      ports: [{ protocol: "TCP", port: 1, endPort: 7399 }, { protocol: "TCP", port: 7401, endPort: 65_535 }, ...OTHERS],
    });
    expect(openPorts({ peer: 1 })).toEqual({ ports: [{ protocol: "TCP", port: 2, endPort: 65_535 }, ...OTHERS] });
    expect(openPorts({ peer: 65_535 })).toEqual({ ports: [{ protocol: "TCP", port: 1, endPort: 65_534 }, ...OTHERS] });
    expect(openPorts({ peer: 7400, ops: 7401 }, { opsFrom: [{ podSelector: {} }] })).toEqual({
      ports: [{ protocol: "TCP", port: 1, endPort: 7399 }, { protocol: "TCP", port: 7402, endPort: 65_535 }, ...OTHERS],
    });
  });
});

describe("the sidecar's RBAC permissions", () => {
  needs("helm");

  const LEASE_NAME = "app-peers";

  type Rule = Readonly<Record<"resources" | "verbs" | "resourceNames", readonly string[] | undefined>>;

  function rulesOf(values: object): readonly string[] {
    const rules = at(render({ values }).get("Role", "app"), "rules") as readonly Rule[];
    return rules.map(({ resources, resourceNames, verbs }) => JSON.stringify([verbs, resources, resourceNames]));
  }

  it("are minimal", () => {
    expect(rulesOf({})).toEqual([
      `[["get","patch"],["leases"],["${LEASE_NAME}"]]`,
      '[["create"],["leases"],null]',
      '[["create"],["events"],null]',
    ]);
    expect(rulesOf({ leaderService: { ports: [{ port: 80 }] } }).slice(3)).toEqual([
      '[["get","patch"],["services"],["app-leader"]]',
    ]);
  });

  it.each([
    ["a Deployment", { workload: { kind: "Deployment" } }, "auto", "pods/status"],
    ["an unknown workload", { workload: { enabled: false } }, "auto", "pods/status"],
    ["injected pods", { inject: true, serviceAccount: { name: "web" } }, "auto", "pods/status"],
    ["a Deployment", { workload: { kind: "Deployment" } }, "pods", "pods"],
    ["injected pods", { inject: true, serviceAccount: { name: "web" } }, "none", null],
  ])("for labeling pods follow labelPermission: %s, %j, %s", (_, values, labelPermission, resource) => {
    const rules = rulesOf({ ...values, leaderService: { ports: [{ port: 80 }], labelPermission } });
    const expected = resource === null ? [] : [`[["patch"],["${resource}"],null]`];
    expect(rules.filter((rule) => rule.startsWith('[["patch"]'))).toEqual(expected);
  });

  it("survive an uninstall and pruning, because pods need them to shut down gracefully", () => {
    const rendering = render();
    for (const kind of ["Role", "RoleBinding", "ServiceAccount"]) {
      expect(rendering.get(kind, "app").metadata.annotations, kind).toEqual(KEPT);
    }
    expect(KEPT).toEqual({
      "helm.sh/resource-policy": "keep",
      "argocd.argoproj.io/sync-options": "Prune=false",
      "argocd.argoproj.io/compare-options": "IgnoreExtraneous",
      "kustomize.toolkit.fluxcd.io/prune": "disabled",
    });
  });

  it("are granted to an existing service account if one is named", () => {
    const rendering = render({ values: { serviceAccount: { name: "mine" } } });
    expect(rendering.all("ServiceAccount").map(({ metadata }) => metadata.name)).toEqual(["app-certs"]);
    expect(at(rendering.get("RoleBinding", "app"), "subjects", 0, "name")).toBe("mine");
    expect(at(podSpecOf(rendering.get("StatefulSet")), "serviceAccountName")).toBe("mine");
  });
});

describe("the leader Service", () => {
  needs("helm");

  it("has the application's ports and no selector, which the leader writes", () => {
    const values = { workload: { image: "shop:1", ports: [{ name: "http", containerPort: 8080 }] } };
    const rendering = render({ values });
    expect(at(rendering.get("Service", "app-leader"), "spec")).toEqual({
      type: "ClusterIP",
      ports: [{ name: "http", port: 8080, protocol: "TCP" }],
    });
    const environment = environmentOf(rendering.get("StatefulSet"), "a-0");
    expect(environment).toMatchObject({ TENURE_LEADER_SERVICE: "app-leader" });
  });

  it("is not created without ports", () => {
    const rendering = render();
    expect(rendering.all("Service")).toHaveLength(1);
    expect(environmentOf(rendering.get("StatefulSet"), "a-0")).not.toHaveProperty("TENURE_LEADER_SERVICE");
  });
});
