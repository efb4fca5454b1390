import { expect, it } from "vitest";
import { denialOf } from "../../../../src/core/job-records/claim.ts";
import { inDoubt } from "../../../../src/core/job-records/marks.ts";
import { mergeRecords } from "../../../../src/core/job-records/merge.ts";
import type { JobClaim } from "../../../../src/core/job-records/operation.ts";
import { emptyRecord, type JobRecord } from "../../../../src/core/job-records/table.ts";

const DUE = 1_800_000_000_000;
const NOW = DUE + 30_000;
const RUNNING: JobRecord = {
  ...emptyRecord("mailing", "app-0"),
  run: 1,
  startedAt: DUE,
  dueAt: DUE,
  occurrences: [[DUE, 1]],
  state: "running",
  states: "r",
  attemptsLeft: 0,
  schedule: [1, DUE + 86_400_000],
};

const claimOf = (run: number): JobClaim => ({
  kind: "claim",
  name: "mailing",
  run,
  calledAt: NOW,
  startedAt: NOW,
  keepMs: 0,
  dueAt: DUE,
  attemptsLeft: 0,
});

it("a withdrawn claim counts as started after a lost group, also beside a copy without the doubt", () => {
  const withdrawn: JobRecord = { ...RUNNING, state: "failed", states: "f", attemptsLeft: 1 };
  expect(denialOf(withdrawn, claimOf(2), NOW)).toBeNull();
  const merged = mergeRecords(inDoubt(withdrawn, NOW), withdrawn, NOW);
  expect(denialOf(merged, claimOf(2), NOW)).toEqual({ cause: "lastRun", state: "running" });
});

it("a pause lets only the run in progress repeat its claim", () => {
  const paused: JobRecord = { ...RUNNING, pause: [NOW, true] };
  expect(denialOf(paused, claimOf(1), NOW)).toBeNull();
  expect(denialOf({ ...paused, state: "interrupted", states: "i" }, claimOf(1), NOW)).toMatchObject({ isPaused: true });
});
