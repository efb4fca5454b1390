/** Checks that a key without a value keeps its default, which Helm would otherwise drop. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { at, CHART, needs, podSpecOf, render } from "../support/chart/helm.ts";
import { parentChart } from "./support/parent-chart.ts";

const DEFAULTS = parse(readFileSync(join(CHART, "files", "defaults.yaml"), "utf8")) as Record<string, object>;
const PATHS = Object.entries(DEFAULTS).flatMap(([path, row]) => ("nullable" in row ? [] : [path.split(".")]));

/** Values in which every key at this depth is empty, as is every leaf above it. */
function emptyAt(depth: number, paths: readonly (readonly string[])[] = PATHS): object {
  const sections = Map.groupBy(paths, ([key = ""]) => key);
  const entries = [...sections].map(([key, inner]): [string, object | null] => {
    const rest = inner.map((path) => path.slice(1));
    return [key, depth === 1 || rest[0]?.length === 0 ? null : emptyAt(depth - 1, rest)];
  });
  return Object.fromEntries(entries);
}

describe("an empty key", () => {
  needs("helm");
  const parent = parentChart("test/chart/fixtures/shop");

  it.each([1, 2, 3, 4])("keeps its default at depth %i, also in a dependency", (depth) => {
    const values = emptyAt(depth);
    expect(render({ values }).text).toBe(render().text);
    const own = { lease: { duration: "2s" }, leaderService: { ports: [] } };
    expect(render({ chart: parent(), values: { tenure: values } }).text).toBe(
      render({ chart: parent(), values: { tenure: own } }).text,
    );
  });

  it("removes the application's security contexts, and single entries of a default object", () => {
    const values = {
      sidecar: { resources: { limits: null } },
      workload: { securityContext: null, podSecurityContext: null },
    };
    const spec = podSpecOf(render({ values }).get("StatefulSet"));
    expect(at(spec, "securityContext")).toBeNull();
    expect(at(spec, "containers", 0)).not.toHaveProperty("securityContext");
    expect(at(spec, "initContainers", 0, "resources")).toEqual({ requests: { cpu: "50m", memory: "96Mi" } });
  });

  it("removes the sidecar's resources and user IDs as the upgrade notes describe, also in a dependency", () => {
    const resources = { requests: null, limits: null };
    const values = { sidecar: { resources, securityContext: { runAsUser: null, runAsGroup: null } } };
    for (const workload of [
      render({ values }).get("StatefulSet"),
      render({ chart: parent(), values: { tenure: values } }).get("Deployment"),
    ]) {
      const sidecar = at(podSpecOf(workload), "initContainers", 0);
      expect(at(sidecar, "resources")).toEqual({});
      expect(at(sidecar, "securityContext")).toHaveProperty("runAsNonRoot", true);
      expect(JSON.stringify(at(sidecar, "securityContext"))).not.toMatch(/runAsUser|runAsGroup/u);
    }
  });
});

describe("service.clusterDomain", () => {
  needs("helm");

  it.each(["cluster.local.", "Cluster.Local", ".cluster.local"])("is normalized if it is %j", (clusterDomain) => {
    for (const mode of ["chart", "cert-manager"]) {
      const values = { tls: { mode } };
      expect(render({ values: { ...values, service: { clusterDomain } } }).text).toBe(render({ values }).text);
    }
  });
});
