/** Tests what `tenure.addSidecar` adds to workloads of several shapes, and that it changes nothing else. */
import { globSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { at, type KubeObject, needs, podOf, podSpecOf, render, Rendering, sidecarOf } from "../support/chart/helm.ts";
import { recipe } from "../support/chart/recipes.ts";
import { wrap } from "./support/created-chart.ts";
import { account, documents, KEPT, workload, writeChart } from "./support/wrapped-chart.ts";

const EVICTABLE = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes";
const ZONES = [{ maxSkew: 1, topologyKey: "topology.kubernetes.io/zone", whenUnsatisfiable: "DoNotSchedule" }];
const NEIGHBORS = { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: "kubernetes.io/hostname" }] };

/** Has values that a careless parser or printer would change. */
const DELICATE = `apiVersion: apps/v1
kind: Deployment
metadata: { name: delicate }
spec:
  revisionHistoryLimit: 10000000
  selector:
    matchLabels: &labels { app: delicate }
  template:
    metadata:
      labels: *labels
      annotations: { quoted: "on", version: "1.10", empty: "" }
    spec:
      serviceAccountName: own
      automountServiceAccountToken: false
      imagePullSecrets: [{ name: registry }]
      nodeSelector:
      containers:
        - name: app
          args:
            - |
              ---
              echo "last line"
`;

const OTHERS = `# Only a comment.
---
apiVersion: batch/v1
kind: Job
metadata: { name: migration, annotations: { helm.sh/hook: pre-upgrade } }
spec: { template: { spec: { containers: [{ name: app }] } } }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: settings }
data:
  file: |
    text
`;

const SHAPES = documents(
  "",
  workload("plain"),
  DELICATE,
  workload("set", { kind: "StatefulSet" }),
  workload("agent", { kind: "DaemonSet" }),
  workload("setup", { pod: { initContainers: [{ name: "theme" }], volumes: [{ name: "cache", emptyDir: {} }] } }),
  workload("annotated", { podMetadata: { annotations: { [EVICTABLE]: "cache" } } }),
  workload("patient", { spec: { minReadySeconds: 0 }, pod: { terminationGracePeriodSeconds: 600 } }),
  workload("hasty", { spec: { minReadySeconds: 3 }, pod: { terminationGracePeriodSeconds: 5 } }),
  workload("zoned", { pod: { topologySpreadConstraints: ZONES } }),
  workload("together", { pod: { affinity: { podAffinity: NEIGHBORS } } }),
  workload("apart", { pod: { affinity: { podAntiAffinity: NEIGHBORS } } }),
  workload("blank", { pod: { affinity: { podAffinity: null }, initContainers: null, volumes: null } }),
  workload("large", { podMetadata: { labels: { app: "large", "tenure/max-members": "16" } } }),
  workload("external", { pod: { serviceAccountName: null, serviceAccount: "existing" } }),
  workload("borrowed", { pod: { serviceAccountName: "app-tenure" } }),
  OTHERS,
);

const PLACED = workload("placed", { pod: { initContainers: ["SIDECAR", { name: "migration" }] } }).replace(
  "- SIDECAR",
  '{{- include "tenure.sidecar" . | nindent 8 }}',
);

const namesIn = (list: unknown): readonly unknown[] => (list as readonly object[]).map((item) => at(item, "name"));
const isOwn = (item: unknown): boolean => !String(at(item, "name")).startsWith("tenure");

/** Removes from `after` whatever `before` lacks, but only where tenure may add something. */
function withoutAdditions(after: unknown, before: unknown, key = ""): unknown {
  if (key === "affinity" && before === null) return null;
  if (key === EVICTABLE) return String(after).replace(",tenure-data,tenure-run", "");
  if (key === "terminationGracePeriodSeconds") return Math.min(Number(after), Number(before));
  if (["initContainers", "volumes"].includes(key) && Array.isArray(after)) return before && after.filter(isOwn);
  if (typeof after !== "object" || after === null || Array.isArray(after)) return after;

  const added =
    /^(?:tenure\/group|annotations|initContainers|volumes|affinity)$|evict|^(?:termin|minReady|topo|podAnti)/u;
  const kept = Object.entries(after).filter(([name]) => at(before, name) !== undefined || !added.test(name));
  return Object.fromEntries(kept.map(([name, value]) => [name, withoutAdditions(value, at(before, name), name)]));
}

describe.each(["helm3", "helm"] as const)("tenure.addSidecar under %s", (tool) => {
  needs(tool);
  const directory = mkdtempSync(join(tmpdir(), "tenure-wrapped-"));
  afterAll(() => rmSync(directory, { recursive: true }));

  let rendered: Rendering | undefined;
  const shapes = (): Rendering =>
    (rendered ??= render({ tool, chart: writeChart(directory, { "web.yaml": wrap(documents(SHAPES, PLACED)) }) }));
  const named = (name: string): KubeObject => {
    const found = shapes().objects.find(({ metadata }) => metadata.name === name);
    if (found === undefined) throw new Error(`${name} is missing`);
    return found;
  };
  const fieldOf = (name: string, field: string): unknown => at(podSpecOf(named(name)), field);

  it("changes nothing but its additions, and nothing at all in other objects", () => {
    for (const before of new Rendering(SHAPES).objects) {
      const after = named(before.metadata.name);
      expect(before.apiVersion === "apps/v1" ? withoutAdditions(after, before) : after).toEqual(before);
    }
  });

  it.each(["plain", "set", "agent", "blank"])("makes a member of the workload %s", (name) => {
    expect(at(podOf(named(name)), "metadata")).toEqual({
      labels: { app: name, "tenure/group": "app-tenure" },
      annotations: { [EVICTABLE]: "tenure-data,tenure-run" },
    });
    expect(fieldOf(name, "initContainers")).toMatchObject([{ name: "tenure", restartPolicy: "Always" }]);
    expect(namesIn(fieldOf(name, "volumes"))).toEqual(["tenure-data", "tenure-token", "tenure-tls"]);
  });

  it("starts the sidecar after the init containers, unless the user has placed it", () => {
    expect(namesIn(fieldOf("setup", "initContainers"))).toEqual(["theme", "tenure"]);
    expect(namesIn(fieldOf("placed", "initContainers"))).toEqual(["tenure", "migration"]);
  });

  it("keeps a longer grace period, and any minReadySeconds", () => {
    const names = ["plain", "patient", "hasty"];
    expect(names.map((name) => fieldOf(name, "terminationGracePeriodSeconds"))).toEqual([39, 600, 39]);
    expect(names.map((name) => at(named(name), "spec", "minReadySeconds"))).toEqual([10, 0, 3]);
  });

  it("prefers another zone only for the pods that it spreads, and names the revision where that is possible", () => {
    const termOf = (name: string): unknown =>
      at(
        fieldOf(name, "affinity"),
        "podAntiAffinity",
        "preferredDuringSchedulingIgnoredDuringExecution",
        0,
        "podAffinityTerm",
      );
    const zone = { topologyKey: "topology.kubernetes.io/zone", labelSelector: { matchLabels: { app: "set" } } };
    expect(termOf("set")).toEqual(zone);
    expect(termOf("large")).toMatchObject({ topologyKey: zone.topologyKey, matchLabelKeys: ["pod-template-hash"] });
    expect(["zoned", "together", "agent"].map(termOf)).toEqual([undefined, undefined, undefined]);

    const older = render({ tool, chart: writeChart(directory, {}), kubernetes: "1.30.0" }).get("Deployment");
    expect(JSON.stringify(at(podSpecOf(older), "affinity"))).toMatch(/^(?!.*matchLabelKeys).*zone/u);
  });

  it("spreads only the pods that have no such rule", () => {
    const spreadOf = (name: string): unknown => fieldOf(name, "topologySpreadConstraints");
    expect(spreadOf("blank")).toMatchObject([{ maxSkew: 1, matchLabelKeys: ["pod-template-hash"] }]);
    expect(spreadOf("large")).toMatchObject([{ maxSkew: 5, labelSelector: { matchLabels: { app: "large" } } }]);
    expect(Object.keys(at(spreadOf("set"), 0) as object)).not.toContain("matchLabelKeys");
    expect(["zoned", "together", "apart", "agent"].map(spreadOf)).toEqual([ZONES, undefined, undefined, undefined]);
  });

  it("binds the pods' account with a RoleBinding that survives an uninstall, unless the chart binds it", () => {
    expect(named("app-tenure:plain:own")).toMatchObject({
      metadata: { annotations: KEPT },
      roleRef: { kind: "Role", name: "app-tenure" },
      subjects: [{ kind: "ServiceAccount", name: "own", namespace: "default" }],
    });
    expect(named("app-tenure:external:existing")).toMatchObject({ subjects: [{ name: "existing" }] });
    expect(shapes().text).not.toContain("app-tenure:borrowed");
  });

  it("follows the values and the cluster's version, with an alias and a key of workloads", () => {
    const labels = { app: "web", "tenure/priority": "7" };
    const text = wrap(workload("web", { podMetadata: { labels } }))
      .replace("(list . ", "(list .Subcharts.lock ")
      .replace("$account)", '$account "web")');
    const lock = {
      sidecar: { native: false },
      stopping: { applicationSeconds: 1 },
      workloads: { web: { locksOnly: true, priority: 1 } },
      witness: { enabled: true, nodeSelector: { pool: "stable" } },
    };
    const chart = writeChart(directory, { "web.yaml": text }, "lock");
    const web = render({ tool, chart, values: { lock }, kubernetes: "1.26.0" }).get("Deployment", "web");

    expect(at(podOf(web), "metadata", "labels")).toEqual({
      ...labels,
      "tenure/group": "app-lock",
      "tenure/locks-only": "true",
    });
    // The values need only 21 s, which would shorten the default of Kubernetes.
    expect(podSpecOf(web)).toMatchObject({
      containers: [{ name: "app" }, { name: "tenure" }],
      terminationGracePeriodSeconds: 30,
    });
    expect(JSON.stringify(at(podSpecOf(web), "affinity"))).toContain('"NotIn","values":["stable"]');
    expect(JSON.stringify(web)).not.toContain("matchLabelKeys");
  });

  it("accepts a file whose workload is turned off, and ignores other accounts", () => {
    const files = {
      "off.yaml": wrap("{{- if false }}\nkind: Deployment\n{{- end }}\n").replaceAll("shop.deployment", "off"),
      "rest.yaml": wrap("kind: ConfigMap\nmetadata: { name: rest }\n").replaceAll("shop.deployment", "rest"),
      "serviceaccount.yaml": documents(account(null, "other"), account(KEPT)),
    };
    const rendering = render({ tool, chart: writeChart(directory, files) });
    expect(rendering.get("ConfigMap", "rest")).toEqual({ kind: "ConfigMap", metadata: { name: "rest" } });
    expect(rendering.all("Deployment")).toHaveLength(1);
  });

  it("can be made optional as the manual shows", () => {
    const optional = recipe("optional", "docs/install/helm-dependency.md");
    const chart = writeChart(directory, { "web.yaml": wrap(workload("web")).replace(/.*\n$/u, () => optional) });
    const renderWith = (enabled: boolean): Rendering => render({ tool, chart, values: { tenure: { enabled } } });
    expect(sidecarOf(renderWith(true).get("Deployment"))).toBeDefined();
    expect(renderWith(false).objects).toEqual(new Rendering(documents(account(KEPT), workload("web"))).objects);
  });

  it("works if only the parent's files are rendered, as by helm-unittest", () => {
    const chart = writeChart(directory, {});
    const templates = join(chart, "charts", "tenure", "templates");
    for (const file of globSync("**/*.{yaml,txt}", { cwd: templates })) rmSync(join(templates, file));
    expect(namesIn(at(podSpecOf(render({ tool, chart }).get("Deployment")), "initContainers"))).toEqual(["tenure"]);
  });
});
