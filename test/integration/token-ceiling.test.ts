/** Fencing tokens across groups: the ceiling in the Lease, and the wall clock once the Lease is lost (G8). */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { LEGACY_TOKEN_RANGE } from "../../src/base/limits.ts";
import type { GroupRecord } from "../../src/ports/group-lease.ts";
import { UNREACHABLE, IMMEDIATE } from "../simulation/engine/ports/memory-group-lease.ts";
import { type NodeWorld, FeatureWorld } from "../simulation/engine/node-world.ts";
import { DEFAULTS } from "./support/lock-clients.ts";
import { featuresOf } from "../simulation/engine/features.ts";

const HEADROOM = 400;
const SMALL = { ...DEFAULTS, limits: { tokenHeadroom: HEADROOM } };

const recordOf = (world: NodeWorld): GroupRecord => present(world.groupLease.object?.record, "there is a Lease");

async function leaderToken(world: NodeWorld): Promise<number> {
  await world.until("a pod is the leader", () => world.holders().length === 1, 400_000);
  return present(world.status(world.leader()).token, "the leader has a token");
}

/** Acquires and releases one named lock on the leader for that long. Returns its tokens. */
async function cycle(world: NodeWorld, durationMs: number): Promise<readonly number[]> {
  const node = world.node(world.leader());
  const locks = featuresOf(node).locks;
  const tokens: number[] = [];
  for (const endMs = world.clock.nowMs + durationMs; world.clock.nowMs < endMs; await world.run(10)) {
    const { isLeader, token } = locks.requestLock({ name: "report", client: "worker", wants: "lock" }).response;
    if (!isLeader || token === null) continue;
    expect(token).toBeLessThanOrEqual(recordOf(world).tokenCeiling ?? 0);
    tokens.push(token);
    locks.resign("report", "worker", token, 0);
  }
  return tokens;
}

describe("fencing tokens", () => {
  it("rise across two-pod failovers and a reinstall that loses the Lease", async () => {
    const world = await FeatureWorld.formed(2, DEFAULTS);
    let token = await leaderToken(world);
    for (const next of [2, 3, 4]) {
      await world.run(5_000);
      await world.kill(world.leader(), "lost");
      const after = await leaderToken(world);
      expect(after).toBeGreaterThan(token);
      token = after;
      await world.add(next, DEFAULTS);
    }
    for (const pod of world.ordinals()) await world.kill(pod, "lost");
    world.groupLease.delete();
    await world.run(3_000);
    await world.add(5, DEFAULTS);
    expect(await leaderToken(world)).toBeGreaterThan(token);
  });

  it("continue past the first ceiling, also if only the followers reach the API server", async () => {
    const world = await FeatureWorld.formed(3, SMALL);
    await world.run(6_000);
    world.setApiTiming(world.leader(), UNREACHABLE);
    expect((await cycle(world, 20_000)).length).toBeGreaterThan(3 * HEADROOM);
  });

  it("stop at the ceiling during an API server outage, and resume after it", async () => {
    const world = await FeatureWorld.formed(3, SMALL);
    await world.run(6_000);
    for (const pod of world.ordinals()) world.setApiTiming(pod, UNREACHABLE);
    const ceiling = present(recordOf(world).tokenCeiling, "the Lease has a ceiling");
    expect((await cycle(world, 20_000)).at(-1)).toBe(ceiling);
    expect(world.holders(), "the current leader keeps its token").toHaveLength(1);

    await world.kill(world.leader());
    expect(await world.maxHolders(10_000), "its successor gets none").toBe(0);

    for (const pod of world.ordinals()) world.setApiTiming(pod, IMMEDIATE);
    expect(await leaderToken(world)).toBeGreaterThan(ceiling);
    expect((await cycle(world, 10_000)).length).toBeGreaterThan(HEADROOM);
  });

  it("start above a ceiling that an operator has raised", async () => {
    const world = await FeatureWorld.formed(1, DEFAULTS);
    const seenByStore = (await leaderToken(world)) + 2 ** 40;
    world.groupLease.put({ ...recordOf(world), tokenCeiling: seenByStore });
    await world.run(60_000);
    await world.stop(0);
    await world.add(1, DEFAULTS);
    expect(await leaderToken(world)).toBeGreaterThan(seenByStore);
  });

  it("keep the fixed range reserved if the stored Lease has no ceiling", async () => {
    const world = await FeatureWorld.formed(1, DEFAULTS);
    const { tokenCeiling: _, ...legacy } = recordOf(world);
    world.groupLease.put(legacy);
    await world.run(60_000);
    expect(recordOf(world).tokenCeiling).toBe(legacy.tokenBase + LEGACY_TOKEN_RANGE);
  });
});
