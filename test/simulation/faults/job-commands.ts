/** An operator who runs `tenure jobs run`, `pause` and `resume` for one schedule, in random pods (J20, J21). */
import { TenureError } from "../../../src/base/errors.ts";
import type { NodeJobs } from "../../../src/features/jobs/service.ts";
import { unixMs } from "../../../src/ports/wall-clock.ts";
import type { Environment } from "../engine/environment.ts";
import { featuresOf } from "../engine/features.ts";
import type { NodeProcess } from "../engine/node-process.ts";
import type { ScheduleChecks } from "../invariants/schedule-checks.ts";
import { isChecked, Violation } from "../invariants/violation.ts";

/** The documented errors of the commands. */
const EXPECTED: ReadonlySet<string> = new Set([
  "pod_unavailable",
  "too_many_waiters",
  "job_not_found",
  "job_paused",
  "job_would_repeat",
]);
/** The mean intervals between the commands, and the mean length of a pause, in periods of the schedule. */
const RUN_EVERY_PERIODS = 3;
const PAUSE_EVERY_PERIODS = 10;
const PAUSE_PERIODS = 1.5;
/** How many periods back a rerun can lie. The record lists fewer occurrences. */
const RERUN_PERIODS = [1, 1, 1, 2, 2, 3, 10];
const POLL_MS = 250;

export class JobCommands {
  readonly #env: Environment;
  readonly #job: ScheduleChecks;
  readonly #periodMs: number;
  /** From the start of a `pause` until a `resume` has succeeded. */
  mayBePaused = false;

  constructor(env: Environment, job: ScheduleChecks, periodMs: number) {
    this.#env = env;
    this.#job = job;
    this.#periodMs = periodMs;
  }

  start(): void {
    this.#runRepeatedly().catch(this.#env.fail);
    this.#pauseRepeatedly().catch(this.#env.fail);
  }

  /** The commands may overlap each other, and a pause. */
  async #runRepeatedly(): Promise<void> {
    while (await this.#isFaultPhaseAfter(RUN_EVERY_PERIODS)) {
      const sidecar = this.#pickSidecar();
      if (sidecar !== null) this.#run(sidecar).catch(this.#env.fail);
    }
  }

  async #run(sidecar: NodeProcess): Promise<void> {
    const { prng, counters } = this.#env;
    const { name, schedule } = this.#job;
    const { calendar } = schedule;
    const isExtra = prng.happens(0.25);
    const dueAt = isExtra ? null : calendar.next(unixMs(sidecar.clock) - prng.pick(RERUN_PERIODS) * this.#periodMs);
    const due = dueAt === null ? null : new Date(dueAt).toISOString();
    const force = prng.happens(0.25);

    const close = this.#job.onRequest({ dueAt, force });
    const options = { due, force, isAbandoned: () => !this.#env.isFaultPhase, calendarOf: () => calendar };
    const result = await this.#command(sidecar, `run ${name}, due ${dueAt}${force ? ", forced" : ""}`, (jobs) =>
      jobs.steering.run(name, options),
    );
    if (result === "job_would_repeat") counters.scheduleRerunRefused += 1;
    // After any other error, a request may have been stored.
    if (result === "job_would_repeat" || result === "job_not_found") close();
  }

  async #pauseRepeatedly(): Promise<void> {
    while (await this.#isFaultPhaseAfter(PAUSE_EVERY_PERIODS)) {
      const sidecar = this.#pickSidecar();
      if (sidecar === null) continue;

      this.mayBePaused = true;
      if (await this.#pause(sidecar)) await this.#isFaultPhaseAfter(PAUSE_PERIODS);
      // The wall clocks order a command after one that was never confirmed.
      await this.#sleep(2 * this.#env.swarm.wallErrorMs);
      this.#job.onResuming();
      while (!(await this.#resume())) await this.#sleep(4 * POLL_MS);
      this.mayBePaused = false;
      await this.#sleep(2 * this.#env.swarm.wallErrorMs);
    }
  }

  /** Like the command, it polls the list until no run is in progress. Returns false if the command fails. */
  async #pause(sidecar: NodeProcess): Promise<boolean> {
    const { name } = this.#job;
    const result = await this.#command(sidecar, `pause ${name}`, (jobs) => jobs.steering.setPaused(name, true));
    if (typeof result === "string") return false;

    const { groupId } = sidecar;
    const stateNow = (): string | undefined => featuresOf(sidecar.node).jobs.list(name).statuses?.[0]?.state;
    for (let isRunning = result.runningIn !== null; isRunning;) {
      await this.#sleep(POLL_MS);
      if (sidecar.ended || !this.#env.isFaultPhase) return false;
      isRunning = sidecar.machine.paused || stateNow() !== "paused";
    }

    this.#log(sidecar, `has paused ${name}${result.isDurable ? "" : ", but the Lease lacks that"}`);
    this.#job.onPaused(groupId, result.isDurable);
    this.#env.counters.schedulePaused += 1;
    return true;
  }

  /** Returns false if the job may still be paused, in this group or in the next. */
  async #resume(): Promise<boolean> {
    const { name } = this.#job;
    const sidecar = this.#pickSidecar();
    if (sidecar === null) return false;
    const result = await this.#command(sidecar, `resume ${name}`, (jobs) => jobs.steering.setPaused(name, false));
    return typeof result !== "string" && result.isDurable;
  }

  /** Resolves to the code of an expected error, or to "reset" if the sidecar exits first. */
  #command<T extends object>(
    sidecar: NodeProcess,
    text: string,
    command: (jobs: NodeJobs) => Promise<T>,
  ): Promise<T | string> {
    const { promise, resolve } = Promise.withResolvers<T | string>();
    let isPending = true;
    const finish = (result: T | string): void => {
      isPending = false;
      resolve(result);
    };
    const watch = (): void => {
      if (sidecar.ended) finish("reset");
      else if (isPending) this.#env.scheduler.after(4 * POLL_MS, watch);
    };
    const onError = (error: unknown): void => {
      const isExpected = sidecar.ended || (error instanceof TenureError && EXPECTED.has(error.code));
      if (!isExpected && isChecked("refusal"))
        this.#env.fail(new Violation("refusal", `${text}: ${String(error)}`, { cause: error }));
      finish(error instanceof TenureError ? error.code : "reset");
    };

    this.#log(sidecar, `runs jobs ${text}`);
    sidecar.jobCommands += 1;
    command(featuresOf(sidecar.node).jobs)
      .finally(() => (sidecar.jobCommands -= 1))
      .then((result) => finish(sidecar.ended ? "reset" : result), onError);
    watch();
    return promise;
  }

  #pickSidecar(): NodeProcess | null {
    const { sidecar, paused } = this.#env.prng.pick(this.#env.machines);
    return paused ? null : sidecar;
  }

  /** Waits for a random time with this mean, but hardly beyond the fault phase. */
  async #isFaultPhaseAfter(periods: number): Promise<boolean> {
    const { prng, scheduler, swarm } = this.#env;
    const leftMs = Math.max(0, swarm.faultPhaseMs - scheduler.nowMs) + 1;
    await this.#sleep(Math.min(prng.exponential(periods * this.#periodMs), leftMs));
    return this.#env.isFaultPhase;
  }

  #sleep(durationMs: number): Promise<void> {
    return new Promise((resolve) => this.#env.scheduler.after(durationMs, resolve));
  }

  #log({ machine }: NodeProcess, text: string): void {
    const { transcript, scheduler } = this.#env;
    transcript.add(scheduler.nowMs, machine.position, text.length, () => `an operator ${text}`);
  }
}
