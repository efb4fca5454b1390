/**
 * A group lease for a group outside of Kubernetes whose settings name none, as earlier versions had none: a directory
 * beside the data directories of its members.
 *
 * Nobody says that all members share it. So it counts only once each of the first pods, TENURE_REPLICAS of them, has
 * put its name there. On several machines no directory ever has all names, and there is no holder, never two.
 */
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { messageOf, TenureError } from "../base/errors.ts";
import type { Settings } from "../config/variables.ts";
import type { GroupLeaseStore } from "../ports/group-lease.ts";

const ENDING = ".pod";

export function shareDirectory(
  { dataDir, group, name }: Pick<Settings, "dataDir" | "group" | "name">,
  replicas: number,
): { readonly path: string; readonly guard: (store: GroupLeaseStore) => GroupLeaseStore } {
  const path = makeDirectory(dirname(resolve(dataDir)), `${group}.group-lease`);
  // The first pods of a StatefulSet: app-0, app-1 …
  const founders = Array.from({ length: replicas }, (_, ordinal) => name.replace(/(?:-\d+)?$/u, `-${ordinal}`));
  let isShared = false;
  const check = (): void => {
    if (isShared) return;
    const missing = missingFrom(path, name, founders);
    isShared = missing.length === 0;
    if (isShared) return;
    const why = `waits until ${missing.join(", ")} started in ${path}, too`;
    const remedy = "it does not wait if TENURE_GROUP_LEASE names a directory that all members share";
    throw new TenureError("group_lease_unavailable", `${why}; ${remedy}`);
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

/** Where the place beside the data directory cannot be written to, such as in an image, the one for temporary files. */
function makeDirectory(parent: string, name: string): string {
  const path = join(parent, name);
  try {
    mkdirSync(path, { recursive: true });
    return path;
  } catch {
    return join(tmpdir(), name);
  }
}

function missingFrom(path: string, name: string, founders: readonly string[]): readonly string[] {
  try {
    mkdirSync(path, { recursive: true });
    writeFileSync(join(path, name + ENDING), "");
    const present = new Set(readdirSync(path));
    return founders.filter((founder) => !present.has(founder + ENDING));
  } catch (error) {
    throw new TenureError("group_lease_unavailable", `cannot write to ${path}: ${messageOf(error)}`, { cause: error });
  }
}
