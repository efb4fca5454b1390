/** Pods that die when a leader is about to need them, or while another one asks to be taken in. */
import { expect, it } from "vitest";
import { NodeWorld } from "../simulation/node-world.ts";
import { D, TIMING } from "../support/timing.ts";

it.each([0.02, 0.2])(
  "a standby that died %d D ago is not made a voter, and the lock is back within 2 D",
  async (part) => {
    const world = await NodeWorld.formed(2);
    await world.run(4 * D);
    const leader = world.leader();
    await world.kill(world.follower(), "lost");
    await world.run(part * D);
    const fromMs = world.clock.nowMs;
    void world.node(leader).replica?.lock.resign(null, null);
    await world.until("nobody holds", () => world.holders().length === 0);
    await world.until("a holder", () => world.holders().length === 1);
    expect(world.configuration().voters).toHaveLength(1);
    expect(world.clock.nowMs - fromMs).toBeLessThanOrEqual(2 * D);
  },
);

it.each([0.2, 0.35, 0.4])("of two voters one dies: with a heartbeat of %d D the other keeps the lock", async (part) => {
  const world = await NodeWorld.formed(3, { timing: { ...TIMING, heartbeatIntervalMs: part * D } });
  await world.run(4 * D);
  await world.stop(world.follower());
  await world.run(2 * D);
  expect(world.configuration().voters).toHaveLength(2);
  const holders = world.holders();
  await world.kill(world.follower(), "lost");
  for (let tenths = 0; tenths < 40; tenths += 1) {
    await world.run(D / 10);
    expect(world.holders()).toEqual(holders);
  }
});

it.each([0.05, 0.2, 0.4, 0.75])(
  "a pod that asks %d D after the death of a voter costs nobody the lock",
  async (part) => {
    const world = await NodeWorld.formed(3);
    await world.run(4 * D);
    await world.stop(world.follower());
    await world.run(2 * D);
    expect(world.configuration().voters).toHaveLength(2);
    const holders = world.holders();
    await world.kill(world.follower(), "lost");
    await world.run(part * D);
    await world.add(7);
    for (let tenths = 0; tenths < 60; tenths += 1) {
      await world.run(D / 10);
      expect(world.holders()).toEqual(holders);
    }
    expect(world.core(7)?.isMember).toBe(true);
  },
);
