/** A node fails with all pods of three groups: one in a run, one just before a mailing, and one with a paused job. */
import { describe, expect, it } from "vitest";
import type { JobListResponse, JobStatus } from "../../src/features/jobs/api.ts";
import { waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import type { Group } from "./support/group.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason, machine, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import {
  allowFinish,
  entriesOf,
  MINUTE_MS,
  nextMinute,
  prepare,
  untilEntries,
  valuesFor,
} from "./support/scheduled-job.ts";

const reason = faultSkipReason();
const [STABLE, FAILING] = ["node-1", "node-3"] as const;
const WORKLOAD = "deployment/app";

const selectorOf = (node: string): string => JSON.stringify({ "kubernetes.io/hostname": node });
const cronAt = (dueAt: number): string => `--schedule=${new Date(dueAt).getUTCMinutes()} * * * *`;
const tenure = ({ namespace }: Group, ...args: readonly string[]): Promise<string> =>
  namespace.kubectl("exec", WORKLOAD, "-c", "tenure", "--", "tenure", ...args);

async function statusOf(group: Group): Promise<JobStatus | undefined> {
  return (JSON.parse(await tenure(group, "jobs", "--json")) as JobListResponse).statuses?.[0];
}

async function install(group: Group, replicas: number, ...options: readonly string[]): Promise<void> {
  const placement = [`--set=replicas=${replicas}`, `--set-json=workload.nodeSelector=${selectorOf(FAILING)}`];
  await group.install("Deployment", ...valuesFor(...options), ...placement);
  await waitFor(async () => expect(await statusOf(group)).toBeDefined(), CLUSTER_TIMEOUT_MS, 1_000);
}

async function replacePods({ namespace }: Group): Promise<void> {
  const spec = `{"spec":{"template":{"spec":{"nodeSelector":${selectorOf(STABLE)}}}}}`;
  await namespace.kubectl("patch", WORKLOAD, "-p", spec);
  await namespace.kubectl("rollout", "status", WORKLOAD, TIMEOUT_FLAG);
  await namespace.kubectl("delete", "pod", `--field-selector=spec.nodeName=${FAILING}`, "--force", "--grace-period=0");
}

describe.skipIf(reason !== null)(`the loss of all pods${reason === null ? "" : ` (${reason})`}`, () => {
  it("finishes a run, reports a mailing, and keeps a pause", { timeout: 3 * CLUSTER_TIMEOUT_MS }, async (context) => {
    const invoices = await prepare(context, "invoices");
    const mailing = await prepare(context, "mailing");
    const paused = await prepare(context, "paused");
    const dueAt = nextMinute(2 * MINUTE_MS);
    await Promise.all([
      install(invoices, 2, cronAt(dueAt), "--attempts=3"),
      install(mailing, 1, cronAt(dueAt + MINUTE_MS)),
      install(paused, 1, cronAt(dueAt + MINUTE_MS), "--attempts=3"),
    ]);
    expect(Date.now(), "the end of the installation").toBeLessThan(dueAt);
    await allowFinish(mailing, WORKLOAD);
    await tenure(paused, "jobs", "pause", "report");

    await untilEntries(invoices, "began", 1);
    context.onTestFinished(() => machine("up").then(() => undefined), CLUSTER_TIMEOUT_MS);
    await machine("halt", FAILING);
    await Promise.all([invoices, mailing, paused].map(replacePods));

    await untilEntries(invoices, "began", 2);
    await allowFinish(invoices, WORKLOAD);
    await untilEntries(invoices, "finished", 1);
    expect(await entriesOf(invoices, "finished")).toMatchObject([{ dueAt }]);

    const isReported = async (): Promise<void> =>
      expect(await statusOf(mailing)).toMatchObject({ state: "missed", mayHaveRun: true });
    await waitFor(isReported, CLUSTER_TIMEOUT_MS, 2_000);
    const due = new Date(dueAt + MINUTE_MS).toISOString();
    await expect(tenure(mailing, "jobs", "run", "report", "--due", due)).rejects.toThrow("add --force");
    await tenure(mailing, "jobs", "run", "report", "--due", due, "--force");
    const mailings = await entriesOf(mailing, "began");
    assertSafety(() => expect(mailings).toMatchObject([{ dueAt: dueAt + MINUTE_MS }]));

    const isPaused = async (): Promise<void> => expect(await statusOf(paused)).toMatchObject({ state: "paused" });
    await waitFor(isPaused, CLUSTER_TIMEOUT_MS, 2_000);
    const starts = await entriesOf(paused, "began");
    assertSafety(() => expect(starts).toEqual([]));
    await tenure(paused, "jobs", "resume", "report");
    await untilEntries(paused, "began", 1);
  });
});
