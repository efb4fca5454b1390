/** The invariants of docs/internals/jobs.md. A record that the schema accepts must never stop a sidecar. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { inDoubt } from "../../../../src/core/job-records/doubt.ts";
import { assertInvariants } from "../../../../src/core/job-records/invariants.ts";
import type { JobOperation } from "../../../../src/core/job-records/operation.ts";
import { withState } from "../../../../src/core/job-records/outcome.ts";
import { recordAfter, refusalOf } from "../../../../src/core/job-records/rules.ts";
import type { JobRecord, ScheduleMemory } from "../../../../src/core/job-records/table.ts";
import { updateOperation, withOwedMiss } from "../../../../src/core/job-records/updates.ts";
import { attentionOf } from "../../../../src/features/jobs/attention.ts";
import { listJobs } from "../../../../src/features/jobs/listing.ts";
import { recordedCalendar } from "../../../../src/features/jobs/schedule/calendar.ts";
import { planOf } from "../../../../src/features/jobs/schedule/plan.ts";
import { occurrencesOf, scheduleOf, statusOf } from "../../../../src/features/jobs/status.ts";
import { StuckJobs } from "../../../../src/features/jobs/stuck-jobs.ts";
import { anyOperation, anyRecord, CALENDARS, stored } from "./arbitraries.ts";
import { claim, CLOCKS, finish, HOUR_MS, recordOf, T } from "./support.ts";

/** Decides like the Raft leader. */
function decided(current: JobRecord | undefined, sent: JobOperation): JobRecord | undefined {
  const operation = withOwedMiss(sent, current, T);
  if (current !== undefined && refusalOf(current, operation, CLOCKS) !== null) return current;
  const record = recordAfter(current, operation, "app-0", CLOCKS);
  if (record !== undefined) assertInvariants(current, operation, record);
  return record;
}

describe("any record that the schema accepts", () => {
  it("takes any operations without a failed assertion, and can still be stored", async () => {
    const operations = fc.array(anyOperation, { minLength: 1, maxLength: 8 });
    await fc.assert(
      fc.property(fc.option(anyRecord, { nil: undefined }), operations, (first, all) => {
        let record = first;
        for (const operation of all) {
          record = decided(record, operation);
          if (record === undefined) continue;
          expect(stored(record)).toEqual(record);
          stored(inDoubt(record, T));
        }
      }),
      { numRuns: 2_000 },
    );
  });

  it("can be listed and judged", async () => {
    await fc.assert(
      fc.property(anyRecord, fc.constantFrom(...CALENDARS), (record, followed) => {
        const calendar = recordedCalendar(record) ?? followed;
        const isStuck = new StuckJobs().isStuck(record, calendar, T);
        const listings = [
          statusOf(record, isStuck, calendar, T),
          scheduleOf(record, calendar, T),
          ...listJobs([record]),
        ];
        expect(new Set(listings.map(({ name }) => name))).toEqual(new Set([record.name]));
        expect(occurrencesOf(record, calendar).length).toBeGreaterThanOrEqual(record.occurrences.length);
        attentionOf(record, T);
      }),
      { numRuns: 500 },
    );
  });

  it("gives a plan whose update can be stored", async () => {
    await fc.assert(
      fc.property(
        anyRecord,
        fc.constantFrom(...CALENDARS),
        fc.integer({ min: 1, max: 3 }),
        (record, calendar, attempts) => {
          const facts = { record, cursor: null, now: T + 2, mayWork: true, hasLeader: true, pollMs: 1 };
          const { nextDue, missed, waitMs } = planOf({ calendar, attempts, maxDelayMs: HOUR_MS }, facts);
          expect(waitMs).toBeGreaterThanOrEqual(0);
          stored({ ...record, ...(nextDue && { nextDue }), ...(missed && { missed: { ...missed, foundAt: T } }) });
        },
      ),
      { numRuns: 500 },
    );
  });
});

describe("a wrong decision fails the assertion", () => {
  const [first, second] = [claim(1, { dueAt: T }), claim(2, { dueAt: T + 1 })];
  const running = recordOf(first);
  const ended = recordOf(first, finish(1, "succeeded"));
  const next = recordOf(first, finish(1, "succeeded"), second);
  const pause = { changedAt: T, isPaused: true };
  const request = { dueAt: T, afterRun: 1, until: T + 1, isForced: true };
  const taking = (before: JobRecord, update: ScheduleMemory) =>
    [before, updateOperation("report", "app-1", update), { ...before, ...update }] as const;

  it.each<readonly [string, JobRecord, JobOperation, JobRecord]>([
    ["leaves a record well-formed", ended, second, { ...next, occurrences: next.occurrences.toReversed() }],
    ["an accepted claim has its occurrence", ended, second, { ...next, occurrences: ended.occurrences }],
    ["no run of a paused job starts", { ...ended, pause }, second, next],
    ["every start closes the request", { ...ended, request }, second, { ...next, request }],
    ["the end of a run starts none", running, finish(1, "succeeded"), next],
    ["a success or a failure is final", ended, finish(1, "failed"), withState(ended, 1, "failed")],
    ["an update starts no run", ended, updateOperation("report", "app-1", { pause }), next],
    ["only an idle job", ...taking(running, { request })],
    ["that is not paused takes a request", ...taking({ ...ended, pause }, { request })],
    ["a request follows the last run", ...taking(ended, { request: { ...request, afterRun: 0 } })],
    ["a miss neither begins nor ends", ...taking(ended, { missed: { firstAt: T - 1, lastAt: T, foundAt: T } })],
  ])("%s", (message, before, operation, after) => {
    expect(() => assertInvariants(before, operation, after)).toThrow(message);
  });
});
