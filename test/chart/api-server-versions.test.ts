/**
 * A cluster administrator upgrades the admission policy, and the owners of the groups upgrade those. The policy and the
 * chart must therefore work with the last release of each other, in a real API server.
 */
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { toolSkipReason } from "../../scripts/tools.ts";
import { at, CHART, ROOT } from "../support/chart/helm.ts";
import { optionsOf, probesOf } from "../support/chart/run-options.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { releasedPath } from "../support/last-release.ts";
import { waitFor } from "../support/timeout.ts";
import { type ApiResponse, ApiServer } from "./support/api-server.ts";

const NAMESPACE = "shop";
const FLAGS = [
  "--feature-gates=MutatingAdmissionPolicy=true",
  "--runtime-config=admissionregistration.k8s.io/v1beta1=true",
];
const POLICIES = [
  ["the last release", releasedPath("inject-chart.tar.gz")],
  ["this version", join(ROOT, "charts", "tenure-inject")],
] as const;
const GROUPS = [
  { title: "the last release", group: "released", chart: releasedPath("chart.tar.gz"), tag: "stable" },
  { title: "this version", group: "current", chart: CHART, tag: "stable" },
  { title: "this version, with the user's own image tag", group: "numbered", chart: CHART, tag: "0.1.7" },
];

function singletonOf(group: string): object {
  const container = {
    name: "web",
    image: "web",
    command: ["web"],
    ports: [{ name: "http", containerPort: 8080 }],
    livenessProbe: { tcpSocket: { port: "http" } },
  };
  const metadata = {
    name: "web",
    labels: { app: "web", "tenure/inject": group, "tenure/singleton": "true" },
    annotations: { "tenure/relay": "http", "tenure/stop-signal": "SIGQUIT" },
  };
  return { metadata, spec: { containers: [container] } };
}

const skipReason = toolSkipReason("helm", "etcd", "kube-apiserver");

describe.skipIf(skipReason !== null).each(POLICIES)(
  `the admission policy of %s${skipReason ? ` (${skipReason})` : ""}`,
  (_, policy) => {
    const defer = cleanUpAfterAll();
    let server: ApiServer;

    const submitPod = (group: string): Promise<ApiResponse> =>
      server.request("POST", `/api/v1/namespaces/${NAMESPACE}/pods?dryRun=All`, singletonOf(group));
    const submitDeployment = (group: string): Promise<ApiResponse> =>
      server.request("POST", `/apis/apps/v1/namespaces/${NAMESPACE}/deployments?dryRun=All`, {
        metadata: { name: "web" },
        spec: { replicas: 3, selector: { matchLabels: { app: "web" } }, template: singletonOf(group) },
      });

    beforeAll(async () => {
      server = await ApiServer.start(FLAGS);
      defer(() => server.stop());
      await server.request("POST", "/api/v1/namespaces", { metadata: { name: NAMESPACE } });
      const account = { metadata: { name: "default" } };
      await server.request("POST", `/api/v1/namespaces/${NAMESPACE}/serviceaccounts`, account);

      server.helm(NAMESPACE, "install", "tenure-inject", policy);
      for (const { group, chart, tag } of GROUPS) {
        server.helm(
          NAMESPACE,
          "install",
          "--no-hooks",
          group,
          chart,
          `--set=inject=true,serviceAccount.name=default,image.tag=${tag}`,
        );
      }

      // The API server loads policies and their parameters asynchronously.
      await waitFor(async () => {
        for (const submit of [submitPod, submitDeployment]) expect((await submit("unknown")).status).toBe(422);
        for (const { group } of GROUPS) {
          expect((await submitPod(group)).body).toContain("tenure-data");
          expect(await submitDeployment(group)).toMatchObject({ status: 201 });
        }
      });
    });

    it.each(GROUPS)("gives a singleton its probe, relay and stop signal in a group of $title", async (each) => {
      const { status, body, warnings } = await submitPod(each.group);
      expect({ status, warnings }, body).toEqual({ status: 201, warnings: [] });

      const pod: unknown = JSON.parse(body);
      const container = at(pod, "spec", "containers", 0);
      expect(at(pod, "spec", "initContainers", 1)).toMatchObject({ name: "tenure", image: `tenure:${each.tag}` });
      expect(probesOf(container)).toMatchObject({ livenessProbe: { tcpSocket: { port: 8080 } } });
      expect(optionsOf(container)).toEqual(expect.arrayContaining(["--stop-signal=SIGQUIT", "--relay=17400:8080"]));
    });
  },
);
