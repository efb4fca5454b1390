/** The workloads in a stream of manifests, and the objects that apply to their pods. */
import { fieldOf } from "./document.ts";
import type { Manifest } from "./manifests.ts";
import {
  Anything,
  type Container,
  Controller,
  type ControllerSpec,
  CronJob,
  type Pod,
  type Selector,
  Service,
} from "./schemas.ts";

export type Labels = Readonly<Record<string, unknown>>;

/** The contents of a namespace, which its workloads share. An object without a namespace may be in any. */
interface Neighborhood {
  /** The keys are as for `neighborsOfKind`. */
  readonly byKind: ReadonlyMap<string, readonly Manifest[]>;
  readonly workloads: readonly Workload[];
}

export interface Workload {
  readonly manifest: Manifest;
  /** As in `Deployment/wiki`. */
  readonly title: string;
  readonly spec: ControllerSpec;
  readonly pod: Pod;
  readonly neighborhood: Neighborhood;
  /** The objects of all namespaces. */
  readonly input: readonly Manifest[];
}

export const BOUND_LABEL = "tenure/max-members";
const WORKLOAD_KINDS = new Set(["apps/Deployment", "apps/StatefulSet", "apps/DaemonSet", "batch/Job", "batch/CronJob"]);

export function titleOf({ kind, name }: Manifest): string {
  return `${kind}/${name}`;
}

const kindOf = ({ group, kind }: Manifest): string => `${group}/${kind}`;

export function workloadsIn(objects: readonly Manifest[]): Workload[] {
  const neighborhoods = new Map<string | undefined, Neighborhood>();
  const neighborhoodOf = (namespace: string | undefined): Neighborhood => {
    const isInside = (other: Manifest): boolean =>
      namespace === undefined || (other.namespace ?? namespace) === namespace;
    return {
      byKind: Map.groupBy(objects.filter(isInside), kindOf),
      workloads: workloads.filter(({ manifest }) => isInside(manifest)),
    };
  };

  const workloads: Workload[] = objects
    .filter((manifest) => WORKLOAD_KINDS.has(kindOf(manifest)))
    .map((manifest) => {
      const { spec } = manifest.kind === "CronJob" ? manifest.as(CronJob).spec.jobTemplate : manifest.as(Controller);
      return {
        manifest,
        title: titleOf(manifest),
        spec,
        pod: spec.template,
        get neighborhood(): Neighborhood {
          return neighborhoods.getOrInsertComputed(manifest.namespace, neighborhoodOf);
        },
        input: objects,
      };
    });
  return workloads;
}

/** Whether the workload has a number of replicas. */
export function isScalable({ manifest }: Workload): boolean {
  return manifest.kind === "Deployment" || manifest.kind === "StatefulSet";
}

/** Whether only some of the workload's pods join the group. */
export function isBounded(workload: Workload): boolean {
  return (labelsOf(workload)[BOUND_LABEL] ?? "") !== "";
}

export function isWitness(workload: Workload): boolean {
  return "tenure/witness" in labelsOf(workload);
}

/** @param kind the API group and the kind, as in `policy/PodDisruptionBudget` or `/Service` */
export function neighborsOfKind({ neighborhood }: Workload, kind: string): readonly Manifest[] {
  return neighborhood.byKind.get(kind) ?? [];
}

/** The other workloads in the namespace. */
export function otherWorkloadsOf({ neighborhood, manifest }: Workload): Workload[] {
  return neighborhood.workloads.filter((other) => other.manifest !== manifest);
}

/** @param kind as for `neighborsOfKind` */
export function autoscalersOf(workload: Workload, kind = "autoscaling/HorizontalPodAutoscaler"): Manifest[] {
  return neighborsOfKind(workload, kind).filter((autoscaler) => {
    // A malformed autoscaler is left to the API server to reject.
    const target = fieldOf(autoscaler.as(Anything), "spec", "scaleTargetRef");
    const targetKind = fieldOf(target, "kind") ?? "Deployment";
    return targetKind === workload.manifest.kind && fieldOf(target, "name") === workload.manifest.name;
  });
}

/** The Services that select the workload's pods. */
export function servicesOf(workload: Workload): Manifest[] {
  return neighborsOfKind(workload, "/Service").filter((service) => {
    const { selector } = service.as(Service).spec;
    return Object.keys(selector ?? {}).length > 0 && selects({ matchLabels: selector }, labelsOf(workload));
  });
}

export function accountOf({ pod }: Workload): string {
  return pod.spec.serviceAccountName || pod.spec.serviceAccount || "default";
}

export function labelsOf({ pod }: Workload): Labels {
  return pod.metadata?.labels ?? {};
}

export function annotationOf({ pod }: Workload, key: string): string | undefined {
  const value = pod.metadata?.annotations?.[key];
  return typeof value === "string" ? value : undefined;
}

export function allContainers({ spec }: Pod): Container[] {
  return [...spec.containers, ...(spec.initContainers ?? [])];
}

/** The containers that run for as long as the pod, including native sidecars. */
export function runningContainers(pod: Pod): Container[] {
  return allContainers(pod).filter((each) => pod.spec.containers.includes(each) || each.restartPolicy === "Always");
}

export function isTcp({ protocol }: { readonly protocol?: string | null | undefined }): boolean {
  return (protocol || "TCP") === "TCP";
}

export function tcpPortsOf(container: Container): NonNullable<Container["ports"]> {
  return (container.ports ?? []).filter(isTcp);
}

export function selects({ matchLabels, matchExpressions }: Selector, labels: Labels): boolean {
  return (
    Object.entries(matchLabels ?? {}).every(([key, value]) => labels[key] === value) &&
    (matchExpressions ?? []).every(({ key, operator, values }) => {
      const matches = operator.endsWith("In") ? (values ?? []).includes(labels[key]) : Object.hasOwn(labels, key);
      return matches === (operator === "In" || operator === "Exists");
    })
  );
}
