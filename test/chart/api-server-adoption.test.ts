/**
 * Runs the recipes of docs/install/sidecar-injection.md with Helm against a real API server. The chart generates a
 * password and has a hook. test/cluster/adoption.test.ts covers the pods.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { beforeAll, describe, expect, it } from "vitest";
import { pathOf, toolSkipReason } from "../../scripts/tools.ts";
import { waitFor } from "../support/timeout.ts";
import { ApiServer } from "./support/api-server.ts";
import { FEWER_COLLECTIONS } from "../support/chart/go-runtime.ts";
import { at, type KubeObject, needs, podSpecOf, ROOT, sidecarOf } from "../support/chart/helm.ts";
import { installCommand, recipe } from "../support/chart/recipes.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";

const SERVER = ["etcd", "kube-apiserver"] as const;
const POLL_MS = 200;

const REJECTION = "these containers are not allowed";
/** Rejects tenure's containers, and the label for which the admission policy would add them. */
const POLICY = {
  matchConstraints: {
    resourceRules: [
      {
        apiGroups: ["", "apps"],
        apiVersions: ["v1"],
        operations: ["CREATE", "UPDATE"],
        resources: ["pods", "deployments"],
      },
    ],
  },
  validations: [
    {
      expression: `namespaceObject.metadata.labels[?'rejects'].orValue('') != object.kind
        || [object.kind == 'Pod' ? dyn(object) : dyn(object).spec.template].all(pod,
          !('tenure/inject' in pod.metadata.labels)
          && !pod.spec.?initContainers.orValue([]).exists(c, c.name == 'tenure'))`,
      message: REJECTION,
    },
  ],
};

const defer = cleanUpAfterAll();
let api: ApiServer;

beforeAll(async () => {
  if (toolSkipReason(...SERVER) !== null) return;
  api = await ApiServer.start(["--disable-admission-plugins=ServiceAccount"]);
  defer(() => api.stop());
  const specs = {
    ValidatingAdmissionPolicy: POLICY,
    ValidatingAdmissionPolicyBinding: { policyName: "strict", validationActions: ["Deny"] },
  };
  for (const [kind, spec] of Object.entries(specs)) {
    const object = { apiVersion: "admissionregistration.k8s.io/v1", kind, metadata: { name: "strict" }, spec };
    expect(await api.create(object, "", { dryRun: false })).toMatchObject({ status: 201 });
  }
});

async function read(path: string): Promise<KubeObject> {
  return JSON.parse((await api.request("GET", path)).body) as KubeObject;
}

/** A user's shell with one version of Helm and its own namespace. Its PATH has no image tool. */
class Shell {
  /** The pod spec of each hook Job that has run. */
  readonly hooks: unknown[] = [];
  readonly #namespace: string;
  readonly #home: string;

  constructor(tool: "helm3" | "helm", namespace: string) {
    this.#namespace = namespace;
    this.#home = join(api.directory, namespace);
    for (const path of ["vendor/wiki", "vendor/shop", "jupyterhub/jupyterhub"].map((each) => join(this.#home, each))) {
      mkdirSync(dirname(path), { recursive: true });
      symlinkSync(join(import.meta.dirname, "fixtures", "wiki"), path);
    }
    for (const name of ["awk", "cat", "sed"]) symlinkSync(`/usr/bin/${name}`, join(this.#home, name));
    symlinkSync(pathOf(tool), join(this.#home, "helm"));
    symlinkSync(ROOT, join(this.#home, "vendor", "tenure"));
    installCommand(this.#home);
  }

  write(name: string, values: object): void {
    mkdirSync(dirname(join(this.#home, name)), { recursive: true });
    writeFileSync(join(this.#home, name), JSON.stringify(values));
  }

  deployment(name = "wiki"): Promise<KubeObject> {
    return read(`/apis/apps/v1/namespaces/${this.#namespace}/deployments/${name}`);
  }

  async targetPort(): Promise<unknown> {
    return at(await read(`/api/v1/namespaces/${this.#namespace}/services/wiki`), "spec", "ports", 0, "targetPort");
  }

  /** Makes the policy reject tenure in this namespace's objects of one kind, or in none. */
  async reject(kind: "Deployment" | "Pod" | "none"): Promise<void> {
    const metadata = { name: this.#namespace, labels: { rejects: kind } };
    await api.request("PUT", `/api/v1/namespaces/${this.#namespace}`, { metadata });
    const labels = { "tenure/inject": "lock" };
    const template = { metadata: { name: "probe", labels }, spec: { containers: [{ name: "a", image: "a" }] } };
    const spec = { selector: { matchLabels: labels }, template };
    const probes: KubeObject[] = [
      { apiVersion: "v1", kind: "Pod", ...template },
      { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "probe" }, spec },
    ] as KubeObject[];
    // The API server loads policies and namespaces asynchronously.
    for (const probe of probes) {
      const expectVerdict = async (): Promise<void> => {
        const { body } = await api.create(probe, this.#namespace, { dryRun: true });
        expect(body.includes(REJECTION), body).toBe(probe.kind === kind);
      };
      await waitFor(expectVerdict);
    }
  }

  async password(): Promise<unknown> {
    return at(await read(`/api/v1/namespaces/${this.#namespace}/secrets/wiki`), "data", "password");
  }

  /** Resolves to the output, which ends with the exit status of the last command. */
  async run(script: string): Promise<string> {
    const standIns = `npm() { echo "$HOME/vendor"; }
      kubectl() { "${process.execPath}" "${join(import.meta.dirname, "support", "kubectl.ts")}" "$@"; }`;
    const env = {
      ...FEWER_COLLECTIONS,
      PATH: this.#home,
      HOME: this.#home,
      KUBECONFIG: api.kubeconfig,
      HELM_NAMESPACE: this.#namespace,
      SERVER: `https://127.0.0.1:${api.port}`,
      NODE_EXTRA_CA_CERTS: join(api.directory, "certificates", "apiserver.crt"),
      NODE_COMPILE_CACHE: join(api.directory, "compiled"),
    };
    // The shell creates the pipe, because the command cannot report through the socket that Node.js would create.
    const whole = `${standIns}\n{ ${script}\n} 2>&1 | cat; echo "status \${PIPESTATUS[0]}"`;
    const child = spawn("/bin/bash", ["-c", whole], { env, cwd: this.#home, stdio: ["ignore", "pipe", "ignore"] });
    const [output] = await Promise.all([text(child.stdout), once(child, "exit"), this.#completeHooks(child)]);
    return output.trim();
  }

  /** Stands in for the Job controller. */
  async #completeHooks(child: { readonly exitCode: number | null }): Promise<void> {
    const path = `/apis/batch/v1/namespaces/${this.#namespace}/jobs/migrate`;
    for (; child.exitCode === null; await delay(POLL_MS)) {
      const job = await read(path);
      if (job.kind !== "Job" || at(job, "status", "succeeded") === 1) continue;
      const now = new Date().toISOString();
      const conditions = ["SuccessCriteriaMet", "Complete"].map((type) => ({ type, status: "True" }));
      const status = { startTime: now, completionTime: now, succeeded: 1, conditions };
      expect(await api.request("PUT", `${path}/status`, { ...job, status })).toMatchObject({ status: 200 });
      this.hooks.push(podSpecOf(job));
    }
  }
}

/** The page's definitions for a singleton, without its call of the check. */
const DEFINITIONS = recipe("check").replace(/check\s*$/u, "") + recipe("singleton");
const INSTALL = "helm install wiki vendor/wiki --create-namespace";
const SUCCESS = /status 0$/u;
const RESTORED = new RegExp(`${REJECTION}.*status 1$`, "su");
const hookOf = (image: string): unknown =>
  expect.objectContaining({ containers: [expect.objectContaining({ image })] });

describe("a documented recipe leaves the program running", () => {
  needs("helm", ...SERVER);
  let shell: Shell;
  let original: KubeObject;

  beforeAll(async () => {
    if (toolSkipReason("helm", ...SERVER) !== null) return;
    shell = new Shell("helm", "refusals");
    expect(await shell.run(INSTALL)).toMatch(SUCCESS);
    original = await shell.deployment();
  });

  it("if Helm's plugin is missing", async () => {
    shell.write("values.yaml", {});
    expect(await shell.run(DEFINITIONS + recipe("adopt"))).toMatch(/Error: .*plugin.*status 1$/su);
    expect(await shell.deployment()).toEqual(original);
  });

  it("if the check fails", async () => {
    expect(await shell.run(recipe("plugin"))).toMatch(SUCCESS);
    // Helm 4 passes hooks to a post-renderer.
    shell.write("values.yaml", { accessMode: "ReadWriteOnce", claimAnnotations: { "helm.sh/hook": "pre-install" } });
    shell.write("wiki.yaml", { ...original, spec: {} });
    expect(await shell.run(DEFINITIONS + recipe("adopt"))).toMatch(/\[read-write-once\].*status 1$/su);
    expect(await shell.run(DEFINITIONS + recipe("plain"))).toMatch(/manifest_invalid.*status 1$/su);
    expect(await shell.deployment()).toEqual(original);
  });

  it("if the check of the admission policy's labels fails", async () => {
    expect(await shell.run("helm install web vendor/shop --set accessMode=ReadWriteOnce")).toMatch(SUCCESS);
    shell.write("tenure.yaml", { podLabels: { "tenure/inject": "lock", "tenure/singleton": "yes" } });
    expect(await shell.run(recipe("policy"))).toMatch(/\[read-write-once\].*status 1$/su);
    expect(at(await shell.deployment("web"), "spec", "replicas")).toBe(1);
  });
});

describe("under a policy that rejects tenure, a documented recipe restores", () => {
  needs("helm", ...SERVER);
  const labels = { "tenure/inject": "lock", "tenure/singleton": "yes" };

  it("plain manifests", async () => {
    const shell = new Shell("helm", "plain");
    await api.request("POST", "/api/v1/namespaces", { metadata: { name: "plain" } });
    const install = "helm template wiki vendor/wiki --no-hooks > wiki.yaml && kubectl apply -f wiki.yaml";
    expect(await shell.run(install)).toMatch(SUCCESS);
    const spec = at(await shell.deployment(), "spec");
    for (const kind of ["Deployment", "Pod"] as const) {
      await shell.reject(kind);
      expect(await shell.run(DEFINITIONS + recipe("plain"))).toMatch(RESTORED);
      expect([at(await shell.deployment(), "spec"), await shell.targetPort()]).toEqual([spec, 8080]);
    }
  });

  it.each([
    { name: "label", kind: "Pod", release: "web", deploymentName: "web-shop" },
    { name: "policy", kind: "Deployment", release: "web", deploymentName: "web-shop" },
    { name: "policy", kind: "Pod", release: "web", deploymentName: "web-shop" },
    { name: "hub", kind: "Pod", release: "hub", deploymentName: "hub" },
  ] as const)("the release in the recipe $name, if its $kind is rejected", async (each) => {
    const { name, kind, release, deploymentName } = each;
    const shell = new Shell("helm", `${name}-${kind.toLowerCase()}`);
    for (const file of ["tenure.yaml", "examples/kubernetes/jupyterhub-values.yaml"]) {
      shell.write(file, { podLabels: labels, podAnnotations: { "tenure/relay": "8080" } });
    }
    const install = `helm install ${release} vendor/shop --create-namespace --set deploymentName=${deploymentName}`;
    expect(await shell.run(install)).toMatch(SUCCESS);
    const spec = at(await shell.deployment(deploymentName), "spec");
    // An earlier upgrade has failed, and must not become the revision to restore.
    await shell.reject("Deployment");
    const attempt = await shell.run(`helm upgrade ${release} vendor/shop --reuse-values -f tenure.yaml --no-hooks`);
    expect(attempt).toContain("UPGRADE FAILED");
    await shell.reject(kind);
    const script = name === "hub" ? recipe(name, "examples/kubernetes/README.md") : recipe(name);
    expect(await shell.run(script)).toMatch(RESTORED);
    expect(at(await shell.deployment(deploymentName), "spec")).toEqual(spec);
  });
});

describe.each(["helm3", "helm"] as const)("with %s, the documented recipe", (tool) => {
  needs(tool, ...SERVER);
  let shell: Shell;
  let original: KubeObject;
  let password: unknown;

  beforeAll(async () => {
    if (toolSkipReason(tool, ...SERVER) !== null) return;
    shell = new Shell(tool, tool);
    expect(await shell.run((tool === "helm" ? recipe("plugin") : "") + INSTALL)).toMatch(SUCCESS);
    [original, password] = await Promise.all([shell.deployment(), shell.password()]);
    expect(password).toHaveLength(24);
  });

  it.each(["Deployment", "Pod"] as const)("restores the release if a policy rejects its %s", async (kind) => {
    shell.write("values.yaml", { tag: "9" });
    await shell.reject(kind);
    // An upgrade without the deletion fails, and must not become the revision to restore.
    const attempt = kind === "Deployment" ? "upgrade --no-hooks\n" : "";
    const output = await shell.run(DEFINITIONS + attempt + recipe("adopt"));
    await shell.reject("none");
    expect(output).toMatch(RESTORED);
    const restored = await shell.deployment();
    expect([at(restored, "spec"), await shell.targetPort()]).toEqual([at(original, "spec"), 8080]);
    expect(await shell.password()).toBe(password);
    original = restored;
  });

  it("adopts and upgrades the program, keeps its password, and runs its hook once in each step", async () => {
    shell.hooks.length = 0;
    shell.write("values.yaml", {});
    // Unless its report reached this file, the warning about the stop signal would fail the upgrade.
    const output = await shell.run(`{ ${DEFINITIONS + recipe("adopt")}} >log 2>&1 && cat log`);
    expect(output).toMatch(/\[stop-signal\].*status 0$/su);
    expect(output).not.toContain("[short-lease]");
    const adopted = await shell.deployment();
    expect(at(adopted, "metadata", "uid")).not.toBe(at(original, "metadata", "uid"));

    shell.write("values.yaml", { tag: "2" });
    expect(await shell.run(`${DEFINITIONS} upgrade`)).toMatch(SUCCESS);
    const upgraded = await shell.deployment();
    expect(upgraded).toMatchObject({ metadata: { uid: at(adopted, "metadata", "uid") }, spec: { replicas: 3 } });
    expect(podSpecOf(upgraded)).toMatchObject({ containers: [{ image: "wiki:2" }] });
    expect(sidecarOf(upgraded)).toBeDefined();
    expect(await shell.password()).toBe(password);
    expect(shell.hooks).toEqual([hookOf("wiki:1"), hookOf("wiki:2")]);
    expect(JSON.stringify(shell.hooks)).not.toContain("tenure");
  });

  it("repairs the Service after an upgrade without the post-renderer", async () => {
    expect(await shell.run("helm upgrade wiki vendor/wiki --no-hooks")).toMatch(/field is immutable.*status 1$/su);
    expect(await shell.targetPort()).toBe(8080);
    expect(await shell.run(`${DEFINITIONS} upgrade --no-hooks`)).toMatch(SUCCESS);
    expect(await shell.targetPort()).toBe(17400);
  });

  it("removes tenure, and keeps the password", async () => {
    expect(await shell.run(recipe("remove"))).toMatch(SUCCESS);
    expect(sidecarOf(await shell.deployment())).toBeUndefined();
    expect(await read(`/api/v1/namespaces/${tool}/services/wiki-lock-peers`)).toMatchObject({ code: 404 });
    expect(await shell.password()).toBe(password);

    const role = `/apis/rbac.authorization.k8s.io/v1/namespaces/${tool}/roles/wiki-lock`;
    expect(await read(role)).toMatchObject({ kind: "Role" });
    expect(await shell.run(recipe("clean"))).toMatch(SUCCESS);
    expect(await read(role)).toMatchObject({ code: 404 });
  });

  it("adds only the sidecar to the running release, without --singleton", async () => {
    const { uid } = at(await shell.deployment(), "metadata") as { readonly uid: string };
    expect(await shell.run(`${recipe("check")} upgrade`)).toMatch(SUCCESS);
    const upgraded = await shell.deployment();
    expect(upgraded).toMatchObject({ metadata: { uid }, spec: { replicas: 1 } });
    expect(podSpecOf(upgraded)).toMatchObject({ initContainers: [{ name: "tenure" }] });
  });
});
