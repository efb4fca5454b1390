/** The calls of scheduled jobs in a pod that awaits its promotion, or loses it. */
import { describe, expect, it } from "vitest";
import { MISSED_AFTER_MS } from "../../src/features/jobs/call/unpromoted.ts";
import { D } from "../support/timing.ts";
import { type CallOptions, JobPods } from "./support/job-pods.ts";
import { setPromoted } from "./support/promotion.ts";

const STABLE = 0;
const CANARY = 1;
const MINUTE_MS = 60_000;

/** The ways in which a scheduler that fires every minute identifies its run. */
const STYLES: readonly (readonly [string, (dueAt: number) => CallOptions])[] = [
  ["a due time", (dueAt) => ({ dueAt })],
  ["a period", (dueAt) => ({ dueAt, periodMs: MINUTE_MS, keepMs: 20_000 })],
  ["a keep time", () => ({ keepMs: 20_000 })],
  ["none of these", () => ({})],
];

async function withCanary(): Promise<JobPods> {
  const pods = await JobPods.start(2);
  setPromoted(pods.world, [CANARY], false);
  await pods.world.run(D);
  return pods;
}

/** Runs until the next minute has begun, and returns its start. */
async function nextMinute(pods: JobPods): Promise<number> {
  const dueAt = Math.ceil(pods.now() / MINUTE_MS) * MINUTE_MS;
  await pods.world.run(dueAt + 10 - pods.now());
  return dueAt;
}

async function missedRuns({ world }: JobPods): Promise<number> {
  await world.run(MISSED_AFTER_MS + D);
  return world.events.filter(({ event }) => event.kind === "jobMissed").length;
}

describe.each(STYLES)("a job with %s that the group has run before", (_, optionsAt) => {
  async function atNextRun(): Promise<{ readonly pods: JobPods; readonly options: CallOptions }> {
    const pods = await withCanary();
    await pods.run(STABLE, optionsAt(await nextMinute(pods)));
    return { pods, options: optionsAt(await nextMinute(pods)) };
  }

  it("is skipped without a warning as soon as a promoted pod has started it", async () => {
    const { pods, options } = await atNextRun();
    const early = pods.call(CANARY, options);
    await pods.world.run(2_000);
    expect(early.result).toBeNull();

    expect(await pods.run(STABLE, options)).toBe("started");
    const late = pods.call(CANARY, options);
    await pods.world.run(D / 4);
    for (const { event } of [early, late]) expect(event).toMatchObject({ event: "denied", routine: true });
    expect(await missedRuns(pods)).toBe(0);
  });

  it("runs after the promotion if the last stable pod no longer calls it", async () => {
    const { pods, options } = await atNextRun();
    const call = pods.call(CANARY, options);
    await pods.world.run(5_000);
    await pods.world.stop(STABLE);
    await pods.world.run(15_000);
    expect(call.result).toBeNull();

    setPromoted(pods.world, [CANARY], true);
    expect(await pods.results([call])).toEqual(["started"]);
    expect(await missedRuns(pods)).toBe(0);
  });

  it("counts as missed if no promoted pod calls it, although the next run succeeds", async () => {
    const { pods, options } = await atNextRun();
    expect(await pods.run(CANARY, options)).toBe("ineligible");
    expect(await pods.run(STABLE, optionsAt(await nextMinute(pods)))).toBe("started");
    expect(await missedRuns(pods)).toBe(1);
  });
});

describe("a call in an unpromoted pod", () => {
  it("is skipped at once, and not missed, if only the new revision has the job", async () => {
    const pods = await withCanary();
    expect(pods.call(CANARY, { dueAt: pods.now() }).event).toMatchObject({ event: "denied", routine: true });
    expect(await missedRuns(pods)).toBe(0);
  });

  it.each([true, false])("does not wait for a scheduler that fires at other times (period: %s)", async (hasPeriod) => {
    const pods = await withCanary();
    const periodMs = 4 * MINUTE_MS;
    const dueAt = await nextMinute(pods);
    const optionsAt = (at: number): CallOptions => (hasPeriod ? { dueAt: at, periodMs } : {});
    await pods.run(STABLE, optionsAt(dueAt - periodMs));
    await pods.world.run(20_000);

    expect(pods.call(CANARY, optionsAt(dueAt)).event).toMatchObject({ event: "denied", routine: true });
    await pods.world.run(periodMs - 21_000);
    expect(await pods.run(STABLE, optionsAt(dueAt))).toBe("started");
    expect(await missedRuns(pods)).toBe(0);
  });

  it("stands by for any job while no pod is promoted, and then warns about a known one", async () => {
    const pods = await withCanary();
    await pods.run(STABLE);
    await pods.world.stop(STABLE);
    await pods.world.run(10_000);

    const calls = [pods.call(CANARY), pods.call(CANARY, { lock: "new" })];
    await pods.world.run(20_000);
    expect(calls.map(({ result }) => result)).toEqual([null, null]);
    await pods.results(calls);
    expect(calls.map(({ event }) => event)).toMatchObject([{ routine: false }, { routine: true }]);
    expect(await missedRuns(pods)).toBe(1);
  });

  it("with a count follows the attempts of a promoted pod, and makes the next one after its promotion", async () => {
    const pods = await withCanary();
    const dueAt = pods.now();
    const replyTo = async (attemptsLeft: number): Promise<unknown> => {
      const call = pods.call(CANARY, { dueAt, attemptsLeft });
      await pods.results([call]);
      return call.event;
    };
    expect(await replyTo(2)).toMatchObject({ awaitsPromotion: true, routine: true });

    await pods.run(STABLE, { dueAt, attemptsLeft: 2, outcome: "failed" });
    await pods.world.run(D);
    for (const left of [2, 1]) expect(await replyTo(left)).toMatchObject({ attemptsLeft: 2, lastOutcome: "failed" });

    setPromoted(pods.world, [CANARY], true);
    expect(await replyTo(1)).toMatchObject({ event: "granted" });
  });
});

it("starts a run that a pod has claimed just before it loses its promotion", async () => {
  const pods = await JobPods.start(3);
  const { world } = pods;
  const pod = world.follower();
  world.syncMs = () => 100;
  const call = pods.call(pod, { dueAt: pods.now(), workMs: 10 * D, outcome: "succeeded" });
  await world.until("the claim", () => world.core(world.leader())?.latestJobs().get("report") !== undefined);
  expect(call.result).toBeNull();

  setPromoted(world, [pod], false);
  await world.run(12 * D);
  expect(pods.records(pod)).toMatchObject([{ state: "succeeded" }]);
});
