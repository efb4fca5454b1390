/** Runs `tenure-run --schedule` as the only process of the application's container, through rollouts and a Recreate. */
import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, it, type TestContext } from "vitest";
import type { JobListResponse } from "../../src/features/jobs/api.ts";
import { waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import { Group } from "./support/group.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason, TIMEOUT_FLAG } from "./support/kubernetes.ts";

const reason = faultSkipReason();
const MINUTE_MS = 60_000;

/** A line of the job's program. The times are on the wall clock. */
interface Entry {
  readonly job: "began" | "working" | "finished";
  readonly dueAt: number;
  readonly attempt: number;
  readonly atMs: number;
}

/** The program works until the journal has the line "finish", which the test writes. */
const PROGRAM = `
  const { JOURNAL, TENURE_DUE, TENURE_ATTEMPT } = process.env;
  const note = (job) => fs.appendFileSync(JOURNAL,
    JSON.stringify({ job, dueAt: TENURE_DUE * 1000, attempt: Number(TENURE_ATTEMPT), atMs: Date.now() }) + "\\n");
  note("began");
  const timer = setInterval(() => {
    if (!fs.readFileSync(JOURNAL, "utf8").includes('"finish"')) return note("working");
    note("finished");
    clearInterval(timer);
  }, 250);`;

async function prepare(context: TestContext, name: string): Promise<Group> {
  const group = await Group.prepare(`tenure-schedule-${name.toLowerCase()}`);
  context.onTestFinished(() => group.namespace.remove());
  return group;
}

function valuesFor(...options: readonly string[]): readonly string[] {
  const command = ["tenure-run", "--lock=report", ...options, "--", "node", "-e", PROGRAM];
  return [`--set-json=workload.command=${JSON.stringify(command)}`, "--wait", TIMEOUT_FLAG];
}

const nextMinute = (marginMs: number): number => Math.ceil((Date.now() + marginMs) / MINUTE_MS) * MINUTE_MS;

const entriesOf = async (group: Group, job: Entry["job"]): Promise<readonly Entry[]> =>
  (await group.records<Entry>("job")).filter((entry) => entry.job === job);

const untilEntries = (group: Group, job: Entry["job"], count: number): Promise<void> =>
  waitFor(
    async () => expect((await entriesOf(group, job)).length).toBeGreaterThanOrEqual(count),
    CLUSTER_TIMEOUT_MS,
    1_000,
  );

async function allowFinish({ namespace }: Group, workload: string): Promise<void> {
  const script = `fs.appendFileSync(process.env.JOURNAL, '{"finish":true}\\n')`;
  await namespace.kubectl("exec", workload, "-c", "app", "--", "node", "-e", script);
}

describe.skipIf(reason !== null)(`a schedule${reason === null ? "" : ` (${reason})`}`, () => {
  it.concurrent.for(["Deployment", "StatefulSet"] as const)(
    "finishes a run that outlasts the grace period, through the rollout of a %s",
    { timeout: 2 * CLUSTER_TIMEOUT_MS },
    async (kind, context) => {
      const group = await prepare(context, kind);
      const { namespace } = group;
      const workload = `${kind.toLowerCase()}/app`;
      const dueAt = nextMinute(MINUTE_MS);
      // Each of the three old pods can use up an attempt.
      const values = valuesFor(`--schedule=${new Date(dueAt).getUTCMinutes()} * * * *`, "--attempts=4");
      await group.install(kind, ...values, "--set=stopping.applicationSeconds=2");
      expect(Date.now(), "the end of the installation").toBeLessThan(dueAt);

      await untilEntries(group, "began", 1);
      await namespace.kubectl("rollout", "restart", workload);
      await namespace.kubectl("rollout", "status", workload, TIMEOUT_FLAG);
      await untilEntries(group, "began", 2);
      await allowFinish(group, workload);
      await untilEntries(group, "finished", 1);

      await waitFor(async () => {
        const text = await namespace.kubectl("exec", workload, "-c", "tenure", "--", "tenure", "jobs", "--json");
        expect((JSON.parse(text) as JobListResponse).jobs).toMatchObject([{ dueAt, outcome: "succeeded" }]);
      });
      const entries = await group.records<Entry>("job");
      const attempts = entries.map(({ attempt }) => attempt);
      assertSafety(() => expect(attempts, "attempts that do not overlap").toEqual(attempts.toSorted((a, b) => a - b)));
      expect(new Set(entries.map((entry) => entry.dueAt))).toEqual(new Set([dueAt]));
      expect(await entriesOf(group, "finished")).toHaveLength(1);
    },
  );

  it.concurrent(
    "runs late in a single replica that is recreated across the due time",
    { timeout: 2 * CLUSTER_TIMEOUT_MS },
    async (context) => {
      const group = await prepare(context, "single");
      const { namespace } = group;
      await group.install("Deployment", ...valuesFor("--schedule=* * * * *"), "--set=replicas=1");
      await allowFinish(group, "deployment/app");
      await untilEntries(group, "finished", 1);

      await namespace.kubectl("scale", "deployment/app", "--replicas=0");
      await namespace.kubectl("wait", "--for=delete", "pod", "--selector=tenure/group", TIMEOUT_FLAG);
      const dueAt = nextMinute(0);
      await delay(dueAt + 1_000 - Date.now());
      await namespace.kubectl("scale", "deployment/app", "--replicas=1");

      await untilEntries(group, "finished", 2);
      const starts = await entriesOf(group, "began");
      expect(starts.map((entry) => entry.dueAt)).toEqual([dueAt - MINUTE_MS, dueAt]);
    },
  );
});
