/** The Lease's copy of other schedulers' runs, from which the retry of a Kubernetes Job learns of a lost one (J19). */
import { describe, expect, it } from "vitest";
import { storedRecord } from "../simulation/engine/ports/stored-record.ts";
import { type CallOptions, JobPods } from "./support/job-pods.ts";

const IN_JOB = { jobName: "mailing-1" };
const ENDLESS_MS = 3_600_000;

type Retry = (options?: CallOptions, occurrence?: number) => Promise<string | null>;

/** Starts consecutive occurrences in the only pod, and loses that pod's node soon afterward. */
async function retryAfterNodeLoss(...runs: readonly CallOptions[]): Promise<Retry> {
  const pods = await JobPods.start(1, IN_JOB);
  const { world } = pods;
  world.groupLease.stored = storedRecord;
  const firstAt = pods.now() - 60_000;
  const dueAt = (occurrence: number): number => firstAt + 1_000 * occurrence;
  for (const [index, run] of runs.entries()) expect(await pods.run(0, { dueAt: dueAt(index), ...run })).toBe("started");
  await world.run(1_200);

  await world.kill(0, "lost");
  await world.add(1, IN_JOB);
  await world.until("a new group", () => world.holders().length > 0, 600_000);
  return (options, occurrence = 0) => pods.run(1, { dueAt: dueAt(occurrence), ...options });
}

/** Counts the writes of the Lease while the first pod makes 50 runs in 10 s. */
async function writesDuringRuns(size: number, hasDueTimes: boolean): Promise<number> {
  const pods = await JobPods.start(size);
  const { world } = pods;
  const version = (): number => Number(world.groupLease.object?.version);
  const before = version();
  for (let tenant = 0; tenant < 50; tenant += 1) {
    pods.call(0, { lock: `mailing/${tenant}`, ...(hasDueTimes && { dueAt: pods.now() }) });
    await world.run(200);
  }
  expect(pods.records(0)).toHaveLength(50);
  return version() - before;
}

describe("the retry of a Job whose only pod was lost with its node", () => {
  it("does not repeat a run in progress, unless it asks to", async () => {
    const retry = await retryAfterNodeLoss({ workMs: ENDLESS_MS });
    expect(await retry()).toBe("already-ran");
    expect(await retry({ retryFailed: true })).toBe("started");
  });

  it("does not repeat a run that had succeeded", async () => {
    const retry = await retryAfterNodeLoss({ outcome: "succeeded" });
    expect(await retry({ retryFailed: true })).toBe("already-ran");
  });

  it("continues a backfill with the dates that have not succeeded", async () => {
    const retry = await retryAfterNodeLoss({ outcome: "succeeded" }, { outcome: "failed" }, { workMs: ENDLESS_MS });
    const results = [];
    for (const occurrence of [0, 1, 2, -1]) results.push(await retry({ retryFailed: true }, occurrence));
    expect(results).toEqual(["already-ran", "started", "started", "started"]);
  });
});

describe("a sole voter", () => {
  it("starts a run without waiting for the Lease", async () => {
    const pods = await JobPods.start(1, IN_JOB);
    pods.world.setApiTiming(0, { requestMs: 3_000, responseMs: 0, timeoutMs: 10_000 });
    const call = pods.call(0, { dueAt: pods.now() });
    await pods.world.run(100);
    expect(call.result).toBe("started");
  });

  it("leaves no run in the Lease that has ended outside a Job, and so raises no false alert", async () => {
    const pods = await JobPods.start(1);
    const copied = (): number => pods.world.groupLease.object?.record?.jobsCopy?.jobs.length ?? 0;
    await pods.run(0, { dueAt: pods.now(), workMs: 2_000, outcome: "succeeded" });
    await pods.world.run(1_200);
    expect(copied()).toBe(1);
    await pods.world.run(2_000);
    expect(copied()).toBe(0);
  });

  it("writes the Lease at most once per second, and not for runs without a due time", async () => {
    expect(await writesDuringRuns(1, true)).toBeLessThanOrEqual(11);
    expect(await writesDuringRuns(1, false)).toBeLessThanOrEqual(2);
  });
});

it("a group of three does not write the Lease for a run", async () => {
  expect(await writesDuringRuns(3, true)).toBe(await writesDuringRuns(3, false));
});
