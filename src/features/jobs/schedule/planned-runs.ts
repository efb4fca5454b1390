/** The run that this pod has last advised each schedule's caller to request. Its claim carries the next due time. */
import { setNewest } from "../../../base/bounded-map.ts";
import { MAX_JOB_RECORDS, MAX_JOB_TIME_MS } from "../../../base/limits.ts";
import type { NextDue } from "../../../core/job-records/table.ts";
import type { Calendar, Plan } from "./plan.ts";

interface PlannedRun {
  readonly dueAt: number;
  readonly attemptsLeft: number;
  readonly nextDue: NextDue;
  /** The end of the maximum delay, on this pod's wall clock. Only a first attempt has one. */
  readonly latestStartAt: number;
}

export class PlannedRuns {
  readonly #byName = new Map<string, PlannedRun>();

  get(name: string): PlannedRun | undefined {
    return this.#byName.get(name);
  }

  /** An operator's run leaves the next due time alone, so it is not remembered. */
  remember(name: string, calendar: Calendar, { run, isRequested, missed, latestStartAt = Infinity }: Plan): void {
    if (run !== undefined && isRequested !== true) {
      const nextDue = { scheduleId: calendar.id, at: Math.min(calendar.next(run.dueAt), MAX_JOB_TIME_MS) };
      setNewest(this.#byName, name, { ...run, nextDue, latestStartAt }, MAX_JOB_RECORDS);
    } else if (run !== undefined || missed !== undefined) this.#byName.delete(name);
  }
}
