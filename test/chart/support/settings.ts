/** Reads a rendered sidecar's environment with the sidecar's own parser. */
import { readSettings } from "../../../src/config/read-settings.ts";
import type { Settings } from "../../../src/config/variables.ts";
import { environmentOf, type KubeObject } from "../../support/chart/helm.ts";

/** The label that Kubernetes adds to the pods of a Job. */
export const JOB_LABEL = { "batch.kubernetes.io/job-name": "report-29000000" };

/** The settings of a pod of this workload that has these further labels. Throws if the sidecar would not start. */
export function settingsOf(workload: KubeObject, labels: object = {}): Settings {
  const { TENURE_SERVICE = "", ...environment } = environmentOf(workload, "pod-0", labels);
  const fromKubelet = {
    KUBERNETES_SERVICE_HOST: "10.96.0.1",
    TENURE_PEER_HOST: "10.0.0.1",
    TENURE_SERVICE: TENURE_SERVICE.replace("$(POD_NAMESPACE)", "shop"),
  };
  const result = readSettings({ ...environment, ...fromKubelet }, "pod-0");
  if (result.kind !== "settings") throw new Error(JSON.stringify(result.faults));
  return result.settings;
}
