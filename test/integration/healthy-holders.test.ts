/** A healthy pod keeps its locks and shares, and so its jobs, when any one other pod fails. */
import { describe, expect, it } from "vitest";
import { type GroupSettings, settledGroup, startHolder } from "./support/healthy-holder.ts";

interface Crash extends GroupSettings {
  readonly victim: "leader" | "follower";
  readonly disk: "kept" | "lost";
  /** How long after its crash the pod returns, or null if it stays down. */
  readonly returnMs: number | null;
}

const GOLDEN_RATIO = 0.618;

async function stopsHealthyWork(crash: Crash): Promise<boolean> {
  const { leaseMs, seed, disk, returnMs } = crash;
  const world = await settledGroup(crash);
  const victim = crash.victim === "leader" ? world.leader() : world.follower();
  const margins = [];
  for (const pod of world.ordinals()) if (pod !== victim) margins.push(await startHolder(world, pod, leaseMs));

  // Each seed crashes the pod in another part of the heartbeat interval.
  await world.run(leaseMs / 2 + ((seed * GOLDEN_RATIO) % 1) * (leaseMs / 5), leaseMs);
  await world.kill(victim, disk);
  await world.run(returnMs ?? 2 * leaseMs, leaseMs);
  if (returnMs !== null) await world.start(victim);
  await world.run(3.5 * leaseMs, leaseMs);
  return !margins.every((marginMs) => marginMs() >= 0);
}

describe.each([3, 5])("the other pods of %i keep their locks", (pods) => {
  it.each([2_000, 3_000, 4_000, 5_000, 10_000, 15_000])("if one stays down, with a lease of %i ms", async (leaseMs) => {
    const stopped = [];
    for (const victim of ["leader", "follower"] as const)
      for (let seed = 1; seed <= 8; seed += 1) {
        const crash = { pods, leaseMs, apiMs: 20, seed, victim, disk: "lost", returnMs: null } as const;
        if (await stopsHealthyWork(crash)) stopped.push(crash);
      }
    expect(stopped).toEqual([]);
  });
});
