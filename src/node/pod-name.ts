/** What the name of a pod reveals: its workload, and its revision if the pod does not report one. */

/** The Deployment's name, the hash of its pod template in the alphabet of Kubernetes, and a random suffix. */
const DEPLOYMENT_POD = /^.+-(?<revision>[4-9bcdf]{6,10})-[a-z0-9]{5}$/u;
/** Kubernetes truncates a longer prefix to 58 characters, which removes the last hyphen and part of the hash. */
const TRUNCATED_POD = /^(?<revision>.{58})[a-z0-9]{5}$/u;

/** Returns null for the pods of other workloads, whose names do not reveal their revision. */
export function revisionInName(podName: string): string | null {
  return (DEPLOYMENT_POD.exec(podName) ?? TRUNCATED_POD.exec(podName))?.groups?.["revision"] ?? null;
}

/** Kubernetes truncates the prefix of a generated name to this length. */
const MAX_PREFIX_LENGTH = 58;

/** The name of the pod's Deployment, StatefulSet or DaemonSet, which is the same for all of its revisions. */
export function workloadInName(podName: string, revision: string): string {
  const isTruncated = TRUNCATED_POD.test(podName) && !/-\d+$/u.test(podName);
  const prefix = isTruncated ? podName.slice(0, MAX_PREFIX_LENGTH) : podName.replace(/(?<=.-)[a-z0-9]+$/u, "");
  const hashAt = [...prefix.matchAll(/(?<=.)-/gu)].find(({ index }) => `-${revision}-`.startsWith(prefix.slice(index)));
  return prefix.slice(0, hashAt?.index);
}
