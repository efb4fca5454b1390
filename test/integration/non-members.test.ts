/** Peers that are not members: the state that a node keeps for them is bounded, and removed members are notified. */
import { describe, expect, it } from "vitest";
import { MAX_MEMBERS } from "../../src/base/limits.ts";
import { type Member, memberId, monotonicMs } from "../../src/base/types.ts";
import { Peers } from "../../src/node/peers.ts";
import { NodeWorld, nameOf } from "../simulation/engine/node-world.ts";

describe("a flood of peer names", () => {
  it("creates no more connections and contact records than a group can have members", () => {
    const peerSets: (readonly Member[])[] = [];
    const transport = {
      setPeers: (members: readonly Member[]) => void peerSets.push(members),
      connectedId: () => null,
      hostOf: () => null,
    };
    const peers = new Peers("app-0", transport, () => null);
    for (let ordinal = 0; ordinal < 5_000; ordinal += 1) {
      const member = { id: memberId(String(ordinal).padStart(32, "0")), name: nameOf(ordinal) };
      peers.addTransient(member, monotonicMs(0));
      peers.recordMessage(member, monotonicMs(0));
    }
    expect(peerSets.at(-1)).toHaveLength(MAX_MEMBERS - 1);
    expect(peers.lastContactOf({ id: memberId("1".padStart(32, "0")), name: "app-1" })).toBe(0);
    expect(peers.lastContactOf({ id: memberId("4999".padStart(32, "0")), name: "app-4999" })).toBeNull();
    peers.tick(monotonicMs(60_000));
    expect(peerSets.at(-1)).toEqual([]);
  });
});

describe("a removed incarnation", () => {
  it("is notified once it is reachable, even if long leases make its messages rare", async () => {
    const timing = { leaseDurationMs: 120_000, clockDrift: 0.1, heartbeatIntervalMs: 30_000 };
    const world = new NodeWorld();
    for (const ordinal of [0, 1, 2]) await world.add(ordinal, { timing });
    const isComplete = (): boolean => [0, 1, 2].every((ordinal) => world.core(ordinal)?.members.length === 3);
    await world.until("the group has three members", isComplete, 400_000);
    await world.until("a pod holds the lock", () => world.holders().length === 1, 400_000);
    const leaver = world.follower();
    const old = world.self(leaver).id;
    world.syncMs = () => 100;
    void world.node(leaver).replica?.perform({ kind: "leave" });
    await world.until("the pod is being removed", () => world.members().length === 2, 400_000);
    world.isolate(leaver);
    await world.run(15_000);
    world.heal();
    await world.until("the pod has a new incarnation", () => world.self(leaver).id !== old, 400_000);
  });

  it("is notified even if every member that it knew has been replaced", async () => {
    const world = await NodeWorld.formed(3);
    const old = world.self(2).id;
    await world.kill(2);
    await world.until("the pod has been evicted", () => world.members().length === 2, 200_000);
    for (const pod of [0, 1]) {
      void world.leave(pod);
      await world.until("the pod has left", () => world.hasLeft(pod));
      await world.kill(pod, "lost");
      await world.add(pod + 3);
      await world.until("the replacement is a voter", () => world.core(pod + 3)?.configuration.voters.length === 2);
    }
    await world.start(2);
    await world.until("the pod has joined again", () => world.self(2).id !== old && world.isMember(2));
  });

  it("is notified by any member, because it may be unable to reach the leader", async () => {
    const world = await NodeWorld.formed(5);
    await world.add(5);
    await world.until("the pod has joined as a learner", () => world.isMember(5));
    world.isolate(5);
    const old = world.self(5).id;
    await world.until("the pod has been evicted", () => world.configuration().learners.length === 0, 200_000);
    world.heal();
    world.cut(world.leader(), 5);
    await world.until("the pod has a new incarnation", () => world.self(5).id !== old);
  });
});
