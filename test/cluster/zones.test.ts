/** Where the real scheduler puts the pods of the installation page's chart, if two of the three nodes share a zone. */
import { beforeAll, describe, expect, it } from "vitest";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { waitFor } from "../support/timeout.ts";
import { Group } from "./support/group.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { createPollerChart } from "./support/poller-chart.ts";
import { LABEL } from "./support/poller-release.ts";

const reason = faultSkipReason();
const ZONE = "topology.kubernetes.io/zone";

describe.skipIf(reason !== null)(`two pods in two zones${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let group: Group;
  let chart: readonly string[];
  const kubectl = (...args: readonly string[]): Promise<string> => group.namespace.kubectl(...args);
  const zoneOf = (node: string): Promise<string> =>
    kubectl("get", "node", node, `-o=jsonpath={.metadata.labels.${ZONE.replaceAll(".", "\\.")}}`);

  beforeAll(async () => {
    group = await Group.prepare("tenure-zones");
    defer(() => group.checkAndRemove());
    const directory = await createTemporaryDirectory();
    defer(() => directory.remove());
    chart = await createPollerChart(directory.path, group.journal);

    const [shared, own] = await Promise.all([zoneOf("node-1"), zoneOf("node-2")]);
    await kubectl("label", "node", "node-2", "--overwrite", `${ZONE}=${shared}`);
    defer(() => kubectl("label", "node", "node-2", "--overwrite", `${ZONE}=${own}`));
  });

  it.each([1, 2, 3, 4])("take one zone each in release %d", async (release) => {
    const values = `--set=replicaCount=2,podAnnotations.release=number-${release}`;
    await group.namespace.helm("upgrade", "--install", "shop", ...chart, values);
    await kubectl("rollout", "status", "deployment/shop", TIMEOUT_FLAG);

    const readNodes = async (): Promise<readonly string[]> => {
      const nodes = await kubectl("get", "pods", `--selector=${LABEL}`, "-o=jsonpath={.items[*].spec.nodeName}");
      expect(nodes.split(" ")).toHaveLength(2);
      return nodes.split(" ");
    };
    const nodes = await waitFor(readNodes, CLUSTER_TIMEOUT_MS, 1_000);
    expect(new Set(await Promise.all(nodes.map(zoneOf))).size).toBe(2);
  });
});
