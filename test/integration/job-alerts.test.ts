/** How long the gauges of TenureJobFailed report a job. test/chart/rules has the tests of the rule itself. */
import { describe, expect, it } from "vitest";
import { MAX_METRIC_JOBS } from "../../src/base/limits.ts";
import { calendarOf } from "../../src/features/jobs/schedule/calendar.ts";
import type { Calendar } from "../../src/features/jobs/schedule/plan.ts";
import { calendarEvery } from "../simulation/workloads/followed-schedule.ts";
import { JobGauges } from "../simulation/workloads/job-gauges.ts";
import { D } from "../support/timing.ts";
import { DAILY, DAY_MS, HOUR_MS, MINUTE_MS, MINUTELY, type Options, Scheduled } from "./support/scheduled.ts";

const SUCCEEDS = { workMs: 5, outcome: "succeeded" } as const;
const FAILS = { workMs: 5, outcome: "failed" } as const;
/** Lets every caller ask for its plan, and finish a short run. */
const SETTLE_MS = 3 * D;

/** A group, and a Prometheus that scrapes it. */
class Watched {
  readonly scheduled: Scheduled;
  readonly #gauges = new JobGauges(DAILY.readDefinition);

  constructor(scheduled: Scheduled) {
    this.scheduled = scheduled;
    scheduled.world.env.scheduleWatcher = {
      onNodeEvent: (sidecar, event) => this.#gauges.observe(sidecar, event),
      onGroupLease: () => undefined,
    };
  }

  static async start(size: number, options?: Options): Promise<Watched> {
    const watched = new Watched(await Scheduled.start(size, options));
    await watched.scheduled.world.run(D);
    return watched;
  }

  /** Sets the clocks to this time after the first due time, and returns the alerts a moment later. */
  async alertsAt(afterMs: number): Promise<readonly string[]> {
    this.scheduled.setClocks(this.scheduled.dueAt + afterMs);
    await this.scheduled.world.run(SETTLE_MS);
    return this.alerts();
  }

  alerts(): readonly string[] {
    const series = this.scheduled.world.env.machines.flatMap(({ sidecar }) =>
      sidecar ? this.#gauges.alertsOf(sidecar) : [],
    );
    return [...new Set(series.map(({ name, outcome }) => `${name} ${outcome}`))];
  }

  stopCallers(): void {
    for (const client of this.scheduled.clients.values()) client.stop();
  }

  async rollOut(): Promise<void> {
    const { pods, world } = this.scheduled;
    for (const pod of world.ordinals()) await pods.replace(pod);
  }

  /** Starts an extra run if the time is null. */
  async rerun(afterMs: number | null, force = false, outcome = "succeeded"): Promise<void> {
    const { scheduled } = this;
    const due = afterMs === null ? null : new Date(scheduled.dueAt + afterMs).toISOString();
    const count = scheduled.starts.length;
    const options = { due, force, isAbandoned: () => false, calendarOf: () => DAILY };
    const command = scheduled.jobs(0).steering.run("report", options);
    await scheduled.untilStarts(count + 1);
    await scheduled.world.run(SETTLE_MS);
    expect(await command).toMatchObject({ outcome });
  }
}

/** The first night fails or is missed, and any later run succeeds. */
async function afterBadNight(outcome: "failed" | "missed"): Promise<Watched> {
  const results = outcome === "failed" ? [FAILS] : [];
  const watched = await Watched.start(2, { work: () => results.pop() ?? SUCCEEDS });
  if (outcome === "failed") await watched.alertsAt(0);
  expect(await watched.alertsAt(2 * HOUR_MS)).toEqual([`report ${outcome}`]);
  return watched;
}

describe.for(["failed", "missed"] as const)("the alert of a night that has %s", (outcome) => {
  const firing = [`report ${outcome}`];

  it("lasts until an hour after the next success, also through rollouts", async () => {
    const watched = await afterBadNight(outcome);
    await watched.rollOut();
    expect(await watched.alertsAt(DAY_MS - MINUTE_MS)).toEqual(firing);

    expect(await watched.alertsAt(DAY_MS)).toEqual(firing);
    expect(watched.scheduled.dueTimes).toContain(DAY_MS);
    await watched.rollOut();
    expect(await watched.alertsAt(DAY_MS + 59 * MINUTE_MS)).toEqual(firing);
    expect(await watched.alertsAt(DAY_MS + 61 * MINUTE_MS)).toEqual([]);
  });

  it("ends with a successful extra run", async () => {
    const results = outcome === "failed" ? [FAILS] : [];
    const watched = await Watched.start(2, { maxDelayMs: MINUTE_MS, work: () => results.pop() ?? SUCCEEDS });
    expect(await watched.alertsAt(outcome === "failed" ? 0 : 2 * MINUTE_MS)).toEqual(firing);

    await watched.rerun(null);
    expect(watched.alerts()).toEqual([]);
  });

  it("ends with a rerun, also in a pod that no longer leads", async () => {
    const results = outcome === "failed" ? [FAILS] : [];
    const watched = await Watched.start(2, { maxDelayMs: MINUTE_MS, work: () => results.pop() ?? SUCCEEDS });
    const { world } = watched.scheduled;
    expect(await watched.alertsAt(outcome === "failed" ? 0 : 2 * MINUTE_MS)).toEqual(firing);

    await world.moveTo(world.follower());
    await watched.rerun(0);
    expect(watched.alerts()).toEqual([]);
  });
});

describe("the alert", () => {
  it("outlasts the forced first success of a later night by an hour", async () => {
    const results = [FAILS, FAILS];
    const watched = await Watched.start(1, { work: () => results.pop() ?? SUCCEEDS });
    for (const afterMs of [0, DAY_MS, DAY_MS + 7 * HOUR_MS]) await watched.alertsAt(afterMs);

    await watched.rerun(DAY_MS, true);
    expect(await watched.alertsAt(DAY_MS + 7.5 * HOUR_MS)).toEqual(["report failed"]);
    expect(await watched.alertsAt(DAY_MS + 8.5 * HOUR_MS)).toEqual([]);
  });

  it("stays off when a later night's success is repeated, although the first repetition has failed", async () => {
    const results = [FAILS, SUCCEEDS, FAILS];
    const watched = await Watched.start(1, { work: () => results.pop() ?? SUCCEEDS });
    for (const afterMs of [0, DAY_MS]) await watched.alertsAt(afterMs);
    expect(await watched.alertsAt(DAY_MS + 7 * HOUR_MS)).toEqual([]);

    await watched.rerun(DAY_MS, true, "failed");
    await watched.rerun(DAY_MS, true);
    expect(watched.alerts()).toEqual([]);
  });

  it("stays off after an extra run, although another request has followed before the scrape", async () => {
    const results = [FAILS];
    const watched = await Watched.start(1, { work: () => results.pop() ?? SUCCEEDS });
    expect(await watched.alertsAt(0)).toEqual(["report failed"]);

    await watched.rerun(null);
    await watched.rerun(-DAY_MS, true);
    expect(watched.alerts()).toEqual([]);
  });

  it("fires for a backfill that fails after an extra run", async () => {
    const results = [FAILS, SUCCEEDS, SUCCEEDS];
    const watched = await Watched.start(1, { work: () => results.pop() ?? SUCCEEDS });
    await watched.alertsAt(0);
    await watched.rerun(null);
    await watched.rerun(-DAY_MS, true, "failed");
    expect(watched.alerts()).toEqual(["report failed"]);
  });

  it("ends with an extra run whose request has preceded the discovery of the miss", async () => {
    const watched = await Watched.start(1, {});
    const { scheduled } = watched;
    watched.stopCallers();
    await watched.alertsAt(7 * HOUR_MS);

    scheduled.world.after(10_000, () => scheduled.follow(0));
    await watched.rerun(null);
    expect([scheduled.missed, watched.alerts()]).toEqual([[[0, 0]], []]);
  });

  it.for([
    ["failed", [[MINUTE_MS, MINUTE_MS]], ["report failed", "report missed"]],
    ["interrupted", [[MINUTE_MS, MINUTE_MS]], ["report interrupted", "report missed"]],
    ["succeeded", [], []],
  ] as const)("counts a time behind a long run as missed unless it succeeds: %s", async ([outcome, missed, alerts]) => {
    const results = [{ workMs: 130_000, outcome }];
    const watched = await Watched.start(1, { calendar: MINUTELY, work: () => results.pop() ?? SUCCEEDS });
    const { scheduled } = watched;
    await scheduled.world.run(160_000, 100);

    expect([scheduled.dueTimes, scheduled.missed]).toEqual([[0, 2 * MINUTE_MS], missed]);
    expect(watched.alerts().toSorted()).toEqual(alerts);
  });

  it("lasts an hour after a short run that has followed four missed nights", async () => {
    const watched = await Watched.start(2, {});
    await watched.alertsAt(0);
    const backAt = 5 * DAY_MS + 30 * MINUTE_MS;
    expect(await watched.alertsAt(backAt)).toEqual(["report missed"]);
    expect([watched.scheduled.missed, watched.scheduled.dueTimes]).toEqual([[[DAY_MS, 4 * DAY_MS]], [0, 5 * DAY_MS]]);

    await watched.rollOut();
    expect(await watched.alertsAt(backAt + 59 * MINUTE_MS)).toEqual(["report missed"]);
    expect(await watched.alertsAt(backAt + 61 * MINUTE_MS)).toEqual([]);
  });

  it.for([true, false])("fires once for a job that fails every half hour; it has due times: %s", async (hasDue) => {
    const watched = await Watched.start(1);
    const { pods, dueAt } = watched.scheduled;
    const alerts = new Set<string>();
    for (let step = 0; step < 18; step += 1) {
      const afterMs = step * 10 * MINUTE_MS;
      watched.scheduled.setClocks(dueAt + afterMs);
      const result = step % 3 === 0 ? FAILS : SUCCEEDS;
      expect(await pods.run(0, { ...result, ...(hasDue && { dueAt: dueAt + afterMs }) })).toBe("started");
      alerts.add((await watched.alertsAt(afterMs + 9 * MINUTE_MS)).join());
    }

    expect([...alerts]).toEqual(["report failed"]);
    expect(await watched.alertsAt(4 * HOUR_MS)).toEqual([]);
  });
});

describe("a job that no pod has started for an hour", () => {
  it("raises the alert with its name, until a pod follows the schedule again", async () => {
    const options = { maxDelayMs: 12 * HOUR_MS };
    const watched = await Watched.start(2, options);
    await watched.alertsAt(0);
    watched.stopCallers();
    expect(await watched.alertsAt(DAY_MS + 59 * MINUTE_MS)).toEqual([]);
    expect(await watched.alertsAt(DAY_MS + 61 * MINUTE_MS)).toEqual(["report overdue"]);

    watched.scheduled.follow(0, options);
    expect(await watched.alertsAt(DAY_MS + 2 * HOUR_MS)).toEqual([]);
  });

  it("raises none between its resumption and the next poll of a pod", async () => {
    const watched = await Watched.start(2, { maxDelayMs: 12 * HOUR_MS });
    const { scheduled } = watched;
    const setPaused = async (isPaused: boolean): Promise<void> => {
      const command = scheduled.jobs(0).steering.setPaused("report", isPaused);
      await scheduled.world.run(SETTLE_MS);
      await command;
    };
    await watched.alertsAt(0);
    await setPaused(true);
    expect(await watched.alertsAt(DAY_MS + 2 * HOUR_MS)).toEqual(["report paused"]);

    watched.stopCallers();
    await setPaused(false);
    expect(await watched.alertsAt(DAY_MS + 2 * HOUR_MS + MINUTE_MS)).toEqual([]);
    expect(await watched.alertsAt(DAY_MS + 2 * HOUR_MS + 3 * MINUTE_MS)).toEqual(["report overdue"]);
  });

  it("raises none in the first ten minutes after a start from zero", async () => {
    const watched = await Watched.start(1, {});
    await watched.alertsAt(0);
    const morningAt = DAY_MS + 7 * HOUR_MS;
    await watched.scheduled.recreate(morningAt);
    expect(await watched.alertsAt(morningAt + 9 * MINUTE_MS)).toEqual([]);
    expect(await watched.alertsAt(morningAt + 11 * MINUTE_MS)).toEqual(["report overdue"]);
  });

  it("raises none in an isolated pod, while the others run the job", async () => {
    const watched = await Watched.start(3, {});
    const { scheduled } = watched;
    await watched.alertsAt(0);
    scheduled.world.isolate(scheduled.world.follower());
    await watched.alertsAt(DAY_MS);
    await scheduled.untilStarts(2);
    expect(await watched.alertsAt(DAY_MS + 2 * HOUR_MS)).toEqual([]);
  });

  it("raises none if only the previous schedule was due", async () => {
    const watched = await Watched.start(1, { calendar: calendarOf("0 0 * * *", "UTC") });
    const { scheduled } = watched;
    await watched.alertsAt(0);
    watched.stopCallers();
    const weekly = calendarOf(`0 0 * * ${new Date(scheduled.dueAt).getUTCDay()}`, "UTC");
    scheduled.follow(0, { calendar: weekly });
    await watched.alertsAt(MINUTE_MS);
    watched.stopCallers();

    scheduled.setClocks(scheduled.dueAt + DAY_MS + 2 * HOUR_MS);
    const failedJobsWith = (calendar: typeof weekly | undefined) => scheduled.jobs(0).sample(() => calendar).failedJobs;
    expect([failedJobsWith(weekly), failedJobsWith(undefined)]).toEqual([[], [{ name: "report", outcome: "overdue" }]]);
  });
});

describe("removed jobs with shorter names", () => {
  /** They all run in the first night, and so does `report`. */
  async function afterRemoval(result: typeof FAILS | typeof SUCCEEDS): Promise<Watched> {
    const watched = await Watched.start(1, {});
    const { scheduled } = watched;
    const schedule = { calendar: DAILY, attempts: 1, maxDelayMs: HOUR_MS };
    const names = Array.from({ length: MAX_METRIC_JOBS }, (_, n) => `t${n}`);
    for (const name of names) scheduled.jobs(0).plan(name, schedule, null);
    await runNight(watched, 0);

    for (const name of names) {
      const { run } = scheduled.jobs(0).plan(name, schedule, null);
      await scheduled.pods.run(0, { lock: name, ...run, ...result });
    }
    expect(watched.scheduled.jobs(0).sample().jobs[result.outcome]).toBeGreaterThanOrEqual(MAX_METRIC_JOBS);
    return watched;
  }

  async function runNight({ scheduled }: Watched, afterMs: number): Promise<void> {
    scheduled.setClocks(scheduled.dueAt + afterMs);
    await scheduled.untilStarts(scheduled.starts.length + 1);
    await scheduled.world.run(D);
  }

  it("give up their series once they are an hour overdue", async () => {
    const watched = await afterRemoval(SUCCEEDS);
    await runNight(watched, DAY_MS);
    watched.scheduled.setClocks(watched.scheduled.dueAt + DAY_MS + 61 * MINUTE_MS);
    const { lastStarts, lastSuccesses } = watched.scheduled.jobs(0).sample();
    for (const series of [lastStarts, lastSuccesses]) expect(series.map(({ name }) => name)).toContain("report");
    expect(lastStarts).toHaveLength(MAX_METRIC_JOBS);
  });

  it("leave a job its series after it has moved to another scheduler", async () => {
    const watched = await afterRemoval(SUCCEEDS);
    const { scheduled } = watched;
    watched.stopCallers();
    scheduled.setClocks(scheduled.dueAt + 5 * DAY_MS);
    expect(await scheduled.pods.run(0, SUCCEEDS)).toBe("started");
    expect(
      scheduled
        .jobs(0)
        .sample()
        .lastStarts.map(({ name }) => name),
    ).toContain("report");
  });

  it.for([SUCCEEDS, FAILS])("hide no overdue job, although their last runs have $outcome", async (result) => {
    const watched = await afterRemoval(result);
    for (const night of [1, 2]) await runNight(watched, night * DAY_MS);
    watched.stopCallers();
    const alerts = await watched.alertsAt(3 * DAY_MS + 2 * HOUR_MS);
    expect(alerts).toContain("report overdue");
    expect(alerts).toHaveLength(MAX_METRIC_JOBS);
  });
});

describe("another schedule of a nightly job, which no pod follows any more,", () => {
  const AFTERNOON = calendarEvery(DAY_MS, 14, 14 * HOUR_MS);

  /** The nightly caller has made these runs in the first pod. */
  async function afterNights(nights: number, prepare?: (scheduled: Scheduled) => void): Promise<Watched> {
    const watched = await Watched.start(2);
    prepare?.(watched.scheduled);
    watched.scheduled.follow(0);
    await watched.scheduled.world.run(SETTLE_MS);
    for (let night = 0; night < nights; night += 1) await pass(watched, night * DAY_MS);
    return watched;
  }

  async function pass(watched: Watched, afterMs: number): Promise<readonly string[]> {
    await watched.alertsAt(afterMs);
    await watched.scheduled.world.run(SETTLE_MS);
    return watched.alerts();
  }

  /** A process in the second pod follows the calendar for a moment, an hour before it is due. */
  async function alertsAfterVisit(
    watched: Watched,
    calendar: Calendar,
    dueAfterMs: number,
  ): Promise<readonly string[]> {
    const { scheduled } = watched;
    await pass(watched, dueAfterMs - HOUR_MS);
    scheduled.follow(1, { calendar });
    await scheduled.world.run(SETTLE_MS);
    scheduled.clients.get(1)?.crash();

    await pass(watched, dueAfterMs + 5 * MINUTE_MS);
    await scheduled.world.run(MINUTE_MS, 100);
    return pass(watched, dueAfterMs + 70 * MINUTE_MS);
  }

  it.for([1, 10])("raises no alert if it has never run, after %i nights", async (nights) => {
    const watched = await afterNights(nights);
    expect(await alertsAfterVisit(watched, AFTERNOON, (nights - 1) * DAY_MS + 14 * HOUR_MS)).toEqual([]);
    expect(watched.scheduled.missed).toEqual([]);
  });

  it("raises no alert if it has shared only the nightly runs", async () => {
    const watched = await afterNights(1);
    expect(await alertsAfterVisit(watched, calendarEvery(12 * HOUR_MS), 12 * HOUR_MS)).toEqual([]);
  });

  it("raises the alert if it has run, although it has restarted since the nightly run", async () => {
    const watched = await afterNights(1, (scheduled) => scheduled.follow(1, { calendar: AFTERNOON }));
    await pass(watched, 14 * HOUR_MS);
    watched.scheduled.clients.get(1)?.crash();
    await pass(watched, DAY_MS);

    expect(await alertsAfterVisit(watched, AFTERNOON, DAY_MS + 14 * HOUR_MS)).toEqual(["report overdue"]);
    expect(watched.scheduled.dueTimes).toEqual([0, 14 * HOUR_MS, DAY_MS]);
  });

  it("raises the alert if its runs may have left the history", async () => {
    const watched = await afterNights(10);
    const dueAt = watched.scheduled.dueAt + 9 * DAY_MS + 14 * HOUR_MS;
    const monthly = calendarEvery(30 * DAY_MS, 30, dueAt);
    expect(await alertsAfterVisit(watched, monthly, 9 * DAY_MS + 14 * HOUR_MS)).toEqual(["report overdue"]);
  });
});

describe("two followed schedules of a paused job", () => {
  it("replace each other's definition at most once after their due times", async () => {
    const scheduled = await Scheduled.start(2);
    const { world } = scheduled;
    for (const pod of [0, 1]) {
      scheduled.follow(pod, { calendar: calendarEvery(DAY_MS, pod + 1, (pod + 1) * HOUR_MS) });
      await world.run(SETTLE_MS);
    }
    const pause = scheduled.jobs(0).steering.setPaused("report", true);
    await world.run(20_000, 100);
    await pause;

    let writes = 0;
    scheduled.jobs(0).operations.watch("report", () => (writes += 1));
    scheduled.setClocks(scheduled.dueAt + 3 * HOUR_MS);
    await world.run(3 * MINUTE_MS, 100);
    expect(writes).toBe(1);
  });
});
