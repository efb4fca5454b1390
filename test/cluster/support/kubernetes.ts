/**
 * Access to the cluster that `kubectl` is configured for, with one namespace per test file. The cluster is used only if
 * TEST_CLUSTER_IMAGE is set, so that a plain `npm test` never touches your own cluster.
 */
import { execFile, spawnSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { toolSkipReason, pathOf } from "../../../scripts/tools.ts";
import { RELEASED_VERSION, unpackProgram } from "../../support/last-release.ts";
import { waitFor } from "../../support/timeout.ts";

const run = promisify(execFile);
/** The timeout of a single command. It is longer than the timeouts passed to the commands. */
const TIMEOUT_MS = 540_000;
/** The limit of a wait for Kubernetes, such as for a pod to start. It only guards against a hang. */
export const CLUSTER_TIMEOUT_MS = 480_000;
/** The same limit, as an option of kubectl and Helm. */
export const TIMEOUT_FLAG = `--timeout=${CLUSTER_TIMEOUT_MS}ms`;

/** The mount path of the ConfigMap `code`, which contains the programs in this directory. */
export const CODE = "/opt/code";
const PROGRAMS = [
  "application.mjs",
  "client.mjs",
  "journal.mjs",
  "outbox.mjs",
  "poller.mjs",
  "recorder.mjs",
  "release.mjs",
  "rows.mjs",
  "store.mjs",
  "stubborn.mjs",
  "task.mjs",
  "writer.mjs",
];

/** Without a request, a container gets 2 shares of a busy CPU while a sidecar gets 51, and can stall for seconds. */
const DEFAULT_REQUESTS = {
  apiVersion: "v1",
  kind: "LimitRange",
  metadata: { name: "default-requests" },
  spec: { limits: [{ type: "Container", defaultRequest: { cpu: "100m" } }] },
};

export const IMAGE = process.env["TEST_CLUSTER_IMAGE"] ?? "";
/** The path of the test/cluster/machine script, if that script started the cluster. */
export const MACHINE = process.env["TEST_CLUSTER_MACHINE"] ?? "";

/** Returns why cluster tests cannot run here, or null if they can. */
export function clusterSkipReason(): string | null {
  const { TEST_CLUSTER_FAULT: fault = "npm run test:cluster starts one" } = process.env;
  if (IMAGE === "") return `needs a cluster: ${fault}`;
  const helm = toolSkipReason("helm");
  if (helm !== null) return helm;
  const boots = ["get", "nodes", "-o", "jsonpath={range .items[*]}{.status.nodeInfo.bootID}{'\\n'}{end}"];
  const { status, stdout, stderr, error } = spawnSync("kubectl", boots, { encoding: "utf8", timeout: TIMEOUT_MS });
  if (status !== 0)
    throw new Error(`TEST_CLUSTER_IMAGE is set, but no cluster is reachable: ${error?.message ?? stderr}`);
  // The tests compare deadlines of different pods.
  const clocks = new Set(stdout.trim().split("\n"));
  return clocks.size === 1 ? null : "needs nodes that share a kernel, such as those of kind";
}

/** Returns why tests that inject node failures cannot run here, or null if they can. */
export function faultSkipReason(): string | null {
  return clusterSkipReason() ?? (MACHINE === "" ? "needs the project's test cluster: npm run test:cluster" : null);
}

/** Returns a skip reason if the cluster is older than Kubernetes 1.<minor>, or null otherwise. */
export function before(minor: number): string | null {
  const { stdout } = spawnSync("kubectl", ["get", "--raw", "/version"], { encoding: "utf8", timeout: TIMEOUT_MS });
  const actual = /"minor": "(?<minor>\d+)/u.exec(stdout)?.groups?.["minor"] ?? "0";
  return Number(actual) < minor ? `needs Kubernetes 1.${minor}, and this is 1.${actual}` : null;
}

/** Runs the test cluster's control script, which injects and heals faults and runs commands on nodes. */
export async function machine(...args: readonly string[]): Promise<string> {
  const { stdout } = await run(MACHINE, args, { timeout: TIMEOUT_MS, maxBuffer: 2 ** 28 });
  return stdout;
}

/** Loads an image with the bundle of the last release onto every node, and returns its tag. */
export async function loadLastRelease(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "tenure-released-"));
  try {
    await machine("load-program", `tenure:${RELEASED_VERSION}`, await unpackProgram(directory));
  } finally {
    await rm(directory, { recursive: true });
  }
  return RELEASED_VERSION;
}

export class Namespace {
  readonly name: string;

  private constructor(name: string) {
    this.name = name;
  }

  /** With an empty prefix, the name is purely numeric. */
  static async create(prefix: string): Promise<Namespace> {
    const namespace = new Namespace([prefix, process.pid].filter((part) => part !== "").join("-"));
    await run("kubectl", ["create", "namespace", namespace.name]);
    await namespace.create(DEFAULT_REQUESTS);
    // A controller creates the default service account, and pods are rejected until it exists.
    await waitFor(() => namespace.kubectl("get", "serviceaccount", "default"), TIMEOUT_MS, 200);
    const files = PROGRAMS.map((file) => `--from-file=${join(import.meta.dirname, file)}`);
    await namespace.kubectl("create", "configmap", "code", ...files);
    return namespace;
  }

  async kubectl(...args: readonly string[]): Promise<string> {
    return this.run("kubectl", ...args);
  }

  async helm(...args: readonly string[]): Promise<string> {
    return this.run(pathOf("helm"), ...args);
  }

  /** Runs commands from the manual in this namespace. */
  async shell(script: string, cwd?: string): Promise<void> {
    const prelude = `kubectl() { command kubectl --namespace=${this.name} "$@"; }
      helm() { "${pathOf("helm")}" --namespace=${this.name} "$@"; }`;
    await run("sh", ["-ec", `${prelude}\n${script}`], { cwd, timeout: TIMEOUT_MS });
  }

  /** Runs one of the programs in a separate pod, outside any group, and returns the pod's IP address. */
  async start(program: string, args: readonly string[] = [], nodeName?: string): Promise<string> {
    const container = {
      name: program,
      image: IMAGE,
      command: ["node", `${CODE}/${program}.mjs`, ...args],
      volumeMounts: [{ name: "code", mountPath: CODE }],
    };
    const volumes = [{ name: "code", configMap: { name: "code" } }];
    const spec = { nodeName, containers: [container], volumes, terminationGracePeriodSeconds: 0 };
    await this.kubectl("run", program, `--image=${IMAGE}`, `--overrides=${JSON.stringify({ spec })}`);
    await this.kubectl("wait", "--for=condition=Ready", `pod/${program}`, TIMEOUT_FLAG);
    return this.kubectl("get", "pod", program, "-o", "jsonpath={.status.podIP}");
  }

  /** Sends a GET request to the pod's own sidecar. `fetch` would take several times as much CPU time to load. */
  async get(pod: string, path: string): Promise<unknown> {
    const request = `http.get("http://127.0.0.1:4040${path}", (response) => response.pipe(process.stdout))`;
    return JSON.parse(await this.kubectl("exec", pod, "-c", "tenure", "--", "node", "-e", request));
  }

  /** Assigns a pod that no scheduler is responsible for to a node. */
  async bind(pod: string, node: string): Promise<void> {
    // Poll, because `kubectl wait --for=create` requires kubectl 1.31.
    await waitFor(() => this.kubectl("get", "pod", pod), CLUSTER_TIMEOUT_MS, 200);
    await this.create({ apiVersion: "v1", kind: "Binding", metadata: { name: pod }, target: { name: node } });
  }

  /** Requests an eviction, as a node drain does. Fails if a disruption budget forbids it. */
  async evict(pod: string): Promise<void> {
    const eviction = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name: pod } };
    await this.create(eviction, `--raw=/api/v1/namespaces/${this.name}/pods/${pod}/eviction`);
  }

  async create(object: object, ...args: readonly string[]): Promise<string> {
    const creation = run("kubectl", ["--namespace", this.name, "create", "-f", "-", ...args], { timeout: TIMEOUT_MS });
    creation.child.stdin?.end(JSON.stringify(object));
    return (await creation).stdout;
  }

  /** Does not wait for the pods to terminate. */
  async remove(): Promise<void> {
    await run("kubectl", ["delete", "namespace", this.name, "--wait=false"], { timeout: TIMEOUT_MS });
  }

  async run(program: string, ...args: readonly string[]): Promise<string> {
    try {
      return await this.#run(program, ...args);
    } catch (error) {
      if (!(error instanceof Error) || !/timed out|deadline exceeded/u.test(error.message)) throw error;
      throw new Error(`${error.message}\n${await this.#diagnostics()}`, { cause: error });
    }
  }

  async #run(program: string, ...args: readonly string[]): Promise<string> {
    const { stdout } = await run(program, ["--namespace", this.name, ...args], {
      timeout: TIMEOUT_MS,
      maxBuffer: 2 ** 28,
    });
    return stdout;
  }

  /** Collects diagnostics for a command that timed out. */
  async #diagnostics(): Promise<string> {
    const commands = [
      ["get", "pods", "-o", "wide"],
      ["events", "--types=Warning"],
      ["logs", "--selector=tenure/group", "--container=tenure", "--prefix", "--tail=20", "--max-log-requests=50"],
    ];
    const outputs = commands.map((command) =>
      this.#run("kubectl", ...command).catch((error: unknown) => String(error)),
    );
    return (await Promise.all(outputs)).join("\n");
  }
}
