import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { MAX_JOB_KEEP_MS, MAX_JOB_OCCURRENCES, MAX_JOB_RECORDS } from "../../../../src/base/limits.ts";
import { mergeRecords } from "../../../../src/core/job-records/merge.ts";
import { hasExpired, recordAfter, refusalOf } from "../../../../src/core/job-records/rules.ts";
import type { JobOperation } from "../../../../src/core/job-records/operation.ts";
import { type JobRecord, JobTable } from "../../../../src/core/job-records/table.ts";
import { amend, claim, CLOCKS, DAY_MS, isDuplicate, recordOf, T } from "./support.ts";

describe("occurrences (J2)", () => {
  it("never start twice, in whatever order they are claimed", async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(3 * MAX_JOB_OCCURRENCES), { maxLength: 100, size: "max" }), (offsets) => {
        const started = new Set<number>();
        let record: JobRecord | undefined;
        for (const [run, offset] of offsets.entries()) {
          const next = claim(run, { dueAt: T + offset });
          const isDenied = record !== undefined && isDuplicate(record, next);
          const later = [...started].filter((each) => each > offset).length;
          expect(isDenied).toBe(started.has(offset) || (isDenied && later >= MAX_JOB_OCCURRENCES));
          if (isDenied) continue;
          started.add(offset);
          record = recordAfter(record, next, "app-0", CLOCKS);
          expect(record?.occurrences.length).toBeLessThanOrEqual(MAX_JOB_OCCURRENCES);
        }
      }),
    );
  });

  it("accept the same run again, even after a later run, and change nothing", () => {
    const first = claim(1, { dueAt: T });
    const record = recordOf(first, claim(2, { dueAt: T + 1 }));
    expect(isDuplicate(record, first)).toBe(false);
    expect(recordAfter(record, first, "app-0", CLOCKS)).toBe(record);
  });

  it("are withdrawn only by their own run, and only with a keep time of zero", () => {
    const [first, other] = [claim(1, { dueAt: T }), claim(9, { dueAt: T })];
    expect(isDuplicate(recordOf(first, amend(2, 0)), other)).toBe(true);
    expect(isDuplicate(recordOf(first, amend(1, T + 1)), other)).toBe(true);
    expect(isDuplicate(recordOf(first, amend(1, 0)), other)).toBe(false);
    expect(isDuplicate(recordOf(first, amend(1, 0), first), other)).toBe(true);
  });
});

describe("keep times (J3)", () => {
  it("run from the call, however late the job started", () => {
    const first = claim(1, { keepMs: 1_000, startedAt: T + 5_000 });
    const record = recordOf(first);
    expect([-50, 999, 1_000].map((ms) => isDuplicate(record, claim(2, { calledAt: T + ms })))).toEqual([
      true,
      true,
      false,
    ]);
    expect(isDuplicate(record, first)).toBe(false);
  });

  it("of zero deny nothing, even to a pod whose clock is behind", () => {
    expect(isDuplicate(recordOf(claim(1)), claim(2, { calledAt: T - 50 }))).toBe(false);
  });

  it("apply only to a call that names no occurrence", () => {
    const [named, unnamed] = [recordOf(claim(1, { keepMs: 9, dueAt: T })), recordOf(claim(1, { keepMs: 9 }))];
    expect(isDuplicate(named, claim(2, { dueAt: T + 1 }))).toBe(false);
    expect(isDuplicate(named, claim(2))).toBe(true);
    expect(isDuplicate(unnamed, claim(2, { dueAt: T + 1 }))).toBe(false);
  });

  it("outlast a run with an occurrence that starts in between", () => {
    const record = recordOf(claim(1, { keepMs: 9 }), claim(2, { dueAt: T }));
    expect([8, 9].map((ms) => isDuplicate(record, claim(3, { calledAt: T + ms })))).toEqual([true, false]);
  });

  it("are also compared on the leader's monotonic clock if they are short", () => {
    const fromAhead = (ms: number) => claim(2, { calledAt: T + DAY_MS, translatedAt: T + ms });
    const short = recordOf(claim(1, { keepMs: 20_000 }));
    expect([19_999, 20_000].map((ms) => isDuplicate(short, fromAhead(ms)))).toEqual([true, false]);
    expect(isDuplicate(recordOf(claim(1, { keepMs: 20_001 })), fromAhead(1))).toBe(false);
  });

  it("are not changed by the release of an earlier run", () => {
    expect(recordOf(claim(1), claim(2, { keepMs: 9 }), amend(1, 0)).keepUntil).toBe(T + 9);
  });

  it("still deny a delayed call after later claims have been withdrawn", () => {
    const withdrawn = (run: number): JobOperation[] => [claim(run, { calledAt: T + 50, keepMs: 9 }), amend(run, 0)];
    const record = recordOf(claim(1, { keepMs: 9 }), ...withdrawn(2), ...withdrawn(3));
    expect([8, 9].map((ms) => isDuplicate(record, claim(4, { calledAt: T + ms })))).toEqual([true, false]);
  });

  it("of a lock neither shorten a job's nor erase its occurrences", () => {
    const job = claim(1, { keepMs: 1_000, dueAt: T });
    const keep = (keepMs: number): JobOperation => ({ kind: "keep", name: "report", keepMs });
    expect([999, 1_000].map((keepMs) => refusalOf(recordOf(job), keep(keepMs), CLOCKS) !== null)).toEqual([
      true,
      false,
    ]);
    expect(recordOf(job, keep(2_000))).toMatchObject({
      run: null,
      keepUntil: T + 2_000,
      occurrences: [{ dueAt: T, run: 1 }],
    });
  });
});

describe("a pod whose clock is a year ahead (J6)", () => {
  const ahead = T + 365 * DAY_MS;

  it("does not block a job with its keep time", () => {
    expect(isDuplicate(recordOf(claim(1, { calledAt: ahead, keepMs: 1 })), claim(2))).toBe(false);
  });

  it("does not block a job with its occurrences", () => {
    const wrong = Array.from({ length: 2 * MAX_JOB_OCCURRENCES }, (_, run) =>
      claim(run, { calledAt: ahead, dueAt: ahead + run }),
    );
    const right = claim(100, { dueAt: T });
    expect(isDuplicate(recordOf(...wrong), right)).toBe(false);
    expect(recordOf(...wrong, right)).toMatchObject({ occurrences: [{ dueAt: T, run: 100 }], floor: T - 1 });
  });
});

it("a record expires with its keep time, or after 31 days if it has occurrences (J7)", () => {
  const [kept, due] = [recordOf(claim(1, { keepMs: 9 })), recordOf(claim(1, { dueAt: T }))];
  expect([8, 9].map((ms) => hasExpired(kept, T + ms))).toEqual([false, true]);
  expect([-1, 0].map((ms) => hasExpired(due, T + MAX_JOB_KEEP_MS + ms))).toEqual([false, true]);
});

it("merged records have the newer run and the occurrences of both (J5)", () => {
  const [older, newer] = [recordOf(claim(1, { dueAt: T })), recordOf(claim(2, { calledAt: T + 5, dueAt: T + 5 }))];
  const merged = mergeRecords(newer, older);
  expect(merged).toEqual({ ...newer, occurrences: [...older.occurrences, ...newer.occurrences] });
  expect(mergeRecords(older, newer)).toEqual(merged);
  expect(mergeRecords(merged, older)).toBe(merged);
});

it("a follower's table stays within the limit even if the leader evicts nothing", () => {
  const record = recordOf(claim(1));
  const table = new JobTable(Array.from({ length: MAX_JOB_RECORDS }, (_, at) => ({ ...record, name: String(at) })));
  table.apply({ record });
  expect([table.size, table.get("0"), table.get("report")]).toEqual([MAX_JOB_RECORDS, undefined, record]);
});
