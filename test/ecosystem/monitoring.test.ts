/**
 * Groups with the manual's values for monitoring, under the Prometheus Operator. The tests judge by what reaches the
 * webhook. The rules keep their durations, so each scenario has a namespace of its own, and all run at the same time.
 */
import { setTimeout as delay } from "node:timers/promises";
import { beforeAll, describe, expect, it } from "vitest";
import { toolSkipReason } from "../../scripts/tools.ts";
import { faultSkipReason, machine, type Namespace, TIMEOUT_FLAG } from "../cluster/support/kubernetes.ts";
import { MINUTE_MS, nextMinute } from "../cluster/support/scheduled-job.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { waitFor } from "../support/timeout.ts";
import { until } from "./support/components.ts";
import { documented, GROUP, Shop, SIDECARS } from "./support/shop.ts";
import { type Alert, Stack, STACK_TOOLS } from "./support/stack.ts";

const MEMBERS = `--selector=tenure/group=${GROUP}`;
const SCHEDULE = ["tenure-run", "--lock=report", "--schedule=* * * * *", "--"];
/** A scrape, an evaluation and Alertmanager's first wait, and the 2 minutes for which a leader's alerts are pending. */
const NOTIFICATION_MS = 3.5 * MINUTE_MS;
/** After one notification, Alertmanager sends the next for that namespace only 5 minutes later. */
const ALERT_TIMEOUT_MS = 12 * MINUTE_MS;

const reason = faultSkipReason() ?? toolSkipReason(...STACK_TOOLS);

/** Stops every sidecar before its pod is deleted, so that none can release the group. */
async function loseAllPods(namespace: Namespace): Promise<void> {
  const sidecar = '{.status.initContainerStatuses[?(@.name=="tenure")].containerID}';
  const format = String.raw`-o=jsonpath={range .items[*]}{.spec.nodeName} ${sidecar}{"\n"}{end}`;
  for (const line of (await namespace.kubectl("get", "pods", MEMBERS, format)).trim().split("\n")) {
    const [node = "", id = ""] = line.split(" containerd://");
    await machine("in", node, "ctr", "--namespace=k8s.io", "task", "kill", "--signal=SIGSTOP", id);
  }
  await namespace.kubectl("delete", "pods", MEMBERS, "--force", "--grace-period=0");
}

describe.skipIf(reason !== null).concurrent(`the Prometheus Operator${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  const monitoring = documented("monitoring");
  let stack: Stack;
  let shop: Shop;
  let healthy: Namespace;
  let crashing: Namespace;
  let lost: Namespace;
  let failing: Namespace;
  let missing: Namespace;

  async function install(name: string, replicas: number, command: readonly string[]): Promise<Namespace> {
    const namespace = await shop.createNamespace(name);
    await shop.installAlone(namespace, command, monitoring, { replicas });
    return namespace;
  }

  const untilAlert = ({ name }: Namespace, alertname: string): Promise<Alert> =>
    waitFor(
      () =>
        stack.alertsOf(name).find(({ labels }) => labels["alertname"] === alertname) ?? expect.fail(`no ${alertname}`),
      ALERT_TIMEOUT_MS,
    );

  const untilSeries = (query: string, count: number): Promise<void> =>
    until(async () => expect(await stack.query(query), query).toHaveLength(count));

  beforeAll(async () => {
    [stack, shop] = await Promise.all([Stack.prepare(), Shop.prepare(defer)]);
    healthy = await shop.createNamespace("healthy");
    [crashing, lost, failing, missing] = await Promise.all([
      install("crashing", 1, ["node", "/app/crashing-leader.mjs"]),
      install("lost", 3, ["tenure-run", "--", "/app/worker"]),
      install("failing", 1, [...SCHEDULE, "node", "--eval=process.exit(1)"]),
      install("missing", 1, [...SCHEDULE, "/app/report"]),
      shop.deploy(healthy, "shop:1", [monitoring], TIMEOUT_FLAG),
    ]);
    await stack.start(defer);
  });

  it("scrapes examples/service, and notifies nobody of its installation or its rollout", async () => {
    const selector = `namespace="${healthy.name}",group="${GROUP}"`;
    await untilSeries(`tenure_is_leader{${selector},pod=~"shop-(worker|jobs)-.*",node!=""}`, SIDECARS);
    await untilSeries(`tenure_program_state{${selector},state="ready"} == 1`, 1);

    await shop.deploy(healthy, "shop:2", [monitoring], "--wait", TIMEOUT_FLAG);
    await delay(NOTIFICATION_MS);

    expect(stack.alertsOf(healthy.name)).toEqual([]);
    expect(await stack.query(`ALERTS{namespace="${healthy.name}"}`), "pending alerts").toEqual([]);
    const rules = await stack.rulesOf(healthy.name);
    expect(new Set(rules.map(({ health }) => health))).toEqual(new Set(["ok"]));
  });

  it("reports a leader in a crash loop, which only kube-state-metrics can tell from a script that exits", async () => {
    const { labels, annotations } = await untilAlert(crashing, "TenureProgramDown");

    expect(labels).toMatchObject({ group: GROUP, severity: "critical" });
    expect(annotations["description"]).toContain(`${crashing.name}/${GROUP} has kept failing`);
  });

  it("reports a group that has lost all of its pods", async () => {
    await untilSeries(`group:tenure_voters_to_spare:max{namespace="${lost.name}"} == 1`, 1);
    await loseAllPods(lost);
    const { labels, annotations } = await untilAlert(lost, "TenureNoHolder");

    expect(labels).toMatchObject({ group: GROUP, severity: "critical" });
    expect(annotations["description"]).toContain(`${lost.name}/${GROUP} has had no leader`);
  });

  it("reports a failed job by its name", async () => {
    const { labels, annotations } = await untilAlert(failing, "TenureJobFailed");

    expect(labels).toMatchObject({ group: GROUP, name: "report", outcome: "failed" });
    expect(annotations["description"]).toContain(`the job report in ${failing.name}/${GROUP}`);
  });

  it("reports missed runs, although the next run succeeds at once", async () => {
    const workload = `deployment/${GROUP}`;
    const jobs = (): Promise<string> => missing.kubectl("exec", workload, "-c=tenure", "--", "tenure", "jobs");
    await until(async () => expect(await jobs()).toContain("succeeded"));

    await missing.kubectl("scale", workload, "--replicas=0");
    await missing.kubectl("wait", "--for=delete", "pods", MEMBERS, TIMEOUT_FLAG);
    await delay(nextMinute(MINUTE_MS) - Date.now());
    expect(stack.alertsOf(missing.name)).toEqual([]);
    const returnedAt = Math.floor(Date.now() / 1_000);
    await missing.kubectl("scale", workload, "--replicas=1");
    const { labels, annotations } = await untilAlert(missing, "TenureJobFailed");

    expect(labels).toMatchObject({ group: GROUP, name: "report", outcome: "missed" });
    expect(annotations["description"]).toContain(`the job report in ${missing.name}/${GROUP}`);
    const success = `tenure_job_last_success_timestamp_seconds{namespace="${missing.name}"} >= ${returnedAt}`;
    expect(await stack.query(success)).toMatchObject([{ name: "report" }]);
  });
});
