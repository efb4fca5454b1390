/**
 * Follows the manual into each route and out of it again, on a real API server and by editing one directory. Only the
 * application's own objects may remain. api-server-adoption.test.ts covers the post-renderer.
 */
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { stringify } from "yaml";
import { pathOf, toolSkipReason } from "../../scripts/tools.ts";
import { FEWER_COLLECTIONS } from "../support/chart/go-runtime.ts";
import { at, type Helm, type KubeObject, needs, ROOT, sidecarOf } from "../support/chart/helm.ts";
import { installCommand, recipe } from "../support/chart/recipes.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { ApiServer } from "./support/api-server.ts";
import { createChart, createPlainChart, edit } from "./support/created-chart.ts";
import { account, documents, KEPT, workload } from "./support/wrapped-chart.ts";

const SERVER = ["etcd", "kube-apiserver"] as const;
const PAGE = "docs/install/running-service.md";
const KINDS = "deployment,job,cronjob,service,pdb,networkpolicy,serviceaccount,role,rolebinding,lease,secret";

const OPTIONAL_POLICY = `{{- if .Values.isolated }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: shop }
spec: { podSelector: {}, policyTypes: [Ingress, Egress] }
{{- end }}
`;

const defer = cleanUpAfterAll();
let api: ApiServer;

beforeAll(async () => {
  if (toolSkipReason(...SERVER) !== null) return;
  api = await ApiServer.start();
  defer(() => api.stop());
});

interface User {
  readonly home: string;
  /** Returns the script's output, and throws if a command fails. */
  readonly run: (script: string) => string;
  /** The namespace's objects as KIND/NAME, without Helm's records. */
  readonly objects: () => readonly string[];
  readonly deployment: (name: string) => Promise<KubeObject>;
  /** Creates the Lease and the Secret, as the sidecars and the certificate Job would. */
  readonly startGroup: (group: string) => Promise<void>;
}

/** A user with a directory and a namespace. The PATH has no image tool. */
async function createUser(namespace: string, tool: Helm = "helm"): Promise<User> {
  await api.request("POST", "/api/v1/namespaces", { metadata: { name: namespace } });
  const home = mkdtempSync(join(api.directory, "user-"));
  const bin = join(home, "bin");
  mkdirSync(bin);
  symlinkSync("/bin/rm", join(bin, "rm"));
  symlinkSync(pathOf(tool), join(bin, "helm"));
  installCommand(bin);

  const env = {
    ...FEWER_COLLECTIONS,
    PATH: bin,
    HOME: home,
    KUBECONFIG: api.kubeconfig,
    HELM_NAMESPACE: namespace,
    SERVER: `https://127.0.0.1:${api.port}`,
    NODE_EXTRA_CA_CERTS: join(api.directory, "certificates", "apiserver.crt"),
  };
  const standIns = `kubectl() { "${process.execPath}" "${join(import.meta.dirname, "support", "kubectl.ts")}" "$@"; }
    kustomize() { "${pathOf("kustomize")}" "$@"; }`;
  const run = (script: string): string => {
    const options = { env, cwd: home, encoding: "utf8" } as const;
    const { status, stdout, stderr } = spawnSync("/bin/sh", ["-ec", `${standIns}\n${script}`], options);
    if (status !== 0) throw new Error(stderr);
    return stdout;
  };

  return {
    home,
    run,
    objects: () => run(`kubectl get ${KINDS}`).match(/^(?!secret\/sh\.helm).+/gmu) ?? [],
    async deployment(name) {
      const { body } = await api.request("GET", `/apis/apps/v1/namespaces/${namespace}/deployments/${name}`);
      return JSON.parse(body) as KubeObject;
    },
    async startGroup(group) {
      const lease = { metadata: { name: `${group}-peers`, labels: { "tenure/group": group } } };
      await api.request("POST", `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases`, lease);
      await api.request("POST", `/api/v1/namespaces/${namespace}/secrets`, {
        metadata: { name: `${group}-peers-tls` },
      });
    },
  };
}

describe.each(["helm3", "helm"] as const)("with %s, the dependency", (tool) => {
  needs("helm", tool, ...SERVER);

  it("follows the chart's optional policy, and leaves nothing after its removal", async () => {
    const { home, run, objects, deployment, startGroup } = await createUser(tool, tool);
    const plain = createPlainChart(join(home, "plain"));
    const chart = createChart(home);
    writeFileSync(join(chart, "templates", "networkpolicy.yaml"), OPTIONAL_POLICY);
    edit(join(chart, "templates", "deployment.yaml"), (text) =>
      text.replace(/^(?=.*tenure\.addSidecar)/mu, () => recipe("policy-file", "docs/install/helm-dependency.md")),
    );
    const upgrade = "helm upgrade --install --reset-values shop ./shop";
    const policies = (): readonly string[] => objects().filter((each) => each.startsWith("networkpolicy/"));

    run(upgrade);
    await startGroup("shop-tenure");
    expect(() => run(`${upgrade} --set isolated=true`)).toThrow("anywhere: true");
    edit(
      join(chart, "values.yaml"),
      (text) => `${text}  networkPolicy: { egress: { apiServer: { anywhere: true } } }\n`,
    );
    run(`${upgrade} --set isolated=true,tenure.witness.enabled=true`);
    expect(policies()).toContain("networkpolicy/shop-tenure.shop.witness.egress");
    run(upgrade);
    expect(policies()).toEqual([]);

    for (const file of ["Chart.yaml", "values.yaml", "templates/deployment.yaml"]) {
      cpSync(join(plain, file), join(chart, file));
    }
    run(recipe("archive", PAGE) + upgrade);
    expect(sidecarOf(await deployment("shop"))).toBeUndefined();
    run(recipe("clean", PAGE));
    expect(objects()).toEqual(["deployment/shop", "service/shop", "serviceaccount/shop"]);
  });
});

describe("the application keeps running without", () => {
  needs("helm", "kustomize", ...SERVER);

  it("the output of tenure inject", async () => {
    const { home, run, objects, deployment } = await createUser("injected");
    writeFileSync(join(home, "wiki.yaml"), documents(account(KEPT), workload("wiki")));
    run(`kubectl apply -f wiki.yaml\n${recipe("inject")}`);
    expect(sidecarOf(await deployment("wiki"))).toBeDefined();

    run(`kubectl delete deployment/wiki\nkubectl apply -f wiki.yaml\n${recipe("clean")}`);
    expect(sidecarOf(await deployment("wiki"))).toBeUndefined();
    expect(objects()).toEqual(["deployment/wiki", "serviceaccount/own"]);
  });

  it("the components", async () => {
    const { home, run, objects, deployment, startGroup } = await createUser("components");
    symlinkSync(ROOT, join(home, "tenure"));
    writeFileSync(join(home, "shop.yaml"), documents(account(KEPT), workload("shop")));
    const apply = (...names: readonly string[]): void => {
      const components = names.map((name) => `tenure/manifests/${name}`);
      const kustomization = { namespace: "components", resources: ["shop.yaml"], components };
      writeFileSync(join(home, "kustomization.yaml"), stringify(kustomization));
      run("kustomize build . > all.yaml\nkubectl apply -f all.yaml");
    };

    apply("workload", "leader-label", "network-policy");
    await startGroup("shop");
    expect(sidecarOf(await deployment("shop"))).toBeDefined();

    apply();
    // This cluster has no cert-manager, so the page says to omit that line.
    run(recipe("clean", "manifests/README.md").replace(/^.*certificate,issuer.*\n/mu, ""));
    expect(at(await deployment("shop"), "spec", "template", "spec", "initContainers")).toBeUndefined();
    expect(objects()).toEqual(["deployment/shop", "serviceaccount/own"]);
  });
});
