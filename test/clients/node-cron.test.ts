/** Runs node-cron with the TypeScript client's coordinator across both daylight saving changes, on a mocked clock. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { runCoordinator } from "../../clients/typescript/src/index.ts";
import { FakeSidecar } from "../../clients/typescript/src/testing.ts";
import { SCHEDULER_EXAMPLES } from "../process/support/scheduler-examples.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { assertSafety } from "../support/violation.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

interface Cron {
  schedule(pattern: string, work: (context: { readonly date: Date }) => void, options: object): { destroy(): void };
}

let cron: Cron;
let missing: string | null = null;
beforeAll(async () => {
  const directory = await createTemporaryDirectory();
  missing = (await SCHEDULER_EXAMPLES.find(({ name }) => name === "node-cron")?.install(directory.path)) ?? null;
  if (missing === null) cron = createRequire(join(directory.path, "app.cjs"))("node-cron") as Cron;
  return () => directory.remove();
});

beforeEach((context) => {
  context.skip(missing !== null, missing ?? "");
  const sidecar = FakeSidecar.install();
  vi.useFakeTimers();
  return () => {
    sidecar.uninstall();
    vi.useRealTimers();
  };
});

/** Runs a scheduler from `startMs` to `endMs`, and returns the due times of the runs that it started. */
async function runsOf(pattern: string, options: object, startMs: number, endMs: number): Promise<readonly number[]> {
  const dueTimes: number[] = [];
  vi.setSystemTime(startMs);
  const task = cron.schedule(pattern, ({ date }) => void dueTimes.push(date.getTime()), options);
  await vi.advanceTimersByTimeAsync(endMs - startMs);
  task.destroy();
  return dueTimes;
}

describe.each([
  { timezone: "Europe/Berlin", change: "2030-03-31T01:00Z", pattern: "30 * * * *" },
  { timezone: "Europe/Berlin", change: "2030-03-31T01:00Z", pattern: "30 2,3 * * *" },
  { timezone: "Europe/Berlin", change: "2030-10-27T01:00Z", pattern: "30 * * * *" },
  { timezone: "Europe/Berlin", change: "2030-10-27T01:00Z", pattern: "30 2 * * *" },
  { timezone: "America/New_York", change: "2030-11-03T06:00Z", pattern: "30 1 * * *" },
])("$pattern in $timezone around $change", ({ timezone, change, pattern }) => {
  it("runs as often in several pods as in one, whenever they start", async () => {
    const changeMs = Date.parse(change);
    const [startMs, endMs] = [changeMs - 3 * HOUR_MS, changeMs + 3 * HOUR_MS];
    const expected = await runsOf(pattern, { timezone }, startMs, endMs);
    expect(expected).not.toEqual([]);
    const options = { timezone, name: "report", distributed: true, runCoordinator };
    const runs: number[] = [];
    for (const podStartMs of [changeMs + 10 * MINUTE_MS, changeMs - 15 * MINUTE_MS, startMs, startMs]) {
      runs.push(...(await runsOf(pattern, options, podStartMs, endMs)));
    }
    assertSafety(() => expect(runs, "no occurrence runs twice").toEqual([...new Set(runs)]));
    expect(runs.toSorted((a, b) => a - b)).toEqual(expected);
  });
});
