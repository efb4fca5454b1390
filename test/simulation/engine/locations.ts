/** The nodes and zones of a simulated cluster, and what the downward API tells a sidecar about them. */
import type { Location } from "../../../src/base/types.ts";
import type { Prng } from "./prng.ts";

/**
 * What the pods know: their node and zone, only their node, or nothing. In a mixed cluster, that differs between the
 * nodes, as it does during an upgrade of the workload or of Kubernetes.
 */
export const LABELS = ["zones", "zones", "zones", "nodes", "mixed", "none"] as const;
export type Labels = (typeof LABELS)[number];

export interface ClusterNode {
  /** The zone that the node fails with, whether or not its pods know it. */
  readonly zone: number;
  /** What the sidecars on this node are told. */
  readonly location: Location | null;
  /** No pod starts on the node before this time. */
  readonly readyAtMs: number;
}

/** The zones take turns in receiving a node. */
export function createNodes(count: number, zones: number, labels: Labels): ClusterNode[] {
  return Array.from({ length: count }, (_, index) => {
    const zone = index % zones;
    const known = labels === "mixed" ? (["zones", "nodes", "zones", "none"] as const)[index % 4] : labels;
    const location = { node: `node-${index}`, zone: known === "zones" ? `zone-${zone}` : null };
    return { zone, location: known === "none" ? null : location, readyAtMs: 0 };
  });
}

/** The pods that fail together with the target. */
export function sharing<Pod extends { readonly node: ClusterNode }>(
  fault: "nodeLoss" | "zoneLoss",
  { node }: Pod,
  pods: readonly Pod[],
): readonly Pod[] {
  return pods.filter((pod) => (fault === "nodeLoss" ? pod.node === node : pod.node.zone === node.zone));
}

/** A random node or, if the seed has no cluster, one that the pod has to itself and knows nothing about. */
export function drawNode(nodes: readonly ClusterNode[], position: number, prng: Prng): ClusterNode {
  return nodes.length === 0 ? { zone: position, location: null, readyAtMs: 0 } : prng.pick(nodes);
}
