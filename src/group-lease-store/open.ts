/** Opens the group lease where the settings say it is. What the other place would need is not loaded. */
import type { GroupLeaseStore } from "../ports/group-lease.ts";

export type GroupLeasePlace =
  { readonly kind: "object"; readonly name: string } | { readonly kind: "file"; readonly path: string };

/** @param group the group's name, for a label */
export async function openGroupLease(place: GroupLeasePlace, group: string): Promise<GroupLeaseStore> {
  if (place.kind === "file") {
    const { FileGroupLease } = await import("./file.ts");
    return new FileGroupLease(place.path);
  }
  const { openKubernetesGroupLease } = await import("./kubernetes.ts");
  return openKubernetesGroupLease({ name: place.name, group });
}
