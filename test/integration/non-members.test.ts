/** What anybody who can reach the peer port may say, and what a node keeps of it (limits.ts). */
import { describe, expect, it } from "vitest";
import { MAX_MEMBERS } from "../../src/base/limits.ts";
import { type Member, memberId, monotonicMs } from "../../src/base/types.ts";
import { Peers } from "../../src/node/peers.ts";
import { NodeWorld, nameOf } from "../simulation/node-world.ts";

describe("a flood of names", () => {
  it("leaves nothing but what a group may have", () => {
    const names: (readonly Member[])[] = [];
    const transport = { setPeers: (members: readonly Member[]) => void names.push(members), connectedId: () => null };
    const peers = new Peers("app-0", transport, () => null);
    for (let ordinal = 0; ordinal < 5_000; ordinal += 1) {
      const member = { id: memberId(String(ordinal).padStart(32, "0")), name: nameOf(ordinal) };
      peers.welcome(member, monotonicMs(0));
      peers.heard(member, monotonicMs(0));
    }
    expect(names.at(-1)).toHaveLength(MAX_MEMBERS - 1);
    expect(peers.heardAt({ id: memberId("1".padStart(32, "0")), name: "app-1" })).toBe(0);
    expect(peers.heardAt({ id: memberId("4999".padStart(32, "0")), name: "app-4999" })).toBeNull();
    peers.forget(monotonicMs(60_000));
    expect(names.at(-1)).toEqual([]);
  });
});

describe("an incarnation that is out", () => {
  it("hears of it as soon as it can be answered, also where it seldom speaks because leases are long", async () => {
    const timing = { leaseDurationMs: 120_000, clockDrift: 0.1, heartbeatIntervalMs: 30_000 };
    const world = new NodeWorld();
    for (const ordinal of [0, 1, 2]) await world.add(ordinal, { timing });
    const isWhole = (): boolean => [0, 1, 2].every((ordinal) => world.core(ordinal)?.members.length === 3);
    await world.until("a group", isWhole, 400_000);
    await world.until("a holder", () => world.holders().length === 1, 400_000);
    const away = world.follower();
    const old = world.self(away).id;
    world.syncMs = () => 100;
    void world.node(away).replica?.leave(0);
    await world.until("the others are about to take it out", () => world.members().length === 2, 400_000);
    world.cutOff(away);
    await world.run(15_000);
    world.heal();
    await world.until("it is somebody new", () => world.self(away).id !== old, 400_000);
  });

  it("hears of it from any member: the leader may be the one that it cannot reach", async () => {
    const world = await NodeWorld.formed(5);
    await world.add(5);
    await world.until("it listens", () => world.isMember(5));
    world.cutOff(5);
    const old = world.self(5).id;
    await world.until("it is forgotten", () => world.configuration().learners.length === 0, 200_000);
    world.heal();
    world.cut(world.leader(), 5);
    await world.until("it is somebody new", () => world.self(5).id !== old);
  });
});
