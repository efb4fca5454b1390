/** The low-latency preset does what docs/operations/tuning.md states. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { parseDuration } from "../../src/base/duration.ts";
import { type NodeWorld, FeatureWorld } from "../simulation/engine/node-world.ts";
import { startLibraryLeaders } from "./support/library-leader.ts";
import { lockClient } from "./support/lock-clients.ts";
import { starve } from "./support/starvation.ts";

const duration = v.pipe(v.string(), v.transform(parseDuration));
const { lease } = v.parse(
  v.object({ lease: v.object({ duration, heartbeatInterval: duration, maxStretch: v.number() }) }),
  parse(readFileSync(join(import.meta.dirname, "../../charts/tenure/values-low-latency.yaml"), "utf8")),
);
const timing = {
  leaseDurationMs: lease.duration,
  heartbeatIntervalMs: lease.heartbeatInterval,
  maxLeaseStretch: lease.maxStretch,
  clockDrift: 0.1,
};

async function freeLockAfterCrashMs(world: NodeWorld): Promise<number> {
  const poll = lockClient(world, world.follower());
  const crashedAtMs = world.clock.nowMs;
  await world.kill(world.leader(), "lost");
  await world.until("a free lock is granted", () => poll().isLeader);
  return world.clock.nowMs - crashedAtMs;
}

describe("with the low-latency preset", () => {
  it.each([3, 5])("free locks return within 1.5 s after the leader of %i pods crashes", async (size) => {
    for (const agedMs of [0, 20, 40]) {
      const world = await FeatureWorld.formed(size, { timing });
      await world.run(3_000 + agedMs);
      expect(await freeLockAfterCrashMs(world)).toBeLessThan(1_500);
    }
  });

  it("a starved group keeps its leader, and is as fast as before once it has calmed down", async () => {
    const world = await FeatureWorld.formed(3, { timing });
    const applications = startLibraryLeaders(world);
    await world.run(3_000);
    expect(await starve(world, { durationMs: 60_000, longestStallMs: 1_000, onsetMs: 5_000, seed: 1 })).toBe(0);
    expect(applications.flatMap(({ tokens }) => tokens)).toHaveLength(1);
    await world.run(275_000, 1_000);
    expect(await freeLockAfterCrashMs(world)).toBeLessThan(1_500);
  });
});
