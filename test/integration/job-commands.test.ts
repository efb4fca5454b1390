/** `tenure jobs`, `run`, `pause` and `resume` in simulated groups: J20 and J21 of docs/internals/jobs.md. */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { TenureError } from "../../src/base/errors.ts";
import { SCHEDULE_ATTEMPT_TIMEOUT_MS } from "../../src/features/jobs/abandoned-runs.ts";
import { jobRows } from "../../src/cli/jobs.ts";
import { calendarOf, recordedCalendar } from "../../src/features/jobs/schedule/calendar.ts";
import { IMMEDIATE, UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { D } from "../support/timing.ts";
import { setPromoted } from "./support/promotion.ts";
import {
  afterFirstRun,
  DAILY,
  DAY_MS,
  ENDLESS,
  HOUR_MS,
  MINUTE_MS,
  MINUTELY,
  type Options,
  Scheduled,
} from "./support/scheduled.ts";

describe("an operator", () => {
  const FAILS = { workMs: 5, outcome: "failed" } as const;
  const SUCCEEDS = { workMs: 5, outcome: "succeeded" } as const;
  const iso = (at: number): string => new Date(at).toISOString();

  /** Resolves to the command's result, or to the code of its error. */
  async function settled<T>({ world }: Scheduled, command: Promise<T>, limitMs = 5 * MINUTE_MS): Promise<unknown> {
    const results: unknown[] = [];
    void command
      .catch((error: unknown) => (error instanceof TenureError ? error.code : error))
      .then((result) => results.push(result));
    await world.until("the command has ended", () => results.length > 0, limitMs);
    return results[0];
  }
  const run = (scheduled: Scheduled, pod: number, dueAt: number | null, force = false) =>
    scheduled
      .jobs(pod)
      .steering.run("report", { due: dueAt === null ? null : iso(dueAt), force, isAbandoned: () => false, calendarOf });
  const pause = (scheduled: Scheduled, paused: boolean, pod = 0) =>
    settled(scheduled, scheduled.jobs(pod).steering.setPaused("report", paused));
  const status = (scheduled: Scheduled) => scheduled.jobs(0).list("report").statuses?.[0];

  it("backfills more dates than the record lists, from three pods at once, each with its attempts", async () => {
    const work: Options["work"] = ({ attemptsLeft, dueAt }) =>
      attemptsLeft === 1 && dueAt % (2 * DAY_MS) === 0 ? FAILS : { workMs: 500, outcome: "succeeded" };
    const scheduled = await afterFirstRun(3, { attempts: 2, work });
    const dates = Array.from({ length: 12 }, (_, at) => scheduled.dueAt - (at + 1) * DAY_MS);
    const results = await settled(
      scheduled,
      Promise.all(dates.map((at, n) => run(scheduled, n % 3, at, true))),
      10 * MINUTE_MS,
    );
    expect(results).toMatchObject(dates.map((dueAt) => ({ dueAt, outcome: "succeeded" })));
    const counts = dates.map((at) => scheduled.starts.filter(({ dueAt }) => dueAt === at).length);
    expect(counts).toEqual(dates.map((at) => (at % (2 * DAY_MS) === 0 ? 2 : 1)));
    expect(scheduled.missed).toEqual([]);
    expect(await settled(scheduled, run(scheduled, 1, scheduled.dueAt))).toBe("job_would_repeat");
  });

  it("reads from the history which nights still need a backfill", async () => {
    const scheduled = await afterFirstRun(1);
    const skipTo = async (offsetMs: number): Promise<void> => {
      scheduled.setClocks(scheduled.dueAt + offsetMs);
      await scheduled.world.run(10_000);
    };
    const nightOf = (at: number): number => (at - scheduled.dueAt) / DAY_MS;
    const misses = () =>
      (scheduled.jobs(0).list("report").history ?? [])
        .filter(({ outcome }) => outcome === "missed")
        .map(({ dueAt, lastDueAt = dueAt, mayHaveRun = false }) => [nightOf(dueAt), nightOf(lastDueAt), mayHaveRun]);

    for (const offsetMs of [1.5 * DAY_MS, 2 * DAY_MS, 5.5 * DAY_MS]) await skipTo(offsetMs);
    await settled(scheduled, run(scheduled, 0, scheduled.dueAt + 4 * DAY_MS));
    expect(misses()).toEqual([5, 3, 1].map((night) => [night, night, false]));

    for (let night = 6; night <= 14; night += 1) await skipTo(night * DAY_MS);
    expect(misses()).toEqual([[3, 5, true]]);
  });

  it("gets the outcome of a run whose pod is lost", async () => {
    const work: Options["work"] = ({ attemptsLeft, dueAt }) =>
      attemptsLeft === 1 && dueAt % DAY_MS !== 0 ? ENDLESS() : { workMs: 5, outcome: "succeeded" };
    const scheduled = await Scheduled.start(3);
    for (const pod of [1, 2]) scheduled.follow(pod, { attempts: 2, work });
    await scheduled.untilStarts(1);
    const command = run(scheduled, 0, null);
    await scheduled.untilStarts(2);
    const pod = scheduled.starts[1]?.pod ?? 0;
    scheduled.clients.get(pod)?.crash();
    await scheduled.world.kill(pod, "lost");
    expect(await settled(scheduled, command)).toMatchObject({ outcome: "succeeded" });
    expect(scheduled.starts).toHaveLength(3);
  });

  it("is told if no pod follows the schedule, and the request does not start later", async () => {
    const scheduled = await afterFirstRun(1);
    scheduled.clients.get(0)?.stop();
    expect(await settled(scheduled, run(scheduled, 0, null))).toBe("pod_unavailable");
    scheduled.follow(0);
    await scheduled.world.run(MINUTE_MS);
    expect(scheduled.dueTimes).toEqual([0]);
  });

  it("keeps the remaining attempts through a long pause", async () => {
    const scheduled = await afterFirstRun(1, { attempts: 2, work: () => FAILS });
    expect(status(scheduled)).toMatchObject({ state: "waiting", attempt: 1, attempts: 2 });
    await pause(scheduled, true);
    await scheduled.world.run(SCHEDULE_ATTEMPT_TIMEOUT_MS + MINUTE_MS);
    expect([scheduled.dueTimes, status(scheduled)?.state]).toEqual([[0], "paused"]);
    expect(await settled(scheduled, run(scheduled, 0, null))).toBe("job_paused");
    await pause(scheduled, false);
    await scheduled.world.run(5_000);
    expect([scheduled.dueTimes, status(scheduled)?.failure]).toEqual([[0, 0], "failed"]);
  });

  it("is alerted to a forgotten pause, then to the night that it has cost, until that night is run", async () => {
    const scheduled = await afterFirstRun(1);
    await pause(scheduled, true);
    await scheduled.recreate(DAY_MS + 2 * HOUR_MS, {});
    expect(status(scheduled)).toMatchObject({ failure: "paused", owedAt: scheduled.dueAt + DAY_MS });
    await pause(scheduled, false);
    await scheduled.world.run(5_000);
    expect([scheduled.missed, status(scheduled)?.failure]).toEqual([[[DAY_MS, DAY_MS]], "missed"]);
    expect(await settled(scheduled, run(scheduled, 0, scheduled.dueAt + DAY_MS))).toMatchObject({
      outcome: "succeeded",
    });
    expect([scheduled.dueTimes, status(scheduled)?.failure]).toEqual([[0, DAY_MS], undefined]);
  });

  it.each([1, 2, 3])("keeps a pause if all %i pods are lost as the command returns", async (size) => {
    const scheduled = await Scheduled.start(size, { attempts: 3 });
    await scheduled.world.run(5_000);
    expect(await pause(scheduled, true, size - 1)).toEqual({ runningIn: null, isDurable: true });
    await scheduled.loseAll({ attempts: 3 });
    expect([scheduled.dueTimes, status(scheduled)?.state]).toEqual([[], "paused"]);
  });

  it("keeps a pause of two months if all pods are lost", async () => {
    const scheduled = await afterFirstRun(1, { attempts: 2 });
    await pause(scheduled, true);
    scheduled.setClocks(scheduled.dueAt + 60 * DAY_MS);
    await scheduled.world.run(MINUTE_MS);
    await scheduled.loseAll({ attempts: 2 });
    expect(status(scheduled)).toMatchObject({ state: "paused", failure: "paused" });
  });

  it("keeps a pause if a pod that has not heard of it recovers the group with its ticket", async () => {
    const scheduled = await Scheduled.start(3, { attempts: 2 });
    const { world, pods } = scheduled;
    await world.run(5_000);
    const [leader = 0, other = 0, survivor = 0] = pods.byRole;
    world.isolate(survivor);
    expect(await pause(scheduled, true, leader)).toMatchObject({ isDurable: true });
    for (const pod of [leader, other]) await world.kill(pod, "lost");
    await world.run(MINUTE_MS);

    expect(world.events.findLast(({ event }) => event.kind === "founded")?.event).toMatchObject({
      withTicket: true,
    });
    expect([scheduled.dueTimes, scheduled.jobs(survivor).list().statuses?.[0]?.state]).toEqual([[], "paused"]);
  });

  it("is told if the Lease does not have the pause", async () => {
    const scheduled = await afterFirstRun(1);
    await scheduled.world.run(MINUTE_MS);
    scheduled.world.setApiTiming(0, UNREACHABLE);
    expect(await pause(scheduled, true)).toEqual({ runningIn: null, isDurable: false });
    scheduled.world.setApiTiming(0, IMMEDIATE);
    expect(await pause(scheduled, true)).toEqual({ runningIn: null, isDurable: true });
  });

  it("keeps a run by hand out of a pause, and is told of the run in progress", async () => {
    const scheduled = await afterFirstRun(2, { work: () => ({ workMs: 20_000, outcome: "succeeded" }) });
    expect(await pause(scheduled, true)).toMatchObject({ runningIn: `app-${scheduled.starts[0]?.pod}` });
    await scheduled.world.run(30_000);
    expect(await scheduled.pods.run(1)).toBe("job_paused");
    expect(await scheduled.pods.run(1, { dueAt: scheduled.dueAt - DAY_MS })).toBe("job_paused");
  });

  it("is told if a pause interrupts the attempts of a run", async () => {
    const scheduled = await afterFirstRun(1, {
      attempts: 2,
      work: ({ dueAt }) => (dueAt % DAY_MS === 0 ? SUCCEEDS : FAILS),
    });
    const command = settled(scheduled, run(scheduled, 0, null));
    scheduled.world.after(10_000, () => void scheduled.jobs(0).steering.setPaused("report", true));
    expect([await command, scheduled.starts.length]).toEqual(["job_paused", 2]);
  });

  it("leaves tonight's attempts alone with a rerun of an earlier night", async () => {
    const work: Options["work"] = ({ attemptsLeft, dueAt }) =>
      attemptsLeft > 0 && dueAt > lastWeek ? FAILS : SUCCEEDS;
    const scheduled = await Scheduled.start(2);
    const lastWeek = scheduled.dueAt - 7 * DAY_MS;
    for (const pod of [0, 1]) scheduled.follow(pod, { attempts: 3, work });
    await scheduled.untilStarts(1);
    await scheduled.world.run(D);
    expect(await scheduled.pods.run(0, { dueAt: lastWeek })).toBe("already-ran");
    expect(await settled(scheduled, run(scheduled, 1, lastWeek, true))).toMatchObject({ outcome: "succeeded" });
    expect(scheduled.dueTimes).toEqual([0, 0, 0, -7 * DAY_MS]);
  });

  it("can rerun a failed night without force after the only pod has been replaced", async () => {
    const scheduled = await afterFirstRun(1, { work: () => FAILS });
    await scheduled.recreate(DAY_MS, {});
    await scheduled.recreate(DAY_MS + HOUR_MS, {});
    expect(
      scheduled
        .jobs(0)
        .list("report")
        .history?.map(({ outcome }) => outcome),
    ).toEqual(["succeeded", "failed"]);
    expect(await settled(scheduled, run(scheduled, 0, scheduled.dueAt))).toMatchObject({ outcome: "succeeded" });
  });

  it("needs force for a mailing that a lost group may have sent", async () => {
    const scheduled = await afterFirstRun(1);
    const dueAt = scheduled.dueAt + DAY_MS;
    await scheduled.world.run(MINUTE_MS);
    await scheduled.loseAll({}, DAY_MS + MINUTE_MS);
    expect(status(scheduled)).toMatchObject({ state: "missed", mayHaveRun: true });
    expect(await scheduled.pods.run(0, { dueAt })).toBe("job_unrecorded");
    expect(await settled(scheduled, run(scheduled, 0, dueAt))).toBe("job_would_repeat");
    expect(await settled(scheduled, run(scheduled, 0, dueAt, true))).toMatchObject({ outcome: "succeeded" });
    expect([scheduled.dueTimes, status(scheduled)?.state]).toEqual([[0, DAY_MS], "succeeded"]);
  });

  it.each([
    { force: true, attempts: 1, first: SUCCEEDS },
    { force: false, attempts: 2, first: FAILS },
  ])("reruns a night once if a pod returns with its old record: $first.outcome", async ({ force, attempts, first }) => {
    const scheduled = await Scheduled.start(3);
    const { world, starts } = scheduled;
    const [leader = 0, other = 0, returning = 0] = scheduled.pods.byRole;
    const work = () => (starts.length < attempts ? first : { ...SUCCEEDS, workMs: 20_000 });
    for (const pod of [leader, other]) scheduled.follow(pod, { attempts, work });
    await scheduled.untilStarts(attempts);
    await world.run(D);
    world.isolate(returning);
    await world.until("the pod is removed", () => world.members().length === 2, 5 * MINUTE_MS);

    const command = run(scheduled, leader, scheduled.dueAt, force);
    await scheduled.untilStarts(attempts + 1);
    world.heal();
    await world.run(15_000);
    expect([world.members().length, scheduled.jobs(leader).list().statuses?.[0]?.state]).toEqual([3, "running"]);
    expect(await settled(scheduled, command)).toMatchObject({ outcome: "succeeded" });
    await world.run(MINUTE_MS);
    expect(starts).toHaveLength(attempts + 1);
  });

  it("gets one extra run if the scheduled one overtakes a caller that was advised to make it", async () => {
    const scheduled = await Scheduled.start(2);
    const { world, pods, dueAt } = scheduled;
    scheduled.follow(1, { work: () => ({ ...SUCCEEDS, workMs: 2_000 }) });
    await world.run(dueAt - 700 - pods.now());
    const command = run(scheduled, 0, null);
    await world.run(500);
    const plan = scheduled.jobs(0).plan("report", { calendar: DAILY, attempts: 1, maxDelayMs: HOUR_MS }, null);
    await scheduled.untilStarts(1);
    expect(await pods.run(0, { ...plan.run, outcome: "succeeded" })).toBe("started");
    expect(await settled(scheduled, command)).toMatchObject({ dueAt: plan.run?.dueAt, outcome: "succeeded" });
    await world.run(30_000);
    expect(scheduled.dueTimes).toEqual([0]);
  });

  it("can run a missed night at once, although a pause has held back the attempts of the one before", async () => {
    const scheduled = await afterFirstRun(1, { attempts: 3, work: () => FAILS });
    await pause(scheduled, true);
    scheduled.setClocks(scheduled.dueAt + DAY_MS + 2 * HOUR_MS);
    await pause(scheduled, false);
    void run(scheduled, 0, scheduled.dueAt + DAY_MS);
    await scheduled.world.run(10_000);
    expect(scheduled.dueTimes).toEqual([0, DAY_MS]);
  });

  it("has the attempts of a backfill continued after the loss of all pods", async () => {
    const scheduled = await Scheduled.start(1);
    scheduled.follow(0, { attempts: 2, work: ({ dueAt }) => (dueAt < scheduled.dueAt ? ENDLESS() : SUCCEEDS) });
    await scheduled.untilStarts(1);
    run(scheduled, 0, scheduled.dueAt - DAY_MS, true).catch(() => undefined);
    await scheduled.world.run(MINUTE_MS);
    await scheduled.loseAll({ attempts: 2 });
    expect(scheduled.dueTimes).toEqual([0, -DAY_MS, -DAY_MS]);
  });

  it("sees which night has failed after a backfill of another", async () => {
    const scheduled = await Scheduled.start(1);
    scheduled.follow(0, { work: ({ dueAt }) => (dueAt < scheduled.dueAt ? SUCCEEDS : FAILS) });
    await scheduled.untilStarts(1);
    await settled(scheduled, run(scheduled, 0, scheduled.dueAt - DAY_MS, true));
    const due = iso(scheduled.dueAt).replace(".000", "");
    expect(jobRows(scheduled.jobs(0).list())[0]?.cells[1]).toBe(`failed (due ${due})`);
  });

  it("does not see a job as overdue that has moved to another scheduler", async () => {
    const scheduled = await afterFirstRun(1);
    scheduled.clients.get(0)?.stop();
    scheduled.setClocks(scheduled.dueAt + DAY_MS + MINUTE_MS);
    await scheduled.pods.run(0, { outcome: "succeeded" });
    expect(status(scheduled)?.state).toBe("succeeded");
  });

  it.each([
    { hasDue: true, repair: { outcome: "succeeded" } },
    { hasDue: false, repair: { outcome: "succeeded" } },
    { hasDue: false, repair: {} },
  ] as const)("is alerted to another scheduler's job during its next run too: %j", async ({ hasDue, repair }) => {
    const scheduled = await Scheduled.start(1);
    const { pods, world } = scheduled;
    const due = () => hasDue && { dueAt: pods.now() };
    await pods.run(0, { ...due(), outcome: "failed" });
    await pods.run(0, { ...due(), ...repair, workMs: 5_000 });
    expect(scheduled.jobs(0).sample().failedJobs).toEqual([{ name: "report", outcome: "failed" }]);
    await world.run(6_000);
    expect(scheduled.jobs(0).sample().failedJobs).toHaveLength(hasDue ? 1 : 0);
    scheduled.setClocks(pods.now() + HOUR_MS);
    expect(scheduled.jobs(0).sample().failedJobs).toEqual([]);
    expect(pods.records(0)[0]).not.toHaveProperty("failedDue");
  });

  it("shares a forced run with another operator who names the same night at once", async () => {
    const scheduled = await afterFirstRun(2);
    const commands = [run(scheduled, 0, scheduled.dueAt - DAY_MS, true)];
    await scheduled.world.run(10);
    commands.push(run(scheduled, scheduled.world.leader(), scheduled.dueAt - DAY_MS, true));
    const results = await settled(scheduled, Promise.all(commands));
    expect(results).toMatchObject([{ outcome: "succeeded" }, { outcome: "succeeded" }]);
    expect(scheduled.dueTimes).toEqual([0, -DAY_MS]);
  });

  it.each([false, true])("joins a rerun that another operator has started, with force %s", async (force) => {
    const failures = [FAILS];
    const work: Options["work"] = () => failures.pop() ?? { ...SUCCEEDS, workMs: 8_000 };
    const scheduled = await Scheduled.start(2);
    scheduled.follow(0, { calendar: calendarOf("0 0 * * *", "UTC"), work });
    await scheduled.untilStarts(1);
    const first = run(scheduled, 0, scheduled.dueAt, force);
    await scheduled.untilStarts(2);
    await scheduled.world.run(3_000);

    const results = await settled(scheduled, Promise.all([first, run(scheduled, 1, scheduled.dueAt, force)]));
    expect(results).toMatchObject([{ outcome: "succeeded" }, { outcome: "succeeded", wasRunning: true }]);
    expect(scheduled.dueTimes).toEqual([0, 0]);
  });

  it.each([
    { failure: "no due time", hasDue: false, failedJobs: [] },
    { failure: "a later due time", hasDue: true, failedJobs: [{ name: "report", outcome: "failed" }] },
  ])("sees an earlier occurrence's success after a failure with $failure", async ({ hasDue, failedJobs }) => {
    const scheduled = await Scheduled.start(1);
    const { pods, world } = scheduled;
    await pods.run(0, { ...(hasDue && { dueAt: pods.now() }), outcome: "failed" });
    await pods.run(0, { dueAt: pods.now() - HOUR_MS, outcome: "succeeded" });
    await world.run(D);
    expect(scheduled.jobs(0).sample().failedJobs).toEqual(failedJobs);
  });

  it.each([
    { tuesday: "failed", failedJobs: [{ name: "report", outcome: "failed" }] },
    { tuesday: "succeeded", failedJobs: [] },
  ] as const)("repairs Monday after a failure by hand, and Tuesday has $tuesday", async ({ tuesday, failedJobs }) => {
    const scheduled = await Scheduled.start(1);
    const { pods, world } = scheduled;
    await pods.run(0, { dueAt: pods.now() - 3 * DAY_MS, outcome: "failed" });
    await pods.run(0, { dueAt: pods.now() - DAY_MS, outcome: tuesday });
    await pods.run(0, { outcome: "failed" });
    await pods.run(0, { dueAt: pods.now() - 2 * DAY_MS, outcome: "succeeded" });
    await world.run(D);
    expect(scheduled.jobs(0).sample().failedJobs).toEqual(failedJobs);
  });

  const LONG = "JAN,FEB,MAR,APR,MAY,JUN,JUL,AUG,SEP,OCT,NOV,DEC";
  const dailyAt = (hour: number, months: string) => ({ calendar: calendarOf(`0 ${hour} * ${months} *`, "UTC") });

  it.each([
    { length: "short", months: "*" },
    { length: "long", months: LONG },
  ])("needs force for an earlier time of a changed $length expression", async ({ months }) => {
    const scheduled = await afterFirstRun(1, dailyAt(0, months));
    await scheduled.recreate(2 * HOUR_MS, dailyAt(1, months));
    expect(await settled(scheduled, run(scheduled, 0, scheduled.dueAt + HOUR_MS))).toBe("job_would_repeat");
    const forced = run(scheduled, 0, scheduled.dueAt + HOUR_MS, true);
    expect(await settled(scheduled, forced)).toMatchObject({ outcome: "succeeded" });
  });

  it.each([
    { length: "short", months: "*", error: "job_would_repeat" },
    { length: "long", months: LONG, error: "pod_unavailable" },
  ])("repeats no night of the group's $length expression in a canary with another", async ({ months, error }) => {
    const scheduled = await Scheduled.start(2);
    scheduled.follow(0, dailyAt(0, months));
    await scheduled.untilStarts(1);
    setPromoted(scheduled.world, [1], false);
    scheduled.setClocks(scheduled.dueAt + 2 * HOUR_MS);
    scheduled.follow(1, dailyAt(1, months));
    await scheduled.world.run(D);

    const options = { due: iso(scheduled.dueAt).slice(0, 10), force: false, isAbandoned: () => false, calendarOf };
    expect(await settled(scheduled, scheduled.jobs(1).steering.run("report", options))).toBe(error);
    expect(await settled(scheduled, scheduled.jobs(0).steering.run("report", options))).toBe("job_would_repeat");
  });

  /** Pod 1 has followed a schedule that is due an hour later, and its rollout was undone before either was due. */
  async function afterUndoneRollout(months: string, options: Options = {}): Promise<Scheduled> {
    const scheduled = await Scheduled.start(2);
    scheduled.follow(0, { ...dailyAt(0, months), ...options });
    await scheduled.untilStarts(1);
    scheduled.setClocks(scheduled.dueAt + 23 * HOUR_MS);
    await scheduled.world.run(2 * MINUTE_MS);
    scheduled.follow(1, dailyAt(1, months));
    await scheduled.world.run(2 * MINUTE_MS);
    scheduled.clients.get(1)?.stop();
    return scheduled;
  }

  it("can force a night after the undone rollout of another long expression", async () => {
    const scheduled = await afterUndoneRollout(LONG);
    expect(await settled(scheduled, run(scheduled, 0, scheduled.dueAt))).toBe("pod_unavailable");
    expect(await settled(scheduled, run(scheduled, 0, scheduled.dueAt, true))).toMatchObject({ outcome: "succeeded" });
  });

  it.each([
    { rollout: "undone", removed: 1, remaining: 0 },
    { rollout: "complete", removed: 0, remaining: 1 },
  ])("sees the schedule that remains once a rollout is $rollout", async ({ removed, remaining }) => {
    const scheduled = await afterFirstRun(1, dailyAt(0, "*"));
    const { world, clients } = scheduled;
    scheduled.setClocks(scheduled.dueAt + 9 * HOUR_MS);
    await world.add(1);
    scheduled.follow(1, dailyAt(1, "*"));
    await world.run(10_000);
    clients.get(removed)?.stop();
    await world.stop(removed);
    await world.run(10_000);
    expect(scheduled.pods.records(remaining)).toMatchObject([{ definition: { cron: `0 ${remaining} * * *` } }]);
  });

  it("does not repeat a night in progress at the time of an undone schedule", async () => {
    const scheduled = await afterUndoneRollout("*", { work: () => ({ workMs: MINUTE_MS, outcome: "succeeded" }) });
    const tomorrow = scheduled.dueAt + DAY_MS;
    scheduled.setClocks(tomorrow - MINUTE_MS);
    await scheduled.untilStarts(2);
    scheduled.setClocks(tomorrow + HOUR_MS + MINUTE_MS);

    const options = { due: iso(tomorrow).slice(0, 10), force: false, isAbandoned: () => false, calendarOf };
    expect(await settled(scheduled, scheduled.jobs(0).steering.run("report", options))).toBe("job_would_repeat");
    await scheduled.world.run(2 * MINUTE_MS);
    expect(scheduled.dueTimes).toEqual([0, DAY_MS]);
  });

  it("does not repeat a night during which another schedule has come and gone", async () => {
    const scheduled = await Scheduled.start(2);
    scheduled.follow(0, { ...dailyAt(0, "*"), work: () => ({ workMs: MINUTE_MS, outcome: "succeeded" }) });
    await scheduled.untilStarts(1);
    scheduled.follow(1, dailyAt(1, "*"));
    await scheduled.world.run(10_000);
    scheduled.clients.get(1)?.stop();
    scheduled.setClocks(scheduled.dueAt + HOUR_MS + MINUTE_MS);

    expect(await settled(scheduled, run(scheduled, 0, scheduled.dueAt + HOUR_MS))).toBe("job_would_repeat");
    await scheduled.world.run(2 * MINUTE_MS);
    expect(scheduled.dueTimes).toEqual([0]);
  });

  it.each([
    { byHand: "an earlier night", offsetMs: HOUR_MS, result: { outcome: "succeeded" } },
    { byHand: "that night", offsetMs: DAY_MS - HOUR_MS, result: "job_would_repeat" },
  ])("reruns a missed night unless a run by hand is nearest to it: $byHand", async ({ offsetMs, result }) => {
    const scheduled = await afterFirstRun(1);
    scheduled.setClocks(scheduled.dueAt + offsetMs);
    await scheduled.pods.run(0, { dueAt: scheduled.dueAt + offsetMs, outcome: "succeeded" });
    await scheduled.recreate(DAY_MS + 2 * HOUR_MS, {});
    expect([await settled(scheduled, run(scheduled, 0, scheduled.dueAt + DAY_MS))]).toMatchObject([result]);
  });

  it("sees the next run of a long expression, and no text, in a pod that does not follow it", async () => {
    const scheduled = await Scheduled.start(2);
    scheduled.follow(0, dailyAt(0, LONG));
    await scheduled.untilStarts(1);
    await scheduled.world.run(D);
    const listing = { name: "report", cron: "", timeZone: "UTC", nextAt: scheduled.dueAt + DAY_MS };
    expect(scheduled.jobs(1).list().schedules).toEqual([listing]);
  });

  it("sees no job in a pod that waits for a lost group, and afterwards no doubt about an earlier miss", async () => {
    const scheduled = await afterFirstRun(1);
    const { world } = scheduled;
    await scheduled.recreate(DAY_MS + 2 * HOUR_MS, {});
    await world.run(MINUTE_MS);
    await world.kill(0, "lost");
    await world.start(0);
    await world.run(10_000);
    expect(jobRows(scheduled.jobs(0).list())).toEqual([]);
    await world.until("a new group", () => world.holders().length === 1, 10 * MINUTE_MS);
    expect([status(scheduled)?.state, status(scheduled)?.mayHaveRun]).toEqual(["missed", undefined]);
  });

  it("is not alerted again when another scheduler's job runs a week after its failure", async () => {
    const scheduled = await Scheduled.start(1);
    await scheduled.pods.run(0, { outcome: "failed" });
    scheduled.setClocks(scheduled.dueAt + 7 * DAY_MS);
    await scheduled.pods.run(0, { outcome: "succeeded", workMs: 5_000 });
    expect(scheduled.jobs(0).sample().failedJobs).toEqual([]);
  });

  it("finds each command in the log", async () => {
    const scheduled = await afterFirstRun(1);
    await pause(scheduled, true);
    await pause(scheduled, false);
    await settled(scheduled, run(scheduled, 0, scheduled.dueAt, true));
    const commands = scheduled.world.events.map(({ event }) => event).filter(({ kind }) => kind === "jobCommanded");
    expect(commands).toMatchObject([
      { command: "pause", name: "report" },
      { command: "resume" },
      { command: "run", dueAt: scheduled.dueAt, force: true },
    ]);
  });

  it("sees only the new schedule after a change, also in a pod that follows none", async () => {
    const [before, after] = [calendarOf("0 2 * * *", "UTC"), calendarOf("0 4 * * *", "UTC")];
    const scheduled = await Scheduled.start(2);
    scheduled.follow(0, { calendar: before });
    await scheduled.world.run(5_000);
    scheduled.clients.get(0)?.crash();
    scheduled.follow(0, { calendar: after });
    await scheduled.world.run(5_000);
    scheduled.setClocks(scheduled.dueAt + 3 * HOUR_MS);
    await scheduled.world.run(5_000);

    for (const pod of [0, 1]) {
      const calendars = scheduled
        .jobs(pod)
        .described(null)
        .map((record) => [record.name, present(recordedCalendar(record), "a calendar")] as const);
      const { schedules, statuses } = scheduled.jobs(pod).list(null, new Map(calendars));
      expect({ schedules, statuses }).toEqual({
        schedules: [{ name: "report", cron: "0 4 * * *", timeZone: "UTC", nextAt: scheduled.dueAt + 4 * HOUR_MS }],
        statuses: [{ name: "report", state: "new" }],
      });
    }
    expect(scheduled.world.events.filter(({ event }) => event.kind === "jobNameShared")).toEqual([]);
  });

  it("is warned if one pod keeps following two schedules with one name", async () => {
    const scheduled = await Scheduled.start(1, {});
    scheduled.follow(0, { calendar: MINUTELY });
    await scheduled.world.run(10_000);
    expect(
      scheduled
        .jobs(0)
        .list()
        .schedules?.map(({ cron }) => cron),
    ).toEqual([DAILY.cron, MINUTELY.cron]);
    expect(scheduled.world.events.map(({ event }) => event.kind)).toContain("jobNameShared");
  });

  it("sees a run that hangs as stuck, and a schedule without pods as overdue", async () => {
    const hung = await afterFirstRun(1, { calendar: MINUTELY, work: ENDLESS });
    await hung.world.run(2 * MINUTE_MS);
    expect(status(hung)?.state).toBe("stuck");

    const removed = await afterFirstRun(1);
    await removed.recreate(DAY_MS + MINUTE_MS);
    expect(status(removed)).toMatchObject({ state: "overdue", owedAt: removed.dueAt + DAY_MS });
  });
});
