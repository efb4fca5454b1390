/** Reports the runs that this pod has called while it was unpromoted, and that no pod has started in time. */
import { MAX_JOB_RECORDS } from "../../../base/limits.ts";
import { monotonicMs } from "../../../base/types.ts";
import type { JobClaim } from "../../../core/job-records/operation.ts";
import type { Clock } from "../../../ports/clock.ts";
import type { NodeEvent } from "../../../ports/observer.ts";
import { unixMs } from "../../../ports/wall-clock.ts";
import type { JobOperations } from "../operations.ts";
import { hasStartedElsewhere, MISSED_AFTER_MS } from "./standby.ts";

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

  expect(jobClaim: JobClaim, withinMs: number): void {
    const { clock, jobs, observe } = this.#options;
    const { name, dueAt } = jobClaim;
    const key = `${dueAt} ${name}`;
    if (this.#awaited.has(key) || this.#awaited.size >= MAX_JOB_RECORDS) return;
    this.#awaited.add(key);

    // The same call may still start the run over a new connection, which counts as well.
    const anyCall = { ...jobClaim, run: -1 };
    let hasStarted = false;
    // Each change is examined, because the record of a frequent job soon forgets a run.
    const unwatch = jobs.watch(name, (record) => {
      hasStarted ||= hasStartedElsewhere(record, anyCall, unixMs(clock));
    });

    const judgeAfter = (delayMs: number): void => void clock.wakeAt(monotonicMs(clock.monotonic() + delayMs), judge);
    const judge = (): void => {
      const { driver } = jobs;
      // Without a Raft leader, this pod's records may be out of date.
      if (driver === null || driver.leadership().leader === null) return judgeAfter(MISSED_AFTER_MS);

      unwatch();
      this.#awaited.delete(key);
      if (hasStarted || hasStartedElsewhere(driver.committed(name), anyCall, unixMs(clock))) return;
      observe({ kind: "jobMissed", name, dueAt });
    };
    judgeAfter(withinMs);
  }
}
