/** Leadership reaches a pod that can use it, despite slow disks, a busy log or a voter that is down. */
import { describe, expect, it } from "vitest";
import { NodeWorld, type PodOptions } from "../simulation/node-world.ts";
import { Candidate } from "./support/candidates.ts";
import { DEFAULTS } from "./support/lock-clients.ts";

/** The pods join in the order of their ordinals, so pod 0 leads and the last is the newest. */
async function joinedInOrder(size: number, options: PodOptions = DEFAULTS): Promise<NodeWorld> {
  const world = await NodeWorld.formed(1, options);
  for (let pod = 1; pod < size; pod++) {
    await world.add(pod, options);
    await world.run(2_500, 50);
  }
  return world;
}

describe("a leader whose best successor is a learner", () => {
  it.each(["hangs", "dies"])("hands over to a voter if another voter is down and the learner %s", async (fault) => {
    const world = await joinedInOrder(4, { ...DEFAULTS, fastRecovery: false });
    for (const pod of world.ordinals()) void new Candidate(world, pod);
    await world.run(3_000, 50);
    await world.kill(1, "lost");
    await world.run(3_000, 50);
    expect(world.roles()).toBe("app-0 app-1 app-2 + app-3");
    if (fault === "hangs") world.syncMs = (pod) => (pod === 3 ? 1e6 : 0);
    else await world.kill(3, "lost");
    void world.node(0).replica?.lock.resign(null, null);
    await world.until("the other voter leads", () => world.holders()[0] === 2, 100);
  });
});
