/**
 * Points a Service at the holder of the default lock. The selector matches the holder's pod, and an annotation stores
 * its fencing token. Each write is conditional on the resourceVersion that was read, so a delayed write cannot
 * overwrite that of a newer holder.
 */
import type { V1Service, V1ServiceSpec } from "@kubernetes/client-node";
import * as v from "valibot";
import { messageOf, TenureError } from "../../base/errors.ts";
import type { Fields, KubernetesApi, Wire } from "./api.ts";
import { patchPodMetadata } from "./patch-pod.ts";

export interface LeaderServiceOptions {
  readonly api: () => Promise<KubernetesApi>;
  /** The name of the Service, in this pod's namespace. */
  readonly name: string;
  readonly pod: string;
  /** Returns the fencing token while this pod holds the lock, and null otherwise. */
  readonly token: () => number | null;
}

const TOKEN_ANNOTATION = "tenure/token";
const MEMBER_LABEL = "tenure/member";
/** Kubernetes sets this label to the pod's name on every pod of a StatefulSet. */
const STATEFULSET_POD_LABEL = "statefulset.kubernetes.io/pod-name";
/** Matches no pod, because pod names cannot contain uppercase letters. */
const SELECT_NO_POD = { [MEMBER_LABEL]: "Nobody" };

const StringMap = v.optional(v.record(v.string(), v.string()), {});
const ServiceSchema = v.object({
  metadata: v.object({ uid: v.string(), resourceVersion: v.string(), annotations: StringMap }),
  spec: v.object({ selector: StringMap } satisfies Fields<V1ServiceSpec>),
} satisfies Fields<V1Service>);
type Service = v.InferOutput<typeof ServiceSchema>;

/**
 * Reconciles the Service: it must select this pod if and only if this pod holds the lock. Throws `kubernetes_conflict`
 * for a concurrent write, and `leader_service_stale` for any other API failure.
 */
export async function updateLeaderService(options: LeaderServiceOptions): Promise<void> {
  try {
    const api = await options.api();
    await update(api, `/api/v1/namespaces/${api.namespace}/services/${options.name}`, options);
  } catch (error) {
    if (!(error instanceof TenureError) || error.code === "kubernetes_conflict") throw error;
    const message = `Service ${options.name} may not point to the leader: ${messageOf(error)}`;
    throw new TenureError("leader_service_stale", message, { cause: error });
  }
}

async function update(api: KubernetesApi, path: string, { pod, token }: LeaderServiceOptions): Promise<void> {
  const service = v.parse(ServiceSchema, await api.get(path));
  const { selector } = service.spec;
  const key = labelOf(pod);
  const isSelected = selector[key] === pod;
  const ownToken = token();
  if (ownToken === null) {
    if (isSelected) await api.patch<V1Service>(path, selectorPatch(service, SELECT_NO_POD));
    return;
  }
  const publishedToken = Number(service.metadata.annotations[TOKEN_ANNOTATION] ?? 0);
  if (isSelected && publishedToken === ownToken) return;
  rejectForeignService(service, publishedToken, ownToken);
  // The member label identifies the pod rather than its role, and so never needs to be removed.
  if (key === MEMBER_LABEL) await patchPodMetadata(api, pod, { labels: { [MEMBER_LABEL]: pod } });
  await api.patch<V1Service>(path, selectorPatch(service, { [key]: pod }, ownToken));
}

/**
 * Returns the label that uniquely selects this pod. A StatefulSet's pod names end in a small ordinal, whereas a
 * Deployment's end in five alphanumeric characters.
 */
function labelOf(pod: string): string {
  return /-\d{1,4}$/.test(pod) ? STATEFULSET_POD_LABEL : MEMBER_LABEL;
}

function rejectForeignService({ metadata, spec }: Service, publishedToken: number, ownToken: number): void {
  if (publishedToken > ownToken) {
    const problem = `its annotation ${TOKEN_ANNOTATION} is ${publishedToken}, above the holder's ${ownToken}`;
    const remedy = "if no other group uses this Service, remove the annotation";
    throw new TenureError("leader_service_stale", `${problem}: ${remedy}`);
  }
  const isForeign = Object.keys(spec.selector).some((key) => key !== MEMBER_LABEL && key !== STATEFULSET_POD_LABEL);
  if (isForeign && metadata.annotations[TOKEN_ANNOTATION] === undefined) {
    throw new TenureError("leader_service_stale", "it already has a selector: use a Service without one");
  }
}

/** Builds a merge patch that replaces the selector. A merge patch must remove the existing keys individually. */
function selectorPatch(
  { metadata, spec }: Service,
  selector: V1ServiceSpec["selector"],
  token?: number,
): Wire<V1Service> {
  const { uid, resourceVersion } = metadata;
  const cleared = Object.fromEntries(Object.keys(spec.selector).map((key) => [key, null]));
  const annotations = token === undefined ? undefined : { [TOKEN_ANNOTATION]: String(token) };
  return { metadata: { uid, resourceVersion, annotations }, spec: { selector: { ...cleared, ...selector } } };
}
