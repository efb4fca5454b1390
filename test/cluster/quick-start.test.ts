/**
 * Runs the commands of the quick start's section on Kubernetes. The test cluster has neither Docker nor a registry, so
 * the worker's image is the sidecar's, with the worker in place of its program.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { ROOT } from "../support/chart/helm.ts";
import { withLocalCharts } from "../support/chart/recipes.ts";
import { waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason, IMAGE, machine, Namespace, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { blockOf } from "./support/pages.ts";

const PAGE = "docs/getting-started/quick-start.md";
const WORK = /^(?<pod>\S+) works with token (?<token>\d+)$/gmu;
const reason = faultSkipReason();

describe.skipIf(reason !== null)(`the quick start${reason === null ? "" : ` (${reason})`}`, () => {
  it("runs the worker in one pod, and then in another with a higher token", async () => {
    const namespace = await Namespace.create("tenure-quick-start");
    onTestFinished(() => namespace.remove());
    expect(readFileSync(join(ROOT, "examples/quick-start/Dockerfile"), "utf8")).toContain("COPY worker.mjs /app/\n");
    await machine("load-program", "worker:1", join(ROOT, "examples/quick-start/worker.mjs"));

    const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
    const install = withLocalCharts(blockOf(PAGE, /^helm install/u))
      .replace("--wait", `--wait ${TIMEOUT_FLAG} --set image.repository=${repository} --set image.tag=${tag}`)
      .replace("/app/worker.mjs", "/app/dist/main.js");
    const [, ...logs] = /^kubectl logs .*/mu.exec(install)?.[0].split(" ") ?? [];
    const onlyWorker = (): Promise<{ readonly pod: string; readonly token: number }> =>
      waitFor(async () => {
        const lines = [...(await namespace.kubectl(...logs)).matchAll(WORK)];
        expect(lines).toHaveLength(1);
        return { pod: lines[0]?.groups?.["pod"] ?? "", token: Number(lines[0]?.groups?.["token"]) };
      }, CLUSTER_TIMEOUT_MS);

    await namespace.shell(install, ROOT);
    const first = await onlyWorker();
    await namespace.shell(blockOf(PAGE, /^kubectl delete pod/u), ROOT);
    const second = await onlyWorker();

    expect(second.pod).not.toBe(first.pod);
    assertSafety(() => expect(second.token).toBeGreaterThan(first.token));
  });
});
