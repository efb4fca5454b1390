/**
 * Tests the rendering of sidecar injection: the group's PodTemplate, and the tenure-inject policies that copy it into
 * pods. api-server-injection.test.ts and test/cluster/inject.test.ts run the policies.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { KUBERNETES_VERSIONS } from "../../scripts/schemas.ts";
import { conform } from "./support/conform.ts";
import { at, needs, podSpecOf, renderError, render, ROOT, runHelm } from "../support/chart/helm.ts";

const INJECT = join(ROOT, "charts", "tenure-inject");
const BETA = "--api-versions=admissionregistration.k8s.io/v1beta1/MutatingAdmissionPolicy";

describe("a group's PodTemplate", () => {
  needs("helm", "kubeconform", "schemas");

  it("matches the chart's own pods for custom values", () => {
    const common = {
      image: { tag: "9", pullSecrets: [{ name: "registry" }] },
      lease: { duration: "7s" },
      leaderService: { ports: [{ port: 80 }] },
      stopping: { drainTimeout: "20s" },
      sidecar: { ports: { lock: 4141 }, resources: { limits: { cpu: "1" } } },
    };
    const workload = { singleton: true, image: "shop:1", command: ["shop"] };
    const own = podSpecOf(render({ values: { ...common, workload } }).get("StatefulSet"));
    const template = at(
      render({ values: { ...common, inject: true, serviceAccount: { name: "web" } } }).get("PodTemplate"),
      "template",
      "spec",
    );
    for (const key of ["initContainers", "volumes", "imagePullSecrets", "terminationGracePeriodSeconds"]) {
      expect(at(template, key), key).toEqual(at(own, key));
    }
    const [program, run] = [own, template].map((spec) => at(spec, "containers", 0));
    expect([...(at(run, "command") as readonly string[]), "shop"]).toEqual(at(program, "command"));
    expect(at(run, "volumeMounts")).toEqual(at(program, "volumeMounts"));
    // The workload's name is not part of the template, because it is known only during injection.
    const name = { name: "TENURE_WORKLOAD", value: "app" };
    expect([...(at(run, "env") as readonly unknown[]), name]).toEqual(at(program, "env"));
  });

  it("replaces the workload, and comes with permissions for the pods' service account", () => {
    const rendering = render({ release: "lock", values: { inject: true, serviceAccount: { name: "web" } } });
    expect(rendering.all("StatefulSet")).toEqual([]);
    expect(rendering.get("PodTemplate").metadata.labels).toMatchObject({ "tenure/inject": "lock" });
    const accountsOf = (values: object): unknown =>
      at(render({ release: "lock", values }).get("RoleBinding", "lock"), "subjects");
    expect(accountsOf({ inject: true, serviceAccount: { name: "web" } })).toMatchObject([{ name: "web" }]);
    expect(render().all("PodTemplate")).toEqual([]);
  });

  it("requires a native sidecar", () => {
    expect(
      renderError({ values: { inject: true, serviceAccount: { name: "web" }, sidecar: { native: false } } }),
    ).toContain("set sidecar.native=true");
  });

  it.each(KUBERNETES_VERSIONS.slice(1))("matches the schemas of Kubernetes %s, as do the policies", (kubernetes) => {
    const group = render({ kubernetes, values: { inject: true, serviceAccount: { name: "web" } } });
    const policy = render({ chart: INJECT, kubernetes, args: [BETA] });
    for (const { text } of [group, policy]) expect(conform(kubernetes, text)).toMatchObject({ status: 0 });
  });
});

describe("the injection policy", () => {
  needs("helm");

  it("uses the API version that the server supports, or names the required flags", () => {
    const versionOf = (kubernetes: string, ...args: readonly string[]): string =>
      render({ chart: INJECT, kubernetes, args }).get("MutatingAdmissionPolicy").apiVersion;
    expect(versionOf("1.36.0")).toBe("admissionregistration.k8s.io/v1");
    expect(versionOf("1.35.0", BETA)).toBe("admissionregistration.k8s.io/v1beta1");
    expect(renderError({ chart: INJECT, kubernetes: "1.35.0" })).toContain(
      "--feature-gates=MutatingAdmissionPolicy=true",
    );
  });

  it("copies the PodTemplate to its full depth", () => {
    const levelsOf = (value: unknown): number =>
      typeof value === "object" && value !== null ? 1 + Math.max(0, ...Object.values(value).map(levelsOf)) : 0;
    const copied = /"params.template" (?<levels>\d+)/u.exec(
      readFileSync(join(INJECT, "templates/inject.yaml"), "utf8"),
    );
    const template = at(
      render({ values: { inject: true, serviceAccount: { name: "web" } } }).get("PodTemplate"),
      "template",
    );
    expect(levelsOf(template)).toBe(Number(copied?.groups?.["levels"]));
  });

  it("passes helm lint", () => {
    expect(runHelm(["lint", "--strict", "--kube-version=1.36.0", INJECT])).toMatchObject({ status: 0 });
  });
});
