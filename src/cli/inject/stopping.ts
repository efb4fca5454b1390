/** Derives a pod's time to stop from its commands. The chart has the same rules in pod/_stopping.tpl. */
import { durationMsOf } from "../../base/duration.ts";
import { isScheduled, maxHoldSeconds } from "./command.ts";
import type { Group } from "./group.ts";
import type { Pod } from "./schemas.ts";
import { runningContainers } from "./workload.ts";

/** The default grace period of Kubernetes, and the default of `stopping.applicationSeconds`. */
export const USUAL_STOP_SECONDS = 30;
/** Managed clusters wait no longer for a pod. It is also the largest value of TENURE_DRAIN_TIMEOUT. */
const MAX_STOP_SECONDS = 3600;

export function gracePeriodSecondsOf(pod: Pod): number {
  return pod.spec.terminationGracePeriodSeconds ?? USUAL_STOP_SECONDS;
}

export function hasChosenTime(pod: Pod, group: Group): boolean {
  return typeof pod.spec.terminationGracePeriodSeconds === "number" || group.applicationSeconds !== USUAL_STOP_SECONDS;
}

/** The time for which a pod waits for its runs. It is 0 beside any other container, which might ignore SIGTERM. */
export function jobSecondsOf(pod: Pod, group: Group): number {
  const limits = runningContainers(pod)
    .filter(({ name }) => name !== group.sidecar.name)
    .map((each) => (isScheduled(each) && maxHoldSeconds(each)) || Infinity);
  const longest = limits.reduce((a, b) => Math.max(a, b), 0);
  return !hasChosenTime(pod, group) && longest > USUAL_STOP_SECONDS && longest <= MAX_STOP_SECONDS ? longest : 0;
}

/** A worker's time in a handover is that of a pod deletion, unless that time is meant for a job. */
export function workerSecondsOf(pod: Pod, group: Group): number {
  const seconds = Math.max(pod.spec.terminationGracePeriodSeconds ?? 0, group.applicationSeconds);
  return pod.spec.containers.some(isScheduled) ? Math.min(seconds, USUAL_STOP_SECONDS) : seconds;
}

/** Sets the drain timeout of the pod's sidecar, unless the group's values have set one. */
export function setDrainTimeout(pod: Pod, group: Group, seconds: number): void {
  const variables = pod.spec.initContainers?.find(({ name }) => name === group.sidecar.name)?.env;
  if (variables?.some(({ name }) => name === "TENURE_DRAIN_TIMEOUT")) return;
  variables?.push({ name: "TENURE_DRAIN_TIMEOUT", value: `${Math.min(seconds, MAX_STOP_SECONDS)}s` });
}

/** The drain timeout of the pod's sidecar, whose default is 10 s. */
export function drainSecondsOf(pod: Pod, group: Group): number {
  const variables = pod.spec.initContainers?.find(({ name }) => name === group.sidecar.name)?.env;
  const value = variables?.find(({ name }) => name === "TENURE_DRAIN_TIMEOUT")?.value;
  return Math.floor((durationMsOf(String(value)) ?? 10_000) / 1000);
}
