/** How a pod joins a group. */
import { describe, expect, it, vi } from "vitest";
import { present } from "../../src/base/assert.ts";
import { MEMBER_EVICTION_TIMEOUT_MS } from "../../src/base/limits.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { nameOf, NodeWorld } from "../simulation/engine/node-world.ts";
import { IMMEDIATE, UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";

describe("a joining pod", () => {
  it("starts as a learner, and is promoted together with a second one once both have caught up", async () => {
    const world = await NodeWorld.formed(3);
    await world.add(3);
    await world.run(1_000);
    expect(world.roles()).toBe("app-0 app-1 app-2 + app-3");
    await world.add(4);
    await world.until("both new pods are voters", () => world.roles() === "app-0 app-1 app-2 app-3 app-4");
    expect(world.core(3)?.view(world.clock.now()).history).toEqual(
      world.core(world.leader())?.view(world.clock.now()).history,
    );
  });

  it("does not disturb the holder when it joins together with 26 others", async () => {
    const world = await NodeWorld.formed(3);
    const before = world.events.length;
    for (let pod = 3; pod < 30; pod += 1) await world.add(pod);
    await world.until("all pods have joined", () => {
      const { voters, learners } = world.configuration();
      return voters.length === 5 && learners.length === 25;
    });
    await world.run(10_000);
    const holderEvents = world.events
      .slice(before)
      .filter(({ event }) => ["lapsed", "released", "holding"].includes(event.kind));
    expect(holderEvents).toEqual([]);
  });

  it.each([0, 30, 3_000])("contacts only the voters of a large group if the Lease takes %i ms", async (responseMs) => {
    const world = await NodeWorld.formed(12);
    // A slow disk keeps the pod waiting for its admission over several rounds of its search.
    world.syncMs = () => 700;
    let probes = 0;
    await world.add(12, {}, ({ options: { transport } }) => {
      world.setApiTiming(12, { ...IMMEDIATE, responseMs, timeoutMs: 5_000 });
      const probe = transport.probe.bind(transport);
      vi.spyOn(transport, "probe").mockImplementation((address) => {
        probes += 1;
        return probe(address);
      });
    });
    await world.until("the pod has joined", () => world.core(12) !== null && world.isMember(12));
    const peers = world.events.flatMap(({ name, event }) =>
      name === nameOf(12) && event.kind === "peerConnected" ? [event.peer] : [],
    );
    expect(world.configuration().voters.map(({ name }) => name)).toEqual(expect.arrayContaining(peers));
    expect(probes).toBe(1);
  });

  it.each([
    { api: "refuses", timeoutMs: 0, boundMs: 1_500 },
    { api: "ignores", timeoutMs: 20_000, boundMs: 6_500 },
  ])("finds a large group through the Service if the API server $api it", async ({ timeoutMs, boundMs }) => {
    const world = await NodeWorld.formed(12);
    await world.add(12, {}, () => world.setApiTiming(12, { ...UNREACHABLE, timeoutMs }));
    const startMs = world.clock.nowMs;
    await world.until("the pod has joined", () => world.isMember(12));
    expect(world.clock.nowMs - startMs).toBeLessThan(boundMs);
  });

  it("connects to the learners of a large group gradually after its promotion, but at once as the leader", async () => {
    const world = await NodeWorld.formed(30);
    await world.run(15_000);
    const pods = (role: "voters" | "learners"): readonly number[] =>
      world.ordinals().filter((pod) => world.configuration()[role].some(({ name }) => name === nameOf(pod)));
    const connections = (pod: number): number[] => [
      pods("learners").filter((other) => world.node(pod).peers.isConnected(world.self(other))).length,
      pods("learners").filter((other) => world.node(other).peers.isConnected(world.self(pod))).length,
    ];
    const replaceVoter = async (): Promise<number> => {
      const before = pods("voters");
      const promoted = (): number | undefined => pods("voters").find((pod) => !before.includes(pod));
      await world.stop(
        present(
          before.find((pod) => pod !== world.leader()),
          "there is a follower",
        ),
      );
      await world.until("a learner is promoted", () => promoted() !== undefined);
      await world.run(400);
      return present(promoted(), "a learner was promoted");
    };

    const first = await replaceVoter();
    for (const count of connections(first)) expect(count).toBeOneOf([1, 2, 3]);
    await world.run(6_000);
    expect(connections(first)).toEqual([24, 24]);

    const second = await replaceVoter();
    expect(Math.max(...connections(second))).toBeLessThan(4);
    void new NodeApplication(world.node(world.leader())).transfer(nameOf(second));
    await world.until("it leads", () => world.holders()[0] === second);
    await world.run(400);
    expect(connections(second)).toEqual([23, 23]);
  });

  it("stays a learner while there are five voters, and replaces one that leaves", async () => {
    const world = await NodeWorld.formed(5);
    await world.add(5);
    await world.until(
      "the pod has joined as a learner",
      () => world.roles() === "app-0 app-1 app-2 app-3 app-4 + app-5",
    );
    await world.run(5_000);
    expect(world.roles()).toBe("app-0 app-1 app-2 app-3 app-4 + app-5");
    const leaver = world.follower();
    await world.stop(leaver);
    await world.until("the pod is a voter", () => !world.roles().includes("+") && world.isMember(5));
    expect(world.roles()).not.toContain(nameOf(leaver));
  });

  it("is added, and then promoted once its dead incarnation has been removed", async () => {
    const world = await NodeWorld.formed(3);
    const replaced = world.follower();
    const old = world.self(replaced).id;
    const before = world.events.length;
    await world.kill(replaced, "lost");
    await world.start(replaced);
    await world.until("the pod is a voter", () =>
      world.configuration().voters.some(({ id }) => id === world.self(replaced).id),
    );
    const leader = nameOf(world.leader());
    const steps = world.events.slice(before).flatMap(({ name, event }) => {
      const isStep = name === leader && event.kind === "configurationChanged";
      return isStep ? [`${event.voters.length} voters, ${event.learners.length} learners`] : [];
    });
    expect(steps).toEqual(["3 voters, 1 learners", "2 voters, 1 learners", "3 voters, 0 learners"]);
    expect(world.core(world.leader())?.isRemoved(old)).toBe(true);
  });

  it("is not evicted as unresponsive by a long-standing leader", async () => {
    const world = await NodeWorld.formed(3);
    await world.run(MEMBER_EVICTION_TIMEOUT_MS + 1_000);
    const replaced = world.follower();
    await world.kill(replaced, "lost");
    await world.start(replaced);
    await world.until(
      "the pod is a voter",
      () => world.isMember(replaced) && world.configuration().learners.length === 0,
    );
    const incarnations = world.events.filter(
      ({ name, event }) => name === nameOf(replaced) && event.kind === "started",
    );
    expect(incarnations).toHaveLength(2);
  });

  it("rejoins as a new incarnation if it was partitioned and removed right after its admission", async () => {
    const world = await NodeWorld.formed(5);
    const voters = [0, 1, 2, 3, 4];
    await world.add(5);
    await world.until("the pod has been admitted", () => {
      const hasJoined = world.isMember(5);
      if (hasJoined) for (const from of voters) world.cutOneWay(from, 5);
      return hasJoined;
    });
    world.isolate(5);
    const first = world.self(5).id;
    await world.until(
      "the pod has been evicted",
      () => world.configuration().learners.length === 0,
      3 * MEMBER_EVICTION_TIMEOUT_MS,
    );
    world.heal();
    await world.until("the pod has joined as a learner", () => world.isMember(5));
    expect(world.self(5).id).not.toBe(first);
  });
});
