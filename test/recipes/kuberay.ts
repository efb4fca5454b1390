/**
 * The KubeRay operator beside a real API server. With its own election, it exits with "leader election lost" in an
 * outage of the API server. The work is the creation of a Service for each new RayCluster.
 */
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parse } from "yaml";
import { toolSkipReason } from "../../scripts/tools.ts";
import { ApiServer } from "../chart/support/api-server.ts";
import { HANG_TIMEOUT_MS, waitFor } from "../support/timeout.ts";
import { execute, probe, PROGRAMS, type Recipe, startService } from "./recipe.ts";

const MODULE = "github.com/ray-project/kuberay/ray-operator@v1.5.0";
const OPERATOR = join(PROGRAMS, "ray-operator");
/** Three times as long as the operator's own election tolerates. */
const OUTAGE_MS = 30_000;
const HEAD = { rayStartParams: {}, template: { spec: { containers: [{ name: "head", image: "rayproject/ray" }] } } };

async function createDefinitions(api: ApiServer): Promise<void> {
  const files = globSync(join(execute(["go", "env", "GOMODCACHE"]).trim(), MODULE, "config/crd/bases/*.yaml"));
  for (const file of files) {
    const path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
    const { status, body } = await api.request("POST", path, parse(readFileSync(file, "utf8")));
    assert.equal(status, 201, body);
  }
}

async function reconcile(api: ApiServer, name: string): Promise<void> {
  const cluster = { apiVersion: "ray.io/v1", kind: "RayCluster", metadata: { name }, spec: { headGroupSpec: HEAD } };
  const expectStatus = async (status: number, method: string, path: string, body?: object): Promise<void> => {
    const response = await api.request(method, path, body);
    assert.equal(response.status, status, response.body);
  };
  const [clusters, services] = [
    "/apis/ray.io/v1/namespaces/default/rayclusters",
    "/api/v1/namespaces/default/services",
  ];
  await waitFor(() => expectStatus(201, "POST", clusters, cluster), HANG_TIMEOUT_MS, 500);
  await waitFor(() => expectStatus(200, "GET", `${services}/${name}-head-svc`), HANG_TIMEOUT_MS, 500);
}

async function freeze(api: ApiServer): Promise<void> {
  api.kill("SIGSTOP");
  await delay(OUTAGE_MS);
  api.kill("SIGCONT");
}

export const kubeRay: Recipe = {
  install() {
    const missing = toolSkipReason("etcd", "kube-apiserver");
    if (missing !== null) throw new Error(`the recipe ${missing}`);
    execute(["go", "install", "-trimpath", "-ldflags=-s -w", MODULE], { GOBIN: PROGRAMS, CGO_ENABLED: "0" });
  },

  async prepare() {
    const api = await ApiServer.start(["--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none"]);
    process.on("exit", () => execute(["rm", "-rf", api.directory]));
    await createDefinitions(api);
    const env = { KUBECONFIG: api.kubeconfig };
    let count = 0;
    const work = (): Promise<void> => reconcile(api, `ray-${(count += 1)}`);

    const original = startService([OPERATOR, "--enable-leader-election", "--leader-election-namespace=default"], env);
    await work();
    await freeze(api);
    assert.match(original.output, /leader election lost/u);
    assert.equal(await original.exited, 1);
    console.log('  with its own election, the operator exits with "leader election lost" in an outage');

    const httpGet = { path: "/metrics", port: "http" };
    const timing = {
      initialDelaySeconds: 10,
      periodSeconds: 5,
      failureThreshold: 5,
      terminationGracePeriodSeconds: 10,
    };
    return {
      args: [
        probe("liveness", { httpGet, ...timing }),
        "--named-port=http=8080",
        OPERATOR,
        "--enable-leader-election=false",
      ],
      env,
      work,
      outage: {
        title: `outage of the API server for ${OUTAGE_MS / 1000} s, without a restart`,
        run: () => freeze(api),
      },
      verify: () => `${count} RayClusters were reconciled`,
    };
  },
};
