/**
 * Every pod follows one schedule (J16), under its own skewed and stepped wall clock. Within a group, no occurrence has
 * more starts than attempts. Each occurrence that a surviving caller owed must have run, merged or been reported.
 */
import { isRunning } from "../../../src/core/job-records/table.ts";
import { REPORTED_OUTCOMES } from "../../../src/features/jobs/api.ts";
import type { Calendar } from "../../../src/features/jobs/schedule/plan.ts";
import { EPOCH_2025_MS } from "../../../src/ports/wall-clock.ts";
import type { Swarm } from "../configuration/swarm.ts";
import { WALL_EPOCH_MS } from "../engine/clocks.ts";
import type { Machine } from "../engine/machine.ts";
import type { World } from "../engine/world.ts";
import { describeNodes } from "../invariants/liveness.ts";
import { isServed, recoveryMs, responseMs } from "../invariants/lock-service.ts";
import { check } from "../invariants/violation.ts";
import { type Answer, type PlannedRun, ScheduleClient } from "./schedule-client.ts";

const NAME = "followed";
const ATTEMPTS = 2;
const PERIOD_PACES = 3;
/** A caller waits for one second after a run, and the wall clocks differ by up to two. */
const MIN_PERIOD_MS = 6_000;
const MAX_PACE_MS = 60_000;
/** The longest that a caller takes to notice the end of the faults: a request for a run, and its next plan. */
const CATCH_UP_MS = 31_000;

type Span = readonly [from: number, to: number];

/** The schedule's fixed waits would swamp a run whose leases last for hours. Small tables are left to other jobs. */
export function hasSchedule({ maxJobs, paceMs }: Swarm): boolean {
  return maxJobs >= 128 && paceMs <= MAX_PACE_MS;
}

export function calendarEvery(periodMs: number, id = periodMs): Calendar {
  const next = (afterMs: number): number => (Math.floor(afterMs / periodMs) + 1) * periodMs;
  return { id, cron: `every ${periodMs} ms`, timeZone: "UTC", next };
}

export class FollowedSchedule {
  readonly #world: World;
  readonly #periodMs: number;
  readonly #calendar: Calendar;
  #clients: readonly ScheduleClient[] = [];
  /** The count with which each occurrence has last started, by group and due time. */
  readonly #counts = new Map<string, number>();
  readonly #starts: number[] = [];
  /** The due times that a record has listed, that fell into a run, or that a pod has found to be missed. */
  readonly #accounted = new Map<string, Span>();
  /** Each pod's current process owes the occurrences after this time. */
  readonly #owedAfter = new Map<Machine, number>();
  /** A caller without the job's record has started a run, and knew nothing of the occurrences up to this time. */
  #unknownUntil = 0;

  constructor(world: World) {
    this.#world = world;
    this.#periodMs = Math.max(MIN_PERIOD_MS, Math.ceil(PERIOD_PACES * world.swarm.paceMs));
    this.#calendar = calendarEvery(this.#periodMs);
  }

  start(): void {
    const { env, machines } = this.#world;
    const schedule = { calendar: this.#calendar, attempts: ATTEMPTS, maxDelayMs: 0.75 * this.#periodMs };
    const work = () => {
      if (!env.isFaultPhase) return { workMs: 1, outcome: "succeeded" } as const;
      return { workMs: this.#periodMs * env.prng.logUniform(0.001, 2), outcome: env.prng.pick(REPORTED_OUTCOMES) };
    };
    this.#clients = machines.map(
      (machine) =>
        new ScheduleClient(machine, env, {
          name: NAME,
          schedule,
          work,
          onStart: (run, groupId) => this.#onStart(machine, run, groupId),
          onAnswer: (answer) => this.#onAnswer(machine, answer),
        }),
    );
  }

  /** Once the group is stable, each occurrence starts exactly once, and none of the earlier ones is unaccounted for. */
  checkLiveness(): void {
    const world = this.#world;
    const { scheduler, machines } = world;
    const periodMs = this.#periodMs;
    const served = machines.filter((machine) => isServed(world, machine) && machine.role !== "job");
    world.runUntil(scheduler.nowMs + recoveryMs(world) + CATCH_UP_MS);

    const first = this.#calendar.next(EPOCH_2025_MS + WALL_EPOCH_MS + scheduler.nowMs + periodMs / 2);
    const grantMs = 2 * (served.length + 1) * responseMs(world);
    world.runUntil(first + 2 * periodMs + grantMs - EPOCH_2025_MS - WALL_EPOCH_MS);
    for (const client of this.#clients) client.stop();
    if (served.length === 0) return;

    // In a slow group, an occurrence can wait so long for its lock that the next one overtakes it.
    for (const dueAt of grantMs < periodMs / 2 ? [first, first + periodMs] : []) {
      const starts = this.#starts.filter((each) => each === dueAt).length;
      const detail = (): string => `the occurrence ${dueAt} has started ${starts} times; ${describeNodes(world)}`;
      check(starts === 1, "job liveness", detail);
    }

    const owedAfter = Math.min(...served.map((machine) => this.#owedAfter.get(machine) ?? Infinity));
    const spans = [...this.#accounted.values()];
    const from = Math.max(owedAfter, this.#unknownUntil);
    for (let dueAt = this.#calendar.next(from); dueAt <= first; dueAt += periodMs) {
      const isAccounted = spans.some(([start, end]) => start <= dueAt && dueAt <= end);
      check(isAccounted, "job liveness", () => `the occurrence ${dueAt} has neither run nor been reported`);
    }
  }

  #onStart({ name }: Machine, { dueAt, attemptsLeft }: PlannedRun, groupId: string | null): void {
    const key = `${groupId} ${dueAt}`;
    const before = this.#counts.get(key) ?? ATTEMPTS;
    const detail = (): string => `the occurrence ${dueAt} starts in ${name} with ${attemptsLeft} left, after ${before}`;
    check(attemptsLeft < before, "job once", detail);

    this.#counts.set(key, attemptsLeft);
    this.#starts.push(dueAt);
    this.#account([dueAt, dueAt]);
    this.#world.counters[attemptsLeft === ATTEMPTS - 1 ? "scheduleStarted" : "scheduleRetried"] += 1;
  }

  #onAnswer(machine: Machine, { plan, sidecar, record, now, isFirst }: Answer): void {
    if (isFirst || !sidecar.node.pod.rights.mayWork) this.#owedAfter.set(machine, now);
    for (const [dueAt] of record?.occurrences ?? []) this.#account([dueAt, dueAt]);
    if (record !== undefined && record.dueAt !== null && !isRunning(record.state))
      this.#account([record.dueAt, record.startedAt + (record.durationMs ?? 0)]);

    if (plan.missed !== undefined) {
      this.#account(plan.missed);
      this.#world.counters.scheduleMissed += 1;
    }
    if (plan.run === undefined) return;

    const { dueAt } = plan.run;
    check(dueAt <= now, "job once", () => `${machine.name} is to run the occurrence ${dueAt} at ${now}`);
    if (record?.schedule === undefined)
      this.#unknownUntil = Math.max(this.#unknownUntil, this.#owedAfter.get(machine) ?? 0);
  }

  #account(span: Span): void {
    this.#accounted.set(span.join(), span);
  }
}
