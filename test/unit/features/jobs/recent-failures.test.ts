import { describe, expect, it } from "vitest";
import { MAX_METRIC_JOBS } from "../../../../src/base/limits.ts";
import type { RunOutcome } from "../../../../src/core/job-records/table.ts";
import { RecentFailures } from "../../../../src/features/jobs/recent-failures.ts";
import type { NodeEvent } from "../../../../src/ports/observer.ts";
import { createAllMetrics } from "../../../support/all-metrics.ts";
import { nodeSample } from "../../../support/node-sample.ts";
import { watchOptions } from "../../../support/watch-options.ts";

const HOUR_MS = 3_600_000;
const NOW = 100 * HOUR_MS;

const ended = (outcome: RunOutcome, dueAt: number | null, name = "invoices") =>
  ({ kind: "jobEnded", name, pod: "app-0", dueAt, outcome, durationMs: 1 }) as const;
const never = (): boolean => false;
const MISSED = { kind: "jobMissed", name: "invoices", dueAt: 1 } as const;

function after(events: readonly NodeEvent[]): RecentFailures {
  const failures = new RecentFailures();
  for (const event of events) failures.observe(event, NOW);
  return failures;
}

describe("the recent failures", () => {
  it.for<readonly [string, readonly NodeEvent[], succeeded: readonly number[], readonly string[]]>([
    ["omit an attempt that another follows", [{ ...ended("failed", 1), attemptsLeft: 1 }, ended("unknown", 2)], [], []],
    ["outlast a later success", [ended("interrupted", 1), MISSED], [2], ["interrupted", "missed"]],
    ["end with a rerun", [MISSED, ended("failed", 1), ended("failed", 1)], [1], []],
    ["outlast a run without a due time", [ended("failed", null), ended("failed", 1)], [1], ["failed"]],
    ["outlast the rerun of one of two misses", [{ ...MISSED, lastDueAt: 2 }], [1], ["missed"]],
    ["outlast the rerun of one of two failures", [ended("failed", 1), ended("failed", 2)], [2], ["failed"]],
    ["end with the rerun of both", [ended("failed", 1), ended("failed", 2)], [1, 2], []],
    ["include lost schedules", [{ kind: "schedulesLost", count: 1 }], [], ["lost"]],
  ])("%s", ([, events, succeeded, expected]) => {
    const open = after(events)
      .list(NOW, (_, dueTimes) => dueTimes?.every((dueAt) => succeeded.includes(dueAt)) === true)
      .filter(({ isRepaired }) => !isRepaired);
    expect(open.map(({ outcome }) => outcome)).toEqual(expected);
  });

  it("expire after an hour, also if the clock has been set back", () => {
    const offsets = [HOUR_MS - 1, HOUR_MS, -HOUR_MS];
    expect(offsets.map((offset) => after([MISSED]).list(NOW + offset, never).length)).toEqual([1, 0, 0]);
  });

  it("share one series beyond the limit, until the earlier ones have expired", () => {
    const failures = after(Array.from({ length: 3 * MAX_METRIC_JOBS }, (_, n) => ended("failed", 1, `job-${n}`)));
    expect(failures.list(NOW, never).slice(MAX_METRIC_JOBS - 1)).toMatchObject([
      { name: `job-${MAX_METRIC_JOBS - 1}` },
      { name: "" },
    ]);
    failures.observe(MISSED, NOW + HOUR_MS);
    expect(failures.list(NOW + HOUR_MS, never)).toMatchObject([{ name: "invoices", outcome: "missed" }]);
  });

  it("are in the first scrape, and read 0 after a rerun", async () => {
    let isRepaired = false;
    const sample = () => nodeSample({ isRepaired: () => isRepaired });
    const metrics = createAllMetrics({ sample, ready: () => true, version: "1", alerting: watchOptions() });
    const series = /^tenure_job_recent_failure_timestamp_seconds\{name="invoices",outcome="missed"\} (.*)$/mu;
    const scrape = async (): Promise<number> => Number(series.exec(await metrics.render())?.[1]);

    const beforeSeconds = Date.now() / 1_000;
    metrics.observe(MISSED);
    expect(await scrape()).toBeGreaterThanOrEqual(beforeSeconds);
    isRepaired = true;
    expect(await scrape()).toBe(0);
  });
});
