/** Pods that return from a power cut with their disks, most of them at new addresses. */
import { expect, it } from "vitest";
import { NodeWorld } from "../simulation/engine/node-world.ts";
import { IMMEDIATE, UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";

it("elects a leader if the address in the Lease leads to a member with a stale log", async () => {
  const world = await NodeWorld.formed(5);
  await world.run(5_000);
  const [pods, stale] = [world.ordinals(), world.leader()];
  for (const pod of pods) world.setApiTiming(pod, UNREACHABLE);
  await world.kill(stale);
  await world.until("another pod holds the lock", () => world.holders().length > 0);
  for (const pod of world.ordinals()) {
    await world.kill(pod);
    world.machine(pod).addresses += 1;
  }
  // DNS starts last, so the pods have read the Lease by then.
  world.directory.isDown = true;
  for (const pod of pods) {
    world.setApiTiming(pod, IMMEDIATE);
    await world.start(pod);
  }
  await world.run(1_000);
  world.directory.isDown = false;
  const upAtMs = world.clock.nowMs;
  await world.until("a pod holds the lock", () => world.holders().length > 0, 120_000);
  expect(world.clock.nowMs - upAtMs).toBeLessThan(5_000);
});
