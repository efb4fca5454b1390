/** A canary votes, so together with a witness it has a quorum without the only production pod (G10). */
import { describe, expect, it } from "vitest";
import { diagnose } from "../../src/cli/diagnose.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import { FeatureWorld, type NodeWorld } from "../simulation/engine/node-world.ts";
import { withDefaults } from "./support/kubelet.ts";
import { setPromoted } from "./support/promotion.ts";

const [STABLE, CANARY, WITNESS, REPLACEMENT] = [0, 1, 2, 3];

async function start(): Promise<NodeWorld> {
  const world = new FeatureWorld(4);
  await world.add(STABLE, withDefaults());
  await world.until("the stable pod leads", () => world.holders().length > 0);
  await world.add(WITNESS, { ...withDefaults(), witness: true });
  await world.add(CANARY, withDefaults());
  setPromoted(world, [CANARY], false);
  await world.until("every pod has a ticket", () => world.groupLease.object?.record?.tickets?.length === 3);
  return world;
}

function statusOf(world: NodeWorld, pod: number): string {
  const node = world.node(pod);
  const diagnoses = diagnose(new NodeOverview(node, new NodeApplication(node)).cluster());
  return diagnoses.map(({ text }) => text).join("\n");
}

describe("a canary beside a witness", () => {
  it("keeps the group without a leader while the stable pod is cut off, and the status says why", async () => {
    const world = await start();
    world.isolate(STABLE);
    await world.run(40_000, 1_000);

    expect(world.holders()).toEqual([]);
    expect(statusOf(world, STABLE)).toContain("missing: app-1, simulated-witness-2");
    expect(statusOf(world, STABLE)).toContain("no known end: this pod has no Raft leader, but other members keep");
    for (const pod of [CANARY, WITNESS]) {
      expect(statusOf(world, pod)).toContain("not connected to this pod: app-0");
      expect(statusOf(world, pod)).toContain("has found no eligible pod to hand over to");
    }

    world.heal();
    await world.until("the stable pod leads again", () => world.holders().includes(STABLE), 5_000);
  });

  it("spares a replacement the group lease if the stable pod and the witness die together", async () => {
    const world = await start();
    for (const pod of [STABLE, WITNESS]) await world.kill(pod, "lost");
    await world.add(REPLACEMENT, withDefaults());

    await world.until("the replacement leads", () => world.holders().length > 0, 15_000);
    expect(world.holders()).toEqual([REPLACEMENT]);
  });
});
