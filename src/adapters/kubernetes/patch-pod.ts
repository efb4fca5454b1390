/** Changes the labels and annotations of a pod with whichever permission the sidecar has. */
import type { V1ObjectMeta, V1Pod } from "@kubernetes/client-node";
import { TenureError } from "../../base/errors.ts";
import type { KubernetesApi, Wire } from "./api.ts";

/**
 * Applies a merge patch to the pod's metadata. The status subresource needs the narrower permission, but a namespace
 * administrator can grant access only to the pod itself.
 */
export async function patchPodMetadata(api: KubernetesApi, pod: string, metadata: Wire<V1ObjectMeta>): Promise<void> {
  const path = `/api/v1/namespaces/${api.namespace}/pods/${pod}`;
  try {
    await api.patch<V1Pod>(`${path}/status`, { metadata });
  } catch (error) {
    if (!isForbidden(error)) throw error;
    await api.patch<V1Pod>(path, { metadata }).catch((fallbackError: unknown) => {
      // If both are forbidden, report the narrower permission as the missing one.
      throw isForbidden(fallbackError) ? error : fallbackError;
    });
  }
}

function isForbidden(error: unknown): boolean {
  return error instanceof TenureError && error.code === "kubernetes_forbidden";
}
