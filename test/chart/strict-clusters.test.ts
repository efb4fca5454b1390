/**
 * Checks that every pod of the chart can satisfy common cluster policies: quotas, required labels, taints, service
 * meshes and assigned user IDs.
 */
import { describe, expect, it } from "vitest";
import { parseAllDocuments } from "yaml";
import { at, type KubeObject, needs, renderError, render, type Rendering } from "../support/chart/helm.ts";

const HTTP = { name: "http", containerPort: 80 };
const setJson = (key: string, value: object): string => `--set-json=${key}=${JSON.stringify(value)}`;

interface Pod {
  readonly kind: string;
  readonly metadata: unknown;
  readonly spec: unknown;
}

function podOf(object: KubeObject): Pod | null {
  const { kind } = object;
  if (kind === "Pod") return { kind, metadata: object.metadata, spec: at(object, "spec") };
  const template =
    kind === "CronJob" ? at(object, "spec", "jobTemplate", "spec", "template") : at(object, "spec", "template");
  return template === undefined ? null : { kind, metadata: at(template, "metadata"), spec: at(template, "spec") };
}

const podsOf = (rendering: Rendering): readonly Pod[] =>
  rendering.objects.map((object) => podOf(object)).filter((pod) => pod !== null);

const containersOf = ({ spec }: Pod): readonly unknown[] =>
  [at(spec, "initContainers"), at(spec, "containers")].flat().filter((container) => container !== undefined);

describe("a namespace-wide policy", () => {
  needs("helm");

  it("that requires resource limits can be satisfied", () => {
    const resources = { limits: { cpu: "1", memory: "128Mi" } };
    const pods = podsOf(render({ values: { sidecar: { resources }, workload: { resources } } }));
    expect(pods.map(({ kind }) => kind).toSorted()).toEqual(["CronJob", "Job", "Pod", "StatefulSet"]);
    for (const pod of pods) {
      for (const container of containersOf(pod)) expect(at(container, "resources"), pod.kind).toMatchObject(resources);
    }
  });

  it("that requires a label, toleration or annotation can be satisfied", () => {
    const tolerations = [{ key: "team", operator: "Exists" }];
    const values = {
      commonLabels: { team: "shop" },
      jobs: { podAnnotations: { owner: "me" } },
      workload: { tolerations, podAnnotations: { owner: "me" } },
    };
    for (const { kind, metadata, spec } of podsOf(render({ values }))) {
      expect(metadata, kind).toMatchObject({ labels: { team: "shop" }, annotations: { owner: "me" } });
      expect(spec, kind).toMatchObject({ tolerations });
    }
  });

  it("against automatic tokens is satisfied by default", () => {
    const pods = podsOf(render({ values: { witness: { enabled: true } } }));
    expect(pods.map(({ spec }) => at(spec, "automountServiceAccountToken"))).toEqual([
      false,
      false,
      false,
      false,
      false,
    ]);
  });

  it("on placement can be satisfied with the same keys for Jobs and witnesses", () => {
    const placement = {
      tolerations: [{ key: "team" }],
      nodeSelector: { pool: "a" },
      affinity: { podAntiAffinity: { rule: 1 } },
      priorityClassName: "high",
    };
    const jobs = { ...placement, podLabels: { team: "shop" }, podAnnotations: { owner: "me" } };
    const pods = podsOf(
      render({ values: { jobs, witness: { ...jobs, enabled: true }, workload: { enabled: false } } }),
    );

    expect(pods).toHaveLength(4);
    for (const { kind, metadata, spec } of pods) {
      expect(metadata, kind).toMatchObject({ labels: jobs.podLabels, annotations: jobs.podAnnotations });
      expect(spec, kind).toMatchObject(placement);
    }
  });

  it("on placement applies the workload's nodes to the Jobs, unless they have their own", () => {
    const workload = { nodeSelector: { a: "1" }, affinity: { nodeAffinity: { rule: 1 } }, tolerations: [{ key: "a" }] };
    const specWith = (jobs: object): unknown => podOf(render({ values: { workload, jobs } }).get("Job"))?.spec;
    expect(specWith({})).toMatchObject(workload);

    const spec = specWith({ nodeSelector: { b: "2" }, tolerations: [{ key: "b" }] });
    expect(at(spec, "nodeSelector")).toEqual({ b: "2" });
    expect(at(spec, "affinity")).toBeUndefined();
    expect(at(spec, "tolerations")).toEqual([{ key: "b" }, { key: "a" }]);
  });

  it("that injects a mesh proxy is disabled for pods that must run to completion", () => {
    const jobPods = podsOf(render()).filter(({ kind }) => kind !== "StatefulSet");
    expect(jobPods).toHaveLength(3);
    for (const { kind, metadata } of jobPods) {
      expect(metadata, kind).toMatchObject({
        labels: { "sidecar.istio.io/inject": "false" },
        annotations: { "linkerd.io/inject": "disabled" },
      });
    }
  });

  it.each([
    ["its own workload", { workload: { image: "a", command: ["a"], singleton: true, relay: true, ports: [HTTP] } }],
    ["the example worker", { monitoring: { serviceMonitor: { enabled: true } }, maxMembers: 16 }],
    [
      "injection",
      {
        inject: true,
        serviceAccount: { name: "web" },
        verifyRollouts: true,
        monitoring: { podMonitor: { enabled: true } },
      },
    ],
  ])("that sets any of the chart's own labels or annotations repeats no key, with %s", (_, values) => {
    const args = ["witness", "networkPolicy.egress", "monitoring.prometheusRule", "monitoring.dashboard"].map(
      (key) => `--set=${key}.enabled=true`,
    );
    args.push("--set=networkPolicy.egress.apiServer.anywhere=true");
    const rendering = render({ values, args });
    const all = [...rendering.objects, ...podsOf(rendering)];
    const keysOf = (field: string, value: string): object =>
      Object.fromEntries(
        all.flatMap(({ metadata }) => Object.keys(at(metadata, field) ?? {}).map((key) => [key, value])),
      );
    const labels = keysOf("labels", "mine");
    // Helm would drop an object with an unknown hook.
    const annotations = keysOf("annotations", "pre-install");

    const monitors = ["podMonitor", "serviceMonitor", "prometheusRule", "dashboard"].map((key) => `monitoring.${key}`);
    const setOwn = [
      ...["commonLabels", ...monitors.map((key) => `${key}.labels`)].map((key) => setJson(key, labels)),
      ...["service", ...monitors].map((key) => setJson(`${key}.annotations`, annotations)),
      ...["jobs", "witness", "workload"].map((key) => setJson(`${key}.podAnnotations`, annotations)),
    ];
    // A rendering throws if a key is repeated.
    const overridden = render({ values, args: [...setOwn, ...args] });
    expect(overridden.objects).toHaveLength(rendering.objects.length);
    expect(overridden.get("Service", "app-peers").metadata.labels).toMatchObject({ "tenure/group": "app" });
    expect(overridden.get("Pod").metadata.annotations).toMatchObject({ "helm.sh/hook": "test" });
  });

  it("that sets a common label leaves a monitor the value that Prometheus selects", () => {
    const monitoring = { podMonitor: { enabled: true, labels: { release: "prometheus" } } };
    const rendering = render({ values: { commonLabels: { release: "shop" }, monitoring } });
    expect(rendering.get("PodMonitor").metadata.labels).toMatchObject({ release: "prometheus" });
  });

  it("that adds a label gives the immutable Job a new name", () => {
    const nameOf = (values: object): string => render({ values }).get("Job").metadata.name;
    expect(nameOf({ commonLabels: { team: "shop" } })).not.toBe(nameOf({}));
  });
});

/** Lists, as `path: value`, each string field that Kubernetes would parse as another type under YAML 1.1. */
function findNonStrings(text: string): readonly string[] {
  const stringField =
    /^(?:name|namespace|\w+Name|value|labels|annotations|matchLabels|matchNames|selector|resourceNames)$/u;
  const visit = (value: unknown, path: readonly string[], expectsString: boolean): readonly string[] => {
    if (typeof value !== "object" || value === null) {
      return expectsString && value !== null && typeof value !== "string"
        ? [`${path.join(".")}: ${JSON.stringify(value)}`]
        : [];
    }
    return Object.entries(value).flatMap(([key, inner]) =>
      visit(
        inner,
        [...path, key],
        stringField.test(key) || (expectsString && (Array.isArray(value) || stringField.test(path.at(-1) ?? ""))),
      ),
    );
  };
  return parseAllDocuments(text, { version: "1.1" }).flatMap((document) => visit(document.toJS(), [], false));
}

describe("a string value", () => {
  needs("helm");

  const EVERYTHING = {
    commonLabels: { cost: "007" },
    monitoring: { podMonitor: { enabled: true }, prometheusRule: { enabled: true } },
    networkPolicy: { enabled: true, egress: { enabled: true, apiServer: { anywhere: true } } },
    leaderService: { ports: [{ port: 80 }] },
  };

  it.each(["123456", "no", "1e3", "0x10", "2026-12-24"])("is quoted: %s", (name) => {
    const values = {
      ...EVERYTHING,
      serviceAccount: { name },
      tls: { mode: "secret", secretName: name },
      workload: { priorityClassName: name, podLabels: { a: name }, podAnnotations: { a: name } },
    };
    for (const mode of [values, { ...EVERYTHING, tls: { mode: "cert-manager", secretName: name } }, EVERYTHING]) {
      const { text } = render({ values: mode, release: name, args: ["--namespace", name] });
      expect(findNonStrings(text)).toEqual([]);
    }
  });

  it("is reported if it parses as another type", () => {
    expect(findNonStrings("metadata: { name: no, labels: { a: 1 } }")).toEqual([
      "metadata.name: false",
      "metadata.labels.a: 1",
    ]);
  });
});

describe("image.repository", () => {
  needs("helm");

  it.each(["tenure:1.2", "registry.example.org:5000/tenure:1.2", `tenure@sha256:${"0".repeat(64)}`])(
    "is rejected if it includes a tag or digest: %s",
    (repository) => {
      expect(renderError({ values: { image: { repository } } })).toContain("go into image.tag and image.digest");
    },
  );

  it("can include a registry port", () => {
    expect(render({ values: { image: { repository: "registry.example.org:5000/a/tenure" } } }).text).toContain(
      "registry.example.org:5000/a/tenure:",
    );
  });
});

describe("nodes", () => {
  needs("helm");

  it("whose taints exclude the pods are ignored by the spread constraints", () => {
    const set = podsOf(render({ preset: "ha" })).find(({ kind }) => kind === "StatefulSet");
    expect(at(set?.spec, "topologySpreadConstraints")).toMatchObject([
      { whenUnsatisfiable: "DoNotSchedule", nodeTaintsPolicy: "Honor" },
      { nodeTaintsPolicy: "Honor" },
    ]);
  });

  it("can be removed by the cluster autoscaler despite the pods' emptyDir volumes", () => {
    const VOLUMES = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes";
    const evictableVolumes = (workload: object): unknown => {
      const { metadata, spec } = podOf(render({ values: { workload } }).get("StatefulSet")) ?? {};
      const local = (at(spec, "volumes") as readonly object[]).filter((volume) => "emptyDir" in volume);
      const named = at(metadata, "annotations", VOLUMES);
      expect(String(named).split(",")).toEqual(expect.arrayContaining(local.map((volume) => at(volume, "name"))));
      return named;
    };
    evictableVolumes({});
    evictableVolumes({ singleton: true, image: "a", command: ["b"] });
    expect(evictableVolumes({ podAnnotations: { [VOLUMES]: "tenure-data,mine" } })).toBe("tenure-data,mine");
  });
});

describe("OpenShift", () => {
  needs("helm");

  const args = ["--api-versions=security.openshift.io/v1"];
  const usersIn = (text: string): readonly string[] => text.match(/(?:runAsUser|runAsGroup|fsGroup): \d+/gu) ?? [];

  it("assigns the user ID of every pod, unless the values set one", () => {
    expect(usersIn(render().text)).not.toEqual([]);
    expect(usersIn(render({ args }).text)).toEqual([]);
    const values = { sidecar: { securityContext: { runAsUser: 1234 } } };
    expect(new Set(usersIn(render({ args, values }).text))).toEqual(new Set(["runAsUser: 1234"]));
  });
});
