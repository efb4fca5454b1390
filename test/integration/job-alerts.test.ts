/** How long the gauges of TenureJobFailed report a job. test/chart/rules has the tests of the rule itself. */
import { describe, expect, it } from "vitest";
import { MAX_METRIC_JOBS } from "../../src/base/limits.ts";
import { calendarOf } from "../../src/features/jobs/schedule/calendar.ts";
import { JobGauges } from "../simulation/workloads/job-gauges.ts";
import { D } from "../support/timing.ts";
import { DAILY, DAY_MS, HOUR_MS, MINUTE_MS, type Options, Scheduled } from "./support/scheduled.ts";

const SUCCEEDS = { workMs: 5, outcome: "succeeded" } as const;
const FAILS = { workMs: 5, outcome: "failed" } as const;
/** Lets every caller ask for its plan, and finish a short run. */
const SETTLE_MS = 3 * D;

/** A group, and a Prometheus that scrapes it. */
class Watched {
  readonly scheduled: Scheduled;
  readonly #gauges = new JobGauges();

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
  async rerun(afterMs: number | null): Promise<void> {
    const { scheduled } = this;
    const due = afterMs === null ? null : new Date(scheduled.dueAt + afterMs).toISOString();
    const count = scheduled.starts.length;
    const options = { due, force: false, isAbandoned: () => false, calendarOf: () => DAILY };
    const command = scheduled.jobs(0).steering.run("report", options);
    await scheduled.untilStarts(count + 1);
    await scheduled.world.run(SETTLE_MS);
    expect(await command).toMatchObject({ outcome: "succeeded" });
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
