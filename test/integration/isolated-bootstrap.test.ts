/** A pod that cannot lead and that no other pod reaches must not keep them from forming a group (G6). */
import { describe, it } from "vitest";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";
import { DEFAULTS } from "./support/lock-clients.ts";

const T = 15_000;
const POD = { ...DEFAULTS, groupLeaseDurationMs: T };

async function voterAndJob(): Promise<NodeWorld> {
  const world = await NodeWorld.formed(1, POD);
  await world.add(1, { ...POD, locksOnly: true });
  await world.run(3_000, 50);
  return world;
}

const leadsGroup = (world: NodeWorld, pod: number): boolean =>
  world.core(pod)?.lockView(world.clock.now()).role === "leader";

describe("a locks-only pod that has lost its voter", () => {
  it("leaves the bootstrap to a later pod that it cannot reach", async () => {
    const world = await voterAndJob();
    world.isolate(1);
    await world.kill(0, "lost");
    await world.run(5_000, 100);
    await world.add(2, POD);
    await world.until("the new pod leads", () => world.holders()[0] === 2, T + 5_000);
  });

  it("bootstraps without a delay if the Service lists no other pod", async () => {
    const world = await voterAndJob();
    await world.kill(0, "lost");
    await world.until("it leads a new group", () => leadsGroup(world, 1), T + 5_000);
  });

  it("bootstraps in the end if the Service keeps listing the voter", async () => {
    const world = await voterAndJob();
    world.pause(0);
    await world.until("it leads a new group", () => leadsGroup(world, 1), 2 * T + 5_000);
  });
});

describe("an ineligible pod that reaches no other pod", () => {
  it("does not bootstrap after its group has been released", async () => {
    const world = await NodeWorld.formed(1, POD);
    await world.add(1, POD);
    await world.run(3_000, 50);
    await new NodeApplication(world.node(1)).setEligible(false);
    world.isolate(1);
    await world.run(5_000, 100);
    await world.stop(0);
    await world.run(5_000, 100);
    await world.add(2, POD);
    await world.until("the new pod leads", () => world.holders()[0] === 2, 5_000);
  });

  it("bootstraps if it is new", async () => {
    const world = new NodeWorld();
    await world.add(0, POD);
    await new NodeApplication(world.node(0)).setEligible(false);
    await world.until("it leads a group", () => leadsGroup(world, 0), 5_000);
  });
});
