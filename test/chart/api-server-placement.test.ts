/**
 * Installs and upgrades each shape of workload on a real scheduler, with and without tenure. tenure must not stop a
 * rollout that ends without it, put two pods on one node, or overrule a preferred zone.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { stringify } from "yaml";
import { pathOf, toolSkipReason } from "../../scripts/tools.ts";
import { render, Rendering } from "../support/chart/helm.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { runInject } from "../support/inject.ts";
import { wrap } from "./support/created-chart.ts";
import { type CLAIMS, FIRST_ZONE, SimulatedNodes, STUCK, ZONE } from "./support/simulated-nodes.ts";
import { account, documents, KEPT, workload, writeChart } from "./support/wrapped-chart.ts";

interface Shape {
  readonly kind?: string;
  /** Null if an autoscaler sets the number. */
  readonly replicas: number | null;
  readonly volume?: keyof typeof CLAIMS | "ephemeral";
  readonly prefersZone?: boolean;
  /** Whether the strategy is Recreate. */
  readonly recreates?: boolean;
  readonly hasWitness?: boolean;
  readonly isSingleton?: boolean;
  /** Whether a second workload has the same volume and labels. */
  readonly hasTwin?: boolean;
}

const SHAPES: Readonly<Record<string, Shape>> = {
  "one pod": { replicas: 1 },
  "one pod in a preferred zone": { replicas: 1, prefersZone: true },
  "one pod with a disk": { replicas: 1, volume: "disk" },
  "one pod with a disk in a preferred zone": { replicas: 1, volume: "disk", prefersZone: true },
  "one pod with a disk, recreated": { replicas: 1, volume: "disk", recreates: true },
  "one pod with a disk and witnesses": { replicas: 1, volume: "disk", hasWitness: true },
  "two workloads with one disk": { replicas: 1, volume: "disk", hasTwin: true, recreates: true },
  "a StatefulSet of one with a disk": { kind: "StatefulSet", replicas: 1, volume: "disk" },
  "three pods": { replicas: 3 },
  "three pods in a preferred zone": { replicas: 3, prefersZone: true },
  "three pods with a share": { replicas: 3, volume: "share" },
  "three pods with a share in a preferred zone": { replicas: 3, volume: "share", prefersZone: true },
  "three pods with a share, recreated": { replicas: 3, volume: "share", recreates: true },
  "three pods with ephemeral volumes": { replicas: 3, volume: "ephemeral" },
  "a StatefulSet of three with a share": { kind: "StatefulSet", replicas: 3, volume: "share" },
  "a singleton with a share": { replicas: 3, volume: "share", isSingleton: true },
  "autoscaled pods with a share": { replicas: null, volume: "share" },
};

const EPHEMERAL = {
  volumeClaimTemplate: { spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } } },
};
const PREFERENCE = {
  weight: 100,
  preference: { matchExpressions: [{ key: ZONE, operator: "In", values: [FIRST_ZONE] }] },
};
const AUTOSCALER = stringify({
  apiVersion: "autoscaling/v2",
  kind: "HorizontalPodAutoscaler",
  metadata: { name: "web" },
  spec: { scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "web" }, minReplicas: 3, maxReplicas: 6 },
});

function podFieldsOf({ volume, prefersZone }: Shape): object {
  const source = volume === "ephemeral" ? { ephemeral: EPHEMERAL } : { persistentVolumeClaim: { claimName: volume } };
  return {
    ...(volume && { volumes: [{ name: "data", ...source }] }),
    ...(prefersZone && {
      affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [PREFERENCE] } },
    }),
  };
}

const namesOf = ({ hasTwin }: Shape): readonly string[] => (hasTwin ? ["web", "twin"] : ["web"]);

/** The workloads without tenure. */
function manifestsOf(shape: Shape): string {
  const { kind = "Deployment", replicas, recreates } = shape;
  const labels = { app: "web" };
  const strategy = recreates ? { type: "Recreate" } : undefined;
  const spec = { replicas: replicas ?? undefined, selector: { matchLabels: labels }, strategy };
  const pod = { containers: [{ name: "app", image: "app", command: ["app"] }], ...podFieldsOf(shape) };
  return documents(...namesOf(shape).map((name) => workload(name, { kind, spec, podMetadata: { labels }, pod })));
}

const valuesOf = ({ hasWitness = false }: Shape): object => ({ witness: { enabled: hasWitness } });

interface Route {
  readonly accepts: (shape: Shape) => boolean;
  readonly render: (shape: Shape, directory: string) => Rendering | Promise<Rendering>;
}

const ROUTES: Readonly<Record<string, Route>> = {
  "tenure.addSidecar": {
    accepts: ({ isSingleton }) => !isSingleton,
    render: (shape, directory) =>
      render({
        chart: writeChart(directory, { "web.yaml": wrap(manifestsOf(shape)) }),
        values: { tenure: valuesOf(shape) },
      }),
  },
  "tenure inject": {
    accepts: () => true,
    async render(shape, directory) {
      const file = join(mkdtempSync(join(directory, "values-")), "values.yaml");
      writeFileSync(file, stringify(valuesOf(shape)));
      const args = [
        "--group=lock",
        "--image=registry.test/tenure:1",
        ...namesOf(shape).map((name) => `--workload=${name}`),
        ...(shape.hasWitness ? [`--values=${file}`] : []),
        ...(shape.isSingleton ? ["--singleton", "--stop-signal=SIGTERM"] : []),
      ];

      // A singleton starts out with one replica.
      const own = manifestsOf(shape.isSingleton ? { ...shape, replicas: 1 } : shape);
      const input = documents(account(KEPT), own, shape.replicas === null ? AUTOSCALER : "");
      const { status, stdout, stderr } = await runInject(input, args, { HELM_BIN: pathOf("helm"), HOME: directory });
      if (status !== 0) throw new Error(stderr);
      return new Rendering(stdout);
    },
  },
  "the standalone chart": {
    accepts: ({ recreates, hasTwin }) => !recreates && !hasTwin,
    render(shape) {
      const { kind = "Deployment", replicas, isSingleton: singleton = false } = shape;
      const own = { kind, image: "app", command: ["app"], singleton, ...podFieldsOf(shape) };
      return render({ values: { ...valuesOf(shape), replicas, workload: own } });
    },
  },
};

/** The worst result of any rollout. */
interface Outcome {
  readonly isStuck: boolean;
  readonly mostOnOneNode: number;
  readonly outsideFirstZone: number;
}

async function installAndUpgrade(nodes: SimulatedNodes, rendering: Rendering): Promise<Outcome> {
  const namespace = await nodes.addNamespace();
  const all = rendering.objects.filter(({ kind }) => kind === "Deployment" || kind === "StatefulSet");
  // An upgrade of the application leaves the witnesses where they are.
  const own = all.filter(({ metadata }) => !metadata.name.endsWith("-witness"));
  expect(own).not.toEqual([]);

  let mostOnOneNode = 0;
  let outsideFirstZone = 0;
  for (const each of [...all, ...own]) {
    const places = await nodes.rollOut(namespace, each);
    if (places === STUCK) return { isStuck: true, mostOnOneNode, outsideFirstZone };
    if (!own.includes(each)) continue;

    const onEachNode = [...Map.groupBy(places, ({ node }) => node).values()].map(({ length }) => length);
    mostOnOneNode = Math.max(mostOnOneNode, ...onEachNode);
    outsideFirstZone = Math.max(outsideFirstZone, places.filter(({ zone }) => zone !== FIRST_ZONE).length);
  }
  return { isStuck: false, mostOnOneNode, outsideFirstZone };
}

const skipReason = toolSkipReason("helm", "etcd", "kube-apiserver", "kube-scheduler", "kube-controller-manager");

describe.skipIf(skipReason !== null)(`the scheduler${skipReason ? ` (${skipReason})` : ""}`, () => {
  const defer = cleanUpAfterAll();
  let nodes: SimulatedNodes;
  let directory: string;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "tenure-placement-"));
    defer(() => rmSync(directory, { recursive: true }));
    nodes = await SimulatedNodes.start(defer);
  });

  describe.each(Object.entries(SHAPES))("places %s", (_, shape) => {
    let plain: Outcome;

    beforeAll(async () => {
      plain = await installAndUpgrade(nodes, new Rendering(manifestsOf(shape)));
    });

    const routes = Object.entries(ROUTES).filter(([, { accepts }]) => accepts(shape));
    it.each(routes)("no worse with %s than without tenure", async (__, route) => {
      const outcome = await installAndUpgrade(nodes, await route.render(shape, directory));
      // The emptiest node stays the same, so the plain pods always reach their disk.
      expect(plain.isStuck, "a plain pod cannot attach its disk").toBe(false);
      expect(outcome.isStuck, "a pod cannot attach its disk").toBe(false);
      expect(outcome.mostOnOneNode, "the pods on one node").toBe(1);

      // Pods with a shared claim also avoid their predecessors, so they may leave a full zone for a node of their own.
      const allowed = shape.prefersZone && shape.volume !== "share" ? plain.outsideFirstZone : Infinity;
      expect(outcome.outsideFirstZone, "the pods outside the preferred zone").toBeLessThanOrEqual(allowed);
    });
  });
});
