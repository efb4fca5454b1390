/**
 * Schedules the same jobs in every pod, and checks that each occurrence starts once unless it has failed
 * (docs/internals/jobs.md).
 *
 * At most once holds within a group under any faults. A later group may lack the record, so the integration tests
 * cover the failovers that must preserve it. Exactly once, retries and outcomes are checked when the faults have ended.
 */
import { TenureError } from "../../../src/base/errors.ts";
import { JOB_ATTEMPT_TIMEOUT_MS } from "../../../src/base/limits.ts";
import { occurrenceAt } from "../../../src/core/job-records/history.ts";
import { isRunning, type JobRecord, type RunState } from "../../../src/core/job-records/table.ts";
import { forgetJob } from "../../../src/features/jobs/forget.ts";
import { EPOCH_2025_MS } from "../../../src/ports/wall-clock.ts";
import { REPORTED_OUTCOMES } from "../../../src/features/jobs/api.ts";
import { WALL_EPOCH_MS } from "../engine/clocks.ts";
import { type JobCall, JobClient } from "./job-client.ts";
import { describeNodes, longestLeaseMs } from "../invariants/liveness.ts";
import { isServed, recoveryMs, responseMs } from "../invariants/lock-service.ts";
import { check } from "../invariants/violation.ts";
import type { World } from "../engine/world.ts";
import { featuresOf } from "../engine/features.ts";

/**
 * "due" names its occurrences, "overlap" does too but has a lock for each, "keep" relies on its keep time, and
 * "counted" has up to ATTEMPTS attempts of each occurrence.
 */
const JOBS = ["due", "overlap", "keep", "counted"] as const;
const ATTEMPTS = 3;
type JobName = (typeof JOBS)[number];

type Outcome = (typeof REPORTED_OUTCOMES)[number];

interface Attempt {
  readonly lateMs: number;
  readonly timeoutMs: number;
  readonly retryFailed: boolean;
  /** Replaces `retryFailed` for the job "counted". */
  readonly attemptsLeft: number;
  /** How the run ends if it starts. */
  readonly outcome: Outcome;
}

interface Start {
  readonly pod: string;
  readonly outcome: Outcome;
  readonly forgets: number;
  /** Whether this run or an earlier one of the same due time had the longer period. */
  readonly hasLongRun: boolean;
}

/** The schedule starts with the simulation. The records of a much earlier one would expire, and never change groups. */
export const SCHEDULE_START_MS = EPOCH_2025_MS + WALL_EPOCH_MS;
const PERIOD_PACES = 2;
/** Rolling updates alternate the job "overlap" between the usual period and this multiple of it (J12). */
const LONG_PERIODS = 4;
const RESCHEDULE_EVERY = 7;
/** An operator forgets the job "due" once in this many occurrences. */
const FORGET_EVERY = 8;
const ROUNDS = [
  ["failed", false],
  ["succeeded", true],
  ["succeeded", false],
] as const;

/** Only a withdrawal shortens a record's list of occurrences without replacing its last run. */
function withdrawnDueTimes(versions: readonly JobRecord[]): readonly number[] {
  return versions.flatMap((after, index) => {
    const before = versions[index - 1];
    if (before?.run !== after.run || before.occurrences.length <= after.occurrences.length) return [];
    const remaining = new Set(after.occurrences.map(({ dueAt }) => dueAt));
    return before.occurrences.map(({ dueAt }) => dueAt).filter((dueAt) => !remaining.has(dueAt));
  });
}

export class JobSchedule {
  readonly #world: World;
  readonly #clients: readonly JobClient[];
  readonly #periodMs: number;
  /** The last run of each occurrence, by group, job and occurrence. */
  readonly #starts = new Map<string, Start>();
  /** The count with which each occurrence of "counted" has last started, by group and occurrence. */
  readonly #counts = new Map<string, number>();
  readonly #lastOutcomes = new Map<string, Outcome>();
  /** The periods with which "overlap" has been called, by the first occurrence of each longer period. */
  readonly #periodsInUse = new Map<number, ReadonlySet<number>>();
  /** The runs that the pod of a Kubernetes Job has offered to retry, by job and occurrence. */
  readonly #resumable = new Set<string>();
  #occurrence = 0;
  #forgets = 0;

  constructor(world: World) {
    this.#world = world;
    this.#clients = world.machines.map((machine) => new JobClient(machine, world.env));
    this.#periodMs = Math.ceil(PERIOD_PACES * world.swarm.paceMs);
  }

  /** Runs the schedule until the end of the fault phase. Pods call late, give up early and lose their connections. */
  start(): void {
    const { env } = this.#world;
    const { scheduler, prng } = env;
    if (!env.isFaultPhase) return;
    const occurrence = (this.#occurrence += 1);
    const periodMs = this.#periodMs;
    if (occurrence % FORGET_EVERY === 0) this.#forget();
    for (const client of this.#clients) {
      const job = prng.pick(JOBS);
      const lateMs = prng.happens(0.6) ? 0 : prng.between(0, (job === "keep" ? 0.4 : 12) * periodMs);
      const timeoutMs = periodMs * (prng.happens(0.2) ? prng.logUniform(0.000_5, 0.5) : 3);
      scheduler.after(lateMs, () => {
        if (!env.isFaultPhase || !client.machine.present) return;
        const outcome = prng.pick(REPORTED_OUTCOMES);
        const attempt = { lateMs, timeoutMs, retryFailed: prng.happens(0.5), attemptsLeft: ATTEMPTS - 1, outcome };
        this.#call(client, job, occurrence, attempt);
        if (job === "counted") this.#standBy(client, occurrence, attempt);
        if (!prng.happens(0.1)) return;
        scheduler.after(prng.logUniform(0.1, 50), () => client.machine.paused || client.disconnect());
      });
    }
    scheduler.after(periodMs, () => this.start());
  }

  /**
   * Once the group is stable, every pod calls each job three times. An occurrence fails, is retried with success, and
   * is followed by another. Each time, exactly one run must start, and its outcome must be recorded.
   */
  checkLiveness(): void {
    const world = this.#world;
    const { scheduler } = world;
    world.runUntil(scheduler.nowMs + 4 * this.#periodMs + recoveryMs(world));
    const clients = this.#clients.filter(({ machine }) => isServed(world, machine));
    // The pods get the lock one after another, and each has a claim decided.
    const boundMs = 2 * (clients.length + 1) * responseMs(world) + longestLeaseMs(world);
    // The group gives up a run whose next attempt takes too long.
    const jobs = JOBS.filter((job) => job !== "counted" || 3 * (boundMs + this.#periodMs) < JOB_ATTEMPT_TIMEOUT_MS);
    for (const [outcome, retryFailed] of clients.length > 0 ? ROUNDS : []) {
      const occurrence = (this.#occurrence += retryFailed ? 0 : 1);
      const attemptsLeft = ATTEMPTS - (retryFailed ? 2 : 1);
      const attempt = { lateMs: 0, timeoutMs: boundMs, retryFailed, attemptsLeft, outcome };
      const calls = new Map<JobName, readonly JobCall[]>();
      scheduler.after(0, () => {
        for (const job of jobs)
          calls.set(
            job,
            clients.map((client) => this.#call(client, job, occurrence, attempt)),
          );
      });
      world.runUntil(scheduler.nowMs + boundMs + this.#periodMs);
      for (const [job, each] of calls) {
        const results = each.map(({ result }) => result);
        check(
          results.filter((result) => result === "started").length === 1 && !results.includes("cancelled"),
          "job liveness",
          () => `occurrence ${occurrence} of "${job}" has the results ${results.join(", ")}; ${describeNodes(world)}`,
        );
        const states = clients.map(({ machine }) => machine.sidecar?.node.replica?.core.jobs.get(job)?.state);
        const detail = (): string => `occurrence ${occurrence} of "${job}" is ${states.join(", ")}, not ${outcome}`;
        check(
          states.every((state) => state === outcome),
          "job liveness",
          detail,
        );
      }
    }
  }

  /** Each pod starts a job of its own, which is still running when the pod is stopped. */
  startLongRuns(): void {
    for (const client of this.#clients) {
      const [lock, calledAt] = [`long/${client.machine.position}`, SCHEDULE_START_MS];
      client.call({ lock, calledAt, keepMs: 0, workMs: 2 * this.#periodMs, timeoutMs: this.#periodMs });
    }
  }

  /** Requests every place in the count in turn, and one twice, whatever has become of the earlier requests. */
  #standBy(client: JobClient, occurrence: number, first: Attempt): void {
    const { env } = this.#world;
    let delayMs = 0;
    for (const attemptsLeft of [1, 1, 0]) {
      delayMs += this.#periodMs * env.prng.logUniform(0.01, 0.5);
      const attempt = {
        ...first,
        lateMs: first.lateMs + delayMs,
        attemptsLeft,
        outcome: env.prng.pick(REPORTED_OUTCOMES),
      };
      env.scheduler.after(delayMs, () => {
        if (env.isFaultPhase && client.machine.present) this.#call(client, "counted", occurrence, attempt);
      });
    }
  }

  /** Returns the check for the start of an attempt: it lowers the count, and follows no recorded success (J15). */
  #attemptCheck({ machine }: JobClient, dueAt: number, attemptsLeft: number): (groupId: string | null) => void {
    const node = machine.sidecar?.node;
    const record = node?.replica?.core.jobs.get("counted");
    const listed = occurrenceAt(record, dueAt);
    const succeededIn = listed?.state === "succeeded" ? node?.groupId : undefined;
    return (groupId) => {
      const key = `${groupId} ${dueAt}`;
      const before = this.#counts.get(key) ?? ATTEMPTS;
      const start = `the occurrence ${dueAt} of "counted" starts in ${machine.name}`;
      check(attemptsLeft < before, "job once", () => `${start} with ${attemptsLeft} attempts left, after ${before}`);
      check(groupId !== succeededIn, "job once", () => `${start} after its success was recorded`);
      this.#counts.set(key, attemptsLeft);
      this.#world.env.counters.jobStarted += 1;
    };
  }

  #forget(): void {
    const { env, machines } = this.#world;
    const { sidecar, paused } = env.prng.pick(machines);
    if (sidecar === null || paused) return;
    this.#forgets += 1;
    forgetJob(featuresOf(sidecar.node).jobs.operations, sidecar.clock, "due").catch((error: unknown) => {
      if (!(error instanceof TenureError)) env.fail(error);
    });
  }

  /** The pods change their schedules one after another, so both periods are in use for a while. */
  #periodsOf({ machine }: JobClient, job: JobName, tick: number): number {
    const isRescheduled = Math.floor((tick + machine.position) / RESCHEDULE_EVERY) % 2 === 1;
    return job === "overlap" && isRescheduled && this.#world.env.isFaultPhase ? LONG_PERIODS : 1;
  }

  /** The schedulers' clocks agree with each other. The sidecars' wall clocks may be wrong. */
  #timeOf(ticks: number): number {
    return SCHEDULE_START_MS + ticks * this.#periodMs;
  }

  /** A withdrawal can erase what the record knew of a run whose period has ended, if both periods were in use (J12). */
  #mayBeErased(groupId: string, occurrence: number, periods: number): boolean {
    const first = occurrence - (occurrence % LONG_PERIODS);
    if (this.#occurrence < occurrence + periods || this.#periodsInUse.get(first)?.size !== 2) return false;

    const records = this.#world.env.checks.log.committedJobRecords(groupId, "overlap");
    return withdrawnDueTimes(records).some((dueAt) => dueAt >= this.#timeOf(occurrence));
  }

  /** How the group last recorded the end of the occurrence, or of any run of the job "keep". */
  #recordedEnd(groupId: string | null, job: JobName, dueAt: number): RunState | undefined {
    const versions = this.#world.env.checks.log.committedJobRecords(groupId ?? "", job);
    const stateOf = (record: JobRecord): RunState | undefined =>
      job === "keep" ? record.state : occurrenceAt(record, dueAt)?.state;
    return versions.map(stateOf).findLast((state) => state !== undefined && !isRunning(state));
  }

  #call(client: JobClient, job: JobName, tick: number, attempt: Attempt): JobCall {
    const { lateMs, timeoutMs, retryFailed, attemptsLeft, outcome } = attempt;
    const { prng, counters } = this.#world.env;
    const periods = this.#periodsOf(client, job, tick);
    const occurrence = tick - (tick % periods);
    const dueAt = this.#timeOf(occurrence);
    const first = tick - (tick % LONG_PERIODS);
    if (job === "overlap") this.#periodsInUse.set(first, new Set(this.#periodsInUse.get(first)).add(periods));

    const run = job === "keep" ? job : `${job} ${occurrence}`;
    // A simulated pod can change its role while a call waits. The sidecar that receives the repeated request then
    // decides whether the call may retry an interrupted run (J10).
    let isJobRetry = false;
    const onRequest = (): void => {
      isJobRetry ||= retryFailed && client.machine.role === "job";
      if (isJobRetry) this.#resumable.add(run);
    };
    // An interruption may have been inferred wrongly, so only a recorded success rules out a Job's retry. If the Job
    // withdraws that retry, the run counts as failed, and any other retry may start it (J10).
    const mayResume = (end: RunState | undefined): boolean =>
      isJobRetry ? end !== "succeeded" : retryFailed && end === "failed" && this.#resumable.has(run);

    const forgets = this.#forgets;
    const onStart = (groupId: string | null): void => {
      const key = `${groupId} ${job} ${occurrence}`;
      const [earlier, pod] = [this.#starts.get(key), client.machine.name];
      const detail = (): string =>
        `occurrence ${occurrence} of "${job}" starts in ${pod} after it ${earlier?.outcome} in ${earlier?.pod}`;
      // Runs without an occurrence are retried if the last one has failed, to whichever call that belonged.
      const lastOutcome = this.#lastOutcomes.get(`${groupId} ${job}`);
      const isRetry = job === "keep" ? retryFailed && lastOutcome === "failed" : earlier?.outcome === "failed";
      // Only a request that was made after the call can erase its run, however often that request is decided (J14).
      const mayBeForgotten = job === "due" && earlier?.forgets !== this.#forgets;
      const isResumed = earlier !== undefined && mayResume(this.#recordedEnd(groupId, job, dueAt));
      const isRepeated = earlier !== undefined && !isRetry && !isResumed && !mayBeForgotten;
      // The longer period has one run of its own, even if the shorter one has had a run with that due time (J12).
      const isFirstLongRun = periods > 1 && earlier?.hasLongRun !== true;
      if (isRepeated) {
        const isExempt = job === "overlap" && (isFirstLongRun || this.#mayBeErased(groupId ?? "", occurrence, periods));
        check(isExempt, "job once", detail);
        counters.jobRescheduled += 1;
      }

      this.#starts.set(key, { pod, outcome, forgets, hasLongRun: periods > 1 || earlier?.hasLongRun === true });
      this.#lastOutcomes.set(`${groupId} ${job}`, outcome);
      counters.jobStarted += 1;
    };
    return client.call({
      lock: job === "overlap" ? `overlap/${occurrence}` : job,
      name: job,
      calledAt: this.#timeOf(tick) + Math.floor(lateMs),
      keepMs: job === "keep" ? Math.floor(this.#periodMs / 2) : 0,
      ...(job !== "keep" && { dueAt, periodMs: periods * this.#periodMs }),
      workMs: this.#periodMs * prng.logUniform(0.000_5, 0.2),
      timeoutMs,
      outcome,
      ...(job === "counted"
        ? { attemptsLeft, onStart: this.#attemptCheck(client, dueAt, attemptsLeft) }
        : { retryFailed, onRequest, onStart }),
    });
  }
}
