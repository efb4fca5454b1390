/** Tests the example in docs/guides/leader-service.md: a client outside the group reaches the current leader. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { toolSkipReason, pathOf } from "../../scripts/tools.ts";
import { CHART, ROOT } from "../support/chart/helm.ts";
import { CLUSTER_TIMEOUT_MS, clusterSkipReason, IMAGE, Namespace } from "./support/kubernetes.ts";
import { expectWithin, waitFor } from "../support/timeout.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";

const reason = clusterSkipReason();
const VALUES = join(ROOT, "examples", "kubernetes", "server-values.yaml");
/**
 * Rerouting takes about a second, and longer on an overloaded machine. A request can hang for 7 s if the previous
 * leader's pod has already lost its network.
 */
const FOLLOWS_WITHIN_MS = 5_000;

interface Change {
  readonly atMs: number;
  readonly body: string | null;
}

describe.skipIf(reason !== null)(`the leader Service${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let namespace: Namespace;
  const kubectl = (...args: readonly string[]): Promise<string> => namespace.kubectl(...args);
  const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
  const values = ["-f", VALUES, `--set=image.repository=${repository},image.tag=${tag},workload.image=${IMAGE}`];

  beforeAll(async () => {
    namespace = await Namespace.create("tenure-routing");
    defer(() => namespace.remove());
    await kubectl("create", "configmap", "server", `--from-file=${join(ROOT, "examples", "typescript", "server.ts")}`);
    await namespace.helm("install", "app", CHART, ...values, "--wait");
    await namespace.start("client", ["http://app-leader:8080/"]);
  });

  async function changes(): Promise<readonly Change[]> {
    const lines = (await kubectl("logs", "client")).split("\n").filter((line) => line !== "");
    // Written by client.mjs.
    return lines.map((line) => JSON.parse(line) as Change);
  }

  /** Waits for the first response from a pod other than `before`. */
  async function nextResponse(before: string): Promise<{ readonly atMs: number; readonly pod: string }> {
    return waitFor(
      async () => {
        const { atMs, body } = (await changes()).at(-1) ?? { atMs: 0, body: null };
        const pod = body?.split(" ", 1).join("") ?? before;
        if (pod === before) throw new Error("no other pod has responded");
        return { atMs, pod };
      },
      CLUSTER_TIMEOUT_MS,
      200,
    );
  }

  it("routes to the leader and follows a handover", async () => {
    const { pod: first } = await nextResponse("");
    const shutdownLog = kubectl("logs", "--follow", first, "-c", "tenure");
    await kubectl("delete", "pod", first, "--wait=false");
    const { atMs, pod: second } = await nextResponse(first);
    const log = await kubectl("logs", second, "-c", "tenure");
    const began = /"time":"(?<time>[^"]+)","event":"holding"/u.exec(log)?.groups?.["time"] ?? "";
    console.log(`the Service was rerouted after ${atMs - Date.parse(began)} ms`);
    expectWithin("rerouting", atMs - Date.parse(began), FOLLOWS_WITHIN_MS);
    expect((await shutdownLog).trim().split("\n").at(-1)).toContain('"event":"stopped"');
  });

  it.for(["helm", "helm3", "kubectl"] as const)(
    "still selects the leader after an upgrade with %s",
    async (tool, context) => {
      const absent = tool === "kubectl" ? null : toolSkipReason(tool);
      context.skip(absent !== null, absent ?? "");
      const upgrade = ["app", CHART, ...values, `--set=commonLabels.upgraded=by-${tool}`];
      if (tool === "kubectl") {
        // Imitate a GitOps tool that continuously applies the rendered manifests.
        const directory = mkdtempSync(join(tmpdir(), "tenure-manifests-"));
        onTestFinished(() => rmSync(directory, { recursive: true }));
        await namespace.helm("template", ...upgrade, "--no-hooks", `--output-dir=${directory}`);
        await kubectl("apply", "--server-side", "--force-conflicts", "--field-manager=gitops", "-R", "-f", directory);
      } else await namespace.run(pathOf(tool), "upgrade", ...upgrade);
      const labels = await kubectl("get", "service", "app-leader", "-o", "jsonpath={.metadata.labels}");
      expect(labels).toContain(`by-${tool}`);
      expect(await kubectl("get", "service", "app-leader", "-o", "jsonpath={.spec.selector}")).toContain("app-");
    },
  );
});
