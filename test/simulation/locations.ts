/** The nodes and zones of a simulated cluster, and what the downward API tells a sidecar about them. */

export interface Location {
  readonly node: string;
  readonly zone: string | null;
}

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

export function locationOption(location: Location | null): { readonly location?: Location } {
  return location === null ? {} : { location };
}
