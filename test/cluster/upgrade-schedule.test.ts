/** Runs `tenure-run --schedule` through an upgrade from the last release, its rollback and another upgrade. */
import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import type { JobListResponse, JobStatus } from "../../src/features/jobs/api.ts";
import { waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import type { Group } from "./support/group.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason } from "./support/kubernetes.ts";
import {
  allowFinish,
  entriesOf,
  type Entry,
  MINUTE_MS,
  nextMinute,
  prepare,
  untilEntries,
  valuesFor,
} from "./support/scheduled-job.ts";
import { installLastRelease, roll, ROLLOUTS } from "./support/upgrade.ts";

const reason = faultSkipReason();
const OPTIONS = { timeout: 3 * CLUSTER_TIMEOUT_MS };
/** A rollout that begins this long before a due time has pods of both versions at that time. */
const LEAD_MS = 10_000;

async function untilSucceeded({ namespace }: Group, dueAt: number): Promise<void> {
  const hasSucceeded = async (): Promise<void> => {
    const { jobs, statuses } = (await namespace.get("app-0", "/jobs")) as JobListResponse;
    expect(jobs).toMatchObject([{ dueAt, outcome: "succeeded" }]);
    expect(statuses).toEqual([{ name: "report", state: "succeeded" }]);
  };
  await waitFor(hasSucceeded, CLUSTER_TIMEOUT_MS, 1_000);
}

const operate = ({ namespace }: Group, command: "pause" | "resume"): Promise<string> =>
  namespace.kubectl("exec", "app-0", "-c", "tenure", "--", "tenure", "jobs", command, "report");

function untilPaused({ namespace }: Group): Promise<JobStatus> {
  const pausedStatus = async (): Promise<JobStatus> => {
    const { statuses } = (await namespace.get("app-0", "/jobs")) as JobListResponse;
    expect(statuses).toMatchObject([{ name: "report", state: "paused" }]);
    expect(statuses?.[0]?.pausedAt).toBeTypeOf("number");
    return present(statuses?.[0], "a status");
  };
  return waitFor(pausedStatus, CLUSTER_TIMEOUT_MS, 1_000);
}

describe.skipIf(reason !== null)(`a schedule of the last release${reason === null ? "" : ` (${reason})`}`, () => {
  it.concurrent("starts each occurrence once, although every rollout spans a due time", OPTIONS, async (context) => {
    const group = await prepare(context, "minutely");
    await installLastRelease(group, ...valuesFor("--schedule=* * * * *"));
    await allowFinish(group, "statefulset/app");
    await untilEntries(group, "finished", 1);

    for (const rollout of ROLLOUTS) {
      await delay(nextMinute(LEAD_MS) - LEAD_MS - Date.now());
      await roll(group, rollout);
    }
    const lastDueAt = nextMinute(0);
    await untilSucceeded(group, lastDueAt);

    const started = (await entriesOf(group, "began")).map(({ dueAt }) => dueAt);
    assertSafety(() => expect(started).toEqual([...new Set(started)]));
    expect(started).toEqual(started.map((_, index) => lastDueAt - (started.length - 1 - index) * MINUTE_MS));
    expect(await entriesOf(group, "finished")).toHaveLength(started.length);
  });

  it.concurrent("continues the attempts of a run that every rollout interrupts", OPTIONS, async (context) => {
    const group = await prepare(context, "unfinished");
    const dueAt = nextMinute(MINUTE_MS);
    // In each rollout, each of the three old pods can use up an attempt.
    const attempts = 3 * ROLLOUTS.length + 1;
    const values = valuesFor(`--schedule=${new Date(dueAt).getUTCMinutes()} * * * *`, `--attempts=${attempts}`);
    await installLastRelease(group, ...values, "--set=stopping.applicationSeconds=2");
    expect(Date.now(), "the end of the installation").toBeLessThan(dueAt);
    await untilEntries(group, "began", 1);

    for (const rollout of ROLLOUTS) {
      const before = await entriesOf(group, "began");
      await roll(group, rollout);
      await untilEntries(group, "began", before.length + 1);
    }
    await allowFinish(group, "statefulset/app");
    await untilSucceeded(group, dueAt);

    const entries = await group.records<Entry>("job");
    const order = entries.map(({ attempt }) => attempt);
    assertSafety(() => expect(order, "attempts that do not overlap").toEqual(order.toSorted((a, b) => a - b)));
    const started = (await entriesOf(group, "began")).map(({ attempt }) => attempt);
    assertSafety(() => expect(started).toEqual([...new Set(started)]));
    expect(new Set(entries.map((entry) => entry.dueAt))).toEqual(new Set([dueAt]));
    expect(await entriesOf(group, "finished")).toHaveLength(1);
  });

  it.concurrent("keeps a pause through every rollout, and runs once it is resumed", OPTIONS, async (context) => {
    const group = await prepare(context, "paused");
    await installLastRelease(group, ...valuesFor("--schedule=* * * * *"));
    await allowFinish(group, "statefulset/app");
    await untilEntries(group, "finished", 1);
    await operate(group, "pause");
    const { pausedAt = Number.NaN } = await untilPaused(group);

    for (const rollout of ROLLOUTS) {
      await roll(group, rollout);
      expect(await untilPaused(group)).toMatchObject({ pausedAt });
    }
    await delay(nextMinute(0) + LEAD_MS - Date.now());

    const started = await entriesOf(group, "began");
    assertSafety(() => expect(started.filter(({ dueAt }) => dueAt > pausedAt)).toEqual([]));
    await operate(group, "resume");
    await untilEntries(group, "finished", started.length + 1);
  });
});
