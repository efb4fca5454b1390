/** Graceful shutdown: a node that receives SIGTERM keeps running until the others can continue without it. */
import { describe, expect, it, vi } from "vitest";
import { TenureError } from "../../src/base/errors.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeWorld } from "../simulation/node-world.ts";
import { IMMEDIATE, RESPONSE_LOST, UNREACHABLE } from "../simulation/ports/memory-group-lease.ts";
import { D } from "../support/timing.ts";

/**
 * Sends SIGTERM to the pods simultaneously. Each exits and loses its disk as soon as it has left. Returns a live set of
 * the pods that are still running.
 */
function terminate(world: NodeWorld, ordinals: readonly number[]): ReadonlySet<number> {
  const running = new Set(ordinals);
  for (const ordinal of ordinals) {
    void world.leave(ordinal).then(() => {
      running.delete(ordinal);
      return world.kill(ordinal, "lost");
    });
  }
  return running;
}

describe("the last voter", () => {
  it("keeps running until a learner has taken over", async () => {
    const world = await NodeWorld.formed(1);
    await world.add(1);
    await world.until("the pod has joined as a learner", () => world.configuration().learners.length === 1);
    const running = terminate(world, [0]);
    await world.until("the new pod holds the lock", () => world.holders()[0] === 1, D);
    await world.until("the old pod has exited", () => running.size === 0, 5 * D);
    expect(world.roles()).toBe("app-1");
  });

  it("exits after a timeout if the other member is dead", async () => {
    const world = await NodeWorld.formed(2);
    await world.kill(world.follower());
    const running = terminate(world, world.ordinals());
    await world.until("the pod has exited", () => running.size === 0, 11_000 + D);
  });
});

describe("the last member", () => {
  it("wipes its disk, so that a restart does not rejoin the released group", async () => {
    const world = await NodeWorld.formed(1);
    world.setApiTiming(0, RESPONSE_LOST);
    await world.stop(0);
    world.setApiTiming(0, IMMEDIATE);
    await world.start(0);
    await world.until("the pod holds the lock", () => world.holders().length === 1);
    expect(world.events.filter(({ event }) => event.kind === "rejoined")).toEqual([]);
  });

  it.each([
    { when: "before the pod stops", timing: UNREACHABLE },
    { when: "after it has applied the release", timing: RESPONSE_LOST },
  ])("leads right after a restart if the API server stopped $when", async ({ timing }) => {
    const world = await NodeWorld.formed(1);
    world.setApiTiming(0, timing);
    await world.stop(0);
    expect(world.events.map(({ event }) => event.kind)).toContain("releaseAbandoned");
    world.setApiTiming(0, IMMEDIATE);
    await world.start(0);
    await world.until("the pod holds the lock", () => world.holders().length === 1, D);
  });

  it("releases the group although its disk is full", async () => {
    const world = await NodeWorld.formed(1);
    const full = new TenureError("storage_unreadable", "no space left on device");
    vi.spyOn(world.node(0).options.storage, "saveIdentity").mockRejectedValue(full);
    await world.stop(0);
    expect([world.groupLease.object?.record?.isReleased, world.machine(0).disk.identity]).toEqual([true, null]);
  });

  it("does not repeat a successful release, even if the Lease is restored from a backup", async () => {
    const world = await NodeWorld.formed(1);
    const backup = world.groupLease.object?.record ?? null;
    await world.stop(0);
    world.groupLease.put(backup);
    await world.start(0);
    await world.run(5 * D);
    expect(world.groupLease.object?.record).toBe(backup);
  });

  it("does not release the next group after a restart", async () => {
    const world = await NodeWorld.formed(1);
    world.setApiTiming(0, RESPONSE_LOST);
    await world.stop(0);
    world.setApiTiming(0, IMMEDIATE);
    await world.add(1);
    await world.until("the new pod holds the lock", () => world.holders().length === 1);
    const { groupId } = world.node(1);
    await world.start(0);
    await world.run(5 * D);
    expect([world.node(0).groupId, world.node(1).groupId]).toEqual([groupId, groupId]);
  });

  it("releases the group only after its application has stopped, even if the deadline has passed (G7)", async () => {
    const world = await NodeWorld.formed(1);
    const application = new NodeApplication(world.node(0));
    const { token } = application.leader();
    const isReleased = (): boolean => world.groupLease.object?.record?.isReleased === true;
    void world.leave(0, 5 * D);
    await world.run(2 * D);
    expect(isReleased()).toBe(false);
    void application.resign(null, token);
    await world.until("the group is released", isReleased, D);
  });

  it("releases the group only after the last issued deadline, even if it has already lost the lock", async () => {
    const world = await NodeWorld.formed(1);
    const { remainingMs } = new NodeApplication(world.node(0)).leader();
    expect(remainingMs).toBeGreaterThan(D / 2);
    world.node(0).replica?.offer({ kind: "resign", to: null, stopped: false });
    const running = terminate(world, [0]);
    await world.run(remainingMs - 1);
    expect(running.size).toBe(1);
    await world.until("the pod has exited", () => running.size === 0, D);
  });
});

describe("simultaneous SIGTERM", () => {
  it.each([0, 1, 2, 3, 4])(
    "to all pods except app-%i leaves that pod as the holder, whichever pod was the leader",
    async (survivor) => {
      for (const leader of [0, 1, 2, 3, 4]) {
        const world = await NodeWorld.formed(5);
        await world.until("all pods are voters", () => world.configuration().voters.length === 5);
        if (world.leader() !== leader) await world.moveTo(leader);
        await world.run(D);
        expect(new NodeApplication(world.node(leader)).leader().isLeader).toBe(true);
        const running = terminate(
          world,
          world.ordinals().filter((ordinal) => ordinal !== survivor),
        );
        await world.until("the pod holds the lock", () => world.holders()[0] === survivor, 5 * D);
        await world.until("the other pods have exited", () => running.size === 0, 5 * D);
        expect(world.roles()).toBe(`app-${survivor}`);
      }
    },
  );

  it("to all pods except an ineligible one lets that pod hold the lock once it is eligible", async () => {
    const world = await NodeWorld.formed(3);
    const survivor = world.follower();
    void new NodeApplication(world.node(survivor)).setEligible(false);
    await world.run(D);
    const running = terminate(
      world,
      world.ordinals().filter((ordinal) => ordinal !== survivor),
    );
    await world.until("the other pods have exited", () => running.size === 0, 5 * D);
    void new NodeApplication(world.node(survivor)).setEligible(true);
    await world.until("the pod holds the lock", () => world.holders()[0] === survivor, 5 * D);
  });

  it("to both pods notifies the follower of its removal before the leader exits, even with a slow disk", async () => {
    const world = await NodeWorld.formed(2);
    await world.run(D);
    const [leader, follower] = [world.leader(), world.follower()];
    world.syncMs = (ordinal) => (ordinal === leader ? 300 : 0);
    const running = terminate(world, [follower, leader]);
    await world.until("the leader has exited", () => !running.has(leader), 5 * D);
    expect([...running]).toEqual([]);
  });

  it("to all pods completes within 1.5 leases if no application is active", async () => {
    const world = await NodeWorld.formed(5);
    const running = terminate(world, world.ordinals());
    await world.until("all pods have exited", () => running.size === 0, 1.5 * D);
  });
});
