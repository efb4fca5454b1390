/** The arithmetic of the Deployment and StatefulSet controllers, with their default update strategies. */
import type { RolloutPod, Template } from "./pod.ts";

export interface Workload {
  readonly name: string;
  readonly kind: "Deployment" | "StatefulSet";
  replicas: number;
  template: Template;
  /** `minReadySeconds`, which is 10 in the chart. Default: 0. */
  readonly minReadyMs?: number;
}

/** @param ordinal only for a StatefulSet */
type Create = (template: Template, ordinal?: number) => void;

export type Controller = (pods: readonly RolloutPod[], create: Create) => void;

export function controllerOf(workload: Workload): Controller {
  const sizes = new Map<Template, number>();
  return (pods, create) => {
    if (workload.kind === "StatefulSet") return reconcileStatefulSet(workload, pods, create);
    const active = pods.filter(({ isTerminating }) => !isTerminating);
    resizeReplicaSets(workload, sizes, active);
    for (const [template, size] of sizes) {
      // A ReplicaSet deletes unready pods first. The leader goes last, because of its deletion cost.
      const own = active.filter((pod) => pod.template === template).toSorted((a, b) => rankOf(b) - rankOf(a));
      for (const pod of own.slice(size)) pod.terminate();
      for (let count = own.length; count < size; count += 1) create(template);
    }
  };
}

function rankOf({ isReady, application }: RolloutPod): number {
  return 2 * Number(isReady) + Number(application?.isWorking ?? false);
}

/** `maxSurge` is 25%, rounded up, and `maxUnavailable` is 25%, rounded down. */
function resizeReplicaSets(workload: Workload, sizes: Map<Template, number>, pods: readonly RolloutPod[]): void {
  const { replicas, template, minReadyMs = 0 } = workload;
  const sizeOf = (each: Template): number => sizes.get(each) ?? 0;
  const total = (): number => [...sizes.values()].reduce((sum, size) => sum + size, 0);
  const available = pods.filter((pod) => pod.isReadyFor(minReadyMs));
  const unavailableIn = (each: Template): number =>
    Math.max(0, sizeOf(each) - available.filter((pod) => pod.template === each).length);
  const surgeRoom = Math.max(0, replicas + Math.ceil(replicas / 4) - total());
  sizes.set(template, Math.min(replicas, sizeOf(template) + surgeRoom));

  const minAvailable = replicas - Math.floor(replicas / 4);
  const shrinkOld = (count: number, limitOf: (each: Template) => number): void => {
    let left = count;
    for (const old of [...sizes.keys()].filter((each) => each !== template)) {
      const step = Math.max(0, Math.min(left, limitOf(old)));
      sizes.set(old, sizeOf(old) - step);
      left -= step;
    }
  };
  const removable = total() - minAvailable - unavailableIn(template);
  if (removable <= 0) return;
  shrinkOld(removable, unavailableIn);
  shrinkOld(available.length - minAvailable, sizeOf);
}

/** With `Parallel` pod management. A missing pod is created from the latest template. */
function reconcileStatefulSet(workload: Workload, pods: readonly RolloutPod[], create: Create): void {
  const { name, replicas, template, minReadyMs = 0 } = workload;
  const slots = Array.from({ length: replicas }, (_, ordinal) => pods.find((pod) => pod.name === `${name}-${ordinal}`));
  for (const pod of pods) if (!slots.includes(pod)) pod.terminate();
  for (const [ordinal, pod] of slots.entries()) if (pod === undefined) create(template, ordinal);
  const next = slots.findLast((pod) => pod?.template !== template || !pod.isReadyFor(minReadyMs));
  if (next?.template !== template) next?.terminate();
}
