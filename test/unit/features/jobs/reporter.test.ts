import { setImmediate as nextTurn } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { monotonicMs } from "../../../../src/base/types.ts";
import { emptyRecord } from "../../../../src/core/job-records/table.ts";
import { type FollowedReport, MAX_REPORTED_SCHEDULES } from "../../../../src/features/jobs/api.ts";
import { followersIn, type Reports } from "../../../../src/features/jobs/followers.ts";
import { JOBS_PER_SLICE, Reporter, REUSE_MS } from "../../../../src/features/jobs/reporter.ts";
import { calendarOf, recordedCalendar } from "../../../../src/features/jobs/schedule/calendar.ts";

const DAILY = calendarOf("@daily", "UTC");

/** A pod that follows some jobs, and counts how many of them each turn of its event loop visits. */
class Pod {
  readonly visitsByTurn: number[] = [];
  readonly #reporter: Reporter;
  readonly #timers: (() => void)[] = [];
  #nowMs = 0;
  #visits = 0;

  constructor(jobs: number, recordedCron = DAILY.cron) {
    const definition = { cron: recordedCron, timeZone: "UTC", attempts: 1 };
    this.#reporter = new Reporter({
      clock: {
        monotonic: () => monotonicMs(this.#nowMs),
        wakeAt: (_, callback) => {
          this.#timers.push(callback);
          return () => undefined;
        },
      },
      names: () => Array.from({ length: jobs }, (_, nth) => `job-${nth}`),
      calendarsOf: () => {
        this.#visits += 1;
        return [DAILY];
      },
      recordOf: (name) => ({ ...emptyRecord(name, "app-0"), definition }),
    });
  }

  get visits(): number {
    return this.visitsByTurn.reduce((sum, each) => sum + each, 0);
  }

  run(durationMs: number): void {
    for (const endMs = this.#nowMs + durationMs; this.#nowMs < endMs; this.#nowMs += 500)
      this.#reporter.onActivity(this.#nowMs);
  }

  stall(durationMs: number): void {
    this.#nowMs += durationMs;
  }

  /** Returns the responses to requests that arrive together. */
  async reports(count = 1): Promise<readonly FollowedReport[]> {
    const reports: FollowedReport[] = [];
    for (let nth = 0; nth < count; nth += 1) void this.#reporter.report().then((report) => reports.push(report));
    while (reports.length < count) {
      for (const wake of this.#timers.splice(0)) wake();
      await nextTurn();
      this.visitsByTurn.push(this.#visits);
      this.#visits = 0;
    }
    return reports;
  }
}

function mayFollow(reports: Reports, name: string): boolean {
  const steps = followersIn(reports, recordedCalendar);
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value.mayFollow(name);
}

describe("a pod's report", () => {
  it("is made once for many requests, in slices, and outside the turn in which they arrive", async () => {
    const pod = new Pod(8_000);
    const reports = await pod.reports(20);
    expect([pod.visits, pod.visitsByTurn[0], Math.max(...pod.visitsByTurn)]).toEqual([8_000, 0, JOBS_PER_SLICE]);
    expect(new Set(reports[19]?.recorded.split(" ")).size).toBe(8_000);
  });

  it("is reused for three seconds", async () => {
    const pod = new Pod(1);
    const visits: number[] = [];
    for (const laterMs of [0, REUSE_MS - 500, 500]) {
      pod.run(laterMs);
      await pod.reports();
      visits.push(pod.visits);
    }
    expect(visits).toEqual([1, 1, 2]);
  });

  it("is incomplete for a minute after the pod's start, and after it was frozen", async () => {
    const pod = new Pod(1);
    const steps = [
      () => pod.run(55_000),
      () => pod.run(10_000),
      () => pod.stall(130_000),
      () => pod.run(55_000),
      () => pod.run(10_000),
    ];
    const results: unknown[] = [];
    for (const step of steps) {
      step();
      results.push((await pod.reports())[0]?.isComplete);
    }
    expect(results).toEqual([false, true, false, false, true]);
  });

  it("counts the schedules that it cannot spell out as the recorded ones", async () => {
    const pod = new Pod(MAX_REPORTED_SCHEDULES + 1, "@hourly");
    pod.run(65_000);
    const reports = await pod.reports();
    expect(reports[0]?.others).toHaveLength(MAX_REPORTED_SCHEDULES);
    expect([mayFollow(reports, "job-0"), mayFollow(reports, `job-${MAX_REPORTED_SCHEDULES}`)]).toEqual([false, true]);
  });
});

describe("whether the members may follow a job that no report lists", () => {
  const EMPTY = { recorded: "", others: [], isComplete: true };

  it.each([
    ["no report is missing", [EMPTY, EMPTY], false],
    ["a report is missing", [EMPTY, null], true],
    ["a report is incomplete", [EMPTY, { ...EMPTY, isComplete: false }], true],
    ["this pod knows no member", [], true],
    ["its zone is unknown", [{ ...EMPTY, others: [{ name: "job", cron: "@daily", timeZone: "Mars/Gale" }] }], true],
  ])("%s", (_, reports, expected) => {
    expect(mayFollow(reports, "job")).toBe(expected);
  });
});
