/** Every pod can find the leader without competing for leadership. */
import { describe, expect, it } from "vitest";
import { parseHostPort } from "../../src/base/host-port.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { nameOf, NodeWorld } from "../simulation/engine/node-world.ts";
import { D } from "../support/timing.ts";

function leaderOf(world: NodeWorld): object {
  const leader = world.leader();
  const address = parseHostPort(world.machine(leader).address)?.host;
  return { name: nameOf(leader), address, token: world.status(leader).token };
}

describe("the holder", () => {
  it("is reported with its address and token by voters and learners, which are notified of a handover", async () => {
    const world = await NodeWorld.formed(7);
    await world.run(D);
    const applications = world.ordinals().map((pod) => new NodeApplication(world.node(pod)));
    const seen = applications.map((application) => application.holder());
    for (const [pod, application] of applications.entries()) {
      application.onChange(() => (seen[pod] = application.holder()));
    }
    const first = leaderOf(world);
    expect(seen).toMatchObject(applications.map(() => first));
    void applications[world.leader()]?.transfer(null);
    await world.run(D);
    expect(leaderOf(world)).not.toEqual(first);
    expect(seen).toMatchObject(applications.map(() => leaderOf(world)));
    expect(applications.map((each) => each.status().address)).toEqual(seen.map(({ address }) => address));
  });

  it("is unknown in a pod that has lost contact with it", async () => {
    const world = await NodeWorld.formed(3);
    const pod = world.follower();
    world.isolate(pod);
    await world.run(D);
    expect(new NodeApplication(world.node(pod)).holder()).toMatchObject({ name: null, address: null, token: null });
  });

  it("can be read without creating demand or a deadline", async () => {
    const world = await NodeWorld.formed(3);
    const node = world.node(world.leader());
    expect(new NodeApplication(node).holder().name).toBe(nameOf(world.leader()));
    expect(node.pod.activity.hasSeenRequest).toBe(false);
    expect(node.replica?.lock.outstandingDeadline(world.clock.now())).toBeNull();
  });
});
