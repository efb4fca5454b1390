/** A job under `tenure-run --schedule` whose program writes its progress to the group's journal. */
import { expect, type TestContext } from "vitest";
import { waitFor } from "../../support/timeout.ts";
import { Group } from "./group.ts";
import { CLUSTER_TIMEOUT_MS, TIMEOUT_FLAG } from "./kubernetes.ts";

export const MINUTE_MS = 60_000;

/** A line of the job's program. The times are on the wall clock. */
export interface Entry {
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

export async function prepare(context: TestContext, name: string): Promise<Group> {
  const group = await Group.prepare(`tenure-schedule-${name.toLowerCase()}`);
  context.onTestFinished(() => group.namespace.remove());
  return group;
}

export function valuesFor(...options: readonly string[]): readonly string[] {
  const command = ["tenure-run", "--lock=report", ...options, "--", "node", "-e", PROGRAM];
  return [`--set-json=workload.command=${JSON.stringify(command)}`, "--wait", TIMEOUT_FLAG];
}

export const nextMinute = (marginMs: number): number => Math.ceil((Date.now() + marginMs) / MINUTE_MS) * MINUTE_MS;

export const entriesOf = async (group: Group, job: Entry["job"]): Promise<readonly Entry[]> =>
  (await group.records<Entry>("job")).filter((entry) => entry.job === job);

export const untilEntries = (group: Group, job: Entry["job"], count: number): Promise<void> =>
  waitFor(
    async () => expect((await entriesOf(group, job)).length).toBeGreaterThanOrEqual(count),
    CLUSTER_TIMEOUT_MS,
    1_000,
  );

export async function allowFinish({ namespace }: Group, workload: string): Promise<void> {
  const script = `fs.appendFileSync(process.env.JOURNAL, '{"finish":true}\\n')`;
  await namespace.kubectl("exec", workload, "-c", "app", "--", "node", "-e", script);
}
