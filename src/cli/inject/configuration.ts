/** Finds mounted configuration that the revisions of a singleton share, so that a failed trial has no fallback. */
import { fieldOf, itemsOf } from "./document.ts";
import type { Report } from "./report.ts";
import { Anything, type Container } from "./schemas.ts";
import { neighborsOfKind, type Workload } from "./workload.ts";

/** A part of a name that is a hash, in Kustomize's alphabet or hexadecimal. A generated name can have a suffix. */
const HASH = /[-.](?:[bcdfghkmt24-9]{10}|(?=[a-f]*\d)[\da-f]{6,})(?:[-.]|$)/u;
/** Kustomize appends its hashes after a function has run, to the objects with this annotation. */
const PENDING_HASH = "internal.config.kubernetes.io/needsHashSuffix";
/** Kubernetes maintains this ConfigMap in every namespace. */
const CLUSTER_CA = "kube-root-ca.crt";

interface Reference {
  readonly kind: "ConfigMap" | "Secret";
  readonly name: string;
}

function referencesOf(volume: unknown): Reference[] {
  return [volume, ...itemsOf(volume, "projected", "sources")].flatMap((source): Reference[] => {
    const configMap = fieldOf(source, "configMap", "name");
    const secret = fieldOf(source, "secret", source === volume ? "secretName" : "name");
    if (typeof configMap === "string") return configMap === CLUSTER_CA ? [] : [{ kind: "ConfigMap", name: configMap }];
    return typeof secret === "string" ? [{ kind: "Secret", name: secret }] : [];
  });
}

/** An object that is not in the input may be mutable. */
function canChange(workload: Workload, { kind, name }: Reference): boolean {
  const object = neighborsOfKind(workload, `/${kind}`)
    .find((each) => each.name === name)
    ?.as(Anything);
  const isHashed = HASH.test(name) || fieldOf(object, "metadata", "annotations", PENDING_HASH) === "enabled";
  return !isHashed && fieldOf(object, "immutable") !== true;
}

/** A trial stops the old program, which must then start again on files that the kubelet may have replaced. */
export function checkConfiguration(workload: Workload, program: Container, report: Report): void {
  const mutable = (program.volumeMounts ?? [])
    // The kubelet does not update a file that is mounted with a subpath.
    .filter((mount) => !fieldOf(mount, "subPath") && !fieldOf(mount, "subPathExpr"))
    .flatMap((mount) => referencesOf(workload.pod.spec.volumes?.find(({ name }) => name === mount.name)))
    .filter((reference) => canChange(workload, reference))
    .map(({ kind, name }) => `${kind}/${name}`);
  if (mutable.length === 0) return;
  const problem =
    `The kubelet also updates ${[...new Set(mutable)].join(", ")} in the old pods. If a change is broken, the old ` +
    "program cannot start again after the failed trial.";
  report.found("mutable-config", workload.title, `${problem} Put a hash of the contents in the object's name.`);
}
