/** Recovery from quorum loss with the default settings (docs/internals/group-lease.md#recovery-tickets). */
import { describe, expect, it, vi } from "vitest";
import { present } from "../../src/base/assert.ts";
import { TenureError } from "../../src/base/errors.ts";
import { NodeWorld, FeatureWorld } from "../simulation/engine/node-world.ts";
import { IMMEDIATE, type RequestTiming, UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { DEFAULTS, lockClient } from "./support/lock-clients.ts";
import { leaderlessMs, loseAllBut, published, setApi, settled, TIMING } from "./support/tickets.ts";

const BLACK_HOLE: RequestTiming = { ...UNREACHABLE, timeoutMs: 20_000 };
const TYPICAL: RequestTiming = { requestMs: 25, responseMs: 25, timeoutMs: 20_000 };

describe.each([3, 5])("a group of %i pods", (size) => {
  it.each(["leader", "follower"] as const)("recovers if only a %s survives", async (role) => {
    const world = await settled(size, {}, FeatureWorld);
    setApi(world, TYPICAL);
    const survivor = world[role]();
    const [lostAtMs, lock] = [world.clock.nowMs, lockClient(world, survivor)];
    await loseAllBut(world, survivor);
    await world.run(3_000);
    await world.until("the survivor holds the default lock", () => world.holders().includes(survivor));
    expect(world.clock.nowMs - lostAtMs).toBeLessThan(10_500);
    await world.until("the survivor acquires a named lock", () => lock().isLeader);
    expect(world.clock.nowMs - lostAtMs).toBeLessThan(15_500);
  });

  it("names the next holder in the Lease within 2 s of a failover", async () => {
    const world = await settled(size);
    await world.kill(world.leader(), "lost");
    await world.until("another pod holds the lock", () => world.holders().length === 1, 2_100);
    const isNamed = (): boolean => world.groupLease.object?.record?.holder?.name === `app-${world.holders()[0]}`;
    await world.until("the Lease names the holder", isNamed, 1_100);
  });

  it("fails over within one lease after the tickets have been waived in an outage", async () => {
    const world = await settled(size);
    setApi(world, BLACK_HOLE);
    expect(await leaderlessMs(world, 12_000)).toBe(0);
    await world.kill(world.leader(), "lost");
    expect(await leaderlessMs(world, 40_000)).toBeLessThanOrEqual(2_000);
    setApi(world, IMMEDIATE);
    const listed = (): readonly string[] => world.configuration().tickets ?? [];
    await world.until("the survivors have tickets again", () => listed().length === size - 1);
    await world.run(100);
    expect(published(world)).toEqual(listed());
  });

  it("hands over if the leader loses a follower and the API server at once", async () => {
    const world = await settled(size);
    setApi(world, UNREACHABLE, [world.leader()]);
    await world.kill(world.follower(), "lost");
    expect(await leaderlessMs(world, 30_000)).toBeLessThan(2_000);
  });
});

it.each([
  { size: 3, survivors: 1, hasLeader: true },
  { size: 3, survivors: 1, hasLeader: false },
  { size: 5, survivors: 1, hasLeader: true },
  { size: 5, survivors: 1, hasLeader: false },
  { size: 5, survivors: 2, hasLeader: true },
  { size: 5, survivors: 2, hasLeader: false },
])("a minority takes over the locks of the lost pods within 12 s and 17 s: %j", async (minority) => {
  // The pods are lost at several points of the heartbeat interval and of the 5 s between two renewals of the Lease.
  for (const offsetMs of [0, 1_700, 3_400, 4_950]) {
    const world = await settled(minority.size, {}, FeatureWorld);
    setApi(world, TYPICAL);
    const leader = world.leader();
    const followers = world.ordinals().filter((pod) => pod !== leader);
    const pods = minority.hasLeader ? [leader, ...followers] : [...followers, leader];
    const [survivors, lost] = [pods.slice(0, minority.survivors), pods.slice(minority.survivors)];
    await world.run(offsetMs);
    const lostLock = lockClient(world, present(lost[0], "a pod is lost"));
    await world.until("a pod that will be lost holds the named lock", () => lostLock().isLeader);
    const [lostAtMs, oldToken] = [world.clock.nowMs, lostLock().token ?? Infinity];
    for (const pod of lost) await world.kill(pod, "lost");
    await world.until("the default lock expires", () => world.holders().length === 0);
    await world.until("a survivor holds the default lock", () => world.holders().length === 1);
    expect(world.clock.nowMs - lostAtMs).toBeLessThan(12_000);
    const locks = survivors.map((pod) => lockClient(world, pod));
    await world.until("a survivor holds the named lock", () => locks.some((lock) => (lock().token ?? 0) > oldToken));
    expect(world.clock.nowMs - lostAtMs).toBeLessThan(17_000);
    await world.until("every survivor is in the new group", () => survivors.every((pod) => world.isMember(pod)), 2_000);
  }
});

it.each([2, 3, 5])("%i pods send less than half of the requests of client-go's leader election", async (size) => {
  const world = await settled(size);
  const spies = world.ordinals().flatMap((pod) => {
    const store = world.node(pod).options.groupLease;
    return [vi.spyOn(store, "read"), vi.spyOn(store, "write")];
  });
  await world.run(120_000);
  const perMinute = spies.reduce((sum, { mock }) => sum + mock.calls.length, 0) / 2;
  // With its defaults, client-go's leader sends 30 requests a minute, and each follower 19.
  expect(perMinute).toBeLessThan((30 + 19 * (size - 1)) / 2);
});

describe("a voter that is lost as an outage begins", () => {
  it.each([
    { fastRecovery: true, isInterrupted: true },
    { fastRecovery: false, isInterrupted: false },
  ])("interrupts the lock only with fastRecovery: $fastRecovery", async ({ fastRecovery, isInterrupted }) => {
    const world = await settled(3, { fastRecovery });
    expect(published(world).filter((ticket) => world.configuration().tickets?.includes(ticket))).toHaveLength(
      fastRecovery ? 3 : 0,
    );
    setApi(world, UNREACHABLE);
    await world.kill(world.follower(), "lost");
    expect(await leaderlessMs(world, 6_000)).toBe(0);
    expect((await leaderlessMs(world, 24_000)) > 0).toBe(isInterrupted);
    setApi(world, IMMEDIATE);
    await world.until("a pod holds the lock", () => world.holders().length === 1, 4_000);
  });
});

describe("a partitioned voter", () => {
  it("does not bootstrap a group once its ticket has been revoked", async () => {
    const world = await settled(3);
    const { groupId } = world.node(0);
    world.isolate(world.follower());
    expect(await leaderlessMs(world, 30_000)).toBe(0);
    expect(world.groupLease.object?.record?.groupId).toBe(groupId);
  });

  it("takes over without overlap if the others' writes fail (R4)", async () => {
    const world = await settled(3);
    const voter = world.follower();
    for (const pod of world.ordinals().filter((each) => each !== voter)) {
      const failure = new TenureError("group_lease_unavailable", "the write is forbidden");
      vi.spyOn(world.node(pod).options.groupLease, "write").mockRejectedValue(failure);
      vi.spyOn(world.node(pod).options.groupLease, "read").mockResolvedValue(world.groupLease.object);
    }
    world.isolate(voter);
    await world.until("the voter holds the lock", () => world.holders().includes(voter));
    expect(world.holders()).toEqual([voter]);
  });

  /** Returns once the voter's bootstrap write has succeeded. The response arrives 5 s later. */
  async function bootstrapWithLateResponse(): Promise<{ world: NodeWorld; voter: number }> {
    const world = await settled(3, {}, FeatureWorld);
    const [voter, { groupId }] = [world.follower(), world.node(0)];
    setApi(world, UNREACHABLE);
    world.isolate(voter);
    const store = world.node(voter).options.groupLease;
    const write = store.write.bind(store);
    vi.spyOn(store, "write").mockImplementationOnce((...args) => {
      world.setApiTiming(voter, { requestMs: 0, responseMs: 5_000, timeoutMs: 20_000 });
      return write(...args).finally(() => world.setApiTiming(voter, IMMEDIATE));
    });
    world.setApiTiming(voter, IMMEDIATE);
    await world.until("the write succeeds", () => world.groupLease.object?.record?.groupId !== groupId);
    return { world, voter };
  }

  it("keeps its ticket and waits out a pledge that it made while its write was in flight (R3)", async () => {
    const { world, voter } = await bootstrapWithLateResponse();
    await world.run(500);
    world.heal();
    await world.until("the old group holds the lock again", () => world.holders().length === 1, 4_000);
    await world.until("the voter holds the lock", () => world.holders().includes(voter));
    expect(world.holders()).toEqual([voter]);
  });

  it("sends no lock report to its old leader while it enters the new group (N11)", async () => {
    const { world, voter } = await bootstrapWithLateResponse();
    const node = world.node(voter);
    const send = vi.spyOn(node.options.transport, "send");
    const sentKinds = (): readonly string[] => send.mock.calls.map(([, { kind }]) => kind);
    world.heal();
    lockClient(world, voter, "earlier")();
    await world.until("the voter reports to its old leader", () => sentKinds().includes("lockReport"));
    world.syncMs = (pod) => (pod === voter ? 300 : 0);
    await world.until("the voter has left the old group", () => node.replica === null);
    send.mockClear();
    lockClient(world, voter, "later")();
    await world.until("the voter has entered the new group", () => node.replica !== null);
    expect(sentKinds()).toEqual([]);
  });

  it("abandons the new group if it has discarded its ticket in the meantime (R3)", async () => {
    const { world, voter } = await bootstrapWithLateResponse();
    const { replica } = world.node(voter);
    // This simulates a waiver that is processed before the core learns of the write.
    const policy = { pledgeMs: 10_000, isStoreUnavailable: false, isTicketInUse: false };
    await world.run(1_000);
    replica?.offer({ kind: "setTicketPolicy", policy });
    world.heal();
    await world.run(30_000);
    expect(world.node(voter).groupId).not.toBe(world.groupLease.object?.record?.groupId);
    expect(world.holders()).toHaveLength(1);
  });
});

it("removes a voter that begins to shut down while the listing of its ticket is in flight (R5)", async () => {
  const world = await settled(3);
  const voter = world.follower();
  const [{ id }, replica] = [world.self(voter), present(world.node(voter).replica, "the voter is a member")];
  const isListed = (): boolean => world.configuration().tickets?.includes(replica.core.ticket.id) === true;
  world.isolate(voter);
  await world.until("the leader unlists the ticket", () => !isListed());
  // The voter receives the entry that unlists its ticket, but not yet the one that lists it again.
  const offer = replica.offer.bind(replica);
  const spy = vi.spyOn(replica, "offer").mockImplementation((input) => {
    return (input.kind === "message" && isListed()) || offer(input);
  });
  world.heal();
  await world.until("the leader lists the ticket again", isListed);
  expect(replica.core.configuration.tickets).not.toContain(replica.core.ticket.id);
  void world.leave(voter);
  await world.run(50);
  spy.mockRestore();
  await world.run(3_000);
  expect(world.members().map((member) => member.id)).not.toContain(id);
});

it("stores the pod UID with the suffix of the disk format", async () => {
  const world = new NodeWorld();
  const saved: (string | null)[] = [];
  await world.add(0, DEFAULTS, ({ options: { storage } }) => {
    const saveIdentity = storage.saveIdentity.bind(storage);
    vi.spyOn(storage, "saveIdentity").mockImplementation((identity) => {
      saved.push(identity.podUid);
      return saveIdentity(identity);
    });
  });
  await world.run(100);
  expect(new Set(saved)).toEqual(new Set([`${world.node(0).options.podUid}+tickets`]));
});

it("recovers from quorum loss in four leases if the lease is 5 s", async () => {
  const world = await settled(3, { timing: { ...TIMING, leaseDurationMs: 5_000, heartbeatIntervalMs: 1_000 } });
  await loseAllBut(world, world.follower());
  const withoutMs = await leaderlessMs(world, 30_000);
  expect(withoutMs).toBeGreaterThan(18_000);
  expect(withoutMs).toBeLessThanOrEqual(20_000);
});
