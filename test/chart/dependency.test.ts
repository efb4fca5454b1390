/** Tests the chart as a dependency of the fixture chart `shop`, which includes four of its templates. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { parse, stringify } from "yaml";
import {
  at,
  CHART,
  environmentOf,
  needs,
  podSpecOf,
  renderError,
  render,
  ROOT,
  runHelm,
  sidecarOf,
} from "../support/chart/helm.ts";

const SHOP = join(ROOT, "test", "chart", "fixtures", "shop");

describe("a parent chart", () => {
  needs("helm");
  let directory = "";
  let shop = "";

  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), "tenure-chart-"));
    shop = join(directory, "shop");
    cpSync(SHOP, shop, { recursive: true });
    // Equivalent to `helm dependency build`, but without writing into the fixture.
    mkdirSync(join(shop, "charts"));
    cpSync(CHART, join(shop, "charts", "tenure"), { recursive: true });
  });

  afterAll(() => {
    rmSync(directory, { recursive: true });
  });

  it("runs the sidecar in its own pods, without the dependency's workload", () => {
    const rendering = render({ chart: shop });
    const deployment = rendering.get("Deployment");
    expect(deployment.metadata.name).toBe("app-shop");
    expect(at(sidecarOf(deployment), "restartPolicy")).toBe("Always");
    expect(environmentOf(deployment, "app-shop-1")).toMatchObject({
      TENURE_NAME: "app-shop-1",
      TENURE_SERVICE: "app-tenure-peers.default.svc.cluster.local",
      TENURE_LEADER_SERVICE: "app-tenure-leader",
      TENURE_LEASE_DURATION: "4s",
    });
    const volumes = at(podSpecOf(deployment), "volumes") as readonly object[];
    expect(volumes.map((volume) => at(volume, "name"))).toEqual(["tenure-data", "tenure-token", "tenure-tls"]);
    expect(rendering.all("ConfigMap").map(({ metadata }) => metadata.name)).toEqual(["app-tenure-test-holder"]);
  });

  it("gets the supporting objects, which select its pods by tenure.podLabels", () => {
    const rendering = render({ chart: shop });
    const group = { "tenure/group": "app-tenure" };
    expect(at(rendering.get("Deployment"), "spec", "template", "metadata", "labels")).toMatchObject(group);
    expect(at(rendering.get("Service", "app-tenure-peers"), "spec", "selector")).toEqual(group);
    expect(at(rendering.get("PodDisruptionBudget"), "spec", "selector", "matchLabels")).toEqual(group);
    expect(at(rendering.get("Job"), "spec", "template", "spec", "containers", 0, "args", 0)).toBe(
      "--secret=app-tenure-peers-tls",
    );
  });

  it("fails with the name of an invalid value", () => {
    expect(renderError({ chart: shop, values: { tenure: { replicas: -1 } } })).toMatch(
      /tenure:\n.*\/replicas'?: minimum/u,
    );
    expect(renderError({ chart: shop, values: { tenure: { lease: { duration: "2" } } } })).toContain(
      'lease.duration is "2"',
    );
    expect(renderError({ chart: shop, values: { tenure: { sidecar: { native: false } } } })).toContain(
      "include tenure.plainSidecar under containers",
    );
  });

  it("can enable the dependency's workload and set global values", () => {
    const values = { tenure: { workload: { enabled: true } }, global: { team: "a" } };
    expect(render({ chart: shop, values }).get("StatefulSet").metadata.name).toBe("app-tenure");
  });

  it("omits the sidecar if `tenure.enabled` is false, as documented", () => {
    const chart = join(directory, "conditional");
    cpSync(shop, chart, { recursive: true });
    const manifest = parse(readFileSync(join(chart, "Chart.yaml"), "utf8")) as { dependencies: object[] };
    const dependencies = manifest.dependencies.map((one) => ({ ...one, condition: "tenure.enabled" }));
    writeFileSync(join(chart, "Chart.yaml"), stringify({ ...manifest, dependencies }));
    const path = join(chart, "templates", "deployment.yaml");
    const lines = readFileSync(path, "utf8").replaceAll(
      /^.*include "tenure\..*$/gmu,
      (line) => `{{- if .Values.tenure.enabled }}\n${line}\n{{- end }}`,
    );
    writeFileSync(path, lines);
    const kindsOf = (enabled: boolean): readonly string[] =>
      render({ chart, values: { tenure: { enabled } } }).objects.map(({ kind }) => kind);
    expect(kindsOf(true)).toContain("PodDisruptionBudget");
    expect(kindsOf(false).toSorted()).toEqual(["Deployment", "Service"]);
  });

  it("can give the dependency an alias", () => {
    const chart = join(directory, "aliased");
    cpSync(shop, chart, { recursive: true });
    const manifest = parse(readFileSync(join(chart, "Chart.yaml"), "utf8")) as { dependencies: object[] };
    const dependencies = manifest.dependencies.map((dependency) => ({ ...dependency, alias: "lock" }));
    writeFileSync(join(chart, "Chart.yaml"), stringify({ ...manifest, dependencies }));
    writeFileSync(join(chart, "values.yaml"), "image: a\nlock: { lease: { duration: 5s } }\n");
    const path = join(chart, "templates", "deployment.yaml");
    const template = readFileSync(path, "utf8").replaceAll(/(include "tenure\.\w+") \./gu, "$1 .Subcharts.lock");
    writeFileSync(path, template);
    const rendering = render({ chart });
    const group = { "tenure/group": "app-lock" };
    expect(environmentOf(rendering.get("Deployment"), "a-0")).toMatchObject({ TENURE_LEASE_DURATION: "5s" });
    expect(at(rendering.get("Deployment"), "spec", "template", "metadata", "labels")).toMatchObject(group);
    expect(at(rendering.get("Service", "app-lock-peers"), "spec", "selector")).toEqual(group);
  });

  it("passes helm lint", () => {
    expect(runHelm(["lint", shop])).toMatchObject({ status: 0 });
  });
});
