import { expect, it, vi } from "vitest";
import { emptyRecord, type JobRecord } from "../../../../src/core/job-records/table.ts";
import { calendarOf } from "../../../../src/features/jobs/schedule/calendar.ts";
import { occurrencesOf } from "../../../../src/features/jobs/status.ts";

const T = Date.UTC(2026, 0, 1);
const MINUTE_MS = 60_000;

it.each([60, 24 * 60, 31 * 24 * 60])("the history of an outage of %d minutes takes logarithmic time", (minutes) => {
  const [firstAt, rerunAt, lastAt] = [T + MINUTE_MS, T + 30 * MINUTE_MS, T + minutes * MINUTE_MS];
  const record: JobRecord = {
    ...emptyRecord("report", "app-0"),
    since: T,
    occurrences: [T, rerunAt].map((dueAt, run) => ({ dueAt, run, state: "succeeded" })),
    missed: { firstAt, lastAt, foundAt: lastAt },
  };
  const calendar = calendarOf("* * * * *", "Europe/Berlin");
  const next = vi.fn<typeof calendar.next>(calendar.next);

  expect(occurrencesOf(record, { ...calendar, next })).toEqual([
    { dueAt: rerunAt + MINUTE_MS, lastDueAt: lastAt, outcome: "missed" },
    { dueAt: rerunAt, outcome: "succeeded" },
    { dueAt: firstAt, lastDueAt: rerunAt - MINUTE_MS, outcome: "missed" },
    { dueAt: T, outcome: "succeeded" },
  ]);
  expect(next.mock.calls.length).toBeLessThan(5 * Math.log2(minutes));
});
