/** Tests `tenure inject` with Helm: as its post-renderer, and as a user of the tenure chart. */
import { spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { DEFAULT_GROUP_FILE, renderDefaultGroup } from "../../scripts/docs/default-group.ts";
import { pathOf, toolSkipReason } from "../../scripts/tools.ts";
import { runInject } from "../support/inject.ts";
import { GROUP, networkPolicy, object, service, SINGLETON, workload } from "../support/chart/inject-manifests.ts";
import { at, needs, Rendering, ROOT } from "../support/chart/helm.ts";
import { installCommand } from "../support/chart/recipes.ts";

const directory = mkdtempSync(join(tmpdir(), "tenure-post-renderer-"));
const chart = join(directory, "chart");
const advisedChart = join(directory, "advised");

function writeChart(path: string, manifests: Readonly<Record<string, object>>): void {
  mkdirSync(join(path, "templates"), { recursive: true });
  writeFileSync(join(path, "Chart.yaml"), "apiVersion: v2\nname: wiki\nversion: 1.0.0\n");
  for (const [name, manifest] of Object.entries(manifests)) {
    writeFileSync(join(path, "templates", `${name}.yaml`), JSON.stringify(manifest));
  }
}

beforeAll(() => {
  // The emptyDir causes a warning that stops the command if Helm would discard it. The warnings about the ConfigMap,
  // the ipBlock and the pod's resources do not.
  const volumes = [
    { name: "data", emptyDir: {} },
    { name: "settings", configMap: { name: "settings" } },
  ];
  const volumeMounts = volumes.map(({ name }) => ({ name, mountPath: `/${name}` }));
  writeChart(chart, {
    workload: workload({ container: { volumeMounts }, pod: { volumes, resources: { limits: { memory: "1Gi" } } } }),
    policy: networkPolicy({ policyTypes: ["Egress"], egress: [{ to: [{ ipBlock: { cidr: "0.0.0.0/0" } }] }] }),
    service: service({ targetPort: 8080 }),
  });

  const kind = "StatefulSet";
  const spec = { replicas: 3, podManagementPolicy: "Parallel", updateStrategy: { type: "Recreate" } };
  writeChart(advisedChart, {
    workload: workload({ kind, labels: { "tenure/verify-rollouts": "true" }, spec }),
    autoscaler: object("autoscaling/v2", "HorizontalPodAutoscaler", { scaleTargetRef: { kind, name: "wiki" } }),
  });
  installCommand(directory);
});

afterAll(() => rmSync(directory, { recursive: true }));

describe.each(["helm3", "helm"] as const)("as a post-renderer of %s", (tool) => {
  needs(tool);

  /** Returns the output and the errors together. A shell creates the pipe, because Node.js would create a socket. */
  function helm(args: readonly string[], redirection = "2>&1 | /bin/cat"): Promise<string> {
    const env = { PATH: directory, HOME: join(directory, tool), KUBECONFIG: "/dev/null" };
    const script = ["-c", `"$@" ${redirection}`, "sh", pathOf(tool), ...args];
    // A detached process has no terminal.
    return text(spawn("/bin/sh", script, { env, cwd: directory, detached: true }).stdout);
  }

  function template(args: readonly string[], redirection?: string): Promise<string> {
    const rendererArgs = ["inject", ...SINGLETON, ...args].map((argument) => `--post-renderer-args=${argument}`);
    return helm(["template", "wiki", chart, "--post-renderer=tenure", ...rendererArgs], redirection);
  }

  beforeAll(async () => {
    if (tool === "helm" && toolSkipReason(tool) === null)
      await helm(["plugin", "install", join(ROOT, "clients", "helm")]);
  });

  it("injects the workload, and shows warnings and refusals", async () => {
    const output = await template([]);
    const start = output.indexOf("---\n");
    expect(output.slice(0, start)).toContain("[local-data]");
    const rendering = new Rendering(output.slice(start));
    expect(at(rendering.get("Deployment"), "spec", "replicas")).toBe(3);
    expect(at(rendering.get("Service", "wiki"), "spec", "ports", 0, "targetPort")).toBe(17400);
    expect(rendering.all("Role")).toHaveLength(2);

    const refusal = await template(["--container=other", "--ignore=ip-block,pod-resources"]);
    expect(refusal).toMatch(/Pass --container with one of these: wiki\.\nError: /u);
    expect(refusal).not.toContain("apiVersion");
  });

  const toFile = (operator: string): string => `${operator} ${tool}.log 2>&1; echo "status $?"; /bin/cat ${tool}.log`;

  it("shows warnings in a file to which Helm appends", async () => {
    expect(await template([], toFile(">>"))).toMatch(
      /^status 0\n.*\[local-data\].*\[ip-block\].*\[pod-resources\].*\[mutable-config\]\n---\n.*replicas"?: 3/su,
    );
  });

  it("writes nothing to a file that Helm would overwrite, and fails until the warning is ignored", async () => {
    const refusal = await template([], toFile(">"));
    expect(refusal).toMatch(/^status 1\nError: /u);
    expect(refusal).not.toContain("   ");
    // Only Helm 3 repeats the messages of a failed post-renderer.
    expect(refusal.includes("[local-data]\nerror: Helm would discard")).toBe(tool === "helm3");
    expect(await template(["--ignore=local-data"], toFile(">"))).toMatch(/^status 0\n---\n.*replicas"?: 3/su);
  });

  it("warns of an autoscaler's metric and a StatefulSet's Recreate, but never fails because of them", async () => {
    const rendererArgs = ["inject", ...GROUP].map((argument) => `--post-renderer-args=${argument}`);
    const args = ["template", "wiki", advisedChart, "--post-renderer=tenure", ...rendererArgs];
    expect(await helm(args)).toMatch(/\[no-fallback\]\n.*\[pod-utilization\]\n---\n/u);
    expect(await helm(args, toFile(">"))).toMatch(/^status 0\n---\n.*lock-peers/su);
  });
});

describe("the group of tenure inject", () => {
  needs("helm");

  it("is the chart's: run `npm run docs` after a change", () => {
    expect(readFileSync(DEFAULT_GROUP_FILE, "utf8")).toBe(renderDefaultGroup());
  });

  async function withValues(values: object, ...args: readonly string[]): ReturnType<typeof runInject> {
    writeFileSync(join(directory, "values"), JSON.stringify(values));
    const env = { HELM_BIN: pathOf("helm"), HOME: directory };
    return runInject([workload()], [...GROUP, `--values=${join(directory, "values")}`, ...args], env);
  }

  it("reports the chart's errors, and that --values needs Helm", async () => {
    expect((await withValues({ lease: { duration: "1" } })).stderr).toContain('lease.duration is "1"');
    const { status, stderr } = await runInject([workload()], [...GROUP, "--values=a"]);
    expect([status, stderr]).toEqual([1, expect.stringContaining("--values requires Helm")]);
  });

  it("needs --namespace only for an object that refers to it", async () => {
    const values = { tls: { mode: "cert-manager" } };
    expect((await withValues(values)).stderr).toContain("pass --namespace");
    const certificate = new Rendering((await withValues(values, "--namespace=a")).stdout).get(
      "Certificate",
      "lock-peers",
    );
    expect(at(certificate, "spec", "dnsNames", 0)).toBe("lock-peers.a.svc.cluster.local");
  });
});
