/** Which runs count for `tenure_jobs_stuck`, in simulated groups. */
import { describe, expect, it } from "vitest";
import { featuresOf } from "../simulation/engine/features.ts";
import { JobPods } from "./support/job-pods.ts";

const PERIOD_MS = 25_000;
const HOUR_MS = 3_600_000;

const stuckIn = ({ world }: JobPods): readonly number[] =>
  world.ordinals().map((pod) => featuresOf(world.node(pod)).jobs.sample().stuckJobs);

describe("a run in progress", () => {
  it("is stuck from the skip of a later occurrence until its end, but not for calls for its own", async () => {
    const pods = await JobPods.start(3);
    const dueAt = pods.now();
    await pods.run(0, { dueAt, workMs: 2 * PERIOD_MS });
    await pods.run(1, { dueAt });
    await pods.world.run(PERIOD_MS);
    await pods.run(1, { dueAt, retryFailed: true });
    expect(stuckIn(pods)).toEqual([0, 0, 0]);
    await pods.run(1, { dueAt: dueAt + PERIOD_MS });
    expect(stuckIn(pods)).toEqual([0, 1, 0]);
    await pods.world.run(PERIOD_MS);
    expect(stuckIn(pods)).toEqual([0, 0, 0]);
    await pods.run(0, { dueAt: dueAt + 2 * PERIOD_MS, workMs: HOUR_MS });
    await pods.world.run(1_000);
    expect(stuckIn(pods), "the next run").toEqual([0, 0, 0]);
  });

  it.each([0, 20_000])("is stuck once a pod calls again without a due time (keep time: %d ms)", async (keepMs) => {
    const pods = await JobPods.start(3);
    await pods.run(0, { keepMs, workMs: HOUR_MS });
    await pods.world.run(1_000);
    await pods.run(1, { keepMs });
    // Another process of the same pod.
    await pods.run(1, { keepMs });
    await pods.world.run(PERIOD_MS);
    // This pod's scheduler is late.
    await pods.run(2, { keepMs });
    expect(stuckIn(pods)).toEqual([0, 0, 0]);
    await pods.run(0, { keepMs });
    await pods.run(1, { keepMs });
    expect(stuckIn(pods)).toEqual([1, 1, 0]);
  });

  it("is stuck if the client of a later occurrence gives up before its denial", async () => {
    const pods = await JobPods.start(2);
    await pods.run(0, { dueAt: pods.now(), workMs: HOUR_MS });
    expect(await pods.run(1, { dueAt: pods.now() + PERIOD_MS, timeoutMs: 1_000 })).toBe("cancelled");
    expect(stuckIn(pods)).toEqual([0, 1]);
  });

  it("is not stuck for calls within its keep time", async () => {
    const pods = await JobPods.start(2);
    await pods.run(0, { keepMs: HOUR_MS, workMs: HOUR_MS });
    await pods.run(1, { keepMs: HOUR_MS });
    await pods.world.run(PERIOD_MS);
    await pods.run(1, { keepMs: HOUR_MS });
    expect(stuckIn(pods)).toEqual([0, 0]);
  });

  it("is stuck after two periods, even if the only scheduler waits for the run", async () => {
    const pods = await JobPods.start(1);
    await pods.run(0, { dueAt: pods.now(), periodMs: PERIOD_MS, workMs: HOUR_MS });
    await pods.world.run(1.9 * PERIOD_MS);
    expect(stuckIn(pods)).toEqual([0]);
    await pods.world.run(0.2 * PERIOD_MS);
    expect(stuckIn(pods)).toEqual([1]);
  });

  it("is stuck after the interval of the earlier runs, even if every scheduler waits for the run", async () => {
    const pods = await JobPods.start(2);
    const dueAt = pods.now();
    for (const ago of [2, 1]) await pods.run(0, { dueAt: dueAt - ago * PERIOD_MS });
    await pods.run(0, { dueAt, attemptsLeft: 0, workMs: HOUR_MS });
    await pods.world.run(0.9 * PERIOD_MS);
    expect(stuckIn(pods)).toEqual([0, 0]);
    await pods.world.run(0.2 * PERIOD_MS);
    expect(stuckIn(pods)).toEqual([1, 1]);
  });
});
