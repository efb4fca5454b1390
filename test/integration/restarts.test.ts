/** Containers and nodes that come back with their disks: nobody waits for what a restart has forgotten. */
import { expect, it } from "vitest";
import { NodeWorld } from "../simulation/node-world.ts";
import { D } from "../support/timing.ts";

/** The leader's sidecar crashes, and its container is back before the others have elected. */
async function crash(world: NodeWorld, backAfterMs: number): Promise<number> {
  const leader = world.leader();
  const fromMs = world.clock.nowMs;
  await world.kill(leader);
  await world.run(backAfterMs);
  await world.start(leader);
  await world.until("a holder", () => world.holders().length === 1);
  const tookMs = world.clock.nowMs - fromMs;
  await world.run(2 * D);
  return tookMs;
}

it.each([0.15, 0.35, 0.5, 0.75])("back after %d D: the next holder is there after D", async (part) => {
  const world = await NodeWorld.formed(3);
  await world.run(2 * D);
  for (let crashes = 0; crashes < 12; crashes += 1) expect(await crash(world, part * D)).toBeLessThanOrEqual(D + 10);
});

it.each([
  [1, 1],
  [2, 2],
  [2, 3],
  [3, 3],
])("after a power cut at %i of %i nodes somebody holds soon after they are back", async (lost, size) => {
  const world = await NodeWorld.formed(size);
  await world.run(90_000);
  for (let at = 0; at < lost; at += 1) await world.kill(at, "kept");
  await world.run(60_000);
  for (let at = 0; at < lost; at += 1) await world.start(at);
  const backAt = world.clock.nowMs;
  await world.until("a holder", () => world.holders().length > 0, 600_000);
  expect(world.clock.nowMs - backAt).toBeLessThan(15_000);
});

it("a pod that finds the disk of another one is nobody, also after its next restart", async () => {
  const world = await NodeWorld.formed(3);
  const ordinal = world.follower();
  world.cutOff(ordinal);
  for (const _ of ["first", "next"]) {
    await world.kill(ordinal);
    await world.start(ordinal, ({ options }) => void Object.assign(options, { podUid: "another pod" }));
    await world.run(100);
    expect(world.node(ordinal).groupId).toBeNull();
  }
});
