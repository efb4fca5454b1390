/** examples/service and the output of `tenure inject` under Flux's controllers, with drift correction and pruning. */
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { stringify } from "yaml";
import { pathOf, toolSkipReason } from "../../scripts/tools.ts";
import { faultSkipReason, IMAGE, type Namespace } from "../cluster/support/kubernetes.ts";
import { recipe } from "../support/chart/recipes.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { MAIN } from "../support/sidecar.ts";
import { until } from "./support/components.ts";
import { apply, type Controller, CONTROLLERS, Flux, reconcile, SOURCE, untilReady } from "./support/flux.ts";
import { GROUP, Shop, TENURE_IMAGE } from "./support/shop.ts";

const KINDS = [
  "deployments,replicasets,cronjobs,jobs,pods,poddisruptionbudgets,services,networkpolicies",
  "configmaps,secrets,serviceaccounts,roles,rolebindings,leases",
].join(",");
/** The chart's page lists these: the Lease, the certificates, and the permissions that the last pod needs. */
const KEPT = [`lease/${GROUP}-peers`, `secret/${GROUP}-peers-tls`, `role/${GROUP}`, `rolebinding/${GROUP}`];
/** The sidecars write the pods' labels and the selector of the leader Service. Flux must leave both alone. */
const INJECTED_VALUES = {
  leader: { label: true },
  leaderService: { ports: [{ name: "http", port: 8080 }] },
  monitoring: { dashboard: { enabled: true } },
};

const reason = faultSkipReason() ?? toolSkipReason(...CONTROLLERS);

async function objectsOf(namespace: Namespace): Promise<ReadonlySet<string>> {
  const names = (await namespace.kubectl("get", KINDS, "-o=name")).trim().split("\n");
  return new Set(names.map((name) => name.replace(/\.[^/]*/u, "")));
}

/** Waits until only these objects have been added. Helm never deletes the example's own hook, so that is ignored. */
const untilLeft = (namespace: Namespace, before: ReadonlySet<string>, expected: readonly string[]): Promise<void> =>
  until(async () => {
    const added = [...(await objectsOf(namespace)).difference(before)];
    expect(new Set(added.filter((name) => !/^(?:job|pod)\/shop-migration/u.test(name)))).toEqual(new Set(expected));
  });

/** Returns the time of the controller's last writes. Events are no evidence, because frequent ones are dropped. */
async function writesOf(namespace: Namespace, controller: Controller): Promise<string> {
  const time = `{.metadata.managedFields[?(@.manager=="${controller}")].time}`;
  const format = String.raw`-o=jsonpath={range .items[*]}{.kind}/{.metadata.name} ${time}{"\n"}{end}`;
  return (await namespace.kubectl("get", KINDS, format)).replaceAll(/^\S+ \n/gmu, "");
}

async function expectNoDrift(namespace: Namespace, name: string, controller: Controller): Promise<void> {
  const writes = await writesOf(namespace, controller);
  expect(writes).toContain("Deployment/shop-worker ");
  await reconcile(namespace, name);
  expect(await writesOf(namespace, controller)).toBe(writes);
}

/** The command fails while the group has no leader. */
const untilLeader = (namespace: Namespace): Promise<string> =>
  until(() => namespace.kubectl("exec", "deployment/shop-worker", "-c=tenure", "--", "tenure", "status"));

/** Waits until the leader Service selects the pod that has the leader's label. */
const untilRouted = (namespace: Namespace): Promise<void> =>
  until(async () => {
    const selector = "-o=jsonpath={.spec.selector.tenure/member}";
    const selected = await namespace.kubectl("get", "service", `${GROUP}-leader`, selector);
    expect(await namespace.kubectl("get", "pods", "--selector=tenure/leader=true", "-o=name")).toBe(
      `pod/${selected}\n`,
    );
  });

/** The last pod can release the group only if Flux has left its permissions in place. */
const untilReleased = (namespace: Namespace): Promise<void> =>
  until(async () => {
    const released = "-o=jsonpath={.metadata.annotations.tenure/released}";
    expect(await namespace.kubectl("get", "lease", `${GROUP}-peers`, released)).toBe("true");
    expect(await namespace.kubectl("get", "pods", "--field-selector=status.phase=Running", "-o=name")).toBe("");
  });

const cleanUp = (namespace: Namespace): Promise<void> =>
  namespace.shell(recipe("clean", "charts/tenure/README.md").replace(/^group=.*/mu, `group=${GROUP}`));

function injectedWorker(directory: string, image: string): string {
  const labels = { app: "shop-worker" };
  const containers = [{ name: "worker", image, command: ["/app/worker"] }];
  const template = { metadata: { labels }, spec: { containers } };
  const spec = { replicas: 3, selector: { matchLabels: labels }, template };
  const input = stringify({ apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "shop-worker" }, spec });

  const values = join(directory, "injected-values.json");
  writeFileSync(values, JSON.stringify(INJECTED_VALUES));
  const args = [MAIN, "inject", `--group=${GROUP}`, `--image=${IMAGE}`, `--values=${values}`];
  // With only Helm on its PATH, the command cannot look the images up in a registry.
  const env = { PATH: join(pathOf("helm"), "..") };
  return execFileSync(process.execPath, args, { input, env, encoding: "utf8", stdio: "pipe" });
}

describe.skipIf(reason !== null).concurrent(`Flux${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let flux: Flux;
  let shop: Shop;

  beforeAll(async () => {
    [flux, shop] = await Promise.all([Flux.start(defer), Shop.prepare(defer)]);
  });

  it("installs, upgrades, repairs and removes examples/service as a HelmRelease", async () => {
    const name = "helmrelease/shop";
    const namespace = await shop.createNamespace("helm-release");
    const before = await objectsOf(namespace);
    await flux.publish(namespace, shop.directory, "service");

    async function deploy(image: string, version: number): Promise<void> {
      const values = { image, tenure: TENURE_IMAGE };
      const spec = { interval: "20s", chartRef: SOURCE, driftDetection: { mode: "enabled" }, values };
      const apiVersion = "helm.toolkit.fluxcd.io/v2";
      await apply(namespace, { apiVersion, kind: "HelmRelease", metadata: { name: "shop" }, spec });
      await untilReady(namespace, name, {});
      expect(await namespace.kubectl("get", name, "-o=jsonpath={.status.history[0].version}")).toBe(String(version));
      await untilLeader(namespace);
    }

    await deploy("shop:1", 1);
    await deploy("shop:2", 2);
    await expectNoDrift(namespace, name, "helm-controller");

    await namespace.kubectl("delete", "cronjob", `${GROUP}-certs`);
    await reconcile(namespace, name);
    await until(() => namespace.kubectl("get", "cronjob", `${GROUP}-certs`));

    await namespace.kubectl("delete", name);
    await untilReleased(namespace);
    const ofHook = ["serviceaccount", "role", "rolebinding"].map((kind) => `${kind}/${GROUP}-hook`);
    await untilLeft(namespace, before, [...KEPT, `serviceaccount/${GROUP}`, ...ofHook]);
    await cleanUp(namespace);
    await untilLeft(namespace, before, []);
  });

  it("applies, upgrades and prunes the output of tenure inject, with an overlay and variables", async () => {
    const name = "kustomization/shop";
    const namespace = await shop.createNamespace("kustomization");
    const before = await objectsOf(namespace);
    const folder = join(shop.directory, "repository");
    mkdirSync(folder);

    async function commit(image: string, overlay: object): Promise<void> {
      writeFileSync(join(folder, "injected.yaml"), injectedWorker(shop.directory, image));
      writeFileSync(join(folder, "kustomization.yaml"), JSON.stringify({ resources: ["injected.yaml"], ...overlay }));
      const lastAppliedRevision = await flux.publish(namespace, shop.directory, "repository");
      await untilReady(namespace, name, { lastAppliedRevision });
    }

    const postBuild = { substitute: { environment: "production" } };
    const target = { path: "repository", targetNamespace: namespace.name };
    const spec = { interval: "20s", timeout: "5m", sourceRef: SOURCE, ...target, prune: true, wait: true, postBuild };
    const apiVersion = "kustomize.toolkit.fluxcd.io/v1";
    await apply(namespace, { apiVersion, kind: "Kustomization", metadata: { name: "shop" }, spec });
    await commit("shop:1", {});
    // The label changes the template of the completed certificate Job too, which is immutable.
    await commit("shop:2", { labels: [{ pairs: { team: "shop" }, includeTemplates: true }] });

    const workers = ["deployment/shop-worker", "-o=jsonpath={.spec.template.spec.containers[0].image}"];
    expect(await namespace.kubectl("get", ...workers)).toBe("shop:2");

    await untilRouted(namespace);
    await expectNoDrift(namespace, name, "kustomize-controller");
    await untilRouted(namespace);

    await namespace.kubectl("delete", name);
    await untilReleased(namespace);
    await untilLeft(namespace, before, KEPT);
    await cleanUp(namespace);
    await untilLeft(namespace, before, []);
  });
});
