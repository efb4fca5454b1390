/**
 * Takes the chart in examples/service through deployments, a drain and failures, and judges by rows, mails and
 * requests. Only its images and its schedule are set, which is due every minute. Each test continues from the last.
 */
import { afterEach, beforeAll, describe, expect, it } from "vitest";
import { recipe } from "../support/chart/recipes.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import { ExampleRelease, FAILURE_TIMEOUT_FLAG, PAGE, until } from "./support/example-release.ts";
import { faultSkipReason, type Namespace, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { MINUTE_MS } from "./support/scheduled-job.ts";
import { ServiceDatabase, type Task, type TaskName } from "./support/service-database.ts";

const reason = faultSkipReason();

describe.skipIf(reason !== null)(`examples/service${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  const database = new ServiceDatabase();
  let shop: ExampleRelease;
  let namespace: Namespace;

  const nextBusy = (name: TaskName): Promise<Task> =>
    until(() => {
      const task = database.tasks.find((each) => each.task === name && each.isBusy);
      if (task === undefined) throw new Error(`no ${name} is in progress`);
      return task;
    });

  /** Keeps a task busy until that time, and fails if it is killed before. */
  async function finishAt(task: Task, atMs: number): Promise<void> {
    await until(() => expect(Date.now()).toBeGreaterThan(atMs));
    task.isBusy = false;
    await waitFor(() => expect(task).toMatchObject({ isFinished: true }));
  }

  /** Lets a run continue for a minute after its pod's deletion, which is longer than the default grace period. */
  async function finishAfterDeletion(run: Task): Promise<void> {
    await until(async () => expect(await shop.ofPod(run.pod, ".metadata.deletionTimestamp")).not.toBe(""));
    await finishAt(run, Date.now() + MINUTE_MS);
  }

  /** Waits for the mail of an order that has yet to be placed, and returns it. */
  async function nextMail(): Promise<ServiceDatabase["mails"][number] | undefined> {
    const order = database.orders.length;
    await until(() => expect(database.orders[order]).toMatchObject({ isMailed: true }));
    return database.mails.find((mail) => mail.order === order);
  }

  beforeAll(async () => {
    shop = await ExampleRelease.prepare("tenure-service", database, defer);
    ({ namespace } = shop);
    await shop.install("helm");
    database.slow.add("report");
    const address = await namespace.kubectl("get", "service", "shop-web", "-o=jsonpath={.spec.clusterIP}");
    await namespace.start("client", [`http://${address}/order`, "200"]);
  });

  describe("in service", () => {
    afterEach(async () => {
      const { mails, tasks } = database;
      const dueTimes = tasks.flatMap(({ dueAt }) => dueAt ?? []);
      assertSafety(() => {
        expect(mails.length, "mails").toBe(new Set(mails.map(({ order }) => order)).size);
        expect(dueTimes, "the runs' due times").toEqual([...new Set(dueTimes)]);
        expect(database.overlapping(), "tasks that began during another of their name").toEqual([]);
      });

      // The client logs each change in the response.
      const responses = (await namespace.kubectl("logs", "client")).trim().split("\n");
      expect(responses.map((line) => JSON.parse(line) as unknown)).toMatchObject([{ body: "ok" }]);
    });

    it("migrates before the first worker starts, and mails the orders", async () => {
      expect(database.tasks[0]).toMatchObject({ task: "migration", release: 1, isFinished: true });
      expect(await nextMail()).toMatchObject({ release: 1 });
    });

    it("migrates during a run, and finishes that run although the deployment deletes its pod", async () => {
      const run = await nextBusy("report");
      const deployment = shop.deploy(2);

      await finishAfterDeletion(run);
      const migration = database.tasks.find(({ task, release }) => task === "migration" && release === 2);
      expect(migration?.untilMs).toBeLessThan(run.untilMs);
      await deployment;
      expect(await nextMail()).toMatchObject({ release: 2 });
    });

    it("finishes a run whose node is drained", async () => {
      const run = await nextBusy("report");
      database.slow.delete("report");
      const node = await shop.ofPod(run.pod, ".spec.nodeName");
      try {
        // The selector spares the client, and the cluster's DNS pods, which later tests expect on separate nodes.
        const drain = namespace.kubectl("drain", node, "--pod-selector=app", "--delete-emptydir-data", TIMEOUT_FLAG);
        await Promise.all([drain, finishAfterDeletion(run)]);
      } finally {
        await namespace.kubectl("uncordon", node);
      }
      expect(await nextMail()).toMatchObject({ release: 2 });
    });

    it("serves every request while a row crashes every worker", async () => {
      const workers = await shop.ofPods("shop-worker", ".metadata.name");
      const repair = database.addBadOrder();
      await until(() => expect(new Set(database.crashes.map(({ pod }) => pod))).toEqual(new Set(workers)));
      repair();
      expect(await nextMail()).toMatchObject({ release: 2 });
      await namespace.kubectl("wait", "--for=condition=Ready", "pod", ...workers, TIMEOUT_FLAG);
    });

    it("keeps the old workers, and rolls back in spite of kubectl scale, if a release's worker crashes", async () => {
      const workers = await shop.ofPods("shop-worker", ".metadata.name");
      await namespace.kubectl("scale", "deployment/shop-web", "--replicas=4");
      await expect(shop.deploy(3, FAILURE_TIMEOUT_FLAG)).rejects.toThrow(/has been rolled back[^]*shop-worker/u);

      expect(database.crashes.at(-1)).toMatchObject({ release: 3 });
      expect(workers).toContain((await nextMail())?.pod);
      for (const pod of workers) expect(await shop.ofPod(pod, ".metadata.deletionTimestamp")).toBe("");
      expect(await shop.deployments()).toEqual(["shop-jobs 2 shop:2", "shop-web 3 shop:2", "shop-worker 3 shop:2"]);
    });

    it("deploys the same release after a repair of its cause", async () => {
      database.tables.add("coupons");
      await shop.deploy(3);

      expect(await nextMail()).toMatchObject({ release: 3 });
      const count = database.tasks.length;
      await until(() => expect(database.tasks.slice(0, count).filter(({ isFinished }) => !isFinished)).toEqual([]));
    });
  });

  it("leaves nothing after the documented commands for uninstalling it", async () => {
    await namespace.kubectl("delete", "pod/client", "--now");

    await namespace.shell(recipe("uninstall", PAGE).replace(/--timeout \w+/u, TIMEOUT_FLAG));
    expect(await namespace.kubectl("get", "pods", "--field-selector=status.phase=Running", "-o=name")).toBe("");
    await namespace.shell(recipe("clean", "docs/install/running-service.md"));

    const kinds = "all,poddisruptionbudgets,secrets,serviceaccounts,roles,rolebindings,leases";
    await until(async () =>
      expect((await namespace.kubectl("get", kinds, "-o=name")).trim()).toBe("serviceaccount/default"),
    );
  });
});
