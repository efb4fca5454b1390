/** A simulated group whose pods follow the schedule of the job `report`. */
import { SCHEDULE_MAX_DELAY_MS } from "../../../src/base/limits.ts";
import type { Schedule } from "../../../src/features/jobs/schedule/plan.ts";
import { featuresOf } from "../../simulation/engine/features.ts";
import { calendarEvery } from "../../simulation/workloads/followed-schedule.ts";
import { ScheduleClient, type ScheduleClientOptions } from "../../simulation/workloads/schedule-client.ts";
import { D } from "../../support/timing.ts";
import { JobPods } from "./job-pods.ts";

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;
export const MINUTELY = calendarEvery(MINUTE_MS);
export const DAILY = calendarEvery(DAY_MS);
export const ENDLESS = () => ({ workMs: 1e9, outcome: "succeeded" }) as const;

export type Options = Partial<Schedule & Pick<ScheduleClientOptions, "work">>;

/** The wall clocks are set, so that a test need not wait for a day. */
export class Scheduled {
  readonly starts: { pod: number; dueAt: number; attemptsLeft: number; at: number }[] = [];
  readonly clients = new Map<number, ScheduleClient>();
  readonly pods: JobPods;
  /** The first midnight, which is 20 s after the start. */
  readonly dueAt: number;

  constructor(pods: JobPods) {
    this.pods = pods;
    this.dueAt = DAILY.next(pods.now());
    this.setClocks(this.dueAt - 20_000);
  }

  static async start(size: number, options?: Options): Promise<Scheduled> {
    const scheduled = new Scheduled(await JobPods.start(size));
    if (options !== undefined) for (const pod of scheduled.world.ordinals()) scheduled.follow(pod, options);
    return scheduled;
  }

  get world() {
    return this.pods.world;
  }

  /** The due times of the starts, relative to the first. */
  get dueTimes(): number[] {
    return this.starts.map(({ dueAt }) => dueAt - this.dueAt);
  }

  get missed(): number[][] {
    const spans = this.world.events.flatMap(({ event }) =>
      event.kind === "jobMissed" ? [[event.dueAt ?? 0, event.lastDueAt ?? event.dueAt ?? 0]] : [],
    );
    return spans.map((span) => span.map((time) => time - this.dueAt));
  }

  get ended(): string[] {
    return this.world.events.flatMap(({ event }) =>
      event.kind === "jobEnded" && event.attemptsLeft === undefined ? [event.outcome] : [],
    );
  }

  jobs(pod: number) {
    return featuresOf(this.world.node(pod)).jobs;
  }

  setClocks(wallMs: number, ordinals = [0, 1, 2, 3]): void {
    for (const pod of ordinals) this.world.machine(pod).clock.wallErrorMs += wallMs - this.pods.now(pod);
  }

  follow(pod: number, { work = () => ({ workMs: 5, outcome: "succeeded" }), ...options }: Options = {}): void {
    const schedule = { calendar: DAILY, attempts: 1, maxDelayMs: SCHEDULE_MAX_DELAY_MS, ...options };
    const onStart: ScheduleClientOptions["onStart"] = (run) =>
      this.starts.push({ pod, ...run, at: this.pods.now(pod) });
    const client = new ScheduleClient(this.world.machine(pod), this.world.env, {
      name: "report",
      schedule,
      work,
      onStart,
    });
    this.clients.set(pod, client);
  }

  /** Stops the only pod, and replaces it at the given time after the first due time. */
  async recreate(atMs: number, options?: Options): Promise<void> {
    this.clients.get(0)?.crash();
    await this.world.stop(0);
    await this.world.kill(0, "lost");
    this.setClocks(this.dueAt + atMs);
    await this.world.start(0);
    if (options !== undefined) this.follow(0, options);
    await this.world.run(30_000);
  }

  /** Loses all pods with their disks, and waits until a new one leads. */
  async loseAll(options: Options, atMs?: number): Promise<void> {
    const { world } = this;
    for (const client of this.clients.values()) client.crash();
    for (const pod of world.ordinals()) await world.kill(pod, "lost");
    if (atMs !== undefined) this.setClocks(this.dueAt + atMs);
    await world.start(0);
    this.follow(0, options);
    await world.until("a new group", () => world.holders().length === 1, 10 * MINUTE_MS);
    await world.run(30_000);
  }

  async untilStarts(count: number, limitMs = 2 * MINUTE_MS): Promise<void> {
    await this.world.until(`${count} runs have started`, () => this.starts.length >= count, limitMs);
  }
}

export async function afterFirstRun(size: number, options: Options = {}): Promise<Scheduled> {
  const scheduled = await Scheduled.start(size, options);
  await scheduled.untilStarts(1);
  await scheduled.world.run(D);
  return scheduled;
}
