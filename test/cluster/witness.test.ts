/** Upgrades a group whose two witnesses share the only stable node, and removes it with the documented commands. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { beforeAll, describe, expect, it } from "vitest";
import { CHART } from "../support/chart/helm.ts";
import { recipe } from "../support/chart/recipes.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { releasedPath } from "../support/last-release.ts";
import { waitFor } from "../support/timeout.ts";
import { expectNoViolation } from "../support/violation.ts";
import { Group } from "./support/group.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason, IMAGE, loadLastRelease, TIMEOUT_FLAG } from "./support/kubernetes.ts";

const reason = faultSkipReason();
const POOL = `tenure-test/stable-${process.pid}`;
const WITNESSES = ["--set=witness.enabled=true", `--set-json=witness.nodeSelector={"${POOL}":"true"}`];
/** A tenth of the group lease, for which a reinstallation waits if the group has not been released. */
const REINSTALLATION_MS = 30_000;

const defer = cleanUpAfterAll();

describe.skipIf(reason !== null)(`a group with witnesses${reason === null ? "" : ` (${reason})`}`, () => {
  let group: Group;
  const kubectl = (...args: readonly string[]): Promise<string> => group.namespace.kubectl(...args);

  async function addToPool(node: string): Promise<void> {
    defer(() => kubectl("label", "node", node, `${POOL}-`));
    await kubectl("label", "node", node, `${POOL}=true`);
  }

  /** Waits until the witnesses run on these nodes, and all five pods have a recovery ticket. */
  function untilProtectedOn(...nodes: readonly string[]): Promise<void> {
    const check = async (): Promise<void> => {
      const actual = await kubectl("get", "pods", "-l=tenure/witness=app", "-o=jsonpath={.items[*].spec.nodeName}");
      expect(actual.split(" ").toSorted()).toEqual(nodes);
      const tickets = await kubectl("get", "lease/app-peers", "-o=jsonpath={.metadata.annotations.tenure/tickets}");
      expect(tickets.split(" ")).toHaveLength(5);
    };
    return waitFor(check, CLUSTER_TIMEOUT_MS, 1_000);
  }

  beforeAll(async () => {
    group = await Group.prepare("tenure-witnesses");
    defer(() => group.checkAndRemove());
    await addToPool("node-1");
    const image = `--set=image.tag=${await loadLastRelease()}`;
    const chart = releasedPath("chart.tar.gz");
    await group.installChart(chart, "StatefulSet", image, ...WITNESSES, "--wait", TIMEOUT_FLAG);
    await untilProtectedOn("node-1", "node-1");
  });

  it("completes an upgrade with only one stable node, and stays protected", async () => {
    const image = `--set=image.tag=${IMAGE.split(":").at(-1)}`;
    await group.namespace.helm("upgrade", "app", CHART, "--reuse-values", image, "--wait", TIMEOUT_FLAG);
    await untilProtectedOn("node-1", "node-1");
  });

  it("separates the witnesses in the first rollout with two stable nodes", async () => {
    await addToPool("node-2");
    await kubectl("rollout", "restart", "deployment/app-witness");
    await kubectl("rollout", "status", "deployment/app-witness", TIMEOUT_FLAG);
    await untilProtectedOn("node-1", "node-2");
  });

  it("leads without a wait after the documented removal of its manifests and a reinstallation", async () => {
    const { namespace } = group;
    const script = recipe("remove", "charts/tenure/README.md")
      .replaceAll("kubectl ", `kubectl -n ${namespace.name} `)
      .replace("-f app.yaml", "-f -");
    const manifests = await namespace.helm("get", "manifest", "app");
    const removal = promisify(execFile)("sh", ["-c", script]);
    removal.child.stdin?.end(manifests);
    expect((await removal).stdout).toContain('serviceaccount "app" deleted');
    expect(await kubectl("get", "pods", "-l=tenure/witness=app", "-o=name")).toBe("");
    const last = await group.nextHolder(null);
    await namespace.helm("uninstall", "app", "--wait");
    await group.install("StatefulSet", ...WITNESSES);
    await waitFor(() => kubectl("wait", "pod/app-0", "--for=condition=Ready", TIMEOUT_FLAG), CLUSTER_TIMEOUT_MS, 500);
    await group.nextHolder(last, REINSTALLATION_MS);
    expectNoViolation(await group.violations());
  });
});
