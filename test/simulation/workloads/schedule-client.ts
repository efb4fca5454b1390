/** The application of one machine that follows a schedule, as the client libraries do. A new pod is a new process. */
import { TenureError } from "../../../src/base/errors.ts";
import type { ReportedOutcome } from "../../../src/features/jobs/api.ts";
import type { Cursor, Plan, Schedule } from "../../../src/features/jobs/schedule/plan.ts";
import { unixMs } from "../../../src/ports/wall-clock.ts";
import type { Environment } from "../engine/environment.ts";
import { featuresOf } from "../engine/features.ts";
import type { Machine } from "../engine/machine.ts";
import { JobClient } from "./job-client.ts";

const OUTAGE_WAIT_MS = 1_000;
const CALL_TIMEOUT_MS = 30_000;

export type PlannedRun = NonNullable<Plan["run"]>;

/** A run is killed if its pod is deleted. */
export type RunEnd = ReportedOutcome | "killed";

export interface ScheduleClientOptions {
  readonly name: string;
  readonly schedule: Schedule;
  /** Decides what a run does if it starts. */
  readonly work: (run: PlannedRun) => { readonly workMs: number; readonly outcome: ReportedOutcome };
  /** @param hasRestarted whether the sidecar has restarted since it planned the run */
  readonly onStart: (run: PlannedRun, groupId: string | null, hasRestarted: boolean) => void;
  readonly onEnd?: (outcome: RunEnd) => void;
}

export class ScheduleClient {
  readonly machine: Machine;
  readonly #env: Environment;
  readonly #options: ScheduleClientOptions;
  readonly #jobs: JobClient;
  #cursor: Cursor | null = null;
  #pod: number;
  #isStopped = false;

  constructor(machine: Machine, env: Environment, options: ScheduleClientOptions) {
    this.machine = machine;
    this.#env = env;
    this.#options = options;
    this.#jobs = new JobClient(machine, env, `${options.name}${(env.scheduler.events % 1e6).toString(36)}p`);
    this.#pod = machine.pods;
    this.#askAfter(0);
  }

  /** A run in progress finishes. */
  stop(): void {
    this.#isStopped = true;
  }

  crash(): void {
    this.stop();
    this.#jobs.crash();
  }

  #askAfter(delayMs: number): void {
    this.#env.scheduler.after(delayMs, () => {
      if (this.#isStopped) return;
      const answer = this.#ask();
      if (answer === null) return this.#askAfter(OUTAGE_WAIT_MS);

      this.#cursor = answer.plan.cursor;
      const { run, waitMs } = answer.plan;
      if (run === undefined) this.#askAfter(waitMs);
      else this.#request(run, answer.now, waitMs);
    });
  }

  #ask(): { readonly plan: Plan; readonly now: number } | null {
    const { name, schedule } = this.#options;
    const { sidecar, paused, pods } = this.machine;
    if (sidecar === null || paused) return null;
    if (pods !== this.#pod) this.#cursor = null;
    this.#pod = pods;

    const { jobs } = featuresOf(sidecar.node);
    sidecar.followsSchedules = true;
    try {
      return { plan: jobs.plan(name, schedule, this.#cursor), now: unixMs(sidecar.clock) };
    } catch (error) {
      // The call fails in a Job's pod, and the restarted process has no cursor.
      if (!(error instanceof TenureError)) throw error;
      this.#cursor = null;
      return null;
    }
  }

  #request(run: PlannedRun, calledAt: number, waitMs: number): void {
    const { name, work, onStart, onEnd } = this.#options;
    const { workMs, outcome } = work(run);
    const { sidecar } = this.machine;
    this.#jobs.call({
      ...run,
      lock: name,
      calledAt,
      keepMs: 0,
      workMs,
      outcome,
      timeoutMs: CALL_TIMEOUT_MS,
      onStart: (groupId) => {
        onStart(run, groupId, this.machine.sidecar !== sidecar);
        this.#askAfter(workMs + waitMs);
      },
      onEnd: (isKilled) => onEnd?.(isKilled ? "killed" : outcome),
      onSkip: () => this.#askAfter(waitMs),
    });
  }
}
