/**
 * Tests docs/guides/multiple-workloads.md with the chart in examples/shared-locks: web pods, workers, a CronJob and a
 * migration share one group. All but the workers compete for one named lock, whose history is checked at the end.
 */
import { beforeAll, describe, expect, it } from "vitest";
import { checkSafety } from "../support/safety.ts";
import { waitFor } from "../support/timeout.ts";
import { CLUSTER_TIMEOUT_MS, CODE, faultSkipReason, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { MUTEX_LOAD, SELECTOR, Shop } from "./support/shop.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";

const reason = faultSkipReason();
const LOCK = "orders/42";
const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;
const task = (name: string): object => ({
  command: ["tenure-run", "--lock", LOCK, "--", "node", `${CODE}/task.mjs`, LOCK, name],
});
const VALUES = {
  web: { replicas: 2, command: MUTEX_LOAD },
  worker: { replicas: 2, command: ["node", `${CODE}/application.mjs`] },
  report: { ...task("report"), schedule: "0 0 29 2 *" },
  migration: task("migration"),
  minReadySeconds: 0,
  // The installation would wait for an hour if the hook's pod did not release the group lease.
  tenure: { leader: { label: true }, lease: { groupDuration: "1h" } },
};

/** Written by task.mjs. */
interface Run {
  readonly name: string;
  readonly task: string;
  readonly reason: string;
}

describe.skipIf(reason !== null)(`several workloads in one group${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let shop: Shop;
  const kubectl = (...args: readonly string[]): Promise<string> => shop.group.namespace.kubectl(...args);
  const runsOf = async (name: string, prefix: string): Promise<readonly Run[]> =>
    (await shop.group.records<Run>("task")).filter((run) => run.task === name && run.name.startsWith(prefix));

  /** Waits until a current worker leads and carries the label, and every web pod has acquired the lock again. */
  async function expectService(): Promise<string> {
    const sinceMs = nowMs();
    return waitFor(
      async () => {
        const pods = await shop.pods();
        const holders = (await shop.holds()).filter(({ lock, fromMs }) => lock === LOCK && fromMs > sinceMs);
        const web = pods.filter((pod) => pod.startsWith("shop-web-"));
        expect(web).toHaveLength(VALUES.web.replicas);
        expect(holders.map(({ name }) => name)).toEqual(expect.arrayContaining(web));
        const leader = (await shop.group.claims()).findLast(({ untilMs }) => untilMs > sinceMs)?.name ?? "";
        expect(pods.filter((pod) => pod.startsWith("shop-worker-"))).toContain(leader);
        expect((await kubectl("get", "pods", "--selector=tenure/leader=true", "-o=name")).trim()).toBe(`pod/${leader}`);
        return leader;
      },
      CLUSTER_TIMEOUT_MS,
      1_000,
    );
  }

  beforeAll(async () => {
    shop = await Shop.prepare("tenure-shop", CLUSTER_TIMEOUT_MS);
    defer(() => shop.group.checkAndRemove());
    defer(() => checkSafety(() => shop.violations()));
    defer(() => shop.removeFiles());
    defer(() => kubectl("uncordon", "node-2", "node-3"));
  });

  it("runs the migration as a pre-install hook, whose group makes way for the application's", async () => {
    await shop.deploy(VALUES);
    await expectService();
    expect(await runsOf("migration", "shop-migration-")).not.toEqual([]);
  });

  it("completes the CronJob's pod as a lock user", async () => {
    await kubectl("create", "job", "report", "--from=cronjob/shop-report");
    await kubectl("wait", "--for=condition=Complete", "job/report", TIMEOUT_FLAG);
    const run = await waitFor(
      async () => {
        const [first] = await runsOf("report", "report-");
        if (first === undefined) throw new Error("the journal has no run of the report");
        return first;
      },
      CLUSTER_TIMEOUT_MS,
      500,
    );
    expect(run.reason).toBe("locks-only");
  });

  it("rolls all pods, with the migration as a pre-upgrade hook and at startup", async () => {
    const before = await runsOf("migration", "shop-migration-");
    await shop.deploy(VALUES, "--set=migration.atStartup=true");
    // Newer records in the journal also show that it has caught up with the migrations.
    await expectService();
    expect((await runsOf("migration", "shop-migration-")).length).toBeGreaterThan(before.length);
    const migrated = (await runsOf("migration", "shop-w")).map(({ name }) => name);
    expect(migrated).toEqual(expect.arrayContaining([...(await shop.pods())]));
  });

  it("drains a worker's node although completed Job pods exist", async () => {
    expect(await kubectl("get", "pods", SELECTOR, "--field-selector=status.phase=Succeeded")).toContain("report-");
    await kubectl("wait", "--for=jsonpath={.status.disruptionsAllowed}=1", "pdb/shop-tenure", TIMEOUT_FLAG);
    const nodes = await kubectl("get", "pods", "-l=app=shop-worker", "-o=jsonpath={.items[*].spec.nodeName}");
    const node = nodes.includes("node-2") ? "node-2" : "node-3";
    await kubectl("drain", node, "--pod-selector=tenure/group=shop-tenure", "--delete-emptydir-data", TIMEOUT_FLAG);
    expect(await kubectl("get", "pods", SELECTOR, `--field-selector=spec.nodeName=${node}`, "-o=name")).toBe("");
    await expectService();
  });
});
