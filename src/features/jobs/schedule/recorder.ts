/** Sends the next due times, misses and definitions of this pod's schedules to the Raft leader (J16). */
import { MAX_JOB_RECORDS } from "../../../base/limits.ts";
import type { MonotonicMs } from "../../../base/types.ts";
import type { JobOperation } from "../../../core/job-records/operation.ts";
import type { ScheduleDefinition } from "../../../core/job-records/table.ts";
import { updateOperation } from "../../../core/job-records/updates.ts";
import type { Clock } from "../../../ports/clock.ts";
import type { NodeEvent } from "../../../ports/observer.ts";
import { unixMs } from "../../../ports/wall-clock.ts";
import type { JobOperations } from "../operations.ts";
import { MAX_WAIT_MS, type Plan } from "./plan.ts";

export interface RecorderOptions {
  readonly podName: string;
  readonly clock: Clock;
  readonly jobs: JobOperations;
  readonly observe: (event: NodeEvent) => void;
}

/** A leader can refuse a change, so the same one is not submitted again with every request. */
export interface Submitted {
  readonly key: string;
  readonly at: MonotonicMs;
}

export class ScheduleRecorder {
  readonly #options: RecorderOptions;
  /** The number of changes that the leader has not answered yet. */
  #unanswered = 0;
  #fullAt = -Infinity;

  constructor(options: RecorderOptions) {
    this.#options = options;
  }

  /** Whether the leader has recently had no room for a new schedule. */
  get isTableFull(): boolean {
    return this.#options.clock.monotonic() - this.#fullAt < MAX_WAIT_MS;
  }

  /**
   * @param definition null if the record does not need it
   * @param last the result for the caller's previous plan
   */
  record(name: string, plan: Plan, definition: ScheduleDefinition | null, last: Submitted | null): Submitted | null {
    const { nextDue, missed, abandoned } = plan;
    if ((nextDue ?? missed ?? abandoned ?? definition) === null) return null;
    const { clock, jobs, podName } = this.#options;
    const key = `${nextDue?.at} ${missed?.lastAt} ${abandoned?.run}`;
    const at = clock.monotonic();
    if (last?.key === key && at - last.at < MAX_WAIT_MS) return last;

    if (this.#unanswered >= MAX_JOB_RECORDS) return { key, at };
    if (abandoned !== undefined)
      jobs.submit(() => ({ kind: "finish", name, ...abandoned, durationMs: null, givesUp: true }));

    const since = unixMs(clock);
    // A miss is dated at each transmission. The next group would take an older one as certain, despite its doubt (J19).
    const operation = (): JobOperation =>
      updateOperation(name, podName, {
        ...(nextDue && { nextDue }),
        ...(missed && { missed: { ...missed, foundAt: unixMs(clock) } }),
        ...(definition && { definition, since }),
      });
    this.#unanswered += 1;
    jobs.submit(operation, ({ kind }) => {
      this.#unanswered -= 1;
      if (kind === "full") this.#fullAt = clock.monotonic();
    });
    return { key, at };
  }
}
