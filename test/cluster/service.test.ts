/**
 * Takes the chart in examples/service through deployments, a drain and failures, and judges by rows, mails and
 * requests. Only its images and its schedule are set, which is due every minute. Each test continues from the last.
 */
import { copyFileSync, cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeAll, describe, expect, it } from "vitest";
import { ROOT } from "../support/chart/helm.ts";
import { recipe } from "../support/chart/recipes.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason, IMAGE, machine, Namespace, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { MINUTE_MS, nextMinute } from "./support/scheduled-job.ts";
import { ServiceDatabase, type Task, type TaskName } from "./support/service-database.ts";

const PAGE = "docs/install/example-chart.md";
const INSTALL = recipe("install", PAGE);
const UPGRADE = INSTALL.slice(INSTALL.indexOf("helm upgrade"));
/** The table that each release's worker needs. The database lacks that of the third. */
const TABLES = ["orders", "orders", "coupons"];
/** Helm fails only at its timeout, which also limits the migration. */
const FAILURE_TIMEOUT_FLAG = "--timeout=75s";

const reason = faultSkipReason();

const until = <T>(attempt: () => T | Promise<T>): Promise<T> => waitFor(attempt, CLUSTER_TIMEOUT_MS, 500);

async function loadRelease(directory: string, release: number, table: string): Promise<void> {
  mkdirSync(directory);
  for (const name of ["web", "worker", "report", "migrate"]) {
    copyFileSync(join(import.meta.dirname, "support", "service-programs.mjs"), join(directory, name));
  }
  writeFileSync(join(directory, "release.json"), JSON.stringify({ release, table }));
  await machine("load-program", `shop:${release}`, directory);
}

describe.skipIf(reason !== null)(`examples/service${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  const database = new ServiceDatabase();
  let namespace: Namespace;
  /** Contains the clone, and the copy of the chart. */
  let folder: string;

  /** Runs lines of the page's commands with the image of a release. */
  function follow(commands: string, release: number, timeoutFlag = TIMEOUT_FLAG): Promise<void> {
    const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
    const images = `--set=image=shop:${release},tenure.image.repository=${repository},tenure.image.tag=${tag}`;
    const options = `${images} '--set=schedule=* * * * *' ${timeoutFlag}`;
    return namespace.shell(commands.replace(/--timeout \w+/u, options), folder);
  }

  const deploy = (release: number, timeoutFlag?: string): Promise<void> => follow(UPGRADE, release, timeoutFlag);

  const ofPods = async (app: string, path: string): Promise<readonly string[]> =>
    (await namespace.kubectl("get", "pods", `--selector=app=${app}`, `-o=jsonpath={.items[*]${path}}`)).split(" ");

  const ofPod = (pod: string, path: string): Promise<string> =>
    namespace.kubectl("get", "pod", pod, `-o=jsonpath={${path}}`);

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
    await until(async () => expect(await ofPod(run.pod, ".metadata.deletionTimestamp")).not.toBe(""));
    await finishAt(run, Date.now() + MINUTE_MS);
  }

  /** Waits for the mail of an order that has yet to be placed, and returns it. */
  async function nextMail(): Promise<ServiceDatabase["mails"][number] | undefined> {
    const order = database.orders.length;
    await until(() => expect(database.orders[order]).toMatchObject({ isMailed: true }));
    return database.mails.find((mail) => mail.order === order);
  }

  beforeAll(async () => {
    const directory = await createTemporaryDirectory();
    defer(() => directory.remove());
    folder = directory.path;
    const clone = join(folder, "tenure");
    for (const path of ["examples/service", "charts/tenure"]) {
      cpSync(join(ROOT, path), join(clone, path), { recursive: true });
    }
    for (const [index, table] of TABLES.entries()) await loadRelease(join(clone, `${index}`), index + 1, table);

    namespace = await Namespace.create("tenure-service");
    defer(() => namespace.remove());
    // The tests run in the network of the control plane, which every pod can reach.
    const server = await namespace.kubectl("config", "view", "-o=jsonpath={.clusters[0].cluster.server}");
    const url = await database.listen(new URL(server).hostname);
    defer(() => database.close());
    // A busy task would keep its pod for half an hour.
    defer(() => database.tasks.forEach((task) => (task.isBusy = false)));

    await namespace.shell(recipe("copy", PAGE).replace("dependency update", "$& --skip-refresh"), clone);
    await follow(INSTALL.replace(/postgres:\S+/u, url), 1);
    database.slow.add("report");
    const address = await namespace.kubectl("get", "service", "shop-web", "-o=jsonpath={.spec.clusterIP}");
    await namespace.start("client", [`http://${address}/order`, "200"]);
  });

  describe("in service", () => {
    afterEach(async () => {
      const { mails, tasks } = database;
      const dueTimes = tasks.flatMap(({ dueAt }) => dueAt ?? []);
      const overlapping = tasks.filter((task, index) => task.fromMs < (tasks[index - 1]?.untilMs ?? 0));
      assertSafety(() => {
        expect(mails.length, "mails").toBe(new Set(mails.map(({ order }) => order)).size);
        expect(dueTimes, "the runs' due times").toEqual([...new Set(dueTimes)]);
        expect(overlapping, "tasks that began during another").toEqual([]);
      });

      // The client logs each change in the response.
      const responses = (await namespace.kubectl("logs", "client")).trim().split("\n");
      expect(responses.map((line) => JSON.parse(line) as unknown)).toMatchObject([{ body: "ok" }]);
    });

    it("migrates before the first worker starts, and mails the orders", async () => {
      expect(database.tasks[0]).toMatchObject({ task: "migration", release: 1, isFinished: true });
      expect(await nextMail()).toMatchObject({ release: 1 });
    });

    it("migrates between two runs, and finishes the second although the deployment deletes its pod", async () => {
      const first = await nextBusy("report");
      database.slow.add("migration");
      const deployment = deploy(2);
      const waitsForLock = async (): Promise<void> =>
        expect(await namespace.kubectl("logs", "job/shop-migration", "-c", "migration")).toContain("waiting");
      await until(waitsForLock);
      await finishAt(first, Date.now() + 5_000);

      // A run that fell due during the first may precede the migration.
      database.slow.delete("report");
      const migration = await until(() => {
        for (const task of database.tasks) task.isBusy &&= task.task === "migration";
        const latest = database.tasks.at(-1);
        if (latest?.task !== "migration") throw new Error("the migration has not begun");
        return latest;
      });
      database.slow.delete("migration");
      database.slow.add("report");
      const dueAt = nextMinute(0);
      await finishAt(migration, dueAt + 5_000);

      const second = await nextBusy("report");
      expect(second).toMatchObject({ dueAt, release: 1 });
      await finishAfterDeletion(second);
      await deployment;
      expect(await nextMail()).toMatchObject({ release: 2 });
    });

    it("finishes a run whose node is drained", async () => {
      const run = await nextBusy("report");
      database.slow.delete("report");
      const node = await ofPod(run.pod, ".spec.nodeName");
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
      const workers = await ofPods("shop-worker", ".metadata.name");
      const repair = database.addBadOrder();
      await until(() => expect(new Set(database.crashes.map(({ pod }) => pod))).toEqual(new Set(workers)));
      repair();
      expect(await nextMail()).toMatchObject({ release: 2 });
      await namespace.kubectl("wait", "--for=condition=Ready", "pod", ...workers, TIMEOUT_FLAG);
    });

    it("keeps the old workers, and fails in Helm, if a release's worker crashes", async () => {
      const workers = await ofPods("shop-worker", ".metadata.name");
      await expect(deploy(3, FAILURE_TIMEOUT_FLAG)).rejects.toThrow(/UPGRADE FAILED: [^]*shop-worker/u);

      await until(() => expect(database.crashes.at(-1)).toMatchObject({ release: 3 }));
      expect(workers).toContain((await nextMail())?.pod);
      for (const pod of workers) expect(await ofPod(pod, ".metadata.deletionTimestamp")).toBe("");
    });

    it("deploys the same release after a rollback and a repair of its cause", async () => {
      await namespace.helm("rollback", "shop", "--wait", TIMEOUT_FLAG);
      database.tables.add("coupons");
      await deploy(3);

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
