/** Installs the pod specs that the manual prints for a worker and for jobs. Only images and programs are replaced. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, type TestContext } from "vitest";
import { parse, stringify } from "yaml";
import type { JobListResponse } from "../../src/features/jobs/api.ts";
import { createChart, printedValues, replaceValues, wrap } from "../chart/support/created-chart.ts";
import { recipe } from "../support/chart/recipes.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason, IMAGE, Namespace, TIMEOUT_FLAG } from "./support/kubernetes.ts";

const reason = faultSkipReason();
const OPTIONS = { timeout: CLUSTER_TIMEOUT_MS };
const LABELS = { app: "shop" };
const SERVER = `http.createServer((request, response) => response.end(console.log("probed"))).listen(8080);
  console.log("token", process.env.TENURE_TOKEN);
  process.on("SIGTERM", () => process.exit())`;

const node = (script: string): string => `node, -e, ${JSON.stringify(script)}`;
const nodeInBlock = (script: string): string => `- node\n      - -e\n      - ${JSON.stringify(script)}`;

async function install(context: TestContext, page: string, name: string, adapt: (spec: string) => string) {
  const directory = await createTemporaryDirectory();
  context.onTestFinished(() => directory.remove());
  const namespace = await Namespace.create(`tenure-documented-${name}`);
  context.onTestFinished(() => namespace.remove());
  await namespace.kubectl("create", "secret", "generic", "shop");

  const printed = parse(adapt(recipe(name, page)).replaceAll(/registry\.example\.com\/\S+/gu, IMAGE)) as object;
  const template = { metadata: { labels: LABELS }, spec: { serviceAccountName: "shop", ...printed } };
  const spec = { replicas: 3, selector: { matchLabels: LABELS }, template };
  const deployment = stringify({ apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "shop" }, spec });
  const chart = createChart(directory.path);
  writeFileSync(join(chart, "templates", "deployment.yaml"), wrap(deployment));
  replaceValues(chart, printedValues() + recipe(`${name}-values`, page).replaceAll(/^(?=.)/gmu, "  "));

  const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
  const image = `--set=tenure.image.repository=${repository},tenure.image.tag=${tag}`;
  await namespace.helm("install", "shop", chart, image, "--wait", TIMEOUT_FLAG);
  return namespace;
}

describe.skipIf(reason !== null)(`the manual's pod${reason === null ? "" : ` (${reason})`}`, () => {
  it("runs and probes a worker in one pod, and then in another", OPTIONS, async (context) => {
    const namespace = await install(context, "docs/install/helm-dependency.md", "worker", (spec) =>
      spec.replace("/app/worker", node(SERVER)),
    );
    const onlyToken = async (): Promise<number> => {
      const logs = await namespace.kubectl("logs", "--selector=app=shop", "--container=worker", "--tail=-1");
      const tokens = logs.match(/(?<=^token )\d+/gmu) ?? [];
      expect(tokens).toHaveLength(1);
      expect(logs).toContain("probed");
      return Number(tokens[0]);
    };

    const first = await waitFor(onlyToken, CLUSTER_TIMEOUT_MS, 1_000);
    const holder = await namespace.kubectl("get", "lease/shop-tenure-peers", "-o=jsonpath={.spec.holderIdentity}");
    await namespace.kubectl("delete", "pod", holder);
    const second = await waitFor(onlyToken, CLUSTER_TIMEOUT_MS, 1_000);
    assertSafety(() => expect(second).toBeGreaterThan(first));
  });

  it("follows two schedules, and waits for their longest run", OPTIONS, async (context) => {
    const namespace = await install(context, "docs/guides/scheduled-jobs.md", "pod", (spec) =>
      spec.replace("- /app/report.sh", nodeInBlock("0")).replace("/app/cleanup.sh", node("0")),
    );
    const tenure = (...args: readonly string[]): Promise<string> =>
      namespace.kubectl("exec", "deployment/shop", "-c", "tenure", "--", "tenure", "jobs", ...args);
    const areListed = async (): Promise<void> => {
      const { schedules = [] } = JSON.parse(await tenure("--json")) as JobListResponse;
      expect(schedules.map(({ name }) => name).toSorted()).toEqual(["cleanup", "report"]);
    };

    await waitFor(areListed, CLUSTER_TIMEOUT_MS, 1_000);
    for (const job of ["report", "cleanup"]) expect(await tenure("run", job)).toContain("succeeded");
    const path = "-o=jsonpath={.spec.template.spec.terminationGracePeriodSeconds}";
    expect(Number(await namespace.kubectl("get", "deployment/shop", path))).toBeGreaterThan(30 * 60);
  });
});
