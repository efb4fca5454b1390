/**
 * Mounts the Secrets behind a scheduled job's variables, so that tenure-run can restart its container after a change. That
 * makes the pod unready, so it is only for a pod of jobs. The chart has the same rules in add-sidecar/_secrets.tpl.
 */
import { isScheduled, lacksRun } from "./command.ts";
import type { Group } from "./group.ts";
import type { Pod } from "./schemas.ts";

const DIRECTORY = "/opt/tenure-secrets";

export function watchSecrets({ spec }: Pod, group: Group): void {
  if (!spec.containers.every((each) => isScheduled(each) || each.name === group.sidecar.name)) return;
  for (const job of spec.containers) {
    if (!lacksRun(job) || job.env?.some(({ name }) => name === "TENURE_SECRETS")) continue;
    const whole = (job.envFrom ?? []).flatMap(({ secretRef }) => (secretRef ? { secretName: secretRef.name } : []));
    const keys = (job.env ?? []).flatMap(({ valueFrom }) => valueFrom?.secretKeyRef ?? []);
    const sources = [...whole, ...keys.map(({ name, key }) => ({ secretName: name, items: [{ key, path: "value" }] }))];
    for (const source of sources) {
      const name = `tenure-secret-${spec.volumes?.length ?? 0}`;
      (spec.volumes ??= []).push({ name, secret: { ...source, optional: true, defaultMode: 0 } });
      (job.volumeMounts ??= []).push({ name, mountPath: `${DIRECTORY}/${name}`, readOnly: true });
    }
    if (sources.length > 0) (job.env ??= []).push({ name: "TENURE_SECRETS", value: DIRECTORY });
  }
}
