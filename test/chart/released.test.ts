/**
 * What users of released charts have goes on working with this one: values, presets, templates, and pods that cannot
 * change in place.
 */
import { spawnSync } from "node:child_process";
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Ask, at, CHART, type KubeObject, needs, podSpecOf, render, ROOT, runHelm } from "./support/helm.ts";

const RELEASED = join(ROOT, "test", "compat", "released");
const VERSIONS = globSync("*/chart.tar.gz", { cwd: RELEASED }).map(dirname).toSorted();
/** The first one. */
const FIRST = "0.1.0-cf04f66";

/** Every name in `{{ define "…" }}`. */
function templatesOf(chart: string): readonly string[] {
  const files = globSync("templates/**/*.tpl", { cwd: chart }).map((file) => readFileSync(join(chart, file), "utf8"));
  return [...files.join("\n").matchAll(/define "([^"]+)"/gu)].map(([, name = ""]) => name).toSorted();
}

/** What Kubernetes refuses to change. */
const fixedPartsOf = (set: KubeObject): unknown =>
  ["serviceName", "podManagementPolicy", "selector", "volumeClaimTemplates"].map((key) => at(set, "spec", key));

describe("a user of a released chart", () => {
  needs("helm");
  let directory = "";
  const released = (version: string): string => join(directory, version, "tenure");
  /** This chart with the values of another one in place of its own, as `helm upgrade --reuse-values` has them. */
  const reusing = (version: string): string => join(directory, version, "reusing");

  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), "tenure-released-"));
    for (const version of VERSIONS) {
      const into = join(directory, version);
      mkdirSync(into);
      spawnSync("tar", ["-xzf", join(RELEASED, version, "chart.tar.gz"), "-C", into]);
      cpSync(CHART, reusing(version), { recursive: true });
      cpSync(join(released(version), "values.yaml"), join(reusing(version), "values.yaml"));
    }
  });

  afterAll(() => {
    rmSync(directory, { recursive: true });
  });

  describe.each(VERSIONS)("%s", (version) => {
    it("finds every template and preset", () => {
      expect(templatesOf(CHART)).toEqual(expect.arrayContaining([...templatesOf(released(version))]));
      const presets = globSync("values-*.yaml", { cwd: released(version) });
      expect(presets).toContain("values-ha.yaml");
      expect(globSync("values-*.yaml", { cwd: CHART })).toEqual(expect.arrayContaining(presets));
    });

    // A value that has come since, and that a template cannot do without, stands in `tenure.otherValues` as well.
    it("may reuse all values, with each preset, and the pods can change in place", () => {
      for (const preset of [null, ...globSync("values-*.yaml", { cwd: released(version) })]) {
        const file = preset === null ? [] : ["-f", join(released(version), preset)];
        const old = render({ chart: released(version), args: file }).get("StatefulSet");
        const args = [...file, "--is-upgrade", `--set=fullnameOverride=${old.metadata.name}`];
        const rendering = render({ chart: reusing(version), args });
        expect(fixedPartsOf(rendering.get("StatefulSet"))).toEqual(fixedPartsOf(old));
        expect(render({ args }).get("StatefulSet").metadata.name).toBe(old.metadata.name);
      }
    });
  });

  const set = (values: object): Ask => ({ values });
  it.each<readonly [string, Ask]>([
    ["a drift", set({ lease: { clockDrift: 0.45 } })],
    ["a switch for an alert", set({ monitoring: { prometheusRule: alertOff("TenureRescueNeeded") } })],
    ["a life of certificates", set({ tls: { mode: "chart", chart: { validityDays: 365 } } })],
    ["volumes that go with the set", set({ storage: { persistent: true, whenDeleted: "Delete", size: "1Gi" } })],
    ["no volumes", set({ storage: { persistent: false, size: "1Gi", storageClassName: "fast" } })],
    ["no gate", set({ sidecar: { gate: false } })],
  ])("may have set %s", (_, ask) => {
    expect(render(ask).all("StatefulSet")).toHaveLength(1);
  });

  function alertOff(name: string): object {
    return { enabled: true, alerts: { [name]: { enabled: false } } };
  }

  it("hears what took the place of a value, and nothing of defaults", () => {
    const notes = (chart: string, ...args: readonly string[]): string =>
      runHelm(["install", "app", chart, "--dry-run=client", ...args]).stdout.split("NOTES:")[1] ?? "";
    expect(notes(reusing(FIRST))).not.toContain("Note");
    const old = "--set=sidecar.gate=false,workload.serviceAccountName=mine,image.tag=0.1.0";
    expect(notes(CHART, old).match(/^Note: .*/gmu)).toEqual([
      "Note: sidecar.gate: an application waits until its own pod is a member.",
      "Note: workload.serviceAccountName: serviceAccount.name has taken it over.",
      expect.stringMatching(/^Note: image\.tag: the pods run 0\.1\.0, and this chart is for \d+\.\d+\.\d+\.$/u),
    ]);
  });

  it("keeps the account of the pods, which gets the rights of the sidecar", () => {
    const rendering = render(set({ workload: { serviceAccountName: "mine" } }));
    expect(at(podSpecOf(rendering.get("StatefulSet")), "serviceAccountName")).toBe("mine");
    expect(at(rendering.get("RoleBinding", "app"), "subjects", 0, "name")).toBe("mine");
    expect(rendering.all("ServiceAccount").map(({ metadata }) => metadata.name)).toEqual(["app-certs"]);
  });

  it("keeps a policy that closes the peer port alone", () => {
    const old = render({ chart: released(FIRST) }).get("NetworkPolicy");
    const own = render({ chart: reusing(FIRST), args: ["--set=fullnameOverride=app-tenure"] }).get("NetworkPolicy");
    const otherPorts = (policy: KubeObject): unknown => at(at(policy, "spec", "ingress"), "length");
    expect(otherPorts(old)).toBe(2);
    expect(JSON.stringify(own)).toContain(JSON.stringify(at(old, "spec", "ingress", 1)).slice(1, -1));
    expect(render().all("NetworkPolicy")).toEqual([]);
  });

  it("has certificates of cert-manager with tls.mode=auto where the cluster knows it, and else of the chart", () => {
    const auto = set({ tls: { mode: "auto" } });
    expect(render(auto).all("Certificate")).toEqual([]);
    expect(render(auto).get("CronJob").metadata.name).toBe("app-certs");
    const rendering = render({ ...auto, args: ["--api-versions=cert-manager.io/v1"] });
    expect(rendering.get("Certificate", "app-peers").kind).toBe("Certificate");
    expect(rendering.all("CronJob")).toEqual([]);
  });

  it("may have a chart whose pods name no account: they run as `default`", () => {
    const parent = join(directory, "parent");
    mkdirSync(join(parent, "templates"), { recursive: true });
    cpSync(CHART, join(parent, "charts", "tenure"), { recursive: true });
    writeFileSync(join(parent, "Chart.yaml"), "apiVersion: v2\nname: shop\nversion: 1.0.0\n");
    const pods = `kind: StatefulSet
metadata: { name: shop }
spec:
  volumeClaimTemplates:
    {{- include "tenure.volumeClaimTemplates" . | nindent 4 }}
  template:
    metadata:
      labels:
        {{- include "tenure.podLabels" . | nindent 8 }}
    spec:
      initContainers:
        {{- include "tenure.sidecar" . | nindent 8 }}
      volumes:
        {{- include "tenure.volumes" . | nindent 8 }}
`;
    writeFileSync(join(parent, "templates", "pods.yaml"), pods);
    const accounts = (values: object): unknown =>
      (at(render({ chart: parent, values }).get("RoleBinding", "app-tenure"), "subjects") as readonly object[]).map(
        (subject) => at(subject, "name"),
      );
    expect(accounts({ tenure: { storage: { persistent: true } } })).toEqual(["app-tenure", "default"]);
    expect(accounts({ tenure: { serviceAccount: { name: "mine" } } })).toEqual(["mine"]);
    // Only a chart for this version can have it.
    expect(accounts({ tenure: { leaderService: { ports: [{ port: 80 }] } } })).toEqual(["app-tenure"]);
  });
});
