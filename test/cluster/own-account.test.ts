/**
 * The pods of the installation page use their chart's own service account. A release moves to that form from the
 * separate templates and back, and is reinstalled although its application is slow to stop.
 */
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { createSeparateChart } from "../chart/support/created-chart.ts";
import { recipe } from "../support/chart/recipes.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { expectWithin, waitFor } from "../support/timeout.ts";
import { Group } from "./support/group.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { createPollerChart } from "./support/poller-chart.ts";
import { LABEL, nowMs } from "./support/poller-release.ts";

const reason = faultSkipReason();
const GROUP = "shop-tenure";
/** The API server accepts the token of a deleted account for up to 10 s. */
const SLOW_STOP = "--set=stopMs=15000";
/** Far below the 110 s for which new pods wait if the group has not been released. */
const FIRST_LEADER_MS = 20_000;
const TWO_PODS = "--set=replicaCount=2,tenure.replicas=2";

describe.skipIf(reason !== null)(`a chart with its own account${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let group: Group;
  let separate: readonly string[];
  let present: readonly string[];

  const kubectl = (...args: readonly string[]): Promise<string> => group.namespace.kubectl(...args);
  const helm = (...args: readonly string[]): Promise<string> => group.namespace.helm(...args, "--wait", TIMEOUT_FLAG);
  const annotation = (name: string): Promise<string> =>
    kubectl("get", `lease/${GROUP}-peers`, `-o=jsonpath={.metadata.annotations.tenure/${name}}`);

  /** Waits until the pods use these accounts, and all other pods are gone. */
  async function waitForAccounts(accounts: string): Promise<void> {
    const query = [`--selector=${LABEL}`, "-o=jsonpath={.items[*].spec.serviceAccountName}"];
    await waitFor(async () => expect(await kubectl("get", "pods", ...query)).toBe(accounts), CLUSTER_TIMEOUT_MS, 1_000);
  }

  /** Only a member that may write the Lease can record itself there as the holder. */
  async function expectSameGroup(id: string, account: string): Promise<void> {
    await waitForAccounts(`${account} ${account}`);
    const { name } = await group.currentHolder(CLUSTER_TIMEOUT_MS);
    const holder = (): Promise<string> => kubectl("get", `lease/${GROUP}-peers`, "-o=jsonpath={.spec.holderIdentity}");
    await waitFor(async () => expect(await holder()).toBe(name), CLUSTER_TIMEOUT_MS, 1_000);
    expect(await annotation("group")).toBe(id);
  }

  beforeAll(async () => {
    group = await Group.prepare("tenure-own-account");
    defer(() => group.checkAndRemove());
    const directory = await createTemporaryDirectory();
    defer(() => directory.remove());
    separate = await createPollerChart(join(directory.path, "separate"), group.journal, createSeparateChart);
    present = await createPollerChart(join(directory.path, "present"), group.journal);
  });

  it("keeps its group during an upgrade from the separate templates, and a rollback", async () => {
    await helm("install", "shop", ...separate, TWO_PODS);
    await group.nextHolder(null);
    const id = await annotation("group");
    expect(id).not.toBe("");

    await helm("upgrade", "shop", ...present, TWO_PODS);
    await expectSameGroup(id, "shop");
    await helm("rollback", "shop", "1");
    await expectSameGroup(id, GROUP);
  });

  it("has a leader at once after a reinstallation, although its application is slow to stop", async () => {
    await helm("upgrade", "shop", ...present, TWO_PODS, SLOW_STOP);
    await waitForAccounts("shop shop");
    await helm("uninstall", "shop");
    await waitForAccounts("");
    expect(await annotation("released")).toBe("true");

    const last = await group.nextHolder(null);
    const sinceMs = nowMs();
    await helm("install", "shop", ...present, TWO_PODS);
    const next = await group.nextHolder(last);
    const starts = await group.records<{ readonly startedMs: number }>("startedMs");
    const startedMs = starts.find((each) => each.startedMs > sinceMs)?.startedMs ?? sinceMs;
    console.log(`the first leader came ${Math.round(next.fromMs - startedMs)} ms after the first application started`);
    expectWithin("the wait for the first leader", next.fromMs - startedMs, FIRST_LEADER_MS);
  });

  it("leaves no permission after the removal command of the installation page", async () => {
    await helm("uninstall", "shop");
    await waitForAccounts("");
    await group.namespace.shell(recipe("clean", "docs/install/running-service.md"));
    expect(await kubectl("get", "serviceaccounts,roles,rolebindings,leases", "-o=name")).toBe(
      "serviceaccount/default\nserviceaccount/shop\n",
    );
  });
});
