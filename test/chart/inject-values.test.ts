/** Tests that `tenure inject` applies or reports each key of `--values`, and its remedy for repeated metrics. */
import { execSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { parse, stringify } from "yaml";
import { pathOf } from "../../scripts/tools.ts";
import {
  findingsOf,
  type Injected,
  injected,
  LABELS,
  networkPolicy,
  object,
  service,
  SINGLETON,
  workload,
} from "../support/chart/inject-manifests.ts";
import { at, needs, podSpecOf, render, ROOT, sidecarOf } from "../support/chart/helm.ts";
import { runInject } from "../support/inject.ts";
import { missingPromtool } from "./support/monitoring.ts";

const directory = mkdtempSync(join(tmpdir(), "tenure-inject-values-"));
afterAll(() => rmSync(directory, { recursive: true }));

const PAGE = readFileSync(join(ROOT, "docs", "reference", "inject.md"), "utf8");
const REMEDY: unknown = parse(/## Metrics\n.*?```yaml\n(.*?)```/su.exec(PAGE)?.[1] ?? "");

function withValues(values: object | string, input = [workload()], ...args: readonly string[]): Promise<Injected> {
  const path = join(directory, "values.yaml");
  writeFileSync(path, typeof values === "string" ? values : stringify(values));
  return injected(input, [...SINGLETON, `--values=${path}`, ...args], { HELM_BIN: pathOf("helm"), HOME: directory });
}

function unusedIn({ report }: Injected): string[] {
  return [...report.matchAll(/not affected by (.*?)\. /gu)].flatMap(([, keys = ""]) => keys.split(", "));
}

describe("--values", () => {
  needs("helm");

  it("keeps the group in the workload's namespace", async () => {
    const result = await withValues({ namespaceOverride: "elsewhere" });
    expect(unusedIn(result)).toEqual(["namespaceOverride"]);
    expect(result.output.text).not.toContain("elsewhere");
  });

  it("reports the keys that do not reach the workload", async () => {
    const values = {
      replicas: 5,
      verifyRollouts: false,
      leaderService: { ports: [{ port: 80 }], publishNotReadyAddresses: false },
      podDisruptionBudget: { maxUnavailable: 2 },
      image: { tag: "9", pullPolicy: "Always" },
      fullnameOverride: "a",
      workload: { whenUnsatisfiable: "DoNotSchedule", args: [] },
      serviceAccount: { name: "a" },
      inject: false,
      tests: { enabled: true },
      lease: { duration: "5s" },
    };
    const budget = object("policy/v1", "PodDisruptionBudget", { selector: { matchLabels: LABELS } });
    expect(unusedIn(await withValues(values, [workload(), budget])).join(" ")).toBe(
      "replicas verifyRollouts leaderService.publishNotReadyAddresses podDisruptionBudget.maxUnavailable image.tag " +
        "fullnameOverride workload.whenUnsatisfiable serviceAccount.name inject tests.enabled",
    );
  });

  it("adds the workload's nodes to the other placement of the Jobs", async () => {
    const jobs = { priorityClassName: "high", affinity: { podAntiAffinity: { rule: 1 } } };
    const pod = { nodeSelector: { pool: "a" }, affinity: { nodeAffinity: { rule: 2 } } };
    const spec = podSpecOf((await withValues({ jobs }, [workload({ pod })])).output.get("Job"));
    expect(spec).toMatchObject(jobs);
    expect(spec).toMatchObject(pod);
  });

  it("can allow all traffic of a singleton, its witnesses and its Jobs where all traffic is denied", async () => {
    const denial = networkPolicy({ podSelector: {}, policyTypes: ["Ingress", "Egress"] });
    const input = [workload(), service({ targetPort: "http" }), denial];
    expect(findingsOf((await withValues({}, input, "--network-policy")).report)).toEqual(["egress", "job-egress"]);

    const egress = { enabled: true, apiServer: { anywhere: true, ports: [8443] } };
    const values = { witness: { enabled: true }, networkPolicy: { enabled: true, egress } };
    expect(findingsOf((await withValues(values, input)).report)).toEqual([]);
  });

  it("keeps a Guaranteed pod with the pasted remedy, and still applies the earlier file", async () => {
    const input = [workload({ container: { resources: { limits: { cpu: "1", memory: "1Gi" } } } })];
    const { stderr } = await runInject(input, SINGLETON);
    const [, command = "", file = ""] = /run `(.*)`, and add --values=(\S+)/u.exec(stderr) ?? [];
    execSync(command, { cwd: directory });

    const { output } = await withValues({ sidecar: { logLevel: "debug" } }, input, `--values=${join(directory, file)}`);
    const amounts = { cpu: "1", memory: "256Mi" };
    const sidecar = sidecarOf(output.get("Deployment"));
    expect(at(sidecar, "resources")).toEqual({ requests: amounts, limits: amounts });
    expect(at(sidecar, "env")).toContainEqual({ name: "TENURE_LOG_LEVEL", value: "debug" });
  });

  it("does not report a key with which the result agrees", async () => {
    const values = "replicas: 5\nverifyRollouts: no\npodDisruptionBudget: { maxUnavailable: 2 }\nworkload:\n";
    const { report } = await withValues(values, [workload()], "--replicas=5", "--no-verify-rollouts");
    expect(findingsOf(report)).toEqual([]);
  });

  it.each(["750ms", "5s", "1m1s"])("gives the same output for a lease of %s as --lease-duration", async (duration) => {
    const { text } = (await withValues({ lease: { duration } })).output;
    const option = `--lease-duration=${duration}`;
    expect((await injected([workload()], [...SINGLETON, option])).output.text).toBe(text);
    const overridden = await withValues({ lease: { duration: "9s" } }, [workload()], option);
    expect([overridden.output.text, ...unusedIn(overridden)]).toEqual([text, "lease.duration"]);
  });

  it("reports that sidecar.env overrides --lease-duration", async () => {
    const values = { sidecar: { env: [{ name: "TENURE_LEASE_DURATION", value: "9s" }] } };
    expect((await withValues(values, [workload()], "--lease-duration=5s")).report).toContain(
      "--lease-duration: TENURE_LEASE_DURATION in sidecar.env takes precedence.",
    );
  });

  it("removes every fixed user and group with the documented values for OpenShift", async () => {
    const values = /## OpenShift\n.*?```yaml\n(.*?)```/su.exec(PAGE)?.[1] ?? "";
    const witness = "witness: { enabled: true }\n";
    expect((await withValues(witness)).output.text).toContain("65532");
    const result = await withValues(witness + values);
    expect(result.output.text).not.toMatch(/runAsUser|runAsGroup|fsGroup/u);
    expect(unusedIn(result)).toEqual([]);
  });

  it("accepts a file that only Helm can read, and reports that", async () => {
    expect((await withValues("replicas: 3\n---\nreplicas: 3\n")).report).toContain("Cannot check that every key");
  });

  it("keeps its choice of nodes for the certificate Job, as the chart does, whose spreading the pods get", async () => {
    const affinity = { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 1 }] } };
    const [own, other] = [{ key: "a" }, { key: "b" }];
    const input = [workload({ pod: { nodeSelector: { a: "b" }, tolerations: [own, other] } })];
    const { output, pod } = await withValues({ workload: { affinity, tolerations: [other] } }, input);
    const job = podSpecOf(output.get("Job"));
    expect(job).toMatchObject({ affinity, tolerations: [other, own] });
    expect(job).not.toHaveProperty("nodeSelector");
    const chart = podSpecOf(
      render({ release: "lock", values: { workload: { kind: "Deployment" } } }).get("Deployment"),
    );
    for (const key of ["topologySpreadConstraints", "affinity"]) expect(at(pod, "spec", key)).toEqual(at(chart, key));
  });
});

/** Serves one series at a loopback address, as a pod's relay does for the leader's program. */
async function startRelay(): Promise<string> {
  const server = createServer((_, response) => response.setHeader("Content-Type", "text/plain").end("pages 1\n"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return `127.0.0.1:${String(at(server.address(), "port"))}`;
}

/** Returns the URL of a Prometheus server with these scrape configurations. */
async function startPrometheus(jobs: readonly object[]): Promise<string> {
  const path = join(directory, "prometheus.yaml");
  writeFileSync(path, JSON.stringify({ global: { scrape_interval: "500ms" }, scrape_configs: jobs }));
  const args = [`--config.file=${path}`, `--storage.tsdb.path=${directory}/data`, "--web.listen-address=127.0.0.1:0"];
  const child = spawn("prometheus", args, { stdio: ["ignore", "ignore", "pipe"] });
  const exited = once(child, "exit");
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await exited;
  });
  let log = "";
  child.stderr.setEncoding("utf8").on("data", (part: string) => (log += part));
  const pattern = /Listening on".* address=(\S+)/u;
  await vi.waitFor(() => expect(log).toMatch(pattern), { timeout: 30_000 });
  return `http://${pattern.exec(log)?.[1]}`;
}

describe("the documented remedy for repeated metrics", () => {
  needs("helm");

  it.each([
    ["lock", 0],
    ["another-group", 1],
  ])("removes the warning only with the group's own name: %s", async (name, warnings) => {
    const relabelings: unknown = JSON.parse(JSON.stringify(at(REMEDY, "relabelings")).replace("wiki-lock", name));
    const podMetricsEndpoints = [{ port: "http", relabelings }];
    const monitor = object("monitoring.coreos.com/v1", "PodMonitor", { selector: {}, podMetricsEndpoints });
    const { report } = await withValues({ leader: { label: true } }, [workload(), monitor]);
    expect(findingsOf(report)).toHaveLength(warnings);
  });

  it("makes Prometheus count the program once, and keeps the targets of other programs", async (context) => {
    context.skip(missingPromtool() !== null, missingPromtool() ?? undefined);
    // Kubernetes discovery presents the labels of a pod in this form.
    const label = "__meta_kubernetes_pod_label_tenure";
    const standby = { [`${label}_group`]: "wiki-lock", app: "wiki" };
    const pods = [{ ...standby, [`${label}_leader`]: "true" }, standby, standby, { app: "other" }];
    const targets = await Promise.all(pods.map(async (labels) => ({ targets: [await startRelay()], labels })));
    const rules: unknown = JSON.parse(
      JSON.stringify(at(REMEDY, "relabelings")).replace("sourceLabels", "source_labels"),
    );
    const url = await startPrometheus([
      { job_name: "before", static_configs: targets },
      { job_name: "after", static_configs: targets, relabel_configs: rules },
    ]);
    const sums = async (): Promise<string[]> => {
      // Only the third sample of a series shows that every target has had its turn.
      const query = "sum by (job, app) (pages) and on () max(count_over_time(pages[1m])) > 2";
      const body: unknown = await (await fetch(`${url}/api/v1/query?query=${encodeURIComponent(query)}`)).json();
      return (at(body, "data", "result") as readonly unknown[])
        .map((row) => [at(row, "metric", "job"), at(row, "metric", "app"), at(row, "value", 1)].join(" "))
        .toSorted();
    };
    const expected = ["after other 1", "after wiki 1", "before other 1", "before wiki 3"];
    await vi.waitFor(async () => expect(await sums()).toEqual(expected), { timeout: 40_000, interval: 250 });
  }, 80_000);
});
