/** Tests the CronJob of docs/guides/existing-schedulers.md. Only its image and its program are replaced. */
import { setTimeout as delay } from "node:timers/promises";
import { beforeAll, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { CHART } from "../support/chart/helm.ts";
import { recipe } from "../support/chart/recipes.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { assertSafety } from "../support/violation.ts";
import { waitFor } from "../support/timeout.ts";
import { installInjection } from "./support/injection.ts";
import { before, CLUSTER_TIMEOUT_MS, faultSkipReason, IMAGE, Namespace, TIMEOUT_FLAG } from "./support/kubernetes.ts";

const reason = faultSkipReason() ?? before(34);
const DAY_MS = 86_400_000;
const MIDNIGHT_MARGIN_MS = 300_000;
/** Works until it receives SIGUSR2. Like many programs, it exits with 0 on SIGTERM. */
const REPORT = `
  process.on("SIGTERM", () => process.exit(0));
  process.on("SIGUSR2", () => { console.log("report sent"); process.exit(0); });
  console.log("report started as " + process.pid);
  setInterval(() => {}, 1000);`;

describe.skipIf(reason !== null)(`the manual's CronJob${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let namespace: Namespace;

  const logsOf = (target: string): Promise<string> => namespace.kubectl("logs", target, "--container=report");
  const start = (job: string): Promise<string> => namespace.kubectl("create", "job", job, "--from=cronjob/report");
  const completion = (job: string): Promise<string> =>
    namespace.kubectl("wait", "--for=condition=Complete", `job/${job}`, TIMEOUT_FLAG);

  /** Waits until a pod of the Job, other than `former`, has started the report. */
  function working(job: string, former?: string): Promise<{ readonly pod: string; readonly pid: string }> {
    const query = [`--selector=batch.kubernetes.io/job-name=${job}`, "-o=jsonpath={.items[*].metadata.name}"];
    const find = async (): Promise<{ pod: string; pid: string }> => {
      const pods = (await namespace.kubectl("get", "pods", ...query)).split(" ");
      for (const pod of pods.filter((name) => name !== former)) {
        const pid = /report started as (?<pid>\d+)/u.exec(await logsOf(pod))?.groups?.["pid"];
        if (pid !== undefined) return { pod, pid };
      }
      throw new Error(`none of these pods has started the report: ${pods.join(", ")}`);
    };
    return waitFor(find, CLUSTER_TIMEOUT_MS, 1_000);
  }

  beforeAll(async () => {
    namespace = await Namespace.create("tenure-cron-job");
    defer(() => namespace.remove());
    installInjection();
    const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
    const values = `inject=true,image.repository=${repository},image.tag=${tag},serviceAccount.name=shop-worker`;
    await namespace.kubectl("create", "serviceaccount", "shop-worker");
    await namespace.helm("install", "lock", CHART, `--set=${values}`);

    const manifest = recipe("cron-job", "docs/guides/existing-schedulers.md")
      .replace("registry.example.com/shop:1", IMAGE)
      // The admission policy does not supply tenure-run, but this image contains it.
      .replace("/opt/tenure/tenure-run", "tenure-run")
      .replace("/app/report.sh", `node, -e, ${JSON.stringify(REPORT)}`)
      .replace("  schedule:", "  suspend: true\n  schedule:");
    await namespace.create(parse(manifest) as object);
    // The policy takes effect only once the API server has seen the group.
    const probe = ["probe", `--image=${IMAGE}`, "--labels=tenure/inject=lock", "--dry-run=server", "-o=yaml"];
    const account = `--overrides=${JSON.stringify({ spec: { serviceAccountName: "shop-worker" } })}`;
    await waitFor(
      async () => expect(await namespace.kubectl("run", ...probe, account)).toContain("TENURE_JOB_NAME"),
      CLUSTER_TIMEOUT_MS,
      1_000,
    );

    // The Jobs start by hand, so their deadlines do not keep them within one period.
    const leftMs = DAY_MS - (Date.now() % DAY_MS);
    if (leftMs < MIDNIGHT_MARGIN_MS) await delay(leftMs);
  });

  it("finishes the work after an eviction", async () => {
    await start("first");
    const evicted = await working("first");
    await namespace.evict(evicted.pod);

    const { pod, pid } = await working("first", evicted.pod);
    // The container can end before the command that sends the signal has returned.
    const finish = ["exec", pod, "--container=report", "--", "node", "-e", `process.kill(${pid}, "SIGUSR2")`];
    await Promise.allSettled([namespace.kubectl(...finish)]);
    await completion("first");
    expect(await logsOf(pod)).toContain("report sent");
  });

  it("completes a second Job of the same day without repeating the work", async () => {
    await start("second");
    await completion("second");
    const log = await logsOf("job/second");
    assertSafety(() => expect(log).not.toContain("report started"));
  });
});
