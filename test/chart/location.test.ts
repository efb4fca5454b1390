/** Tests that each route gives the sidecar its node and zone. kustomize.test.ts covers the Kustomize components. */
import { describe, expect, it } from "vitest";
import { GROUP, injected, workload } from "../support/chart/inject-manifests.ts";
import { at, needs, render, sidecarOf } from "../support/chart/helm.ts";
import { parentChart } from "./support/parent-chart.ts";

const NODE = { name: "POD_NODE_NAME", valueFrom: { fieldRef: { fieldPath: "spec.nodeName" } } };
const ZONE = {
  name: "POD_ZONE",
  valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } },
};

function locationOf(container: unknown): unknown[] {
  const variables = at(container, "env") as readonly { readonly name: string }[];
  return variables.filter(({ name }) => name === NODE.name || name === ZONE.name);
}

describe("the sidecar's node and zone", () => {
  needs("helm");
  const chart = parentChart("test/chart/fixtures/shop");

  it("reach the chart's pods and witnesses", () => {
    const rendering = render({ values: { witness: { enabled: true } } });
    expect(locationOf(sidecarOf(rendering.get("StatefulSet")))).toEqual([NODE, ZONE]);
    expect(locationOf(sidecarOf(rendering.get("Deployment", "app-witness")))).toEqual([NODE, ZONE]);
  });

  it("reach the pods of a parent chart", () => {
    expect(locationOf(sidecarOf(render({ chart: chart() }).get("Deployment")))).toEqual([NODE, ZONE]);
  });

  it("reach the template that the admission policy copies", () => {
    const template = render({ values: { inject: true, serviceAccount: { name: "web" } } }).get("PodTemplate");
    expect(locationOf(at(template, "template", "spec", "initContainers", 1))).toEqual([NODE, ZONE]);
  });

  it("reach the pods of tenure inject", async () => {
    const { pod } = await injected([workload()], GROUP);
    expect(locationOf(at(pod, "spec", "initContainers", 0))).toEqual([NODE, ZONE]);
  });

  it.each([
    [NODE.name, ZONE],
    [ZONE.name, NODE],
  ])("yield to a definition of %s in sidecar.env", (name, other) => {
    const own = { name, value: "a" };
    const pods = render({ values: { sidecar: { env: [own] } } }).get("StatefulSet");
    expect(locationOf(sidecarOf(pods))).toEqual([other, own]);
  });
});
