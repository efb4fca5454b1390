import { describe, expect, it } from "vitest";
import { listJobs } from "../../../../src/features/jobs/listing.ts";
import {
  DAY,
  HEALTHY_JOBS,
  MINUTE_MS,
  recordOfRuns,
  type Run,
  stuckJobsAfter,
} from "../../../support/job-histories.ts";

describe("a run that no further call follows", () => {
  it.each(Object.entries(HEALTHY_JOBS))("is not stuck after an hour: %s", (_, runs) => {
    expect(stuckJobsAfter(runs, 60)).toBe(0);
  });

  it.each<readonly [number, string, readonly Run[]]>([
    [1, "is due every minute", [0, 1, 2]],
    [2, "has missed a minute", [0, 1, 2, 4]],
    [DAY, "is daily, and was also run by hand", [0, DAY, 2 * DAY, 2 * DAY + 3, 3 * DAY]],
    [DAY - 5, "is due at 09:00 and 09:05", [540, 545, DAY + 540, DAY + 545]],
    [2 * DAY - 120, "has a period, and first runs at 02:00", [{ at: 120, due: 0, period: DAY }]],
    [10, "has a period, and follows an outage", [0, 600].map((at) => ({ at, due: at, period: 5 }))],
  ])("is stuck after %i minutes if the job %s", (minutes, _, runs) => {
    expect([stuckJobsAfter(runs, minutes), stuckJobsAfter(runs, minutes + 0.1)]).toEqual([0, 1]);
  });
});

describe("the listed interval", () => {
  it("is absent after the first run", () => {
    expect(listJobs([recordOfRuns([0])])[0]).not.toHaveProperty("intervalMs");
  });

  it.each<readonly [number, string, readonly Run[]]>([
    [1, "has run twice", [0, 1]],
    [1, "follows an outage", [0, 1, 2, 30]],
    [1, "is due at two minutes of each hour", [0, 1, 60, 61, 120]],
    [600, "was tried every minute before its first night", [0, 1, 2, 602]],
    [600, "was tried between two nights", [0, DAY, 2 * DAY - 602, 2 * DAY - 601, 2 * DAY - 600, 2 * DAY]],
    [DAY, "was run by hand just before its time", [0, DAY, 2 * DAY, 3 * DAY - 1, 3 * DAY]],
    [DAY, "was tried by hand before its first night", [0, 1, DAY + 1]],
    [DAY, "used to be due every minute", [0, 1, 2, DAY, 2 * DAY, 3 * DAY]],
  ])("is %i minutes for a job that %s", (minutes, _, runs) => {
    expect(listJobs([recordOfRuns(runs)])).toMatchObject([{ intervalMs: minutes * MINUTE_MS }]);
  });
});
