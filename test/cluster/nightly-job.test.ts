/**
 * Runs the job of examples/service beside a CronJob with the same program and Secret. A night lasts a minute, and the
 * database has no unique key that could hide a second run. Each test continues from the last.
 */
import { afterEach, beforeAll, describe, expect, it } from "vitest";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { assertSafety } from "../support/violation.ts";
import { ExampleRelease, FAILURE_TIMEOUT_FLAG, FIRST_PASSWORD, until } from "./support/example-release.ts";
import { faultSkipReason, machine } from "./support/kubernetes.ts";
import { MINUTE_MS, nextMinute } from "./support/scheduled-job.ts";
import { ServiceDatabase, type Task } from "./support/service-database.ts";

/** A younger tenure-run keeps its variables until a run has failed. */
const RESTART_AGE_MS = 10 * MINUTE_MS;
const SCHEDULERS = ["shop-jobs", "cron"] as const;
const FIRST_RELEASE = ["shop-jobs 2 shop:1", "shop-web 3 shop:1", "shop-worker 3 shop:1"];

const CONTAINER = {
  name: "report",
  image: "shop:1",
  command: ["/app/report"],
  envFrom: [{ secretRef: { name: "shop" } }],
};
const CRON_JOB = {
  apiVersion: "batch/v1",
  kind: "CronJob",
  metadata: { name: "cron" },
  spec: {
    schedule: "* * * * *",
    jobTemplate: { spec: { template: { spec: { restartPolicy: "Never", containers: [CONTAINER] } } } },
  },
};

const reason = faultSkipReason();

describe.skipIf(reason !== null)(`the example's job beside a CronJob${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  const database = new ServiceDatabase();
  let shop: ExampleRelease;
  let firstNight: number;

  const runsOf = (scheduler: string): readonly Task[] =>
    database.tasks.filter(({ pod }) => pod.startsWith(`${scheduler}-`));

  const billedBy = (scheduler: string): readonly number[] =>
    runsOf(scheduler).flatMap(({ dueAt, isFinished }) => (isFinished ? (dueAt ?? []) : []));

  const ofJobs = (path: string): Promise<readonly string[]> =>
    shop.ofPods("shop-jobs", `.status.containerStatuses[0]${path}`);

  /** Waits for the coming night, and expects that both schedulers have billed every night until then. */
  async function passNight(): Promise<void> {
    const last = nextMinute(0);
    const nights = Array.from(
      { length: (last - firstNight) / MINUTE_MS + 1 },
      (_, nth) => firstNight + nth * MINUTE_MS,
    );
    for (const scheduler of SCHEDULERS) {
      await until(() => expect(Math.max(...billedBy(scheduler)), scheduler).toBeGreaterThanOrEqual(last));
      const billed = billedBy(scheduler).filter((night) => night >= firstNight && night <= last);
      expect(
        billed.toSorted((a, b) => a - b),
        scheduler,
      ).toEqual(nights);
    }
  }

  beforeAll(async () => {
    shop = await ExampleRelease.prepare("tenure-nightly", database, defer);
    // The later commands are those of Helm 4, which must also roll back to a revision of Helm 3.
    await shop.install("helm3");
    await shop.namespace.create(CRON_JOB);
    firstNight = nextMinute(0);
  });

  afterEach(() => {
    assertSafety(() => {
      for (const scheduler of SCHEDULERS) {
        const nights = runsOf(scheduler).map(({ dueAt }) => dueAt);
        expect(nights, scheduler).toEqual([...new Set(nights)]);
      }
      expect(database.overlapping(database.tasks.filter(({ task }) => task === "migration"))).toEqual([]);
    });
  });

  it("bills each night while a migration hangs, also after Helm has rolled back", async () => {
    database.slow.add("migration");
    await expect(shop.deploy(2, FAILURE_TIMEOUT_FLAG)).rejects.toThrow(/has been rolled back[^]*shop-migration/u);
    database.slow.delete("migration");
    const rolledBackAt = Date.now();

    await passNight();
    const migration = database.tasks.findLast(({ task }) => task === "migration");
    expect(migration).toMatchObject({ release: 2, isFinished: false });
    expect(migration?.untilMs).toBeGreaterThan(rolledBackAt);
    expect(await shop.deployments()).toEqual(FIRST_RELEASE);
  });

  it(
    "bills each night through a rotation of the password, with a single attempt",
    async () => {
      // Both passwords are valid until the kubelets have updated the volumes, and the processes are old enough.
      await shop.setPassword("second");
      const startedAt = Math.max(...(await ofJobs(".state.running.startedAt")).map((time) => Date.parse(time)));
      const revokeAt = Math.max(startedAt + RESTART_AGE_MS + 5_000, Date.now() + 2 * MINUTE_MS);
      while (nextMinute(0) < revokeAt) await passNight();
      database.revoked.add(FIRST_PASSWORD);

      await passNight();
      expect(await ofJobs(".lastState.terminated.exitCode")).toContain("0");
    },
    2 * RESTART_AGE_MS,
  );

  it("bills each night through a release whose worker crashes, and its rollback after kubectl scale", async () => {
    await shop.namespace.kubectl("scale", "deployment/shop-web", "--replicas=1");
    await expect(shop.deploy(3, FAILURE_TIMEOUT_FLAG)).rejects.toThrow(/has been rolled back[^]*shop-worker/u);

    await passNight();
    expect(database.crashes.at(-1)).toMatchObject({ release: 3 });
    expect(await shop.deployments()).toEqual(FIRST_RELEASE);
  });

  it("bills each night after the death of the node that has billed the last", async () => {
    const node = await shop.ofPod(runsOf("shop-jobs").at(-1)?.pod ?? "", ".spec.nodeName");
    defer(async () => {
      await machine("up");
      await shop.namespace.kubectl("uncordon", node);
    });
    // A pod of the CronJob would wait for minutes if it were assigned to the dead node.
    await shop.namespace.kubectl("cordon", node);
    await machine("halt", node);

    await passNight();
    expect(await shop.ofPod(runsOf("shop-jobs").at(-1)?.pod ?? "", ".spec.nodeName")).not.toBe(node);
  });
});
