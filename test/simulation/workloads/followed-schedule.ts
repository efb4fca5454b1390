/**
 * Every pod follows three schedules (J16) under its own skewed and stepped wall clock. An operator steers a mailing
 * with one attempt and a report with several, and rolls out other times for a digest. Faults aim at the due times.
 * schedule-checks.ts has the verdicts.
 */
import { SCHEDULE_MAX_DELAY_MS } from "../../../src/base/limits.ts";
import { REPORTED_OUTCOMES } from "../../../src/features/jobs/api.ts";
import type { Calendar } from "../../../src/features/jobs/schedule/plan.ts";
import { EPOCH_2025_MS } from "../../../src/ports/wall-clock.ts";
import type { Swarm } from "../configuration/swarm.ts";
import { WALL_EPOCH_MS } from "../engine/clocks.ts";
import type { Machine } from "../engine/machine.ts";
import type { Prng } from "../engine/prng.ts";
import type { World } from "../engine/world.ts";
import { JobCommands } from "../faults/job-commands.ts";
import { ScheduleChanges } from "../faults/schedule-changes.ts";
import { describeNodes, waitUntil } from "../invariants/liveness.ts";
import { isServed, recoveryMs, responseMs } from "../invariants/lock-service.ts";
import { ScheduleChecks } from "../invariants/schedule-checks.ts";
import { check } from "../invariants/violation.ts";
import { JobScraper } from "./job-scraper.ts";
import { ScheduleClient } from "./schedule-client.ts";

/** No due time is a whole second, so an extra run never has one of them. The phase is a fraction of the period. */
const JOBS = [
  { name: "mailing", attempts: 1, phase: 0 },
  { name: "report", attempts: 2, phase: 0.5 },
] as const;
/** The calendars of the digest, in periods. The last one shares some due times with each of the others. */
const DIGEST_VARIANTS = [
  { periods: 2, offset: 0 },
  { periods: 2, offset: 1 },
  { periods: 3, offset: 0 },
] as const;
const DAY_MS = 86_400_000;
const DUE_OFFSET_MS = 250;
const PERIOD_PACES = 3;
/** A caller waits for one second after a run, and the wall clocks differ by up to two. */
const MIN_PERIOD_MS = 6_000;
const MAX_PACE_MS = 60_000;
/** As with a job that runs every minute, and a scrape every 15 s. */
const SCRAPES_PER_PERIOD = 4;
/** The longest that a caller takes to notice the end of the faults: a request for a run, and its next plan. */
const CATCH_UP_MS = 31_000;
/** An operator's `resume` may have to time out in several pods that a residual fault has cut off. */
const RESUME_MS = 600_000;
const START_MS = EPOCH_2025_MS + WALL_EPOCH_MS;

/** The schedule's fixed waits would swamp a run whose leases last for hours. Small tables are left to other jobs. */
export function hasSchedule({ maxJobs, paceMs }: Swarm): boolean {
  return maxJobs >= 128 && paceMs <= MAX_PACE_MS;
}

export function withDueTimeFaults(swarm: Swarm, prng: Prng): Swarm {
  return hasSchedule(swarm) ? { ...swarm, dueTimeFault: prng.pick([0, 0.3, 0.3, 0.7]) } : swarm;
}

export function calendarEvery(periodMs: number, id = periodMs, offsetMs = 0): Calendar {
  const next = (afterMs: number): number => (Math.floor((afterMs - offsetMs) / periodMs) + 1) * periodMs + offsetMs;
  const cron = `every ${periodMs} ms${offsetMs === 0 ? "" : ` from ${offsetMs}`}`;
  return { id, cron, timeZone: "UTC", next, readDefinition };
}

const readDefinition: Calendar["readDefinition"] = ({ definition }) => {
  const [, periodMs, offsetMs = 0] = /^every (\S+) ms(?: from (\S+))?$/u.exec(definition?.cron ?? "") ?? [];
  return periodMs === undefined ? undefined : calendarEvery(Number(periodMs), Number(periodMs), Number(offsetMs));
};

export class FollowedSchedule {
  readonly #world: World;
  readonly #periodMs: number;
  readonly #jobs: readonly ScheduleChecks[];
  readonly #digest: ScheduleChecks;
  readonly #changes: ScheduleChanges;
  readonly #operators: readonly JobCommands[];
  readonly #scraper: JobScraper;
  #clients: readonly ScheduleClient[] = [];

  constructor(world: World) {
    const { env, swarm } = world;
    const periodMs = Math.max(MIN_PERIOD_MS, 1_000 * Math.ceil((PERIOD_PACES * swarm.paceMs) / 1_000));
    this.#world = world;
    this.#periodMs = periodMs;
    this.#jobs = JOBS.map(({ name, attempts, phase }) => {
      const calendar = calendarEvery(periodMs, periodMs, phase * periodMs + DUE_OFFSET_MS);
      const maxDelayMs = env.prng.pick([0.75 * periodMs, SCHEDULE_MAX_DELAY_MS]);
      return new ScheduleChecks(env, name, { calendar, attempts, maxDelayMs });
    });
    this.#operators = this.#jobs.map((job) => new JobCommands(env, job, periodMs));

    const variants = DIGEST_VARIANTS.map(({ periods, offset }, id) =>
      calendarEvery(periods * periodMs, id, offset * periodMs + DUE_OFFSET_MS),
    );
    const schedule = {
      calendar: calendarEvery(periodMs, periodMs, DUE_OFFSET_MS),
      attempts: env.prng.pick([1, 1, 2]),
      maxDelayMs: env.prng.pick([0.75 * periodMs, SCHEDULE_MAX_DELAY_MS]),
    };
    const job = new ScheduleChecks(env, "digest", schedule, variants);
    const follow = (machine: Machine, calendar: Calendar): ScheduleClient => this.#follow(job, machine, calendar);
    this.#digest = job;
    this.#changes = new ScheduleChanges(world, { job, periodMs, follow });
    this.#scraper = new JobScraper(env, [...this.#jobs, job]);
  }

  start(): void {
    const { env, machines } = this.#world;
    env.scheduleWatcher = {
      onNodeEvent: (sidecar, event) => this.#scraper.onNodeEvent(sidecar, event),
      onGroupLease: (record) => [...this.#jobs, this.#digest].forEach((job) => job.onGroupLease(record)),
    };
    this.#clients = this.#jobs.flatMap((job) => machines.map((machine) => this.#follow(job, machine)));
    this.#changes.start();
    this.#scraper.start(this.#periodMs / SCRAPES_PER_PERIOD);
    for (const operator of this.#operators) operator.start();
    for (const job of this.#jobs) this.#announceDueTimes(job, START_MS + this.#periodMs);
  }

  /** Once the group is stable, each occurrence starts exactly once, and none of the earlier ones is unaccounted for. */
  checkLiveness(): void {
    const world = this.#world;
    const { scheduler, machines, swarm } = world;
    const periodMs = this.#periodMs;
    const served = machines.filter((machine) => isServed(world, machine) && machine.role !== "job");
    const isResumed = (): boolean => served.length === 0 || this.#operators.every(({ mayBePaused }) => !mayBePaused);
    const untilMs = scheduler.nowMs + RESUME_MS;
    waitUntil(world, isResumed, { untilMs, stepMs: swarm.unitMs, rule: "job liveness", missing: "a resumption" });
    world.runUntil(scheduler.nowMs + recoveryMs(world) + CATCH_UP_MS);

    const stableAt = START_MS + scheduler.nowMs + periodMs / 2;
    const grantMs = 2 * (served.length + 1) * responseMs(world);
    world.runUntil(stableAt + 3 * periodMs + grantMs - START_MS);
    for (const client of this.#clients) client.stop();
    this.#changes.checkListed(served);
    this.#changes.stop();
    this.#scraper.stop();
    delete world.env.scheduleWatcher;

    for (const job of served.length === 0 ? [] : this.#jobs) {
      const first = job.schedule.calendar.next(stableAt);
      // In a slow group, an occurrence can wait so long for its lock that the next one overtakes it.
      for (const dueAt of grantMs < periodMs / 2 ? [first, first + periodMs] : []) {
        const starts = job.startsOf(dueAt);
        const detail = (): string => `"${job.name}" for ${dueAt} has started ${starts} times; ${describeNodes(world)}`;
        check(starts === 1, "job liveness", detail);
      }
      job.checkAccounted(first);
    }
    if (served.length > 0) this.#digest.checkAccounted(stableAt);
  }

  /** Removes a pod, so call it last. */
  checkUndoneRollout(): void {
    const now = START_MS + this.#world.scheduler.nowMs;
    const weekly = (days: number): Calendar => calendarEvery(7 * DAY_MS, days * DAY_MS, Math.ceil(now) + days * DAY_MS);
    this.#changes.checkUndoneRollout(weekly(6), weekly(5));
  }

  #follow(job: ScheduleChecks, machine: Machine, calendar = job.calendar): ScheduleClient {
    const { env } = this.#world;
    const work = () => {
      if (!env.isFaultPhase) return { workMs: 1, outcome: "succeeded" } as const;
      const outcome = env.prng.happens(0.4) ? "succeeded" : env.prng.pick(REPORTED_OUTCOMES);
      return { workMs: this.#periodMs * env.prng.logUniform(0.001, 2), outcome };
    };
    let onEnd: ReturnType<ScheduleChecks["onStart"]> | null = null;
    return new ScheduleClient(machine, env, {
      name: job.name,
      schedule: { ...job.schedule, calendar },
      work,
      onStart: (run, groupId, hasRestarted) => {
        onEnd = job.onStart(machine, run, groupId, hasRestarted);
      },
      onEnd: (outcome) => onEnd?.(outcome),
    });
  }

  /** The mailing has the most to lose, so most faults aim at its due times. */
  #announceDueTimes(job: ScheduleChecks, afterAt: number): void {
    const { env, scheduler, swarm } = this.#world;
    const dueAt = job.schedule.calendar.next(afterAt);
    const leadMs = this.#periodMs / 2;
    scheduler.at(dueAt - leadMs - START_MS, () => {
      if (!env.isFaultPhase) return;
      if (env.prng.happens(swarm.dueTimeFault / job.schedule.attempts ** 2)) this.#world.faults?.beforeDueTime(leadMs);
      this.#announceDueTimes(job, dueAt);
    });
  }
}
