/**
 * Installs the tenure-inject policies, which are cluster-wide. Several test files share them, possibly at the same
 * time. They are therefore never uninstalled.
 */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { render, ROOT } from "../../support/chart/helm.ts";
import { before, CLUSTER_TIMEOUT_MS } from "./kubernetes.ts";

export function installInjection(): void {
  const { text } = render({
    chart: join(ROOT, "charts", "tenure-inject"),
    kubernetes: before(36) === null ? "1.36.0" : "1.34.0",
    args: ["--api-versions=admissionregistration.k8s.io/v1beta1/MutatingAdmissionPolicy"],
  });
  const args = ["apply", "--server-side", "--filename=-"];
  const { status, stderr } = spawnSync("kubectl", args, { input: text, encoding: "utf8", timeout: CLUSTER_TIMEOUT_MS });
  if (status !== 0) throw new Error(`could not install tenure-inject: ${stderr}`);
}
