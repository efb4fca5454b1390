/** Tests what `tenure inject` reports about autoscalers that would count the sidecar. */
import { describe, expect, it } from "vitest";
import { runInject } from "../../../support/inject.ts";
import {
  CHECK,
  findingsOf,
  GROUP,
  injected,
  object,
  SINGLETON,
  workload,
} from "../../../support/chart/inject-manifests.ts";

const scaleTargetRef = { kind: "Deployment", name: "wiki" };
const UTILIZATION = { type: "Utilization", averageUtilization: 80 };

const autoscaler = (spec: object, apiVersion = "autoscaling/v2"): object =>
  object(apiVersion, "HorizontalPodAutoscaler", { scaleTargetRef, maxReplicas: 5, ...spec });
const scaledObject = (trigger: object): object =>
  object("keda.sh/v1alpha1", "ScaledObject", { scaleTargetRef, maxReplicaCount: 5, triggers: [trigger] });
const resource = (name: string, target: object = UTILIZATION): object => ({
  type: "Resource",
  resource: { name, target },
});

describe("pod-utilization", () => {
  it.each<readonly [string, object, string]>([
    ["CPU", autoscaler({ metrics: [resource("cpu")] }), "ContainerResource"],
    ["memory", autoscaler({ metrics: [{ type: "External" }, resource("memory")] }), "ContainerResource"],
    ["the default metric", autoscaler({ metrics: null }), "ContainerResource"],
    ["autoscaling/v1", autoscaler({ targetCPUUtilizationPercentage: 50 }, "autoscaling/v1"), "ContainerResource"],
    ["a trigger of KEDA", scaledObject({ type: "cpu", metricType: "Utilization" }), "containerName"],
    ["an older trigger", scaledObject({ type: "memory", metadata: { type: "Utilization" } }), "containerName"],
  ])("is advice for %s", async (_, scaler, remedy) => {
    const result = await runInject([workload(), scaler], GROUP);
    expect(result).toMatchObject({ status: 0, essentialWarnings: "" });
    expect(findingsOf(result.stderr)).toEqual(["pod-utilization"]);
    expect(result.stderr).toContain(remedy);
  });

  const containerResource = { name: "cpu", container: "wiki", target: UTILIZATION };

  it.each<readonly [string, object]>([
    ["a container's utilization", autoscaler({ metrics: [{ type: "ContainerResource", containerResource }] })],
    ["an absolute value", autoscaler({ metrics: [resource("cpu", { type: "AverageValue", averageValue: 1 })] })],
    ["another workload", autoscaler({ scaleTargetRef: { kind: "Deployment", name: "other" } })],
    ["a container's trigger", scaledObject({ metricType: "Utilization", metadata: { containerName: "wiki" } })],
    ["a queue's trigger", scaledObject({ type: "kafka" })],
  ])("is not reported for %s", async (_, scaler) => {
    expect(findingsOf((await injected([workload(), scaler], GROUP)).report)).toEqual([]);
  });

  it("is reported for a workload of the admission policy", async () => {
    const { report } = await injected([workload({ labels: { "tenure/inject": "a" } }), autoscaler({})], CHECK);
    expect(findingsOf(report)).toEqual(["pod-utilization"]);
  });

  it("is not reported for a singleton, which should have no autoscaler at all", async () => {
    expect(findingsOf((await injected([workload(), autoscaler({})], SINGLETON)).report)).toEqual(["autoscaler"]);
  });

  it.each<readonly [string, object]>([
    ["no target", autoscaler({ scaleTargetRef: null })],
    ["a numeric name", autoscaler({ scaleTargetRef: { name: 1 } })],
    ["metrics of other types", autoscaler({ metrics: [null, "cpu", { resource: [] }] })],
    ["no spec", { apiVersion: "keda.sh/v1alpha1", kind: "ScaledObject", metadata: { name: "wiki" } }],
  ])("leaves an autoscaler with %s to the API server", async (_, scaler) => {
    const { report } = await injected([workload({ labels: { "tenure/max-members": "16" } }), scaler], GROUP);
    expect(findingsOf(report)).toEqual([]);
  });
});
