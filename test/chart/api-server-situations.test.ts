/** Tests the upgrades in support/situations.ts, and its column for the admission policy, on a real API server. */
import { join } from "node:path";
import { beforeAll, describe } from "vitest";
import { toolSkipReason } from "../../scripts/tools.ts";
import { ROOT } from "../support/chart/helm.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { ApiServer } from "./support/api-server.ts";
import { testSituations } from "./support/situation-tests.ts";

const FLAGS = [
  "--feature-gates=MutatingAdmissionPolicy=true",
  "--runtime-config=admissionregistration.k8s.io/v1beta1=true",
];
const skipReason = toolSkipReason("helm", "kustomize", "etcd", "kube-apiserver");

describe.skipIf(skipReason !== null)(`a cluster with${skipReason ? ` (${skipReason})` : ""}`, () => {
  const defer = cleanUpAfterAll();
  let server: ApiServer;
  let count = 0;

  beforeAll(async () => {
    server = await ApiServer.start(FLAGS);
    defer(() => server.stop());
    server.helm("default", "install", "tenure-inject", join(ROOT, "charts", "tenure-inject"));
  });

  testSituations(true, async () => {
    const namespace = `situation-${++count}`;
    await server.request("POST", "/api/v1/namespaces", { metadata: { name: namespace } });
    await server.request("POST", `/api/v1/namespaces/${namespace}/serviceaccounts`, { metadata: { name: "default" } });
    return { directory: server.directory, namespace, server };
  });
});
