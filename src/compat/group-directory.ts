/**
 * The implicit group lease for a legacy configuration outside Kubernetes, which has no TENURE_GROUP_LEASE: a directory
 * next to the members' data directories.
 *
 * Nothing guarantees that all members share this directory. It is therefore used only after each of the first
 * TENURE_REPLICAS pods has created a marker file in it. If the pods run on several machines, no directory ever has all
 * the markers, so there is no leader rather than two.
 */
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { messageOf, TenureError } from "../base/errors.ts";
import type { Settings } from "../config/variables.ts";
import type { GroupLeaseStore } from "../ports/group-lease.ts";

const MARKER_SUFFIX = ".pod";

export function implicitGroupLease(
  { dataDir, group, name }: Pick<Settings, "dataDir" | "group" | "name">,
  replicas: number,
): { readonly path: string; readonly guard: (store: GroupLeaseStore) => GroupLeaseStore } {
  const path = makeDirectory(dirname(resolve(dataDir)), `${group}.group-lease`);
  // The initial pods of a StatefulSet: app-0, app-1, and so on.
  const initialPods = Array.from({ length: replicas }, (_, ordinal) => name.replace(/(?:-\d+)?$/u, `-${ordinal}`));

  let isShared = false;
  const check = (): void => {
    if (isShared) return;
    const missing = registerAndListMissing(path, name, initialPods);
    isShared = missing.length === 0;
    if (isShared) return;
    const problem = `waiting for ${missing.join(", ")} to start and register in ${path}`;
    const remedy = "to avoid this wait, set TENURE_GROUP_LEASE to a directory that all members share";
    throw new TenureError("group_lease_unavailable", `${problem}; ${remedy}`);
  };

  const guard = (store: GroupLeaseStore): GroupLeaseStore => ({
    async read() {
      check();
      return store.read();
    },
    async write(record, version) {
      check();
      return store.write(record, version);
    },
    close: () => store.close(),
  });

  return { path, guard };
}

/** Falls back to the temporary directory if `parent` is not writable, as in a container image. */
function makeDirectory(parent: string, name: string): string {
  const path = join(parent, name);
  try {
    mkdirSync(path, { recursive: true });
    return path;
  } catch {
    return join(tmpdir(), name);
  }
}

function registerAndListMissing(path: string, name: string, initialPods: readonly string[]): readonly string[] {
  try {
    mkdirSync(path, { recursive: true });
    writeFileSync(join(path, name + MARKER_SUFFIX), "");
    const present = new Set(readdirSync(path));
    return initialPods.filter((pod) => !present.has(pod + MARKER_SUFFIX));
  } catch (error) {
    throw new TenureError("group_lease_unavailable", `cannot write to ${path}: ${messageOf(error)}`, { cause: error });
  }
}
