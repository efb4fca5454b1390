/** Reports a run as missed, unless the job's record shows within some time that a pod has started it. */
import { MAX_JOB_RECORDS } from "../../base/limits.ts";
import { monotonicMs } from "../../base/types.ts";
import type { JobRecord } from "../../core/job-records/table.ts";
import type { Clock } from "../../ports/clock.ts";
import type { NodeEvent } from "../../ports/observer.ts";
import type { MissedRun } from "./api.ts";
import type { JobOperations } from "./operations.ts";

/** Without a Raft leader, this pod's records may be out of date, so the judgment is postponed by this time. */
const POSTPONEMENT_MS = 120_000;

interface MissedRunsOptions {
  readonly clock: Clock;
  readonly jobs: JobOperations;
  readonly observe: (event: NodeEvent) => void;
}

export class MissedRuns {
  readonly #options: MissedRunsOptions;
  /** The due time and name of each run that is awaited. */
  readonly #awaited = new Set<string>();

  constructor(options: MissedRunsOptions) {
    this.#options = options;
  }

  expect(run: MissedRun, showsStart: (record: JobRecord) => boolean, withinMs: number): void {
    const { clock, jobs, observe } = this.#options;
    const key = `${run.dueAt} ${run.name}`;
    if (this.#awaited.has(key) || this.#awaited.size >= MAX_JOB_RECORDS) return;
    this.#awaited.add(key);

    let hasStarted = false;
    // Each change is examined, because the record of a frequent job soon forgets a run.
    const unwatch = jobs.watch(run.name, (record) => {
      hasStarted ||= showsStart(record);
    });

    const judgeAfter = (delayMs: number): void => void clock.wakeAt(monotonicMs(clock.monotonic() + delayMs), judge);
    const judge = (): void => {
      const { driver } = jobs;
      if (driver === null || driver.leadership().leader === null) return judgeAfter(POSTPONEMENT_MS);

      unwatch();
      this.#awaited.delete(key);
      const record = driver.committed(run.name);
      if (!hasStarted && (record === undefined || !showsStart(record))) observe({ kind: "jobMissed", ...run });
    };
    judgeAfter(withinMs);
  }
}
