/** Opens the configured group lease store. Only the selected implementation is loaded. */
import type { GroupLeaseStore } from "../../ports/group-lease.ts";
import type { Observer } from "../../ports/observer.ts";

export type GroupLeaseLocation =
  | { readonly kind: "object"; readonly name: string }
  | { readonly kind: "file"; readonly path: string };

/** @param group the group's name, used as a label on the Lease */
export async function openGroupLease(
  location: GroupLeaseLocation,
  group: string,
  observer?: Observer,
): Promise<GroupLeaseStore> {
  if (location.kind === "file") {
    const { FileGroupLease } = await import("./file.ts");
    return new FileGroupLease(location.path);
  }
  const { openKubernetesGroupLease } = await import("./kubernetes.ts");
  return openKubernetesGroupLease({ name: location.name, group, observer });
}
