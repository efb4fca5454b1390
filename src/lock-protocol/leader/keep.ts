/** The keep times that the leader enforces: a released lock is not granted again before its keep time has ended. */
import type { MonotonicMs, Now } from "../../base/types.ts";

export interface Keep {
  /** The pod that released the lock. */
  readonly by: string;
  readonly until: MonotonicMs;
}

/** The keep times in the group's job records (J3). They need no entry in the lock table. */
export interface RecordedKeeps {
  /** Returns null unless the lock has a keep time that is still running. */
  keepOf(name: string, now: Now): Keep | null;
  /** Includes every lock for which `keepOf` returns a keep time. */
  readonly keptNames: readonly string[];
  /** The limit on job records, and therefore on the recorded keep times that can be running at once. */
  readonly maxRecords: number;
}
