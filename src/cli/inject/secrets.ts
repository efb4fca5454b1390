/**
 * Mounts the Secrets behind a scheduled job's variables, so that tenure-run can restart its container after a change.
 * That makes the pod unready, so it is only for a pod of jobs. add-sidecar/_secrets.tpl has the same rules.
 */
import { isScheduled, lacksRun } from "./command.ts";
import type { Group } from "./group.ts";
import type { Container, Pod } from "./schemas.ts";

const DIRECTORY = "/opt/tenure-secrets";

/** The folder in `path` shows tenure-run whether the container names keys, without which it could not start again. */
function secretsOf({ env, envFrom }: Container): readonly { readonly secret: object; readonly path: string }[] {
  const whole = new Set((envFrom ?? []).flatMap(({ secretRef }) => secretRef?.name ?? []));
  const named = new Map<string, Set<string>>();
  for (const { valueFrom } of env ?? []) {
    const { name, key } = valueFrom?.secretKeyRef ?? {};
    if (name && key) named.getOrInsert(name, new Set()).add(key);
  }

  return [...whole.union(named)].toSorted().map((secretName) => {
    const items = [...(named.get(secretName) ?? [])].map((key) => ({ key, path: key }));
    const secret = { secretName, ...(whole.has(secretName) ? {} : { items }), optional: true, defaultMode: 0 };
    return { secret, path: `${named.has(secretName) ? "named" : "whole"}/${secretName}` };
  });
}

export function watchSecrets({ spec }: Pod, group: Group): void {
  if (!spec.containers.every((each) => isScheduled(each) || each.name === group.sidecar.name)) return;

  let count = 0;
  for (const job of spec.containers) {
    if (!lacksRun(job) || job.env?.some(({ name }) => name === "TENURE_SECRETS")) continue;
    const sources = secretsOf(job);
    for (const { secret, path } of sources) {
      const volume = { name: `tenure-secret-${count++}`, secret };
      (spec.volumes ??= []).push(volume);
      (job.volumeMounts ??= []).push({ name: volume.name, mountPath: `${DIRECTORY}/${path}`, readOnly: true });
    }
    if (sources.length > 0) (job.env ??= []).push({ name: "TENURE_SECRETS", value: DIRECTORY });
  }
}
