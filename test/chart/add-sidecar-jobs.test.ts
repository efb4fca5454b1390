/** Tests which Jobs and CronJobs `tenure.addSidecar` takes, and pastes the remedy of each refusal. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { parse } from "yaml";
import {
  at,
  type KubeObject,
  needs,
  podOf,
  podSpecOf,
  render,
  renderError,
  Rendering,
  sidecarOf,
} from "../support/chart/helm.ts";
import { wrap } from "./support/created-chart.ts";
import { settingsOf } from "./support/settings.ts";
import { account, documents, job, type Shape, workload, writeChart } from "./support/wrapped-chart.ts";

const LOCKED = { containers: [{ name: "task", image: "task", command: ["tenure-run", "--lock", "a", "--", "task"] }] };
const PRE_INSTALL = { "helm.sh/hook": "pre-install,pre-upgrade" };
const HOOKS = { workloads: { migration: { hook: true } } };
const labeled = (value: string): object => ({ labels: { "tenure/sidecar": value } });

const MEMBERS = documents(
  // A Job may have the name of a Deployment.
  job("web", { pod: LOCKED }),
  job("report", { kind: "CronJob", pod: LOCKED }),
  job("script", { pod: { initContainers: [{ name: "a", args: ["-c", "cd /app && tenure-run --lock a -- b"] }] } }),
  job("library", { kind: "CronJob", metadata: labeled("true") }),
  job("pod-label", { kind: "CronJob", podMetadata: labeled("true") }),
);

const OTHERS = documents(
  job("unrelated", { metadata: { annotations: PRE_INSTALL }, pod: { serviceAccountName: undefined } }),
  job("backup", { kind: "CronJob" }),
  job("copy", { pod: { containers: [{ name: "a", command: ["cp", "/bin/tenure-run", "/opt"] }] } }),
  job("exempt", { metadata: labeled("false"), pod: LOCKED }),
  job("injected", { podMetadata: { labels: { "tenure/inject": "lock" } }, pod: LOCKED }),
  job("separate", { pod: { ...LOCKED, initContainers: [{ name: "tenure" }] } }),
  job("foreign", { pod: LOCKED }).replace("batch/v1", "batch.volcano.sh/v1alpha1"),
);

const hook = (pod: object = {}, annotations: object = PRE_INSTALL): string =>
  job("migrate", { metadata: { annotations }, pod: { ...LOCKED, ...pod } });

/** The roles that the Job's account has before Helm creates any ordinary object. */
function earlyRolesOf(rendering: Rendering): readonly unknown[] {
  const name = at(podSpecOf(rendering.get("Job", "migrate")), "serviceAccountName");
  const early = rendering.objects.filter(({ metadata }) =>
    metadata.annotations?.["helm.sh/hook"]?.includes("pre-install"),
  );
  const has = (kind: string, wanted: unknown): boolean =>
    early.some((each) => each.kind === kind && each.metadata.name === wanted);
  const binds = (binding: KubeObject): boolean =>
    (at(binding, "subjects") as object[]).some((subject) => at(subject, "name") === name);

  const bindings = has("ServiceAccount", name)
    ? early.filter((each) => each.kind === "RoleBinding" && binds(each))
    : [];
  return bindings.map((each) => at(each, "roleRef", "name")).filter((role) => has("Role", role));
}

describe.each(["helm3", "helm"] as const)("under %s, tenure.addSidecar", (tool) => {
  needs(tool);
  const directory = mkdtempSync(join(tmpdir(), "tenure-jobs-"));
  afterAll(() => rmSync(directory, { recursive: true }));

  const chartOf = (text: string): string => writeChart(directory, { "web.yaml": wrap(text) });
  const accept = (text: string, tenure: object = {}): Rendering =>
    render({ tool, chart: chartOf(text), values: { tenure } });

  /** Returns the paragraph that follows the complaint. */
  function refuse(complaint: string, text: string, tenure: object = {}): string {
    const error = renderError({ tool, chart: chartOf(text), values: { tenure } });
    expect(error).toContain(complaint);
    return error.split("\n\n")[1] ?? "";
  }

  it("makes locks-only members of the Jobs that opt in, and leaves all others unchanged", () => {
    const rendering = accept(documents(workload("web"), MEMBERS, OTHERS), { maxMembers: 16 });

    for (const { kind, metadata } of new Rendering(MEMBERS).objects) {
      const member = rendering.get(kind, metadata.name);
      expect(sidecarOf(member), metadata.name).toEqual(sidecarOf(rendering.get("Deployment")));
      expect(settingsOf(member)).toMatchObject({ group: "app-tenure", locksOnly: true, maxMembers: null });
      expect(JSON.stringify(member)).not.toMatch(/minReadySeconds|topologyKey/u);
    }
    expect(at(podSpecOf(rendering.get("Job", "script")), "initContainers")).toMatchObject([
      { name: "tenure" },
      { name: "a" },
    ]);
    for (const other of new Rendering(OTHERS).objects) expect(rendering.objects).toContainEqual(other);

    const bindings = rendering.all("RoleBinding").map(({ metadata }) => metadata.name);
    expect(bindings.filter((name) => name.endsWith(":own")).toSorted()).toEqual([
      "app-tenure:Job:own",
      "app-tenure:web:own",
    ]);
  });

  it("lets a Job's own label allow it to lead", () => {
    const podMetadata = { labels: { "tenure/locks-only": "false" } };
    const member = accept(job("once", { podMetadata, pod: LOCKED })).get("Job", "once");
    expect(at(podOf(member), "metadata", "labels")).toMatchObject(podMetadata.labels);
  });

  it("refuses a file whose only Job has not opted in or out", () => {
    const labels = parse(refuse("found only a CronJob", job("report", { kind: "CronJob" }))) as object;
    const report = (shape: Shape): KubeObject =>
      accept(job("report", { kind: "CronJob", ...shape })).get("CronJob", "report");
    expect(sidecarOf(report({ metadata: { labels } }))).toBeDefined();
    expect(sidecarOf(report({ metadata: labeled("false") }))).toBeUndefined();
  });

  it("refuses a Job that a plain sidecar would keep from completing", () => {
    const text = job("once", { pod: LOCKED });
    const remedy = refuse("Job once would never complete", text, { sidecar: { native: false } });
    const member = accept(text, { sidecar: parse(remedy) as object }).get("Job", "once");
    expect(sidecarOf(member)).toMatchObject({ restartPolicy: "Always" });
  });

  it("refuses a pre-install hook until its own account has the permissions in time", () => {
    const text = documents(account(PRE_INSTALL, "schema"), hook({ serviceAccountName: "schema" }));
    const workloads = parse(refuse("Job migrate is a pre-install hook", text)) as object;
    const rendering = accept(text, { workloads });
    expect(earlyRolesOf(rendering)).toEqual(["app-tenure-hook"]);
    expect(rendering.get("Job", "app-tenure-hook-certs").metadata.annotations).toMatchObject(PRE_INSTALL);
  });

  it("refuses a pre-upgrade hook too, because the upgrade that adds tenure runs it first", () => {
    const text = hook({}, { "helm.sh/hook": "post-install,pre-upgrade" });
    const workloads = parse(refuse("Job migrate is a pre-upgrade hook", text)) as object;
    expect(accept(text, { workloads }).get("Job", "app-tenure-hook-certs").metadata.annotations).toMatchObject(
      PRE_INSTALL,
    );
  });

  it("accepts the account `default` for a Job, beside a Deployment that has its own", () => {
    const text = documents(workload("web"), job("once", { pod: { ...LOCKED, serviceAccountName: undefined } }));
    refuse("set tenure.serviceAccount.name to `default`", text);

    const rendering = accept(text, { serviceAccount: { name: "default" } });
    expect(at(rendering.get("RoleBinding", "app-tenure"), "subjects")).toMatchObject([{ name: "default" }]);
    expect(at(rendering.get("RoleBinding", "app-tenure:web:own"), "subjects")).toMatchObject([{ name: "own" }]);
  });

  it("gives a hook without an account one that exists in time", () => {
    const line = refuse("uses the service account `default`", hook({ serviceAccountName: undefined }), HOOKS);
    const text = hook().replace("serviceAccountName: own", () => line);
    expect(earlyRolesOf(accept(text, HOOKS))).toEqual(["app-tenure-hook"]);

    const chart = writeChart(directory, { "web.yaml": text });
    const without = render({ tool, chart, values: { tenure: { enabled: false } } });
    expect(podSpecOf(without.get("Job"))).toMatchObject({ serviceAccountName: "default" });
  });

  it.each([PRE_INSTALL, { "argocd.argoproj.io/hook": "PreSync" }])(
    "moves the hook %j behind the certificate of cert-manager",
    (annotations) => {
      const values = { tls: { mode: "cert-manager" } };
      const later = parse(refuse("so run the Job later", hook({}, annotations), values)) as object;
      expect(sidecarOf(accept(hook({}, later), values).get("Job", "migrate"))).toBeDefined();
    },
  );
});
