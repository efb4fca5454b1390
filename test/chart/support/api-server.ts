/**
 * A real kube-apiserver and etcd on loopback, for one test file. By default there are no controllers or nodes, so
 * objects are validated and stored but no pod starts. `stop` removes all state.
 */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { request } from "node:https";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { pathOf } from "../../../scripts/tools.ts";
import { FEWER_COLLECTIONS } from "../../support/chart/go-runtime.ts";
import type { KubeObject } from "../../support/chart/helm.ts";

export const TOKEN = "an-administrator-of-this-test";
const START_TIMEOUT_MS = 120_000;
const POLL_MS = 100;

export interface ApiResponse {
  readonly status: number;
  /** The Warning headers, which kubectl would print. */
  readonly warnings: readonly string[];
  readonly body: string;
}

async function freePort(): Promise<number> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  await new Promise((resolve) => server.close(resolve));
  return typeof address === "object" && address !== null ? address.port : 0;
}

export class ApiServer {
  readonly directory: string;
  readonly kubeconfig: string;
  readonly port: number;
  readonly #children: ChildProcess[];
  readonly #api: ChildProcess;
  #stderr = "";

  private constructor(directory: string, port: number, api: ChildProcess, etcd: ChildProcess) {
    this.directory = directory;
    this.kubeconfig = join(directory, "kubeconfig");
    this.port = port;
    this.#api = api;
    this.#children = [api, etcd];
    for (const child of this.#children)
      child.stderr?.setEncoding("utf8").on("data", (part: string) => (this.#stderr += part));
  }

  static async start(extraFlags: readonly string[] = []): Promise<ApiServer> {
    const directory = mkdtempSync(join(tmpdir(), "tenure-apiserver-"));
    const [port, clients, peers] = await Promise.all([freePort(), freePort(), freePort()]);
    const file = (name: string, text: string): string => {
      writeFileSync(join(directory, name), text);
      return join(directory, name);
    };
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    const key = file("sa.key", privateKey.export({ type: "pkcs1", format: "pem" }));
    const tokens = file("tokens.csv", `${TOKEN},admin,admin,system:masters\n`);
    const [etcdUrl, peerUrl] = [`http://127.0.0.1:${clients}`, `http://127.0.0.1:${peers}`];
    const run = (program: "etcd" | "kube-apiserver", args: readonly string[]): ChildProcess =>
      spawn(pathOf(program), args, { stdio: ["ignore", "ignore", "pipe"] });
    const etcd = run("etcd", [
      `--data-dir=${join(directory, "etcd")}`,
      `--listen-client-urls=${etcdUrl}`,
      `--advertise-client-urls=${etcdUrl}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=default=${peerUrl}`,
      "--unsafe-no-fsync",
    ]);
    const api = run("kube-apiserver", [
      `--etcd-servers=${etcdUrl}`,
      "--bind-address=127.0.0.1",
      `--secure-port=${port}`,
      `--cert-dir=${join(directory, "certificates")}`,
      "--service-cluster-ip-range=10.0.0.0/24",
      "--service-account-issuer=https://kubernetes.default.svc",
      `--service-account-key-file=${key}`,
      `--service-account-signing-key-file=${key}`,
      `--token-auth-file=${tokens}`,
      "--authorization-mode=RBAC",
      "--enable-priority-and-fairness=false",
      ...extraFlags,
    ]);
    const server = new ApiServer(directory, port, api, etcd);
    try {
      await server.#ready();
    } catch (error) {
      await server.stop();
      throw error;
    }
    return server;
  }

  async #ready(): Promise<void> {
    const end = performance.now() + START_TIMEOUT_MS;
    for (;;) {
      const status = await this.request("GET", "/readyz").then(
        (response) => response.status,
        () => 0,
      );
      if (status === 200) break;
      const hasExited = this.#children.some(({ exitCode }) => exitCode !== null);
      if (hasExited || performance.now() > end) throw new Error(`the API server did not start\n${this.#stderr}`);
      await delay(POLL_MS);
    }
    const cluster = {
      server: `https://127.0.0.1:${this.port}`,
      "certificate-authority": join(this.directory, "certificates", "apiserver.crt"),
      "disable-compression": true,
    };
    const config = {
      apiVersion: "v1",
      kind: "Config",
      clusters: [{ name: "test", cluster }],
      users: [{ name: "admin", user: { token: TOKEN } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "admin" } }],
      "current-context": "test",
    };
    writeFileSync(this.kubeconfig, JSON.stringify(config), { mode: 0o600 });
  }

  async request(method: string, path: string, body?: unknown, token = TOKEN): Promise<ApiResponse> {
    const ca = await readFile(join(this.directory, "certificates", "apiserver.crt"));
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
    return new Promise((resolve, reject) => {
      const options = { host: "127.0.0.1", port: this.port, method, path, headers, ca, agent: false } as const;
      const outgoing = request(options, (response) => {
        let text = "";
        response.setEncoding("utf8");
        response.on("data", (part: string) => (text += part));
        response.on("end", () => {
          const { warning } = response.headers;
          resolve({ status: response.statusCode ?? 0, warnings: warning === undefined ? [] : [warning], body: text });
        });
      });
      outgoing.on("error", reject);
      outgoing.end(body === undefined ? undefined : JSON.stringify(body));
    });
  }

  /** Creates the object, or validates it in a dry run. Unknown and duplicate fields are errors. */
  create(object: KubeObject, namespace: string, { dryRun }: { readonly dryRun: boolean }): Promise<ApiResponse> {
    const query = `?fieldValidation=Strict${dryRun ? "&dryRun=All" : ""}`;
    return this.request("POST", `${pathOfKind(object, namespace)}${query}`, object);
  }

  /** Runs Helm against this server, and returns its output. Throws Helm's error if it fails. */
  helm(namespace: string, ...args: readonly string[]): string {
    const all = [...args, "--kubeconfig", this.kubeconfig, "--namespace", namespace];
    const env = { ...process.env, ...FEWER_COLLECTIONS };
    const { status, stdout, stderr } = spawnSync(pathOf("helm"), all, { env, encoding: "utf8" });
    if (status !== 0) throw new Error(stderr);
    return stdout;
  }

  /** Starts another program of the control plane, which opens no port and ends with this server. */
  startComponent(program: "kube-scheduler" | "kube-controller-manager", ...flags: readonly string[]): void {
    const common = [`--kubeconfig=${this.kubeconfig}`, "--leader-elect=false", "--secure-port=0"];
    const rate = ["--kube-api-qps=500", "--kube-api-burst=500"];
    this.#children.unshift(spawn(pathOf(program), [...common, ...rate, ...flags], { stdio: "ignore" }));
  }

  /** Sends a signal to kube-apiserver, for example to simulate an outage with SIGSTOP. */
  kill(signal: NodeJS.Signals): void {
    this.#api.kill(signal);
  }

  async stop(): Promise<void> {
    // Stop each program before the one that it depends on, because it would log errors.
    for (const child of this.#children) {
      const ended = new Promise((resolve) => child.once("close", resolve));
      if (child.exitCode === null && child.signalCode === null) {
        child.kill("SIGKILL");
        await ended;
      }
    }
    rmSync(this.directory, { recursive: true, force: true });
  }
}

const PLURALS: Readonly<Record<string, string>> = {
  NetworkPolicy: "networkpolicies",
  ValidatingAdmissionPolicy: "validatingadmissionpolicies",
};
const CLUSTER_WIDE = new Set([
  "Namespace",
  "CustomResourceDefinition",
  "ValidatingAdmissionPolicy",
  "ValidatingAdmissionPolicyBinding",
]);

export function pathOfKind({ apiVersion, kind }: KubeObject, namespace: string): string {
  const root = apiVersion.includes("/") ? `/apis/${apiVersion}` : `/api/${apiVersion}`;
  const plural = PLURALS[kind] ?? `${kind.toLowerCase()}s`;
  return `${root}${CLUSTER_WIDE.has(kind) ? "" : `/namespaces/${namespace}`}/${plural}`;
}
