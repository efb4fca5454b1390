/** Renders charts with Helm, as text and as objects. `render` expects success, and `renderError` expects failure. */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { beforeEach } from "vitest";
import { parseAllDocuments } from "yaml";
import { toolSkipReason, type Requirement, pathOf } from "../../../scripts/tools.ts";
import { FEWER_COLLECTIONS } from "./go-runtime.ts";

export const ROOT = join(import.meta.dirname, "..", "..", "..");
export const CHART = join(ROOT, "charts", "tenure");
const KUBERNETES = "1.37.0";

export interface KubeObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly data?: Readonly<Record<string, string>>;
}

/** Helm 4 and Helm 3. */
export type Helm = "helm" | "helm3";

export interface RenderOptions {
  readonly values?: unknown;
  /** The name of a preset, such as `ha` for values-ha.yaml. */
  readonly preset?: string;
  readonly chart?: string;
  readonly release?: string;
  readonly kubernetes?: string;
  readonly args?: readonly string[];
  readonly tool?: Helm;
}

/** Skips every test in the enclosing suite, with a reason, if a tool is not installed. */
export function needs(...tools: readonly Requirement[]): void {
  const reason = toolSkipReason(...tools);
  beforeEach((context) => {
    context.skip(reason !== null, reason ?? undefined);
  });
}

export function runHelm(
  args: readonly string[],
  input = "",
  tool: Helm = "helm",
): { status: number | null; stdout: string; stderr: string } {
  // Isolate Helm from the user's plugins and cluster.
  const env = { ...process.env, ...FEWER_COLLECTIONS, HELM_NO_PLUGINS: "1", KUBECONFIG: "/dev/null" };
  return spawnSync(pathOf(tool), args, { cwd: ROOT, env, input, encoding: "utf8", maxBuffer: 2 ** 26 });
}

function template({
  values = {},
  preset,
  chart = CHART,
  release = "app",
  kubernetes = KUBERNETES,
  args = [],
  tool = "helm",
}: RenderOptions) {
  const presets = preset === undefined ? [] : ["-f", join(CHART, `values-${preset}.yaml`)];
  const all = ["template", release, chart, "--kube-version", kubernetes, ...presets, "-f", "-", ...args];
  return runHelm(all, JSON.stringify(values), tool);
}

export class Rendering {
  readonly text: string;
  readonly objects: readonly KubeObject[];

  constructor(text: string) {
    this.text = text;
    this.objects = parseAllDocuments(text)
      .map((document): unknown => {
        // A duplicate key, for example.
        const [problem] = [...document.errors, ...document.warnings];
        if (problem !== undefined) throw problem;
        return document.toJSON() as unknown;
      })
      .filter((object): object is KubeObject => typeof object === "object" && object !== null && "kind" in object);
  }

  /** Returns the only object of this kind and, if given, this name. */
  get(kind: string, name?: string): KubeObject {
    const found = this.all(kind).filter((object) => name === undefined || object.metadata.name === name);
    const [only] = found;
    if (only === undefined || found.length > 1)
      throw new Error(`expected one ${kind} ${name ?? ""}, found ${found.length}`);
    return only;
  }

  all(kind: string): readonly KubeObject[] {
    return this.objects.filter((object) => object.kind === kind);
  }

  /** The text for snapshots: without the embedded scripts, the hashes, and the blank lines that vary with Helm. */
  get stable(): string {
    return this.text
      .replaceAll(/\n+(?=---\n|$)/gu, "\n")
      .replaceAll(/^(\s+tenure\/worker: )\S+$/gmu, "$1(hash)")
      .replaceAll(/(?<=-certs-)[\da-f]{8}$/gmu, "(hash)")
      .replaceAll(/^(  \w+\.mjs: \|)\n(?:(?: {4}.*)?\n)+/gmu, "$1 (as in charts/tenure/scripts)\n");
  }
}

/** Throws Helm's error if rendering fails. */
export function render(input: RenderOptions = {}): Rendering {
  const { status, stdout, stderr } = template(input);
  if (status !== 0) throw new Error(stderr);
  return new Rendering(stdout);
}

/** Returns Helm's error. Throws if rendering succeeds. */
export function renderError(input: RenderOptions): string {
  const { status, stderr } = template(input);
  if (status === 0) throw new Error(`expected Helm to reject these values: ${JSON.stringify(input.values)}`);
  return stderr;
}

/** Returns the value at a path of keys and indexes: `at(object, "spec", "containers", 0, "image")`. */
export function at(object: unknown, ...path: readonly (string | number)[]): unknown {
  let inner = object;
  for (const key of path) inner = typeof inner === "object" && inner !== null ? Reflect.get(inner, key) : undefined;
  return inner;
}

/** A pod, or the pod template of a workload. */
export function podOf(object: KubeObject): unknown {
  if (object.kind === "Pod") return object;
  return at(object.kind === "CronJob" ? at(object, "spec", "jobTemplate") : object, "spec", "template");
}

export function podSpecOf(object: KubeObject): unknown {
  return at(podOf(object), "spec");
}

interface Variable {
  readonly name: string;
  readonly value?: string;
}

/** The sidecar's container, native or plain. */
export function sidecarOf(object: KubeObject): unknown {
  const spec = podSpecOf(object);
  const all = [at(spec, "initContainers"), at(spec, "containers")].flat();
  return all.find((container) => at(container, "name") === "tenure");
}

/**
 * The sidecar's environment as the kubelet would pass it, with the labels of the pod template and any further labels.
 * The pod name is substituted for every other downward API field. Empty variables, which count as unset, are omitted.
 */
export function environmentOf(object: KubeObject, podName: string, labels: object = {}): Record<string, string> {
  const allLabels = { ...(at(podOf(object), "metadata", "labels") as object), ...labels };
  const environment: Record<string, string> = {};
  for (const variable of at(sidecarOf(object), "env") as readonly Variable[]) {
    const field = String(at(variable, "valueFrom", "fieldRef", "fieldPath"));
    const label = /^metadata\.labels\['(.*)'\]$/u.exec(field)?.[1];
    const fromPod = label === undefined ? podName : ((at(allLabels, label) as string | undefined) ?? "");
    environment[variable.name] =
      variable.value?.replace("$(POD_PRIORITY)", environment["POD_PRIORITY"] ?? "") ?? fromPod;
  }
  return Object.fromEntries(Object.entries(environment).filter(([, value]) => value !== ""));
}
