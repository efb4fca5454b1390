/** The keep times in the group's job records (J3). The leader enforces them, and they need no entry in its table. */
import { type MonotonicMs, monotonicMs } from "../../../../base/types.ts";
import { isKeptAt } from "../../../../core/job-records/rules.ts";
import type { JobRecord } from "../../../../core/job-records/table.ts";
import type { Core } from "../../../../core/raft/core.ts";
import type { LockTime } from "../effect.ts";

/** A released lock is not granted again before its keep time has ended. */
export interface Keep {
  /** The pod that released the lock. */
  readonly by: string;
  readonly until: MonotonicMs;
}

export class RecordedKeeps {
  readonly #core: Pick<Core, "jobs">;
  /** The end of each keep time on the monotonic clock, fixed at first use. */
  readonly #ends = new WeakMap<JobRecord, MonotonicMs>();

  constructor(core: Pick<Core, "jobs">) {
    this.#core = core;
  }

  /** Includes every lock for which `keepOf` returns a keep time. */
  get names(): readonly string[] {
    return this.#core.jobs.records.filter(isOfLock).map(({ name }) => name);
  }

  /**
   * Returns the recorded keep time of a released lock, if it is still running. However wrong the wall clock is, no more
   * than the whole keep time can remain.
   */
  keepOf(name: string, now: LockTime): Keep | null {
    const record = this.#core.jobs.get(name);
    if (record === undefined || !isOfLock(record)) return null;
    let until = this.#ends.get(record);
    if (until === undefined) {
      // The wall clock is read in whole milliseconds, and rounding must not shorten the keep time.
      const wallMs = now.wallMs - 1;
      const leftMs = isKeptAt(record, wallMs) ? record.keepUntil - Math.max(wallMs, record.startedAt) : 0;
      until = monotonicMs(now.monotonicMs + leftMs);
      this.#ends.set(record, until);
    }
    return until > now.monotonicMs ? { by: record.pod, until } : null;
  }
}

/** Whether the record holds the keep time of a plain lock, as opposed to the last run of a job. */
export function isOfLock(record: JobRecord): boolean {
  return record.run === null;
}
