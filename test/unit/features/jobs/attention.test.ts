import { describe, expect, it } from "vitest";
import { emptyRecord, type JobRecord, type RunState } from "../../../../src/core/job-records/table.ts";
import { attentionOf, isRepaired } from "../../../../src/features/jobs/attention.ts";
import { sampleOf } from "../../../../src/features/jobs/sample.ts";
import { calendarOf } from "../../../../src/features/jobs/schedule/calendar.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const ENDED_AT = 10 * DAY_MS + 2 * HOUR_MS;

/** The states of the nights up to the tenth, whose run took two hours. A night without a state is not listed. */
function recordOf(states: readonly (RunState | null)[], more: Partial<JobRecord> = {}): JobRecord {
  const occurrences = states.flatMap((state, at) => {
    const run = 11 - states.length + at;
    return state === null ? [] : [{ dueAt: run * DAY_MS, run, state }];
  });
  const last = { run: 10, dueAt: 10 * DAY_MS, startedAt: 10 * DAY_MS, durationMs: 2 * HOUR_MS };
  return { ...emptyRecord("report", "app-0"), ...last, state: "succeeded", occurrences, ...more };
}

const MISSED = { missed: { firstAt: 8 * DAY_MS, lastAt: 9 * DAY_MS, foundAt: 10 * DAY_MS } };

describe("a job whose last run has succeeded", () => {
  it.for<readonly [string, JobRecord, string | null]>([
    ["the night before has failed", recordOf(["failed", "succeeded"]), "failed"],
    ["the night before was interrupted", recordOf(["interrupted", "succeeded"]), "interrupted"],
    ["an older night has failed", recordOf(["failed", "succeeded", "succeeded"]), null],
    ["two nights were missed", recordOf([null, null, "succeeded"], MISSED), "missed"],
    ["only the first of them was repeated", recordOf(["succeeded", null, "succeeded"], MISSED), "missed"],
    ["both were repeated", recordOf(["succeeded", "succeeded", "succeeded"], MISSED), null],
    ["their reruns may have left the history", recordOf(["succeeded"], { ...MISSED, floor: 9 * DAY_MS }), null],
  ])("needs attention for at most an hour if %s", ([, record, expected]) => {
    const outcomes = [ENDED_AT, ENDED_AT + HOUR_MS - 1, ENDED_AT + HOUR_MS].map((now) => attentionOf(record, now));
    expect(outcomes).toEqual([expected, expected, null]);
  });

  it.for<readonly [string, readonly (RunState | null)[], number, readonly string[]]>([
    ["the middle of a miss", ["succeeded", null, "succeeded", "succeeded"], 7, ["missed"]],
    ["an earlier miss", ["succeeded", null, "succeeded", "succeeded"], 9, ["missed"]],
    ["nothing", ["succeeded", "succeeded", "succeeded", "succeeded"], 7, []],
  ])("reports what a backfill has left out: %s", ([, states, firstNight, outcomes]) => {
    const missed = { firstAt: firstNight * DAY_MS, lastAt: 9 * DAY_MS, foundAt: ENDED_AT };
    const rerun = { run: 9, dueAt: 9 * DAY_MS, startedAt: ENDED_AT, durationMs: 0 };
    const record = recordOf(states, {
      missed,
      since: 7 * DAY_MS,
      ...rerun,
      succeeded: { dueAt: 10 * DAY_MS, endedAt: 0 },
    });
    const failedAt = (now: number) => sampleOf([record], () => calendarOf("0 0 * * *", "UTC"), false, now).failedJobs;
    expect(failedAt(ENDED_AT).map(({ outcome }) => outcome)).toEqual(outcomes);
    expect(failedAt(ENDED_AT + HOUR_MS)).toEqual([]);
  });

  it("reports the middle date of a late backfill that began with the latest", () => {
    const missed = { firstAt: 8 * DAY_MS, lastAt: 10 * DAY_MS, foundAt: ENDED_AT };
    const now = ENDED_AT + 3 * HOUR_MS;
    const rerun = { run: 8, dueAt: 8 * DAY_MS, startedAt: now, durationMs: 0 };
    const succeeded = { dueAt: 10 * DAY_MS, endedAt: now };
    const record = recordOf(["succeeded", null, "succeeded"], { missed, ...rerun, succeeded });
    const attentionAt = (at: number) => attentionOf(record, at, () => calendarOf("0 0 * * *", "UTC"));
    expect([attentionAt(now), attentionAt(now + HOUR_MS)]).toEqual(["missed", null]);

    const nextNight = { run: 11, dueAt: 11 * DAY_MS, startedAt: 11 * DAY_MS, state: "running" } as const;
    expect(attentionOf({ ...record, ...nextNight }, 11 * DAY_MS, () => calendarOf("0 0 * * *", "UTC"))).toBeNull();
  });

  it("needs no attention after an extra run, although an operator has requested another since", () => {
    const extra = { run: 10, dueAt: 9 * DAY_MS + 1_000, state: "succeeded" } as const;
    const occurrences = [{ run: 9, dueAt: 9 * DAY_MS, state: "failed" } as const, extra];
    const record = recordOf([], { ...extra, startedAt: extra.dueAt, durationMs: 0, occurrences });
    const now = extra.dueAt + HOUR_MS / 2;
    const request = { dueAt: now, afterRun: 10, until: now + 90_000, isForced: false };

    expect(attentionOf({ ...record, request }, now)).toBeNull();
    expect(attentionOf(record, now), "a run of another scheduler").toBe("failed");
  });

  it("needs no attention again when an operator repeats the success that ended an alert", () => {
    const now = 10 * DAY_MS + 12 * HOUR_MS;
    const request = { dueAt: 10 * DAY_MS, afterRun: 9, until: now + 90_000, isForced: true };
    const record = recordOf(["failed", "succeeded"], { startedAt: now, durationMs: 0 });

    expect(attentionOf({ ...record, request }, now)).toBeNull();
    expect(attentionOf(record, now), "a first success that is late").toBe("failed");
  });

  it("has not repaired a failed backfill by an extra run that preceded it", () => {
    const backfill = { run: 11, dueAt: 9 * DAY_MS, state: "failed" } as const;
    const occurrences = [backfill, { run: 10, dueAt: 10 * DAY_MS + 1_000, state: "succeeded" } as const];
    const request = { dueAt: backfill.dueAt, afterRun: 10, until: 0, isForced: false };
    expect(isRepaired(recordOf([], { ...backfill, occurrences, request }), [backfill.dueAt], ENDED_AT)).toBe(false);
  });

  it("has repaired only the occurrences that have succeeded, until it is forgotten", () => {
    const record = recordOf(["failed", "succeeded"]);
    const spans = [[10 * DAY_MS], [9 * DAY_MS, 10 * DAY_MS], null];
    expect(spans.map((span) => isRepaired(record, span, 0))).toEqual([true, false, false]);
    expect(isRepaired(emptyRecord("report", "app-0"), null, 0)).toBe(true);
  });
});
