import { expect, it } from "vitest";
import { decodeJobs, encodeJobs } from "../../../../src/adapters/group-lease-store/job-records.ts";
import type { JobRecord } from "../../../../src/core/job-records/table.ts";

const recordOf = (name: string): JobRecord => {
  const occurrences = [10, 20, 30].map((dueAt) => [dueAt, 1] as const);
  return { name, run: 1, pod: "app-0", startedAt: 30, keepUntil: 0, dueAt: 30, occurrences, floor: null };
};

it("a released Lease holds the last records that fit, and their occurrences still count as started", () => {
  const jobs = ["a", "b", '"é"', "d"].map(recordOf);
  const text = encodeJobs({ jobs }, 350);
  expect(Buffer.byteLength(JSON.stringify(text))).toBeLessThanOrEqual(350);
  const shortened = { occurrences: [[30, 1]], floor: 20 };
  expect(decodeJobs(text)).toEqual({ jobs: jobs.slice(2).map((record) => ({ ...record, ...shortened })) });
});

it("outcomes take only the space in a Lease that the records leave", () => {
  const jobs = ["a", "b"].map((name): JobRecord => ({ ...recordOf(name), state: "failed", states: "ssf" }));
  const statesIn = (maxBytes: number) => decodeJobs(encodeJobs({ jobs }, maxBytes)).jobs?.map(({ states }) => states);
  expect([280, 320, 360].map(statesIn)).toEqual([
    [undefined, undefined],
    [undefined, "f"],
    ["f", "f"],
  ]);
});

it.each([undefined, "", "{", '[{"name":1}]'])("job records of %j in a Lease are ignored", (text) => {
  expect(decodeJobs(text)).toEqual({});
});
