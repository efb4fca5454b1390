/** Compares the tables of permissions in SECURITY.md with what a real API server grants for each route. */
import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { pathOf, toolSkipReason } from "../../scripts/tools.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { WAIT_TIMEOUT_MS, waitFor } from "../support/timeout.ts";
import { GROUP, injected, workload } from "../support/chart/inject-manifests.ts";
import { ApiServer } from "./support/api-server.ts";
import { createChart, createSeparateChart, useLastRelease } from "./support/created-chart.ts";
import { at, CHART, type KubeObject, podOf, render, Rendering, ROOT } from "../support/chart/helm.ts";
import { parentChart } from "./support/parent-chart.ts";

const TOKEN_PATH = "/var/run/secrets/kubernetes.io/serviceaccount";
const FLAGS = [
  "--feature-gates=MutatingAdmissionPolicy=true",
  "--runtime-config=admissionregistration.k8s.io/v1beta1=true",
];

/** The rows of the table that begins with this heading, by their first cell. */
function tableOf(heading: string): ReadonlyMap<string, readonly string[]> {
  const paragraphs = readFileSync(join(ROOT, "SECURITY.md"), "utf8").replaceAll("`", "").split("\n\n");
  const lines = paragraphs.find((text) => text.startsWith(`| ${heading} |`))?.split("\n") ?? [];
  const rows = lines.slice(2).map((line) => line.slice(2, -2).split(" | "));
  return new Map(rows.map(([name = "", ...cells]) => [name, cells]));
}

const SETS = tableOf("Set");
const DOCUMENTED = tableOf("Route");

function permissionsIn(cell: string, group: string): ReadonlySet<string> {
  const sets = cell === "None" ? [] : cell.split(", ");
  return new Set(sets.flatMap((set) => SETS.get(set)?.[0]?.replaceAll("NAME", group).split(", ") ?? set));
}

const ELECTION = permissionsIn("Election", "app-shop-tenure");

let server: ApiServer;
let directory = "";
let created = "";
let separate = "";

async function post(path: string, body: unknown, token?: string): Promise<unknown> {
  const response = await server.request("POST", path, body, token);
  if (response.status !== 201) throw new Error(response.body);
  return JSON.parse(response.body);
}

async function createNamespace(): Promise<string> {
  const name = String(
    at(await post("/api/v1/namespaces", { metadata: { generateName: "route-" } }), "metadata", "name"),
  );
  await post(`/api/v1/namespaces/${name}/serviceaccounts`, { metadata: { name: "default" } });
  return name;
}

interface Rule {
  readonly verbs: readonly string[];
  readonly resources: readonly string[];
  readonly resourceNames?: readonly string[];
}

/**
 * What an account may do in a namespace, apart from what Kubernetes allows every account: to review itself and, in
 * recent versions, to read the cluster's trust bundles.
 */
async function permissionsOf(account: string, home: string, namespace = home): Promise<ReadonlySet<string>> {
  const issued = await post(`/api/v1/namespaces/${home}/serviceaccounts/${account}/token`, {});
  const token = String(at(issued, "status", "token"));
  const review = await post("/apis/authorization.k8s.io/v1/selfsubjectrulesreviews", { spec: { namespace } }, token);

  const permissions = (at(review, "status", "resourceRules") as readonly Rule[]).flatMap((rule) =>
    rule.resources
      .filter((resource) => !resource.startsWith("selfsubject"))
      .flatMap((resource) => rule.resourceNames?.map((name) => `${resource}/${name}`) ?? resource)
      .flatMap((target) => rule.verbs.map((verb) => `${verb} ${target}`)),
  );
  return new Set(permissions.filter((permission) => !/^(?:get|list|watch) clustertrustbundles$/u.test(permission)));
}

/** Returns the pod of a workload as the API server would store it, with any token that admission adds. */
function admit(object: KubeObject, namespace: string): Promise<unknown> {
  const pod = podOf(object);
  const metadata = { name: "trial", labels: at(pod, "metadata", "labels") };
  return post(`/api/v1/namespaces/${namespace}/pods?dryRun=All`, { metadata, spec: at(pod, "spec") });
}

function containersOf(pod: unknown): readonly unknown[] {
  return ["initContainers", "containers"].flatMap((key) => at(pod, "spec", key) ?? []);
}

function expectTokens(pod: unknown, cell: string): void {
  const containers = containersOf(pod);
  const withToken = containers.filter((container) => JSON.stringify(container).includes(TOKEN_PATH));
  // The accounts that the test supplies have their token turned off, so "unchanged" means none.
  expect(withToken).toEqual(containers.filter((container) => cell === "All" || at(container, "name") === "tenure"));
}

const OWN_ACCOUNT = {
  apiVersion: "v1",
  kind: "ServiceAccount",
  metadata: { name: "own" },
  automountServiceAccountToken: false,
};

function application(labels: object = {}): readonly KubeObject[] {
  return [OWN_ACCOUNT, workload({ labels, pod: { serviceAccountName: "own" } }) as KubeObject];
}

function helm(namespace: string, chart: string, values: object = {}): readonly KubeObject[] {
  return render({ chart, values, args: [`--namespace=${namespace}`, "--skip-tests"] }).objects;
}

function dependency(namespace: string, tenure: object): readonly KubeObject[] {
  return helm(namespace, created, { serviceAccount: { automount: false }, tenure });
}

function kustomize(namespace: string, ...names: readonly string[]): readonly KubeObject[] {
  const path = mkdtempSync(join(directory, "kustomization-"));
  const components = names.map((name) => relative(path, join(ROOT, "manifests", name)));
  const items = application();
  writeFileSync(join(path, "objects.json"), JSON.stringify({ apiVersion: "v1", kind: "List", items }));
  writeFileSync(
    join(path, "kustomization.yaml"),
    JSON.stringify({ namespace, resources: ["objects.json"], components }),
  );
  return new Rendering(execFileSync(pathOf("kustomize"), ["build", path], { encoding: "utf8" })).objects;
}

async function expectDocumented(route: string, namespace: string, objects: readonly KubeObject[]): Promise<void> {
  const [ofPods = "", ofJobs = "", ofDefault = "", tokens = ""] = DOCUMENTED.get(route) ?? [];
  const workloads = objects.filter((object) => podOf(object) !== undefined);
  const pods = await Promise.all(workloads.map((each) => admit(each, namespace)));
  const members = pods.filter((pod) => containersOf(pod).some((container) => at(container, "name") === "tenure"));
  expect(members).not.toEqual([]);
  for (const member of members) expectTokens(member, tokens);

  const group = String(members.map((pod) => at(pod, "metadata", "labels", "tenure/group")).find(Boolean));
  const cells = new Map<unknown, string>([
    ...members.map((pod) => [at(pod, "spec", "serviceAccountName"), ofPods] as const),
    [group, ofPods],
    [`${group}-certs`, ofJobs],
    [`${group}-hook-certs`, ofJobs],
    ["default", ofDefault],
  ]);
  const accounts = objects.filter(({ kind }) => kind === "ServiceAccount").map(({ metadata }) => metadata.name);
  expect(accounts.includes(`${group}-certs`)).toBe(ofJobs !== "None");

  for (const account of [...accounts, "default"]) {
    expect(await permissionsOf(account, namespace), account).toEqual(
      permissionsIn(cells.get(account) ?? "None", group),
    );
    expect(await permissionsOf(account, namespace, "kube-system"), account).toEqual(new Set());
  }
}

const skipReason = toolSkipReason("helm", "kustomize", "etcd", "kube-apiserver");

describe.skipIf(skipReason !== null)(`the permissions in SECURITY.md${skipReason ? ` (${skipReason})` : ""}`, () => {
  const defer = cleanUpAfterAll();
  const shop = parentChart("examples/shared-locks");

  type Route = (namespace: string) => readonly KubeObject[] | Promise<readonly KubeObject[]>;
  const routes: Readonly<Record<string, Route>> = {
    "Standalone chart": (namespace) => helm(namespace, CHART, { witness: { enabled: true } }),
    "Standalone chart, with workload.ports": (namespace) =>
      helm(namespace, CHART, { workload: { ports: [{ containerPort: 80 }] } }),
    Dependency: (namespace) => dependency(namespace, {}),
    "Dependency, with a leader Service": (namespace) =>
      dependency(namespace, { leaderService: { ports: [{ port: 80 }] } }),
    "Dependency, with several workloads": (namespace) => helm(namespace, shop()),
    "Separate templates": (namespace) => helm(namespace, separate),
    "Separate templates, with your own account": (namespace) => [
      OWN_ACCOUNT,
      ...helm(namespace, separate, { tenure: { serviceAccount: { name: "own" } } }),
    ],
    "Separate templates, without serviceAccount.sidecarOnly": (namespace) =>
      helm(namespace, separate, { tenure: { serviceAccount: { sidecarOnly: false } } }),
    "tenure inject": async () => (await injected(application(), GROUP)).output.objects,
    "Admission policy": (namespace) => [
      ...application({ "tenure/inject": "app" }),
      ...helm(namespace, CHART, { inject: true, serviceAccount: { name: "own" } }),
    ],
    Kustomize: (namespace) => kustomize(namespace, "workload"),
    "Kustomize, with leader-label": (namespace) => kustomize(namespace, "workload", "leader-label"),
  };

  beforeAll(async () => {
    const temporary = await createTemporaryDirectory();
    defer(() => temporary.remove());
    directory = temporary.path;
    created = createChart(directory);
    separate = createSeparateChart(join(directory, "separate"));

    server = await ApiServer.start(FLAGS);
    defer(() => server.stop());
    server.helm("default", "install", "tenure-inject", join(ROOT, "charts", "tenure-inject"));
  });

  it("are tested for every route", () => {
    expect(Object.keys(routes)).toEqual([...DOCUMENTED.keys()]);
  });

  it.each(Object.entries(routes))("hold for the route: %s", async (route, install) => {
    const namespace = await createNamespace();
    const objects = await install(namespace);
    // A workload grants nothing, and the admission policy would reject it until its group exists.
    for (const object of objects.filter((each) => podOf(each) === undefined)) {
      expect(await server.create(object, namespace, { dryRun: false })).toMatchObject({ status: 201 });
    }

    // The API server loads bindings and policies asynchronously.
    await waitFor(() => expectDocumented(route, namespace, objects), WAIT_TIMEOUT_MS, 1_000);
  });

  it("of the last release's pods survive an upgrade and an uninstall", async () => {
    const namespace = await createNamespace();
    const released = join(directory, namespace);
    cpSync(created, released, { recursive: true });
    useLastRelease(released);
    // The last release's installation page had this value, and the upgrade step says to keep it.
    const name = "--set=tenure.nameOverride=shop-tenure";
    server.helm(namespace, "install", "app", released, name);
    server.helm(namespace, "upgrade", "app", created, name);
    server.helm(namespace, "uninstall", "app");

    await expect.poll(() => permissionsOf("app-shop", namespace)).toEqual(ELECTION);
    expect(await permissionsOf("app-shop-tenure", namespace)).toEqual(ELECTION);
    expect(await permissionsOf("default", namespace)).toEqual(new Set());
  });
});
