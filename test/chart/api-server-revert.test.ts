/** A pipeline deploys its previous chart again, after an upgrade that has changed the objects and then timed out. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { pathOf, toolSkipReason } from "../../scripts/tools.ts";
import { RELEASED } from "../compat/released/support/versions.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { ApiServer } from "./support/api-server.ts";
import { at, CHART, type KubeObject, podSpecOf } from "../support/chart/helm.ts";

const TOKEN_PATH = "/var/run/secrets/kubernetes.io/serviceaccount";
const chartOf = (version: string): string => join(RELEASED, version, "chart.tar.gz");
const reason = toolSkipReason("helm", "helm3", "etcd", "kube-apiserver");

describe.skipIf(reason !== null)(`the certificate jobs${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let server: ApiServer;

  const call = async (method: string, path: string, body?: unknown): Promise<unknown> =>
    JSON.parse((await server.request(method, path, body)).body);

  function deploy(tool: "helm3" | "helm", release: string, ...args: readonly string[]): void {
    const all = ["upgrade", "--install", release, ...args, `--kubeconfig=${server.kubeconfig}`];
    execFileSync(pathOf(tool), all, { stdio: "pipe" });
  }

  beforeAll(async () => {
    server = await ApiServer.start();
    defer(() => server.stop());
  });

  it.each(["helm3", "helm"] as const)("of 0.13.0 have a token after a revert with %s", async (tool) => {
    deploy(tool, tool, chartOf("0.13.0"));
    // No pod runs here, so the wait always times out.
    const failing = [CHART, "--set=serviceAccount.sidecarOnly=true", "--wait", "--timeout=1s"];
    expect(() => deploy(tool, tool, ...failing)).toThrow(/deadline|timed out/u);
    const account = await call("GET", `/api/v1/namespaces/default/serviceaccounts/${tool}`);
    expect(account).toMatchObject({ automountServiceAccountToken: false });
    deploy(tool, tool, chartOf("0.13.0"));

    for (const kind of ["Job", "CronJob"]) {
      const query = `${kind.toLowerCase()}s?labelSelector=app.kubernetes.io/instance=${tool}`;
      const items = at(await call("GET", `/apis/batch/v1/namespaces/default/${query}`), "items") as KubeObject[];
      expect(items).not.toEqual([]);
      for (const item of items) {
        const pod = { metadata: { name: "trial" }, spec: podSpecOf({ ...item, kind }) };
        const admitted = await call("POST", "/api/v1/namespaces/default/pods?dryRun=All", pod);
        const mounts = at(admitted, "spec", "containers", 0, "volumeMounts");
        expect(mounts, item.metadata.name).toMatchObject([{ mountPath: TOKEN_PATH }]);
      }
    }
  });

  it("keep an account without an automatic token, which a policy may require", async () => {
    for (const args of [[CHART], [CHART, "--reuse-values"]]) {
      deploy("helm3", "new", ...args);
      const account = await call("GET", "/api/v1/namespaces/default/serviceaccounts/new-certs");
      expect(account).toMatchObject({ automountServiceAccountToken: false });
    }
  });
});
