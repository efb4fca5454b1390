import { expect, it } from "vitest";
import { denialOf } from "../../../../src/core/job-records/claim.ts";
import { inDoubt } from "../../../../src/core/job-records/doubt.ts";
import { mergeRecords } from "../../../../src/core/job-records/merge.ts";
import type { JobClaim } from "../../../../src/core/job-records/operation.ts";
import { withState } from "../../../../src/core/job-records/outcome.ts";
import { emptyRecord, type JobRecord } from "../../../../src/core/job-records/table.ts";

const DUE = 1_800_000_000_000;
const NOW = DUE + 30_000;
const RUNNING: JobRecord = {
  ...emptyRecord("mailing", "app-0"),
  run: 1,
  startedAt: DUE,
  dueAt: DUE,
  occurrences: [{ dueAt: DUE, run: 1, state: "running" }],
  state: "running",
  attemptsLeft: 0,
  nextDue: { scheduleId: 1, at: DUE + 86_400_000 },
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
  const withdrawn: JobRecord = { ...withState(RUNNING, 1, "failed"), attemptsLeft: 1 };
  expect(denialOf(withdrawn, claimOf(2), NOW)).toBeNull();
  const merged = mergeRecords(inDoubt(withdrawn, NOW), withdrawn, NOW);
  expect(denialOf(merged, claimOf(2), NOW)).toEqual({ cause: "lastRun", state: "running" });
});

it("a pause lets only the run in progress repeat its claim", () => {
  const paused: JobRecord = { ...RUNNING, pause: { changedAt: NOW, isPaused: true } };
  expect(denialOf(paused, claimOf(1), NOW)).toBeNull();
  expect(denialOf(withState(paused, 1, "interrupted"), claimOf(1), NOW)).toMatchObject({ isPaused: true });
});
