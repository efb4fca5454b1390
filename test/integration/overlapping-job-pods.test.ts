/** A call without a due time that finds a run in progress: J17 of docs/internals/jobs.md. */
import { describe, expect, it } from "vitest";
import { type CallOptions, JobPods } from "./support/job-pods.ts";

const KEEP_MS = 20_000;
const WORK_MS = 40_000;

/** Makes a call after the keep time of a long run, and repeats it as the libraries do. Returns the last event. */
async function overlap(jobName: string | null, first: CallOptions, second: CallOptions = {}) {
  const pods = await JobPods.start(2, { jobName });
  expect(await pods.run(0, { keepMs: KEEP_MS, workMs: WORK_MS, ...first })).toBe("started");
  await pods.world.run(KEEP_MS + 2_000);

  const calledAt = pods.now();
  for (;;) {
    const call = pods.call(1, { keepMs: KEEP_MS, calledAt, ...second });
    await pods.results([call]);
    if (call.event?.event !== "denied" || call.event.outcome !== "running") return { pods, event: call.event };
    await pods.world.run(1_000);
  }
}

describe("in the pod of a Kubernetes Job, a call that overlaps a run", () => {
  it.each(["succeeded", "failed", "interrupted"] as const)("takes its result: %s", async (outcome) => {
    const { event } = await overlap("mailing", { outcome });
    expect(event).toMatchObject({ event: "denied", isJobPod: true, outcome });
  });

  it.each([
    ["succeeded", "denied"],
    ["failed", "granted"],
  ] as const)("with retries, follows a run that has %s and is %s", async (outcome, result) => {
    const { event } = await overlap("mailing", { outcome }, { retryFailed: true });
    expect(event?.event).toBe(result);
  });

  it("does not keep a later call from running", async () => {
    const { pods } = await overlap("mailing", { outcome: "succeeded" });
    expect(await pods.run(1, { keepMs: KEEP_MS })).toBe("started");
  });
});

it("outside a Job, a call that overlaps a run is skipped at once", async () => {
  const { pods, event } = await overlap(null, { outcome: "succeeded" });
  expect(event).toMatchObject({ event: "denied", routine: false });
  expect(pods.records(1)).toMatchObject([{ state: "running" }]);
});
