/** What this member has learned about other wall clocks, as offsets from its own monotonic clock. It is not stored. */
import { setNewest } from "../../base/bounded-map.ts";
import type { Member, MemberId } from "../../base/types.ts";
import type { JobClaim } from "../../core/job-records/operation.ts";
import { isRunning, type JobRecord } from "../../core/job-records/table.ts";

export class ClockOffsets {
  readonly #maxJobs: number;
  readonly #members = new Map<MemberId, number>();
  /** By job name: the scheduler of the last run that named no occurrence. The most recent comes last. */
  readonly #schedulers = new Map<string, { readonly run: number; readonly offsetMs: number }>();

  constructor(maxJobs: number) {
    this.#maxJobs = maxJobs;
  }

  recordMember({ id }: Member, wallMs: number, monotonicMs: number): void {
    this.#members.set(id, wallMs - monotonicMs);
  }

  /**
   * Returns the median of the members' clocks (J6). Of two clocks it takes the later one, because a time that is too
   * early would discard valid occurrences.
   */
  groupMs(members: readonly Member[], wallMs: number, monotonicMs: number): number {
    for (const known of this.#members.keys()) if (members.every(({ id }) => id !== known)) this.#members.delete(known);
    const times = [wallMs, ...[...this.#members.values()].map((offsetMs) => monotonicMs + offsetMs)];
    return Math.round(times.toSorted((a, b) => a - b)[Math.floor(times.length / 2)] ?? wallMs);
  }

  /**
   * Call it when a record has just been appended. Every member does, so that a new leader knows the clocks too. Any
   * delay since the claim makes the keep time longer, and never shorter.
   */
  recordRun({ name, run, startedAt, dueAt, state }: JobRecord, monotonicMs: number): void {
    if (run === null || dueAt !== null || !isRunning(state) || this.#schedulers.get(name)?.run === run) return;
    setNewest(this.#schedulers, name, { run, offsetMs: startedAt - monotonicMs }, this.#maxJobs);
  }

  /** Adds the time of the call on the clock of the last run's scheduler, if that clock is known (J3). */
  translate(jobClaim: JobClaim, recordOf: (name: string) => JobRecord | undefined, monotonicMs: number): JobClaim {
    const scheduler = this.#schedulers.get(jobClaim.name);
    if (scheduler === undefined || scheduler.run !== recordOf(jobClaim.name)?.run) return jobClaim;
    return { ...jobClaim, translatedAt: monotonicMs - (jobClaim.startedAt - jobClaim.calledAt) + scheduler.offsetMs };
  }
}
