/** Small manifests for the tests of `tenure inject`. */
import { expect } from "vitest";
import type { Environment } from "../../../src/config/environment.ts";
import { at, podOf, Rendering } from "./helm.ts";
import { runInject } from "../inject.ts";

/** Most tests omit the service account, to keep their input small. */
export const DEFAULT_ACCOUNT = "--ignore=default-account";
export const GROUP = ["--group=lock", "--image=registry.example.com/tenure:latest", DEFAULT_ACCOUNT];
export const CHECK = ["--check", DEFAULT_ACCOUNT];
/** Most tests omit the Service, to keep their input small. */
export const NO_SERVICE = "--ignore=no-service";
export const SINGLETON = [...GROUP, "--singleton", "--stop-signal=SIGTERM", NO_SERVICE];
export const LABELS = { app: "wiki" };

export interface Shape {
  readonly kind?: string;
  readonly name?: string;
  readonly labels?: object;
  readonly annotations?: object;
  readonly container?: object;
  readonly pod?: object;
  readonly spec?: object;
}

export function object(apiVersion: string, kind: string, spec: object, name = "wiki"): object {
  return { apiVersion, kind, metadata: { name }, spec };
}

/** A workload whose program listens on the port `http`, and keeps its data on a shared volume. */
export function workload({ kind = "Deployment", name, labels, annotations, container, pod, spec }: Shape = {}): object {
  const program = {
    name: "wiki",
    image: "wiki:1",
    command: ["wiki"],
    ports: [{ name: "http", containerPort: 8080 }],
    volumeMounts: [{ name: "data", mountPath: "/data" }],
    ...container,
  };
  const template = {
    metadata: { labels: { ...LABELS, ...labels }, annotations },
    spec: { containers: [program], volumes: [{ name: "data", nfs: { server: "nfs", path: "/" } }], ...pod },
  };
  return object("apps/v1", kind, { selector: { matchLabels: LABELS }, template, ...spec }, name);
}

export function service(port: object, spec: object = {}, name = "wiki"): object {
  return object("v1", "Service", { selector: LABELS, ports: [{ port: 80, ...port }], ...spec }, name);
}

export function networkPolicy(spec: object, name = "wiki"): object {
  return object("networking.k8s.io/v1", "NetworkPolicy", { podSelector: { matchLabels: LABELS }, ...spec }, name);
}

export interface Injected {
  readonly output: Rendering;
  readonly report: string;
  /** The pod template of the workload `wiki`, and its first container. */
  readonly pod: unknown;
  readonly container: unknown;
}

/** Expects the command to succeed. */
export async function injected(input: readonly object[], args = SINGLETON, env?: Environment): Promise<Injected> {
  const { status, stdout, stderr } = await runInject(input, args, env);
  expect(status, stderr).toBe(0);
  const output = new Rendering(stdout);
  const target = output.objects.find(
    ({ apiVersion, metadata }) => apiVersion === "apps/v1" && metadata.name === "wiki",
  );
  const pod = target && podOf(target);
  return { output, report: stderr, pod, container: at(pod, "spec", "containers", 0) };
}

/** Expects a refusal without output, and returns the report. */
export async function refused(
  input: string | Buffer | readonly object[],
  args = SINGLETON,
  env?: Environment,
): Promise<string> {
  const { status, stdout, stderr } = await runInject(input, args, env);
  expect({ status, stdout }, stderr).toEqual({ status: 1, stdout: "" });
  return stderr;
}

/** The names of the findings in a report. */
export function findingsOf(report: string): string[] {
  return [...new Set(report.match(/(?<=\[)[a-z\d-]+(?=\]$)/gmu))];
}
