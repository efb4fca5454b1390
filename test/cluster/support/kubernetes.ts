/**
 * The cluster that `kubectl` reaches, with a namespace for each file of tests. It is used only if TEST_CLUSTER_IMAGE is
 * set, so that a plain `npm test` never touches your own cluster.
 */
import { execFile, spawnSync } from "node:child_process";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { brotliDecompressSync } from "node:zlib";
import { missing, pathOf } from "../../../scripts/tools.ts";
import { RELEASED } from "../../compat/released/support/versions.ts";
import { Timeout } from "../../support/timeout.ts";

const run = promisify(execFile);
/** For any one command; longer than the commands' own time limits. */
const TIMEOUT_MS = 300_000;

/** Where pods find the programs of this folder: the ConfigMap `code`. */
export const CODE = "/opt/code";
const PROGRAMS = ["application.mjs", "client.mjs", "journal.mjs", "stubborn.mjs"];

export const IMAGE = process.env["TEST_CLUSTER_IMAGE"] ?? "";
/** The command of test/cluster/machine, when this is its cluster. */
const MACHINE = process.env["TEST_CLUSTER_MACHINE"] ?? "";

/** Why no test can run here; null: they can. */
export function unusable(): string | null {
  const { TEST_CLUSTER_FAULT: fault = "npm run test:cluster has one" } = process.env;
  if (IMAGE === "") return `needs a cluster: ${fault}`;
  const helm = missing("helm");
  if (helm !== null) return helm;
  const boots = ["get", "nodes", "-o", "jsonpath={range .items[*]}{.status.nodeInfo.bootID}{'\\n'}{end}"];
  const { status, stdout, stderr, error } = spawnSync("kubectl", boots, { encoding: "utf8", timeout: 60_000 });
  if (status !== 0)
    throw new Error(`TEST_CLUSTER_IMAGE is set, but no cluster is reachable: ${error?.message ?? stderr}`);
  // The tests compare deadlines of different pods.
  const clocks = new Set(stdout.trim().split("\n"));
  return clocks.size === 1 ? null : "needs nodes that share a kernel, such as those of kind";
}

/** Why no node can be broken here; null: it can. */
export function unbreakable(): string | null {
  return unusable() ?? (MACHINE === "" ? "needs a cluster of the project's own: npm run test:cluster" : null);
}

/** Why a test of what Kubernetes 1.<minor> brought cannot run on this cluster, which is reached; null: it can. */
export function before(minor: number): string | null {
  const { stdout } = spawnSync("kubectl", ["get", "--raw", "/version"], { encoding: "utf8", timeout: 60_000 });
  const actual = /"minor": "(?<minor>\d+)/u.exec(stdout)?.groups?.["minor"] ?? "0";
  return Number(actual) < minor ? `needs Kubernetes 1.${minor}, and this is 1.${actual}` : null;
}

/** Breaks or mends a part of the project's own cluster, or runs a command there. */
export async function machine(...args: readonly string[]): Promise<string> {
  const { stdout } = await run(MACHINE, args, { timeout: TIMEOUT_MS, maxBuffer: 2 ** 28 });
  return stdout;
}

/** Puts the program of a released version on every node, in an image like today's. Returns the image's tag. */
export async function loadReleased(version: string): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "tenure-released-"));
  try {
    const program = join(directory, "main.js");
    await writeFile(program, brotliDecompressSync(await readFile(join(RELEASED, version, "main.js.br"))));
    await machine("load-program", `tenure:${version}`, program);
  } finally {
    await rm(directory, { recursive: true });
  }
  return version;
}

export class Namespace {
  readonly name: string;

  private constructor(name: string) {
    this.name = name;
  }

  /** Without a prefix, its name is a number. */
  static async create(prefix: string): Promise<Namespace> {
    const namespace = new Namespace([prefix, process.pid].filter((part) => part !== "").join("-"));
    await run("kubectl", ["create", "namespace", namespace.name]);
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

  /** Runs one of the programs in a pod of its own, outside of any group. Returns its address. */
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
    await this.kubectl("wait", "--for=condition=Ready", `pod/${program}`, "--timeout=120s");
    return this.kubectl("get", "pod", program, "-o", "jsonpath={.status.podIP}");
  }

  /** Its pods may take their time; no test waits for that. */
  async remove(): Promise<void> {
    await run("kubectl", ["delete", "namespace", this.name, "--wait=false"], { timeout: TIMEOUT_MS });
  }

  async run(program: string, ...args: readonly string[]): Promise<string> {
    try {
      return await this.#run(program, ...args);
    } catch (error) {
      if (!(error instanceof Error) || !/timed out|deadline exceeded/u.test(error.message)) throw error;
      throw new Timeout(`${error.message}\n${await this.#state()}`, { cause: error });
    }
  }

  async #run(program: string, ...args: readonly string[]): Promise<string> {
    const { stdout } = await run(program, ["--namespace", this.name, ...args], {
      timeout: TIMEOUT_MS,
      maxBuffer: 2 ** 28,
    });
    return stdout;
  }

  /** Of something that was waited for in vain. */
  async #state(): Promise<string> {
    const looks = [
      ["get", "pods", "-o", "wide"],
      ["events", "--types=Warning"],
      ["logs", "--selector=tenure/group", "--container=tenure", "--prefix", "--tail=20", "--max-log-requests=50"],
    ];
    const answers = looks.map((look) => this.#run("kubectl", ...look).catch((error: unknown) => String(error)));
    return (await Promise.all(answers)).join("\n");
  }
}
