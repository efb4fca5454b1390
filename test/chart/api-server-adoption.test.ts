/**
 * Runs the recipes of docs/install/sidecar-injection.md with Helm against a real API server. The chart generates a
 * password and has a hook. test/cluster/adoption.test.ts covers the pods.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { pathOf, toolSkipReason } from "../../scripts/tools.ts";
import { ApiServer, TOKEN } from "./support/api-server.ts";
import { at, type KubeObject, needs, podSpecOf, ROOT, sidecarOf } from "./support/helm.ts";
import { installCommand, recipe } from "./support/recipes.ts";

const SERVER = ["etcd", "kube-apiserver"] as const;
const POLL_MS = 200;

let api: ApiServer;

beforeAll(async () => {
  if (toolSkipReason(...SERVER) === null) api = await ApiServer.start();
});

afterAll(async () => {
  if (toolSkipReason(...SERVER) === null) await api.stop();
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
    mkdirSync(join(this.#home, "vendor"), { recursive: true });
    for (const name of ["wiki", "shop"]) {
      symlinkSync(join(import.meta.dirname, "fixtures", "wiki"), join(this.#home, "vendor", name));
    }
    symlinkSync(pathOf(tool), join(this.#home, "helm"));
    symlinkSync(ROOT, join(this.#home, "vendor", "tenure"));
    installCommand(this.#home);
  }

  write(name: string, values: object): void {
    writeFileSync(join(this.#home, name), JSON.stringify(values));
  }

  deployment(name = "wiki"): Promise<KubeObject> {
    return read(`/apis/apps/v1/namespaces/${this.#namespace}/deployments/${name}`);
  }

  async password(): Promise<unknown> {
    return at(await read(`/api/v1/namespaces/${this.#namespace}/secrets/wiki`), "data", "password");
  }

  /** Resolves to the output, which ends with the exit status of the last command. */
  async run(script: string): Promise<string> {
    // The server has no garbage collector, for which a real deletion in the foreground would wait forever.
    const url = `https://127.0.0.1:${api.port}/apis/apps/v1/namespaces/${this.#namespace}/deployments`;
    const standIns = `npm() { echo "$HOME/vendor"; }
      kubectl() {
        [[ $1 == delete ]] && /usr/bin/curl -fsS -o /dev/null -X DELETE -H "Authorization: Bearer ${TOKEN}" \\
          --cacert "${join(api.directory, "certificates", "apiserver.crt")}" "${url}/\${2#deployment/}"
      }`;
    const env = { PATH: this.#home, HOME: this.#home, KUBECONFIG: api.kubeconfig, HELM_NAMESPACE: this.#namespace };
    // The shell creates the pipe, because the command cannot report through the socket that Node.js would create.
    const whole = `${standIns}\n{ ${script}\necho "status $?"; } 2>&1 | /bin/cat`;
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

/** The definitions of the first step, without its call of the check. */
const DEFINITIONS = recipe("check").replace(/check\s*$/u, "");
const INSTALL = "helm install wiki vendor/wiki --create-namespace";
const SUCCESS = /status 0$/u;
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

  it("if the check fails", async () => {
    shell.write("values.yaml", { accessMode: "ReadWriteOnce" });
    shell.write("wiki.yaml", { ...original, spec: {} });
    expect(await shell.run(DEFINITIONS + recipe("adopt"))).toMatch(/\[read-write-once\].*status 1$/su);
    expect(await shell.run(DEFINITIONS + recipe("plain"))).toMatch(/manifest_invalid.*status 1$/su);
    expect(await shell.deployment()).toEqual(original);
  });

  it("if Helm's plugin is missing", async () => {
    shell.write("values.yaml", {});
    expect(await shell.run(DEFINITIONS + recipe("adopt"))).toMatch(/no errors.*Error: .*plugin.*status 1$/su);
    expect(await shell.deployment()).toEqual(original);
  });

  it("if the check of the admission policy's labels fails", async () => {
    expect(await shell.run("helm install web vendor/shop --set accessMode=ReadWriteOnce")).toMatch(SUCCESS);
    shell.write("tenure.yaml", { podLabels: { "tenure/inject": "lock", "tenure/singleton": "yes" } });
    expect(await shell.run(recipe("policy"))).toMatch(/\[read-write-once\].*status 1$/su);
    expect(at(await shell.deployment("web"), "spec", "replicas")).toBe(1);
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

  it("adopts and upgrades the program, keeps its password, and runs its hook once in each step", async () => {
    shell.write("values.yaml", {});
    expect(await shell.run(DEFINITIONS + recipe("adopt"))).toMatch(SUCCESS);
    const adopted = await shell.deployment();
    expect(at(adopted, "metadata", "uid")).not.toBe(at(original, "metadata", "uid"));

    shell.write("values.yaml", { tag: "2" });
    expect(await shell.run(DEFINITIONS + recipe("upgrade"))).toMatch(SUCCESS);
    const upgraded = await shell.deployment();
    expect(upgraded).toMatchObject({ metadata: { uid: at(adopted, "metadata", "uid") }, spec: { replicas: 3 } });
    expect(podSpecOf(upgraded)).toMatchObject({ containers: [{ image: "wiki:2" }] });
    expect(sidecarOf(upgraded)).toBeDefined();
    expect(await shell.password()).toBe(password);
    expect(shell.hooks).toEqual([hookOf("wiki:1"), hookOf("wiki:2")]);
    expect(JSON.stringify(shell.hooks)).not.toContain("tenure");
  });

  it("repairs the Service after an upgrade without the post-renderer", async () => {
    const targetPort = async (): Promise<unknown> =>
      at(await read(`/api/v1/namespaces/${tool}/services/wiki`), "spec", "ports", 0, "targetPort");
    expect(await shell.run("helm upgrade wiki vendor/wiki --no-hooks")).toMatch(/field is immutable.*status 1$/su);
    expect(await targetPort()).toBe(8080);
    expect(await shell.run(`${DEFINITIONS} upgrade --no-hooks`)).toMatch(SUCCESS);
    expect(await targetPort()).toBe(17400);
  });

  it("removes tenure, and keeps the password", async () => {
    expect(await shell.run(recipe("remove"))).toMatch(SUCCESS);
    expect(sidecarOf(await shell.deployment())).toBeUndefined();
    expect(await read(`/api/v1/namespaces/${tool}/services/wiki-lock-peers`)).toMatchObject({ code: 404 });
    expect(await shell.password()).toBe(password);
  });
});
