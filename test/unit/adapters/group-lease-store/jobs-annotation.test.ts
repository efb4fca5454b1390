import { expect, it } from "vitest";
import { decodeJobs, decodeJobsCopy } from "../../../../src/adapters/group-lease-store/job-records.ts";
import { JobsAnnotation } from "../../../../src/adapters/group-lease-store/jobs-annotation.ts";
import { type ErrorCode, TenureError } from "../../../../src/base/errors.ts";
import { emptyRecord, type JobRecord } from "../../../../src/core/job-records/table.ts";
import type { GroupRecord } from "../../../../src/ports/group-lease.ts";
import type { NodeEvent } from "../../../../src/ports/observer.ts";

const GROUP: GroupRecord = {
  groupId: "f".repeat(32),
  tokenBase: 1,
  isReleased: false,
  durationMs: 1_000,
  leader: null,
  holder: null,
};

const schedules = (count: number): JobRecord[] =>
  Array.from({ length: count }, (_, at) => ({
    ...emptyRecord(`tenant-${at}`, "app-0"),
    nextDue: { scheduleId: at, at },
  }));
const marked = (count: number): GroupRecord => ({ ...GROUP, jobsCopy: { writtenAt: 1, jobs: schedules(count) } });

/** An API server that fails each write whose annotation is longer than the limit. */
function serverWith(limit: number, code: ErrorCode = "kubernetes_forbidden") {
  const events: NodeEvent[] = [];
  const sent: (string | undefined)[] = [];
  const annotation = new JobsAnnotation({ observe: (event) => void events.push(event) });
  const write = (record: GroupRecord) =>
    annotation.write(record, (text) => {
      sent.push(text);
      if ((text?.length ?? 0) <= limit) return Promise.resolve(text);
      const cause = new TenureError(code, "too long");
      return Promise.reject(new TenureError("group_lease_unavailable", cause.message, { cause }));
    });
  return { events, sent, write };
}

it("a rejected copy is replaced at once by the number of its schedules, and is tried again later", async () => {
  const { events, sent, write } = serverWith(100);
  expect({ ...decodeJobsCopy(await write(marked(40))).jobsCopy }).toEqual({ writtenAt: 1, omitted: 40, jobs: [] });
  expect(events).toEqual([{ kind: "jobRecordsOmitted", count: 40, rejection: "too long" }]);

  const retries: number[] = [];
  for (let round = 1; round <= 100; round += 1) {
    const before = sent.length;
    await write(marked(40));
    if (sent.length - before === 2) retries.push(round);
  }
  expect(retries).toEqual([1, 3, 7, 15, 31, 63, 95]);
});

it("a write succeeds even if any annotation is rejected", async () => {
  expect(await serverWith(0).write(marked(1))).toBeUndefined();
});

it("a rejected release is repeated within the limit of a copy", async () => {
  const { events, write } = serverWith(20_480);
  const { jobs = [] } = decodeJobs(await write({ ...GROUP, isReleased: true, jobs: schedules(2_000) }));
  expect(jobs.length).toBeGreaterThan(300);
  expect(events).toMatchObject([{ kind: "jobRecordsOmitted", count: 2_000 - jobs.length }]);
});

it("a write that may have had an effect is not repeated", async () => {
  const { sent, write } = serverWith(0, "kubernetes_unreachable");
  await expect(write(marked(1))).rejects.toThrow("too long");
  expect(sent).toHaveLength(1);
});

it("a write without schedules is sent once, and has no annotation", async () => {
  const { sent, write } = serverWith(-1);
  await expect(write(GROUP)).rejects.toThrow("too long");
  expect(sent).toEqual([undefined]);
});

it("a surplus is logged once", async () => {
  const { events, write } = serverWith(Infinity);
  const { omitted } = decodeJobsCopy(await write(marked(2_000))).jobsCopy ?? {};
  await write(marked(2_000));
  expect(events).toEqual([{ kind: "jobRecordsOmitted", count: omitted }]);
});
