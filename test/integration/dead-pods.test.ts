/** Pods that die just before the Raft leader needs them, or while another pod is joining. */
import { expect, it } from "vitest";
import { NodeWorld } from "../simulation/engine/node-world.ts";
import { D, TIMING } from "../support/timing.ts";

it.each([0.02, 0.2])(
  "does not keep a pod that died %d of a lease ago as a voter, and has a holder again within two leases",
  async (fraction) => {
    const world = await NodeWorld.formed(2);
    await world.run(4 * D);
    const leader = world.leader();
    await world.kill(world.follower(), "lost");
    await world.run(fraction * D);
    const fromMs = world.clock.nowMs;
    void world.node(leader).replica?.handovers.resign(null, null);
    await world.until("the lock is released", () => world.holders().length === 0);
    await world.until("a pod holds the lock", () => world.holders().length === 1);
    expect(world.configuration().voters).toHaveLength(1);
    expect(world.clock.nowMs - fromMs).toBeLessThanOrEqual(2 * D);
  },
);

it.each([0.2, 0.35, 0.4])(
  "keeps the holder when the other of two voters dies, with a heartbeat interval of %d of a lease",
  async (fraction) => {
    const world = await NodeWorld.formed(3, { timing: { ...TIMING, heartbeatIntervalMs: fraction * D } });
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
  },
);

it.each([0.05, 0.2, 0.4, 0.75])(
  "keeps the holder when a pod joins %d of a lease after a voter has died",
  async (fraction) => {
    const world = await NodeWorld.formed(3);
    await world.run(4 * D);
    await world.stop(world.follower());
    await world.run(2 * D);
    expect(world.configuration().voters).toHaveLength(2);
    const holders = world.holders();
    await world.kill(world.follower(), "lost");
    await world.run(fraction * D);
    await world.add(7);
    for (let tenths = 0; tenths < 60; tenths += 1) {
      await world.run(D / 10);
      expect(world.holders()).toEqual(holders);
    }
    expect(world.core(7)?.isMember).toBe(true);
  },
);
