/** Finds autoscalers that divide the usage of the whole pod by its requests, both of which include the sidecar's. */
import { fieldOf, itemsOf } from "./document.ts";
import type { Manifest } from "./manifests.ts";
import type { Report } from "./report.ts";
import { Anything } from "./schemas.ts";
import { autoscalersOf, titleOf, type Workload } from "./workload.ts";

function hasPodMetric(autoscaler: Manifest): boolean {
  const metrics = itemsOf(autoscaler.as(Anything), "spec", "metrics");
  // Without metrics, as in autoscaling/v1, the target is the pod's CPU utilization.
  if (metrics.length === 0) return true;
  return metrics.some((metric) => fieldOf(metric, "resource", "target", "type") === "Utilization");
}

function hasPodTrigger(scaledObject: Manifest): boolean {
  return itemsOf(scaledObject.as(Anything), "spec", "triggers").some((trigger) => {
    // KEDA accepts this type only for CPU and memory. Its older versions have the field under `metadata`.
    const type = fieldOf(trigger, "metricType") ?? fieldOf(trigger, "metadata", "type");
    return type === "Utilization" && !fieldOf(trigger, "metadata", "containerName");
  });
}

export function checkUtilization(workload: Workload, report: Report): void {
  const warn = (autoscaler: Manifest, remedy: string): void => {
    const problem = `${titleOf(autoscaler)} counts the sidecar in the pod's utilization, so it can add pods late.`;
    report.found("pod-utilization", workload.title, `${problem} ${remedy}`);
  };

  for (const autoscaler of autoscalersOf(workload).filter(hasPodMetric)) {
    warn(autoscaler, "Use a metric of the type ContainerResource, with the application's container.");
  }
  for (const scaledObject of autoscalersOf(workload, "keda.sh/ScaledObject").filter(hasPodTrigger)) {
    warn(scaledObject, "Set the trigger's metadata.containerName to the application's container.");
  }
}
