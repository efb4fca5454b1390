/** An uninstall removes the group's NetworkPolicy, which cuts the peers off in a default-deny namespace. */
import { expect, it } from "vitest";
import { NodeWorld } from "../simulation/engine/node-world.ts";
import { DEFAULTS } from "./support/lock-clients.ts";

it("pods that stop together release the group without reaching each other", async () => {
  const world = await NodeWorld.formed(3, DEFAULTS);
  await world.run(5_000, 100);
  const pods = world.ordinals();
  for (const pod of pods) world.isolate(pod);
  await world.run(500);
  for (const pod of pods) void world.leave(pod);
  await world.until("all pods have left", () => pods.every((pod) => world.hasLeft(pod)));
  expect(world.groupLease.object?.record?.isReleased).toBe(true);
});
