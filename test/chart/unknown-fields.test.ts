/** A field that tenure does not know, such as one of a later Kubernetes, must reach the cluster or tenure-run. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { parse, stringify } from "yaml";
import { at, needs, podSpecOf, render, Rendering } from "../support/chart/helm.ts";
import { probesOf } from "../support/chart/run-options.ts";
import { runInject } from "../support/inject.ts";
import { wrap } from "./support/created-chart.ts";
import { RUN } from "./support/short-form.ts";
import { documents, job, workload, writeChart } from "./support/wrapped-chart.ts";

const LATER = { later: { count: 1, names: ["a"] } };

// Apart from `later`, these are fields of Kubernetes 1.38.
const PROBES = {
  startupProbe: { httpGet: { port: 8080, protocol: "HTTP2", ...LATER }, ...LATER },
  livenessProbe: { grpc: { port: 8080, mode: "TLS", ...LATER }, ...LATER },
  readinessProbe: { exec: { command: ["check"], ...LATER }, ...LATER },
};
const SECURITY = { cgroupOptions: { mountMode: "Writable" }, ...LATER };
const POD_SECURITY = { seccompProfile: { type: "OCI", oci: { ref: "registry.example.com/profile:1" } }, ...LATER };
const VOLUME = { name: "data", nfs: { server: "files.example.com", path: "/", ...LATER }, ...LATER };
const MOUNT = { name: "data", mountPath: "/data", ...LATER };
const CONTAINER = { name: "app", image: "app", hostCgroupNamespace: false, securityContext: SECURITY, ...LATER };
const POD = { podNetwork: "Default", securityContext: POD_SECURITY, ...LATER };
const DEPLOYMENT = { scheduling: { schedulingPolicy: { basic: {} } }, ...LATER };
const JOB = { podFailurePolicy: { rules: [{ name: "fatal", action: "FailJob" }] }, ...LATER };

function deploymentWith(command: readonly string[]): string {
  const containers = [{ ...CONTAINER, ...PROBES, command, volumeMounts: [MOUNT] }];
  const podMetadata = { labels: { app: "web", "tenure/verify-rollouts": "true" } };
  return workload("web", { spec: DEPLOYMENT, podMetadata, pod: { ...POD, containers, volumes: [VOLUME] } });
}

function jobWithLock(): string {
  const containers = [{ ...CONTAINER, command: [RUN, "--lock=task", "--", "task"] }];
  const object = parse(job("task", { pod: { ...POD, containers } })) as { readonly spec: object };
  return stringify({ ...object, spec: { ...object.spec, ...JOB } });
}

function expectInProgram(rendering: Rendering): void {
  const pod = podSpecOf(rendering.get("Deployment"));
  const container = at(pod, "containers", 0);
  expect(probesOf(container)).toMatchObject(PROBES);
  expect(at(container, "securityContext")).toMatchObject(SECURITY);
  expect(at(container, "volumeMounts")).toContainEqual(MOUNT);
  expect(at(pod, "securityContext")).toMatchObject(POD_SECURITY);
  expect(at(pod, "volumes")).toContainEqual(VOLUME);
}

function expectInWorkload(rendering: Rendering, kind: string, name: string, spec: object): void {
  const template = { spec: { ...POD, containers: [CONTAINER] } };
  expect(rendering.get(kind, name)).toMatchObject({ spec: { ...spec, template } });
}

async function inject(input: string, ...args: readonly string[]): Promise<Rendering> {
  const { status, stdout, stderr } = await runInject(input, ["--group=lock", "--workload=web", ...args]);
  expect(status, stderr).toBe(0);
  return new Rendering(stdout);
}

describe("unknown fields", () => {
  needs("helm");
  const directory = mkdtempSync(join(tmpdir(), "tenure-fields-"));
  afterAll(() => rmSync(directory, { recursive: true }));

  const manifests = documents(deploymentWith([RUN, "--", "app"]), jobWithLock());

  it.each([
    ["tenure.addSidecar", () => render({ chart: writeChart(directory, { "web.yaml": wrap(manifests) }) })],
    ["tenure inject", () => inject(manifests, "--workload=task")],
  ])("survive the short form of %s", async (_, deploy) => {
    const rendering = await deploy();
    expectInProgram(rendering);
    expectInWorkload(rendering, "Deployment", "web", DEPLOYMENT);
    expectInWorkload(rendering, "Job", "task", JOB);
  });

  it("survive tenure inject --singleton", async () => {
    const rendering = await inject(deploymentWith(["app"]), "--singleton", "--stop-signal=SIGTERM");
    expectInProgram(rendering);
    expectInWorkload(rendering, "Deployment", "web", DEPLOYMENT);
  });

  it("survive the schema and the templates of the standalone chart", () => {
    const program = { image: "app", command: ["app"], securityContext: SECURITY, volumeMounts: [MOUNT], ...PROBES };
    const pod = { podSecurityContext: POD_SECURITY, volumes: [VOLUME] };
    expectInProgram(render({ values: { workload: { kind: "Deployment", singleton: true, ...program, ...pod } } }));
  });
});
