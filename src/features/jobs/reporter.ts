/**
 * Reports which schedules this pod follows, to a member that is listing the jobs.
 *
 * Invariant: listings cannot hold up heartbeats and renewals, however many arrive. They share one report for some
 * time, and each slice of a report and each response has its own turn of the event loop.
 */
import { MAX_JOB_RECORDS } from "../../base/limits.ts";
import { Turnstile } from "../../base/turnstile.ts";
import type { JobRecord } from "../../core/job-records/table.ts";
import type { Clock } from "../../ports/clock.ts";
import { type FollowedReport, MAX_REPORTED_SCHEDULES } from "./api.ts";
import { keyOf } from "./followers.ts";
import { expressionIn } from "./schedule/definition.ts";
import { type Calendar, MAX_WAIT_MS } from "./schedule/plan.ts";

export const REUSE_MS = 3_000;
export const JOBS_PER_SLICE = 256;
/** After a longer stall, a caller can seem to have ended although it is about to ask again. */
const STALL_MS = MAX_WAIT_MS / 2;

export interface ReporterOptions {
  readonly clock: Pick<Clock, "monotonic" | "wakeAt">;
  readonly names: () => readonly string[];
  readonly calendarsOf: (name: string) => readonly Calendar[];
  readonly recordOf: (name: string) => JobRecord | undefined;
}

export class Reporter {
  readonly #options: ReporterOptions;
  readonly #turns = new Turnstile();
  #last: { readonly report: FollowedReport; readonly madeAt: number } | null = null;
  /** The pod has been running in its group without a stall between these times. */
  #activeSince = Infinity;
  #activeUntil = -Infinity;

  constructor(options: ReporterOptions) {
    this.#options = options;
  }

  /** Call it whenever the pod's core has run. */
  onActivity(monotonicMs: number): void {
    if (monotonicMs - this.#activeUntil > STALL_MS) this.#activeSince = monotonicMs;
    this.#activeUntil = monotonicMs;
  }

  /** The callers may have been turned away, or may not have been allowed to work, until the pod is in a group again. */
  onGroupLeft(): void {
    this.#activeUntil = -Infinity;
  }

  async report(): Promise<FollowedReport> {
    const { clock } = this.#options;
    const leave = await this.#turns.enter();
    try {
      await this.#nextTurn();
      if (this.#last === null || clock.monotonic() - this.#last.madeAt >= REUSE_MS)
        this.#last = { report: await this.#makeReport(), madeAt: clock.monotonic() };
      return this.#last.report;
    } finally {
      leave();
    }
  }

  async #makeReport(): Promise<FollowedReport> {
    const { names, calendarsOf, recordOf } = this.#options;
    const wasSettled = this.#isSettled;
    const keys: string[] = [];
    const others: FollowedReport["others"][number][] = [];

    for (const [position, name] of names().entries()) {
      if (position > 0 && position % JOBS_PER_SLICE === 0) await this.#nextTurn();
      const definition = recordOf(name)?.definition;
      for (const { cron, timeZone } of calendarsOf(name)) {
        const isRecorded =
          definition === undefined || (expressionIn(definition) === cron && definition.timeZone === timeZone);
        if (isRecorded || others.length >= MAX_REPORTED_SCHEDULES) keys.push(keyOf(name));
        else others.push({ name, cron, timeZone });
      }
    }

    // Schedules can come and go between the slices, so the keys can outnumber those that a pod has at once.
    const isComplete = wasSettled && this.#isSettled && keys.length <= MAX_JOB_RECORDS;
    return { recorded: keys.slice(0, MAX_JOB_RECORDS).join(" "), others, isComplete };
  }

  /** Whether every caller has had time to ask this sidecar. */
  get #isSettled(): boolean {
    const now = this.#options.clock.monotonic();
    return now - this.#activeUntil <= STALL_MS && now - this.#activeSince > MAX_WAIT_MS;
  }

  #nextTurn(): Promise<void> {
    const { clock } = this.#options;
    return new Promise((resolve) => void clock.wakeAt(clock.monotonic(), resolve, true));
  }
}
