/**
 * Pods that get SIGTERM and only 2 s to run, as a native sidecar does after an eviction, or after an application that
 * has used its whole grace period. Set FUZZ_SEED to try other schedules.
 */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { MAX_WAIT_MS } from "../simulation/episodes/kubelet-stop.ts";
import { MAX_SURVIVAL_MS } from "../simulation/engine/machine.ts";
import { IS_FULL_SIZE } from "../support/full-size.ts";
import { JobPods } from "./support/job-pods.ts";
import { evict, replaceAll, startWorkers, stretchLease, withDefaults } from "./support/kubelet.ts";

const SCHEDULES = IS_FULL_SIZE ? 200 : 15;

interface PodStop {
  /** How long after the previous pod this one gets SIGTERM. */
  readonly afterMs: number;
  readonly holdsNamedLock: boolean;
  readonly runsJob: boolean;
}

const gaps = {
  together: fc.integer({ min: 0, max: 50 }),
  overlapping: fc.integer({ min: 0, max: MAX_SURVIVAL_MS }),
  singly: fc.integer({ min: MAX_SURVIVAL_MS, max: 3 * MAX_SURVIVAL_MS }),
};

function stops(size: number, afterMs: fc.Arbitrary<number>): fc.Arbitrary<PodStop[]> {
  const stop = fc.record({ afterMs, holdsNamedLock: fc.boolean(), runsJob: fc.boolean() });
  return fc.array(stop, { minLength: size, maxLength: size });
}

function schedules(size: number) {
  const ordinals = Array.from({ length: size }, (_, position) => position);
  return fc.record({
    leaseMs: fc.constantFrom(2_000, 2_000, 5_000, 5_000, 15_000),
    isStretched: fc.boolean(),
    /** Position 0 is the leader. */
    order: fc.shuffledSubarray(ordinals, { minLength: size }),
    mode: fc.oneof(
      {
        weight: 3,
        arbitrary: fc.record({ drainMs: fc.constant(0), pods: stops(size, fc.oneof(...Object.values(gaps))) }),
      },
      { weight: 1, arbitrary: fc.record({ drainMs: fc.constant(10_000), pods: stops(size, gaps.together) }) },
    ),
    apiLatencyMs: fc.integer({ min: 1, max: 50 }),
    syncMs: fc.integer({ min: 0, max: 20 }),
  });
}

describe.each([1, 2, 3, 5])("a group of %i whose applications work until they are killed", (size) => {
  it("is replaced within 20 s or four leases, and repeats no job", async () => {
    const property = fc.property(schedules(size), async (schedule) => {
      const { leaseMs, isStretched, order, mode, apiLatencyMs, syncMs } = schedule;
      const jobs = await JobPods.start(size, withDefaults(leaseMs));
      const { world, byRole } = jobs;
      world.syncMs = () => syncMs;
      const timing = { requestMs: apiLatencyMs, responseMs: apiLatencyMs, timeoutMs: 20_000 };
      for (const pod of byRole) world.setApiTiming(pod, timing);
      await world.run(3 * leaseMs, 1_000);
      if (isStretched) await stretchLease(world, leaseMs);
      const pods = mode.pods.map((stop, index) => ({ ...stop, pod: byRole[order[index] ?? 0] ?? 0 }));
      const dueAt = jobs.now();
      const call = (pod: number, job: number) => jobs.call(pod, { lock: `job-${job}`, dueAt, workMs: 600_000 });
      const running = pods.filter(({ runsJob }) => runsJob).map(({ pod }) => pod);
      startWorkers(world, (pod) => pods.some((each) => each.pod === pod && each.holdsNamedLock));
      expect(await jobs.results(running.map((pod) => call(pod, pod)))).toEqual(running.map(() => "started"));

      let longestMs: number = leaseMs;
      for (const { pod, afterMs } of pods) {
        await world.run(afterMs, 100);
        longestMs = Math.max(longestMs, world.core(pod)?.promise.largestMs ?? 0);
        evict(world, pod, mode.drainMs);
      }
      expect(await replaceAll(world, size)).toBeLessThanOrEqual(Math.max(MAX_WAIT_MS, 4 * longestMs));
      const recorded = jobs.records(world.leader()).map(({ name }) => name);
      expect(recorded).toEqual(expect.arrayContaining(running.map((pod) => `job-${pod}`)));
    });
    await fc.assert(property, { numRuns: SCHEDULES, plugins: [fc.unbiased()], endOnFailure: true });
  });
});
