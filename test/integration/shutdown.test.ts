/** Graceful shutdown: a node that receives SIGTERM keeps running until the others can continue without it. */
import { describe, expect, it, vi } from "vitest";
import { present } from "../../src/base/assert.ts";
import { TenureError } from "../../src/base/errors.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";
import { IMMEDIATE, RESPONSE_LOST, UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { D } from "../support/timing.ts";
import { evict, withDefaults } from "./support/kubelet.ts";

const isReleased = (world: NodeWorld): boolean => world.groupLease.object?.record?.isReleased === true;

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
});

describe("a member without a quorum or a ticket", () => {
  async function stranded(hasGracePeriod: boolean): Promise<NodeWorld> {
    const world = await NodeWorld.formed(3, { ...withDefaults(), fastRecovery: false, hasGracePeriod });
    await world.run(15_000, 1_000);
    for (const pod of [1, 2]) world.pause(pod);
    await world.run(D);
    return world;
  }

  it("says why it stays, and releases the group when the others wake within its grace period", async () => {
    const world = await stranded(true);
    for (const pod of [0, 1, 2]) evict(world, pod, 0, 39_000);
    await world.run(30_000, 1_000);
    const waits = world.events.filter(({ name, event }) => name === "app-0" && event.kind === "waitingForLeader");
    expect(waits.map(({ event }) => JSON.stringify(event))).toEqual([expect.stringContaining("shutting down")]);
    world.machine(2).deletePod();
    world.resume(1);
    await world.until("the group is released", () => isReleased(world), 9_000);
  });

  it("exits after a timeout outside Kubernetes", async () => {
    const world = await stranded(false);
    const running = terminate(world, [0]);
    await world.until("the pod has exited", () => running.size === 0, 13_000);
  });

  it("exits after a timeout if the API server has stopped too, as in a reboot", async () => {
    const world = await stranded(true);
    world.setApiTiming(0, UNREACHABLE);
    const running = terminate(world, [0]);
    await world.until("the pod has exited", () => running.size === 0, 13_000);
  });

  it("exits once the others have started a new group", async () => {
    const world = await stranded(true);
    const running = terminate(world, [0]);
    const record = present(world.groupLease.object?.record, "the group has a Lease");
    world.groupLease.put({ ...record, groupId: "f".repeat(32), tokenBase: record.tokenBase + 1 });
    await world.until("the pod has exited", () => running.size === 0, 4_000);
  });
});

it("a survivor outside Kubernetes exits if it can read the group lease, but not write it", async () => {
  const world = await NodeWorld.formed(2, { ...withDefaults(), hasGracePeriod: false });
  await world.run(15_000, 1_000);
  const survivor = world.follower();
  const error = new TenureError("group_lease_unavailable", "no space left on device");
  vi.spyOn(world.node(survivor).options.groupLease, "write").mockRejectedValue(error);
  await world.kill(world.leader(), "lost");
  await world.run(5_000);
  const running = terminate(world, [survivor]);
  await world.until("the pod has exited", () => running.size === 0, 11_000);
});

describe.each([true, false])("the last pod, with hasGracePeriod %s,", (hasGracePeriod) => {
  it.each([-100, 0, 5, 15])("releases the group after a stall of 25 s that begins %i ms after SIGTERM", async (ms) => {
    const world = await NodeWorld.formed(1, { ...withDefaults(), hasGracePeriod });
    // The first write conflicts, so that the release takes a second request after the stall.
    world.groupLease.put(world.groupLease.object?.record ?? null);
    world.setApiTiming(0, { requestMs: 5, responseMs: 5, timeoutMs: 20_000 });
    world.after(100, () => evict(world, 0, 0, 39_000));
    world.after(100 + ms, () => world.pause(0));
    await world.run(25_000, 1_000);
    world.resume(0);
    await world.until("the group is released", () => isReleased(world), 3_000);
  });

  it("releases the group right after its disk has hung for 25 s", async () => {
    const world = await NodeWorld.formed(1, { ...withDefaults(), hasGracePeriod });
    world.syncMs = () => 25_000;
    world.node(0).replica?.offer({ kind: "reserve", entries: 1 });
    await world.run(8_000, 1_000);
    world.syncMs = () => 0;
    evict(world, 0, 0, 39_000);
    await world.until("the group is released", () => isReleased(world), 17_000 + 1_500);
  });
});

it("a sole voter leads again right after its disk has hung for 25 s", async () => {
  const world = await NodeWorld.formed(1, withDefaults());
  world.syncMs = () => 25_000;
  world.node(0).replica?.offer({ kind: "reserve", entries: 1 });
  await world.run(20_000, 1_000);
  world.syncMs = () => 0;
  expect(world.holders()).toEqual([]);
  await world.until("the pod leads", () => world.holders().length === 1, 5_000 + 1_500);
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
    void world.leave(0, 5 * D);
    await world.run(2 * D);
    expect(isReleased(world)).toBe(false);
    void application.resign(null, token);
    await world.until("the group is released", () => isReleased(world), D);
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

it("a stopping voter exits when a peer reports the removal that it has missed", async () => {
  const world = await NodeWorld.formed(3, { hasGracePeriod: true });
  await world.run(D);
  const stopping = world.follower();
  for (const other of world.ordinals()) if (other !== stopping) world.cutOneWay(other, stopping);
  const running = terminate(world, [stopping]);
  await world.until("the leader has removed the pod", () => world.members().length === 2);
  await world.run(5 * D);
  expect([...running]).toEqual([stopping]);
  world.heal();
  await world.until("the pod has exited", () => running.size === 0, 5 * D);
});
