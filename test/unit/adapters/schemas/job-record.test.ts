import * as v from "valibot";
import { expect, it } from "vitest";
import { encodeJobRecord, jobRecord } from "../../../../src/adapters/schemas/job-record.ts";
import { type JobRecord, RUN_STATES } from "../../../../src/core/job-records/table.ts";

/** Every value is different, so that no two positions can be confused. */
const RECORD: Required<JobRecord> = {
  name: "report",
  run: 1,
  pod: "app-0",
  startedAt: 2,
  keepUntil: 3,
  earlierKeepUntil: 4,
  dueAt: 5,
  occurrences: RUN_STATES.map((state, at) => ({ dueAt: 40 + at, run: 50 + at, state })),
  floor: 6,
  state: "failed",
  durationMs: 7,
  keepMs: 8,
  period: { lengthMs: 9, dueAt: 10 },
  replacedRun: 11,
  attemptsLeft: 12,
  nextDue: { scheduleId: 13, at: 14 },
  missed: { firstAt: 15, lastAt: 16, foundAt: 17 },
  doubtUntil: 18,
  since: 19,
  definition: { cron: "0 2 * * *", timeZone: "UTC", attempts: 20 },
  pause: { changedAt: 21, isPaused: true },
  request: { dueAt: 22, afterRun: 23, until: 24, isForced: false },
  succeeded: { dueAt: 25, endedAt: 26 },
  failedDue: 27,
};

const STORED =
  '{"name":"report","run":1,"pod":"app-0","startedAt":2,"keepUntil":3,"earlierKeepUntil":4,"dueAt":5,' +
  '"occurrences":[[40,50],[41,51],[42,52],[43,53],[44,54],[45,55]],"floor":6,"state":"failed","durationMs":7,' +
  '"states":"rasfiu","keepMs":8,"period":[9,10],"replacedRun":11,"attemptsLeft":12,"schedule":[13,14],' +
  '"missed":[15,16,17],"doubtUntil":18,"since":19,"terms":["0 2 * * *","UTC",20],"pause":[21,true],' +
  '"request":[22,23,24,false],"succeeded":[25,26],"failedDue":27}';

it("each field of a job record has its fixed name and position in the stored form", () => {
  expect(JSON.stringify(encodeJobRecord(RECORD))).toBe(STORED);
  expect(v.parse(jobRecord, JSON.parse(STORED))).toStrictEqual(RECORD);
});

it.each([{}, { states: "z" }])("the state of an occurrence is unknown with %j, and is not stored", (states) => {
  const fields = { name: "a", run: 1, pod: "app-0", startedAt: 1, keepUntil: 0, dueAt: 1, floor: null };
  const record = v.parse(jobRecord, { ...fields, occurrences: [[1, 1]], ...states });
  expect(record.occurrences).toEqual([{ dueAt: 1, run: 1, state: "unknown" }]);
  expect(encodeJobRecord(record)).toStrictEqual({ ...fields, occurrences: [[1, 1]] });
});
