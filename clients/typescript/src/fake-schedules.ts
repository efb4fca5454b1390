/** The schedules of `FakeSidecar`. An occurrence runs only when a test requests it. */
import * as timers from "node:timers";
import { TenureError } from "./errors.ts";
import type { FakeJobs } from "./fake-jobs.ts";
import type { PlannedRun, ScheduleSpec } from "./transport.ts";
import { type DueTime, epochMsOf } from "./validation.ts";
import { onAbort } from "./waiting.ts";

/** How long a test waits for an application that is still starting to call `schedule`. */
const START_TIMEOUT_MS = 2_000;
const START_POLL_MS = 10;

/** Captured before a test replaces it, so that the fake keeps working while the test's clock is frozen. */
const { setTimeout } = timers;

interface FakeSchedule {
  readonly spec: ScheduleSpec;
  readonly execute: (run: PlannedRun) => Promise<void>;
  /** Resolves when all requested runs have ended. As with a sidecar, one call has one run at a time. */
  idle: Promise<void>;
}

export class FakeSchedules {
  readonly #jobs: FakeJobs;
  readonly #active = new Set<FakeSchedule>();
  #lastDefaultDueAt = 0;

  constructor(jobs: FakeJobs) {
    this.#jobs = jobs;
  }

  async follow(spec: ScheduleSpec, execute: FakeSchedule["execute"], signal: AbortSignal): Promise<void> {
    const schedule = { spec, execute, idle: Promise.resolve() };
    this.#active.add(schedule);
    await new Promise<void>((resolve) => void onAbort(signal, resolve));
    this.#active.delete(schedule);
    await schedule.idle;
  }

  async run(name: string, due: DueTime | undefined): Promise<void> {
    const dueAt = epochMsOf(due ?? this.#newDueAt());
    const schedule = await this.#find(name);
    schedule.idle = schedule.idle.then(() => {
      const attemptsLeft = Math.max(0, schedule.spec.attempts - 1 - this.#jobs.countStarts(name, dueAt));
      return schedule.execute({ dueAt, attemptsLeft });
    });
    await schedule.idle;
  }

  /** Each result is a new occurrence, even while the test's clock is frozen. */
  #newDueAt(): number {
    this.#lastDefaultDueAt = Math.max(Date.now(), this.#lastDefaultDueAt + 1);
    return this.#lastDefaultDueAt;
  }

  async #find(name: string): Promise<FakeSchedule> {
    for (let waitedMs = 0; waitedMs < START_TIMEOUT_MS; waitedMs += START_POLL_MS) {
      const schedule = [...this.#active].find(({ spec }) => spec.name === name);
      if (schedule !== undefined) return schedule;
      await new Promise((resolve) => void setTimeout(resolve, START_POLL_MS));
    }
    throw new TenureError(`tenure: no call of schedule() is active for the job ${JSON.stringify(name)}`);
  }
}
