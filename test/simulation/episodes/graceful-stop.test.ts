/**
 * A graceful stop is no worse than a crash, if the same pods return with their disks. Each schedule is played once with
 * SIGTERM and once with SIGKILL. Set FUZZ_SEED to try other schedules.
 */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { play, type StopSchedule, stopSchedules } from "./stop-schedule.ts";

const SCHEDULES = 60;
/** The two runs differ in their election timeouts, and in the phase of their retries to the API server. */
const TOLERANCE_MS = 4_000;
/** The documented bound, once the pods, DNS and the API server have returned. */
const MAX_RECOVERY_MS = 15_000;

/** A stopping pod is still running, so it can take the group from pods that are partitioned from it. */
function partitionsSurvivors({ pods, network }: StopSchedule): boolean {
  return network !== null && pods.includes(null);
}

/** The pod that stops last carries the group on, so the others wait for it even if a quorum of them has returned. */
function returnSpreadMs({ pods }: StopSchedule): number {
  const returns = pods.flatMap((pod) => pod?.untilMs ?? []);
  return returns.length === 0 ? 0 : Math.max(...returns) - Math.min(...returns);
}

it.each([1, 2, 3, 5])("a graceful stop is no worse than a crash in a group of %i", async (size) => {
  const property = fc.property(stopSchedules(size), async (schedule) => {
    const [stopped, killed] = [await play(schedule, "SIGTERM"), await play(schedule, "SIGKILL")];
    if (!partitionsSurvivors(schedule)) {
      expect(stopped.totalMs).toBeLessThanOrEqual(killed.totalMs + returnSpreadMs(schedule) + TOLERANCE_MS);
      expect(stopped.afterReturnMs).toBeLessThanOrEqual(killed.afterReturnMs + TOLERANCE_MS);
    }
    // A pod that ends before it learns that its bootstrap has succeeded leaves a group without members (R3).
    const limitMs = schedule.losesResponses && schedule.api !== null ? Infinity : MAX_RECOVERY_MS;
    expect(Math.max(stopped.afterReturnMs, killed.afterReturnMs)).toBeLessThanOrEqual(limitMs);
  });
  await fc.assert(property, { numRuns: SCHEDULES, plugins: [fc.unbiased()], endOnFailure: true });
});
