/** Generates any record and operation that the schemas accept. The values are few, so that they often coincide. */
import * as fc from "fast-check";
import * as v from "valibot";
import { encodeJobRecord, jobRecord } from "../../../../src/adapters/schemas/job-record.ts";
import { MAX_JOB_KEEP_MS, MAX_JOB_OCCURRENCES, MAX_JOB_TIME_MS } from "../../../../src/base/limits.ts";
import type { JobOperation } from "../../../../src/core/job-records/operation.ts";
import { type JobRecord, RUN_OUTCOMES, RUN_STATES } from "../../../../src/core/job-records/table.ts";
import { updateOperation } from "../../../../src/core/job-records/updates.ts";
import { calendarOf } from "../../../../src/features/jobs/schedule/calendar.ts";
import { DAY_MS, HOUR_MS, T } from "./support.ts";

export const CALENDARS = [calendarOf("0 * * * *", "UTC"), calendarOf("0 1 * * *", "Europe/Berlin")];

const MAX = Number.MAX_SAFE_INTEGER;
const time = fc.oneof(
  { weight: 6, arbitrary: fc.constantFrom(T - DAY_MS, T - HOUR_MS, T, T + 1, T + HOUR_MS) },
  { weight: 1, arbitrary: fc.constantFrom(0, 1, T + 400 * DAY_MS, MAX_JOB_TIME_MS, MAX) },
);
const count = fc.constantFrom(0, 1, 2, MAX);
const run = fc.nat(2);
const name = fc.constant("report");
const yes = fc.constant(true);
const state = fc.constantFrom(...RUN_STATES);
const nextDue = fc.record({ scheduleId: fc.constantFrom(0, ...CALENDARS.map(({ id }) => id)), at: time });

const memory = {
  nextDue,
  missed: fc.record({ firstAt: time, lastAt: time, foundAt: time }),
  doubtUntil: time,
  since: time,
  definition: fc.record({
    cron: fc.constantFrom("0 * * * *", "0 1 * * *", "#1", "", "0 0 30 2 *"),
    timeZone: fc.constantFrom("UTC", "Europe/Berlin", "No/Zone"),
    attempts: count,
  }),
  pause: fc.record({ changedAt: time, isPaused: fc.boolean() }),
  request: fc.record({ dueAt: time, afterRun: fc.option(run), until: time, isForced: fc.boolean() }),
  succeeded: fc.record({ dueAt: time, endedAt: time }),
  failedDue: time,
};

/** Each optional field is absent in half of the values. */
function withSome<Required extends object, Optional extends object>(
  required: fc.Arbitrary<Required>,
  optional: { readonly [Field in keyof Optional]: fc.Arbitrary<Optional[Field]> },
): fc.Arbitrary<Required & Partial<Optional>> {
  const fields = Object.keys(optional);
  return fc.tuple(required, fc.record<Optional>(optional), fc.subarray(fields)).map(([always, all, chosen]) => {
    const some = Object.entries(all).filter(([field]) => chosen.includes(field));
    return { ...always, ...(Object.fromEntries(some) as Partial<Optional>) };
  });
}

const occurrence = fc.record({ dueAt: time, run, state });
const occurrences = fc.oneof(
  fc.array(occurrence, { maxLength: MAX_JOB_OCCURRENCES }),
  fc
    .uniqueArray(occurrence, { maxLength: MAX_JOB_OCCURRENCES, selector: ({ dueAt }) => dueAt })
    .map((each) => each.toSorted((a, b) => a.dueAt - b.dueAt)),
);

export const anyRecord: fc.Arbitrary<JobRecord> = withSome(
  fc.record({
    name,
    run: fc.option(run),
    pod: fc.constant("app-0"),
    startedAt: fc.oneof(time, fc.constant(0)),
    keepUntil: fc.oneof(time, fc.constant(0)),
    dueAt: fc.option(time),
    occurrences,
    floor: fc.option(time, { freq: 2 }),
  }),
  {
    ...memory,
    earlierKeepUntil: time,
    state,
    durationMs: count,
    keepMs: count,
    period: fc.record({ lengthMs: count, dueAt: time }),
    replacedRun: run,
    attemptsLeft: count,
  },
).map(stored);

const keepMs = fc.constantFrom(0, 1, MAX_JOB_KEEP_MS);

export const anyOperation: fc.Arbitrary<JobOperation> = fc.oneof(
  withSome(
    fc.record({
      kind: fc.constant("claim"),
      name,
      run,
      calledAt: time,
      startedAt: time,
      keepMs,
      dueAt: fc.option(time),
    }),
    { periodMs: count, retryFailed: yes, retryInterrupted: yes, attemptsLeft: fc.nat(2), nextDue },
  ),
  withSome(
    fc.record({
      kind: fc.constant("finish"),
      name,
      run,
      outcome: fc.constantFrom(...RUN_OUTCOMES),
      durationMs: fc.option(count),
    }),
    { givesUp: yes },
  ),
  fc.record({ kind: fc.constant("amend"), name, run, keepUntil: fc.oneof(time, fc.constant(0)) }),
  fc.record({ kind: fc.constant("keep"), name, keepMs }),
  fc.record({ kind: fc.constant("forget"), name, last: fc.record({ run: fc.option(run), startedAt: time }) }),
  fc.record({ kind: fc.constant("restore"), record: anyRecord }),
  withSome(fc.constant({}), memory).map((update) => updateOperation("report", "app-1", update)),
);

/** Throws if the record could not be loaded from the disk, or received by a peer. */
export function stored(record: JobRecord): JobRecord {
  return v.parse(jobRecord, JSON.parse(JSON.stringify(encodeJobRecord(record))));
}
