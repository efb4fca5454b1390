/** Checks that a singleton's program finds the same data in every pod. */
import { normalize } from "node:path/posix";
import { fieldOf } from "./document.ts";
import type { Manifest } from "./manifests.ts";
import type { Report } from "./report.ts";
import { VolumeClaim, type Container, type Volume } from "./schemas.ts";
import { allContainers, neighborsOfKind, runningContainers, type Workload } from "./workload.ts";

/** Volume types whose contents Kubernetes provides. */
const PROVIDED = new Set(["configMap", "secret", "projected", "downwardAPI", "image", "gitRepo"]);
/** Volume types that attach to one node at a time. */
const DISKS = new Set([
  "awsElasticBlockStore",
  "azureDisk",
  "cinder",
  "fc",
  "gcePersistentDisk",
  "iscsi",
  "rbd",
  "vsphereVolume",
]);
const NETWORK_FILE_SYSTEMS = new Set(["nfs", "cephfs", "glusterfs", "azureFile"]);

/** Directories whose contents a program expects to lose. */
const SCRATCH = /^\/(?:(?:var\/)?(?:tmp|run)|var\/(?:cache|log|lock)|dev\/shm)(?:\/|$)|\/\.?(?:tmp|temp|cache)\/?$/u;
/** Host paths that hold no program's data. The charts have the same patterns. */
const SYSTEM_PATH = /^\/(?:dev|proc|sys)(?:\/|$)|^\/etc\/(?:localtime|timezone)$|\.sock$/u;
const SYSTEM_TYPES = new Set<unknown>(["Socket", "CharDevice", "BlockDevice"]);
/** A variable or an option that names a place for data, as in `--data-dir=/srv`. */
const DATA_SETTING = /^(?:[^=]*[-_.])?(?:data(?:base|dir)?|db|sqlite|storage)(?:[-_.][^=]*)?=(\/[^\s,:]*)$/iu;

const REMEDY = "Keep important data in one ReadWriteMany claim, or in an external database.";

function typeOf(volume: Volume): string {
  return Object.keys(volume).find((key) => key !== "name" && volume[key] !== null) ?? "emptyDir";
}

function isSystemPath(volume: Volume): boolean {
  const path = fieldOf(volume, "hostPath", "path");
  const type = fieldOf(volume, "hostPath", "type");
  return SYSTEM_TYPES.has(type) || (typeof path === "string" && SYSTEM_PATH.test(normalize(path)));
}

function writes(container: Container, { name }: Volume): boolean {
  return container.volumeMounts?.some((mount) => mount.name === name && !mount.readOnly) ?? false;
}

function isUsed({ pod }: Workload, name: string | null | undefined): boolean {
  const uses = allContainers(pod).flatMap((each) => [...(each.volumeMounts ?? []), ...(each.volumeDevices ?? [])]);
  return uses.some((use) => use.name === name);
}

function claimOf(workload: Workload, name: string | undefined): Manifest | undefined {
  return neighborsOfKind(workload, "/PersistentVolumeClaim").find((each) => each.name === name);
}

const templatesOf = ({ spec }: Workload): (string | null | undefined)[] =>
  (spec.volumeClaimTemplates ?? []).map(({ metadata }) => metadata.name);

function volumesOf(workload: Workload): Volume[] {
  const volumes = workload.pod.spec.volumes ?? [];
  return volumes.filter(({ name }) => isUsed(workload, name) && !templatesOf(workload).includes(name));
}

/** Reports the volumes that the pods cannot share. */
export function checkSharing(workload: Workload, report: Report): void {
  const { title } = workload;
  for (const name of templatesOf(workload).filter((each) => isUsed(workload, each))) {
    const problem = `volumeClaimTemplates gives each pod its own volume ${name}, so a failover changes the data.`;
    report.found("per-pod-storage", title, `${problem} ${REMEDY}`);
  }

  for (const volume of volumesOf(workload)) {
    const name = volume.persistentVolumeClaim?.claimName;
    const modes = claimOf(workload, name)?.as(VolumeClaim).spec.accessModes ?? [];
    if (!modes.includes("ReadWriteMany") && modes.some((mode) => mode.startsWith("ReadWriteOnce"))) {
      const problem = `The claim ${name} is ${modes.join(", ")}, so standby pods on other nodes could not start.`;
      report.found("read-write-once", title, `${problem} ${REMEDY}`);
    } else if (DISKS.has(typeOf(volume))) {
      const problem = `The ${typeOf(volume)} volume ${volume.name} attaches to one node.`;
      report.found("read-write-once", title, `${problem} ${REMEDY}`);
    }
  }
}

/** Other containers run in the standby pods too, without the lock. */
function checkOtherWriters({ pod, title }: Workload, program: Container, shared: Volume[], report: Report): void {
  for (const container of allContainers(pod)) {
    const volume = container === program ? undefined : shared.find((each) => writes(container, each));
    if (volume === undefined) continue;
    const when = runningContainers(pod).includes(container) ? "in every pod" : "whenever a pod starts";
    const problem = `The container ${container.name} can write to the volume ${volume.name} ${when}, without the lock.`;
    report.found("shared-data", title, `${problem} Check that this is harmless, or disable the container.`);
  }
}

/** The paths outside of all volumes in which the program's settings place its data. */
function unmountedPathsOf({ env, command, args, volumeMounts }: Container): string[] {
  const variables = (env ?? []).flatMap(({ name, value }) => (typeof value === "string" ? [`${name}=${value}`] : []));
  const paths = [...variables, ...(command ?? []), ...(args ?? [])].flatMap(
    (word) => DATA_SETTING.exec(word)?.[1] ?? [],
  );
  const isMounted = (path: string): boolean =>
    (volumeMounts ?? []).some(({ mountPath }) => normalize(`${path}/`).startsWith(normalize(`${mountPath}/`)));
  return [...new Set(paths)].filter((path) => !isMounted(path) && !SCRATCH.test(normalize(path)));
}

export function checkStorage(workload: Workload, program: Container, report: Report): void {
  const { title } = workload;
  checkSharing(workload, report);

  const shared: Volume[] = [];
  const local: string[] = [];
  let level: "warning" | "error" = "warning";
  for (const volume of volumesOf(workload)) {
    const type = typeOf(volume);
    const claim = volume.persistentVolumeClaim?.claimName;
    if (claim !== undefined && claimOf(workload, claim) === undefined)
      report.found("unknown-claim", title, `The claim ${claim} is not in the input. Check that it is ReadWriteMany.`);

    if (volume.persistentVolumeClaim || DISKS.has(type) || NETWORK_FILE_SYSTEMS.has(type)) shared.push(volume);
    else if (!PROVIDED.has(type) && !isSystemPath(volume)) {
      const mounts = (program.volumeMounts ?? []).filter(({ name, readOnly }) => name === volume.name && !readOnly);
      const paths = mounts.map(({ mountPath }) => mountPath).filter((path) => !SCRATCH.test(normalize(path)));
      if (paths.length === 0) continue;
      local.push(`${paths.join(", ")} (${type})`);
      // A program can expect to lose the other kinds of local data whenever its pod is replaced.
      if (type === "hostPath") level = "error";
    }
  }

  checkOtherWriters(workload, program, shared, report);
  const hasSharedData = templatesOf(workload).length > 0 || shared.some((volume) => writes(program, volume));
  if (!hasSharedData && fieldOf(program, "securityContext", "readOnlyRootFilesystem") !== true) {
    local.push(...unmountedPathsOf(program).map((path) => `${path} (in its container)`));
    report.changed(title, "the program has no shared volume, so the next leader does not see the files that it writes");
  }

  if (local.length > 0) {
    const problem = `The next leader does not see what the program writes to ${local.join(", ")}.`;
    report.found("local-data", title, `${problem} ${REMEDY}`, level);
  }
}
