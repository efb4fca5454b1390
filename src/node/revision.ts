/** The revision of a pod that does not report one, because its manifest lacks the label or it runs an older version. */

/** The Deployment's name, the hash of its pod template in the alphabet of Kubernetes, and a random suffix. */
const DEPLOYMENT_POD = /^.+-(?<revision>[4-9bcdf]{6,10})-[a-z0-9]{5}$/u;
/** Kubernetes truncates a longer prefix to 58 characters, which removes the last hyphen and part of the hash. */
const TRUNCATED_POD = /^(?<revision>.{58})[a-z0-9]{5}$/u;

/** Returns null for the pods of other workloads, whose names do not reveal their revision. */
export function revisionInName(podName: string): string | null {
  return (DEPLOYMENT_POD.exec(podName) ?? TRUNCATED_POD.exec(podName))?.groups?.["revision"] ?? null;
}
