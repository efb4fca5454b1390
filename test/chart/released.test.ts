/**
 * Checks that the values, presets and templates of released charts still work, and that an upgrade changes no immutable
 * field.
 */
import { spawnSync } from "node:child_process";
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { RELEASED, VERSIONS } from "../compat/released/support/versions.ts";
import {
  type RenderOptions,
  at,
  CHART,
  type KubeObject,
  needs,
  podSpecOf,
  render,
  runHelm,
} from "../support/chart/helm.ts";

/** The first released version. */
const FIRST = "0.1.0-cf04f66";

/** Every name in `{{ define "…" }}`. */
function templatesOf(chart: string): readonly string[] {
  const files = globSync("templates/**/*.tpl", { cwd: chart }).map((file) => readFileSync(join(chart, file), "utf8"));
  return [...files.join("\n").matchAll(/define "([^"]+)"/gu)].map(([, name = ""]) => name).toSorted();
}

/** The immutable fields of a StatefulSet. */
const immutableFieldsOf = (set: KubeObject): unknown =>
  ["serviceName", "podManagementPolicy", "selector", "volumeClaimTemplates"].map((key) => at(set, "spec", key));

describe("an upgrade from a released chart", () => {
  needs("helm");
  let directory = "";
  const released = (version: string): string => join(directory, version, "tenure");
  /** This chart with the default values of a released version, which simulates `helm upgrade --reuse-values`. */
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
    it("keeps every template and preset", () => {
      expect(templatesOf(CHART)).toEqual(expect.arrayContaining([...templatesOf(released(version))]));
      const presets = globSync("values-*.yaml", { cwd: released(version) });
      expect(presets).toContain("values-ha.yaml");
      expect(globSync("values-*.yaml", { cwd: CHART })).toEqual(expect.arrayContaining(presets));
    });

    it("can reuse all values with each preset, without changing an immutable field", () => {
      for (const preset of [null, ...globSync("values-*.yaml", { cwd: released(version) })]) {
        const file = preset === null ? [] : ["-f", join(released(version), preset)];
        const old = render({ chart: released(version), args: file }).get("StatefulSet");
        const args = [...file, "--is-upgrade", `--set=fullnameOverride=${old.metadata.name}`];
        const rendering = render({ chart: reusing(version), args });
        expect(immutableFieldsOf(rendering.get("StatefulSet"))).toEqual(immutableFieldsOf(old));
        expect(render({ args }).get("StatefulSet").metadata.name).toBe(old.metadata.name);
      }
    });
  });

  const set = (values: object): RenderOptions => ({ values });
  it.each<readonly [string, RenderOptions]>([
    ["a high clock drift", set({ lease: { clockDrift: 0.45 } })],
    ["an override for a removed alert", set({ monitoring: { prometheusRule: alertOff("TenureRescueNeeded") } })],
    ["a certificate validity period", set({ tls: { mode: "chart", chart: { validityDays: 365 } } })],
    [
      "volumes that are deleted with the StatefulSet",
      set({ storage: { persistent: true, whenDeleted: "Delete", size: "1Gi" } }),
    ],
    ["no volumes", set({ storage: { persistent: false, size: "1Gi", storageClassName: "fast" } })],
    ["sidecar.gate=false", set({ sidecar: { gate: false } })],
  ])("accepts %s", (_, input) => {
    expect(render(input).all("StatefulSet")).toHaveLength(1);
  });

  function alertOff(name: string): object {
    return { enabled: true, alerts: { [name]: { enabled: false } } };
  }

  it("prints a note for each obsolete value that differs from its default", () => {
    const notes = (chart: string, ...args: readonly string[]): string =>
      runHelm(["install", "app", chart, "--dry-run=client", ...args]).stdout.split("NOTES:")[1] ?? "";
    expect(notes(reusing(FIRST))).not.toContain("Note");
    const old = "--set=sidecar.gate=false,workload.serviceAccountName=mine,image.tag=0.1.0";
    expect(notes(CHART, old).match(/^Note: .*/gmu)).toEqual([
      "Note: sidecar.gate: the application now always waits until its pod has joined the group.",
      "Note: workload.serviceAccountName: use serviceAccount.name instead.",
      expect.stringMatching(/^Note: image\.tag: the pods run 0\.1\.0, but this chart is for \d+\.\d+\.\d\S*\.$/u),
    ]);
  });

  it("keeps the pods' service account, and grants it the sidecar's permissions", () => {
    const rendering = render(set({ workload: { serviceAccountName: "mine" } }));
    expect(at(podSpecOf(rendering.get("StatefulSet")), "serviceAccountName")).toBe("mine");
    expect(at(rendering.get("RoleBinding", "app"), "subjects", 0, "name")).toBe("mine");
    expect(rendering.all("ServiceAccount").map(({ metadata }) => metadata.name)).toEqual(["app-certs"]);
  });

  it("keeps a NetworkPolicy that restricts only the peer port", () => {
    const old = render({ chart: released(FIRST) }).get("NetworkPolicy");
    const own = render({ chart: reusing(FIRST), args: ["--set=fullnameOverride=app-tenure"] }).get("NetworkPolicy");
    const otherPorts = (policy: KubeObject): unknown => at(at(policy, "spec", "ingress"), "length");
    expect(otherPorts(old)).toBe(2);
    expect(JSON.stringify(own)).toContain(JSON.stringify(at(old, "spec", "ingress", 1)).slice(1, -1));
    expect(render().all("NetworkPolicy")).toEqual([]);
  });

  it("resolves tls.mode=auto to cert-manager if it is installed, and otherwise to chart", () => {
    const auto = set({ tls: { mode: "auto" } });
    expect(render(auto).all("Certificate")).toEqual([]);
    expect(render(auto).get("CronJob").metadata.name).toBe("app-certs");
    const rendering = render({ ...auto, args: ["--api-versions=cert-manager.io/v1"] });
    expect(rendering.get("Certificate", "app-peers").kind).toBe("Certificate");
    expect(rendering.all("CronJob")).toEqual([]);
  });

  it("binds the `default` service account for a parent chart whose pods name no account", () => {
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
    // A parent chart with a leader Service was not written for 0.1.0.
    expect(accounts({ tenure: { leaderService: { ports: [{ port: 80 }] } } })).toEqual(["app-tenure"]);
  });
});
