/** An operator who rolls out other times for one job, and sometimes undoes the rollout halfway (J16, J21). */
import type { Calendar } from "../../../src/features/jobs/schedule/plan.ts";
import type { Machine } from "../engine/machine.ts";
import type { World } from "../engine/world.ts";
import { waitUntil } from "../invariants/liveness.ts";
import { isHealthy } from "../invariants/lock-service.ts";
import type { ScheduleChecks } from "../invariants/schedule-checks.ts";
import { listIn } from "../workloads/job-scraper.ts";
import type { ScheduleClient } from "../workloads/schedule-client.ts";

/** The mean interval between two changes, in periods of the schedule. */
const CHANGE_EVERY_PERIODS = 6;
/** A pod remembers a caller for two minutes, and repeats an unchanged update after one. */
const LISTING_MS = 200_000;

interface ScheduleChangesOptions {
  readonly job: ScheduleChecks;
  readonly periodMs: number;
  /** Starts the application of a machine. */
  readonly follow: (machine: Machine, calendar: Calendar) => ScheduleClient;
}

export class ScheduleChanges {
  readonly #world: World;
  readonly #options: ScheduleChangesOptions;
  readonly #clients = new Map<Machine, ScheduleClient>();

  constructor(world: World, options: ScheduleChangesOptions) {
    this.#world = world;
    this.#options = options;
  }

  start(): void {
    const { job } = this.#options;
    for (const machine of this.#world.machines) this.#restart(machine, job.calendar);
    this.#changeRepeatedly().catch(this.#world.env.fail);
  }

  stop(): void {
    for (const client of this.#clients.values()) client.stop();
  }

  /** Every pod lists the schedule that the last rollout has left. */
  checkListed(pods: readonly Machine[], calendar = this.#options.job.calendar, other?: Calendar): void {
    const { job } = this.#options;
    const { scheduler, swarm } = this.#world;
    const calendars = [...job.variants, calendar, other ?? calendar];
    const isListed = ({ sidecar }: Machine): boolean => {
      const schedules = sidecar === null ? [] : (listIn(sidecar, job.name, calendars).schedules ?? []);
      return schedules.length === 1 && schedules[0]?.cron === calendar.cron;
    };
    const untilMs = scheduler.nowMs + LISTING_MS / (1 - swarm.driftBound);
    const wait = { untilMs, stepMs: swarm.unitMs, missing: `"${calendar.cron}" in the list` };
    waitUntil(this.#world, () => pods.every(isListed), { ...wait, rule: "job report" });
  }

  /**
   * Undoes a rollout by removing its only pod, which starts no caller. Neither calendar may fall due meanwhile, because
   * a run would correct the list. The pod does not return, so this is the last episode of a seed.
   */
  checkUndoneRollout(kept: Calendar, undone: Calendar): void {
    const { env, machines, scheduler } = this.#world;
    const [added, ...others] = machines.filter(({ sidecar }) => sidecar?.node.pod.rights.mayWork === true);
    const callers = others.filter(({ role }) => role !== "job");
    if (added === undefined || added.role === "job" || callers.length === 0 || !isHealthy(this.#world)) return;

    for (const machine of callers) this.#restart(machine, kept);
    this.checkListed(callers, kept);
    this.#world.runUntil(scheduler.nowMs + this.#options.periodMs);
    this.#restart(added, undone);
    this.checkListed(callers, undone);

    scheduler.after(0, () => {
      this.#clients.get(added)?.crash();
      added.present = false;
      added.terminate(0);
    });
    this.checkListed(callers, kept, undone);
    env.counters.scheduleChangeUndone += 1;
  }

  async #changeRepeatedly(): Promise<void> {
    const { env, machines, scheduler, swarm } = this.#world;
    const { prng, counters, transcript } = env;
    const { job, periodMs } = this.#options;
    for (;;) {
      const delayMs = prng.exponential(CHANGE_EVERY_PERIODS * periodMs);
      if (scheduler.nowMs + delayMs >= swarm.faultPhaseMs) return;
      await this.#sleep(delayMs);

      const old = job.calendar;
      const next = prng.pick(job.variants.filter((each) => each !== old));
      const isUndone = prng.happens(0.4);
      const pods = isUndone ? machines.slice(prng.below(machines.length)) : machines;
      const text = `an operator rolls out "${next.cron}" for ${job.name}${isUndone ? ", and will undo that" : ""}`;
      transcript.add(scheduler.nowMs, -1, next.id, () => text);

      job.onChanging(next);
      await this.#roll(pods, next);
      if (isUndone) await this.#roll(pods, old);
      job.onChanged(isUndone ? old : next);
      counters[isUndone ? "scheduleChangeUndone" : "scheduleChanged"] += 1;
    }
  }

  /** Most rollouts fit between two due times. The others have both schedules running. */
  async #roll(pods: readonly Machine[], calendar: Calendar): Promise<void> {
    const { env } = this.#world;
    const stepMs = (this.#options.periodMs * env.prng.logUniform(0.02, 3)) / pods.length;
    for (const machine of pods) {
      this.#restart(machine, calendar);
      if (env.isFaultPhase) await this.#sleep(stepMs);
    }
  }

  /** The old process finishes a run that it has requested. */
  #restart(machine: Machine, calendar: Calendar): void {
    this.#clients.get(machine)?.stop();
    this.#clients.set(machine, this.#options.follow(machine, calendar));
  }

  #sleep(durationMs: number): Promise<void> {
    return new Promise((resolve) => this.#world.scheduler.after(durationMs, resolve));
  }
}
