/**
 * A change that would corrupt a singleton's data is refused, but a workload that already has the defect keeps running,
 * and harmless changes pass. support/situations.ts has the remedies.
 */
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { toolSkipReason } from "../../scripts/tools.ts";
import { CHART, ROOT } from "../support/chart/helm.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { waitFor } from "../support/timeout.ts";
import { type ApiResponse, ApiServer } from "./support/api-server.ts";

const FLAGS = [
  "--feature-gates=MutatingAdmissionPolicy=true",
  "--runtime-config=admissionregistration.k8s.io/v1beta1=true",
];
const SETS = "/apis/apps/v1/namespaces/default/statefulsets";
const CLAIM = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
const DEFECTS = [
  { name: "unlocked", complaint: "would run in every pod", labels: { "tenure/singleton": "yes" } },
  { name: "per-pod", complaint: "its own volume", labels: { "tenure/singleton": "yes", "tenure/inject": "lock" } },
];

function statefulSet(name: string, labels: object, replicas: number, image = "web:1"): object {
  const container = { name: "web", image, command: ["web"], volumeMounts: [{ name: "data", mountPath: "/data" }] };
  const template = { metadata: { labels: { app: name, ...labels } }, spec: { containers: [container] } };
  const volumeClaimTemplates = [{ metadata: { name: "data" }, spec: CLAIM }];
  return {
    metadata: { name },
    spec: { replicas, selector: { matchLabels: { app: name } }, template, volumeClaimTemplates },
  };
}

const skipReason = toolSkipReason("helm", "etcd", "kube-apiserver");

describe.skipIf(skipReason !== null)(`a singleton${skipReason ? ` (${skipReason})` : ""}`, () => {
  const defer = cleanUpAfterAll();
  let server: ApiServer;
  const create = (...args: Parameters<typeof statefulSet>): Promise<ApiResponse> =>
    server.request("POST", SETS, statefulSet(...args));
  const update = (...args: Parameters<typeof statefulSet>): Promise<ApiResponse> =>
    server.request("PUT", `${SETS}/${args[0]}`, statefulSet(...args));

  beforeAll(async () => {
    server = await ApiServer.start(FLAGS);
    defer(() => server.stop());
    for (const { name, labels } of DEFECTS) expect(await create(name, labels, 3)).toMatchObject({ status: 201 });
    server.helm("default", "install", "lock", CHART, "--set=inject=true,serviceAccount.name=default");
    server.helm("default", "install", "tenure-inject", join(ROOT, "charts", "tenure-inject"));

    // The API server loads policies asynchronously.
    await waitFor(async () => {
      const { body } = await server.request(
        "POST",
        `${SETS}?dryRun=All`,
        statefulSet("a", { "tenure/singleton": "yes" }, 3),
      );
      expect(body).toContain("would run in every pod");
    });
  });

  describe.each(DEFECTS)("that is $name under the policy", ({ name, complaint, labels }) => {
    const refusal = { status: 422, body: expect.stringContaining(complaint) as unknown };

    it("can upgrade and scale if it already is, and keeps its warning", async () => {
      await waitFor(async () => {
        const image = `web:${Math.round(performance.now())}`;
        expect(await update(name, labels, 3, image)).toMatchObject({ status: 200, warnings: [expect.any(String)] });
      });
      for (const replicas of [4, 0, 3]) expect(await update(name, labels, replicas)).toMatchObject({ status: 200 });
    });

    it("can have one pod, but cannot gain more", async () => {
      const single = `${name}-single`;
      expect(await create(single, {}, 1)).toMatchObject({ status: 201 });
      expect(await update(single, labels, 1)).toMatchObject({ status: 200 });
      expect(await update(single, labels, 3)).toMatchObject(refusal);
      expect(await update(single, labels, 0)).toMatchObject({ status: 200 });
    });

    it("cannot get the defect while it has no pods", async () => {
      const stopped = `${name}-stopped`;
      expect(await create(stopped, {}, 0)).toMatchObject({ status: 201 });
      for (const replicas of [0, 3]) expect(await update(stopped, labels, replicas)).toMatchObject(refusal);
    });
  });

  describe("of the standalone chart", () => {
    const program = "workload.image=web:1,workload.command={web}";
    const turnOn = (name: string, before: string, after: string): string => {
      server.helm("default", "install", name, CHART, `--set=${before}`);
      return server.helm("default", "upgrade", name, CHART, `--set=${program},workload.singleton=true,${after}`);
    };

    it("can replace the example worker", () => {
      expect(turnOn("example", "replicas=3", "replicas=3")).toContain("STATUS: deployed");
    });

    it("can replace a StatefulSet of one pod, unless it adds pods", () => {
      expect(turnOn("one", `${program},replicas=1`, "replicas=1")).toContain("STATUS: deployed");
      expect(() => turnOn("more", `${program},replicas=1`, "replicas=3")).toThrow("turns the singleton on");
    });
  });
});
