/** Either of two voters can continue alone with its ticket (docs/internals/group-lease.md#two-voters). */
import { describe, expect, it, vi } from "vitest";
import { UNREACHABLE, IMMEDIATE } from "../simulation/engine/ports/memory-group-lease.ts";
import { NodeWorld, type PodOptions, FeatureWorld } from "../simulation/engine/node-world.ts";
import { D, H, U } from "../support/timing.ts";
import { DEFAULTS, lockClient, shareClient } from "./support/lock-clients.ts";

/** Whether there are exactly two voters and the Lease allows either to continue alone. */
function isPair(world: NodeWorld): boolean {
  const { voters, learners } = world.configuration();
  const tickets = world.groupLease.object?.record?.tickets ?? [];
  const isPublished = (pod: number): boolean => tickets.includes(world.core(pod)?.ticket.id ?? "");
  return voters.length === 2 && learners.length === 0 && world.ordinals().filter(isPublished).length === 2;
}

async function paired(options: PodOptions = {}): Promise<{ world: NodeWorld; holder: number; other: number }> {
  const world = await FeatureWorld.formed(2, options);
  await world.until("the Lease has both tickets", () => isPair(world), 20_000);
  const [holder = -1] = world.holders();
  return { world, holder, other: 1 - holder };
}

/** Expects `holder` to be the only holder throughout the duration. */
async function expectHolderFor(world: NodeWorld, holder: number, durationMs: number): Promise<void> {
  const untilMs = world.clock.nowMs + durationMs;
  while (world.clock.nowMs < untilMs) {
    await world.run(20);
    expect(world.holders()).toEqual([holder]);
  }
}

async function msUntilHeld(world: NodeWorld, by: number, timeoutMs: number): Promise<number> {
  const fromMs = world.clock.nowMs;
  await world.until("the other pod holds the lock", () => world.holders().includes(by), timeoutMs);
  return world.clock.nowMs - fromMs;
}

describe("two voters", () => {
  it("fail over within one lease when the holder is lost, and admit its replacement", async () => {
    const { world, holder, other } = await paired();
    await world.kill(holder, "lost");
    expect(await msUntilHeld(world, other, 30_000)).toBeLessThanOrEqual(2_100);
    await world.start(holder);
    await world.until("there are two voters again", () => isPair(world), 20_000);
    expect(world.holders()).toEqual([other]);
  });

  it("keep the holder when the other voter is lost", async () => {
    const { world, holder, other } = await paired();
    await world.kill(other, "lost");
    await expectHolderFor(world, holder, 10_000);
    expect(world.configuration().voters).toHaveLength(1);
  });

  it("keep the holder when the other voter is lost and the API server is slow", async () => {
    const { world, holder, other } = await paired();
    // With this latency, the write succeeds in time only if it is sent before the third missed heartbeat.
    const oneWayMs = (U - 3.2 * H) / 2;
    world.setApiTiming(holder, { requestMs: oneWayMs, responseMs: oneWayMs, timeoutMs: 10 * D });
    await world.kill(other, "lost");
    await expectHolderFor(world, holder, 5 * D);
  });

  it("persist the survivor's promise before the new group", async () => {
    const { world, holder, other } = await paired();
    const { storage } = world.node(other).options;
    const promises: number[] = [];
    const append = storage.append.bind(storage);
    vi.spyOn(storage, "append").mockImplementation((batch) => {
      promises.push(batch.hardState?.largestPromiseMs ?? 0);
      return append(batch);
    });
    const saveSnapshot = storage.saveSnapshot.bind(storage);
    let before: number | undefined;
    vi.spyOn(storage, "saveSnapshot").mockImplementation((snapshot) => {
      before ??= promises.at(-1);
      return saveSnapshot(snapshot);
    });
    await world.kill(holder, "lost");
    await msUntilHeld(world, other, 5 * D);
    expect(before).toBeGreaterThan(0);
  });

  it("keep the holder during an API server outage of one minute", async () => {
    const { world, holder, other } = await paired();
    await world.run(100_000);
    for (const pod of [holder, other]) world.setApiTiming(pod, UNREACHABLE);
    await expectHolderFor(world, holder, 60_000);
    for (const pod of [holder, other]) world.setApiTiming(pod, IMMEDIATE);
    await expectHolderFor(world, holder, 10_000);
  });

  it("are replaced within two minutes when both are lost", async () => {
    const { world } = await paired();
    await world.run(70_000);
    for (const pod of [0, 1]) await world.kill(pod, "lost");
    for (const pod of [0, 1]) await world.start(pod);
    const fromMs = world.clock.nowMs;
    await world.until("a new pod holds the lock", () => world.holders().length > 0, 200_000);
    expect(world.clock.nowMs - fromMs).toBeLessThan(115_000);
  });

  it("keep the holder during a network partition, with at most two writes of the Lease", async () => {
    const { world, holder, other } = await paired();
    const version = Number(world.groupLease.object?.version);
    world.cut(holder, other);
    await expectHolderFor(world, holder, 20_000);
    expect(Number(world.groupLease.object?.version)).toBeLessThanOrEqual(version + 2);
    world.heal();
    await world.until("there are two voters again", () => isPair(world), 20_000);
    expect(world.holders()).toEqual([holder]);
  });

  it("fail over without overlap if only the other voter reaches the API server during a partition", async () => {
    const { world, holder, other } = await paired();
    world.setApiTiming(holder, UNREACHABLE);
    world.cut(holder, other);
    while (!world.holders().includes(other)) {
      await world.run(5);
      expect(world.holders().length).toBeLessThan(2);
    }
    await expectHolderFor(world, other, 5_000);
    world.heal();
    world.setApiTiming(holder, IMMEDIATE);
    await world.until("there are two voters again", () => isPair(world), 40_000);
    expect(world.holders()).toEqual([other]);
  });

  it.each([500, 1_000, 1_500, 2_000, 3_000])(
    "elect a leader during an API server outage if the holder restarts after %i ms",
    async (downMs) => {
      const { world, holder, other } = await paired(DEFAULTS);
      await world.run(2_000);
      // The survivor can read the Lease, but never learns the result of its bootstrap write.
      vi.spyOn(world.node(other).options.groupLease, "write").mockReturnValue(new Promise(() => {}));
      world.setApiTiming(holder, UNREACHABLE);
      await world.kill(holder);
      await world.run(downMs);
      await world.start(holder);
      await world.until("a pod holds the lock", () => world.holders().length === 1, 2_500);
      expect(world.node(other).groupLease.isTicketInUse).toBe(true);
    },
  );

  it("fail over soon after an API server outage during which the holder was lost", async () => {
    const { world, holder, other } = await paired();
    world.setApiTiming(other, UNREACHABLE);
    await world.kill(holder, "lost");
    await world.run(20_000);
    expect(world.holders()).toEqual([]);
    world.setApiTiming(other, IMMEDIATE);
    expect(await msUntilHeld(world, other, 30_000)).toBeLessThan(3_000);
  });
});

describe("the survivor of two voters (N11)", () => {
  it.each([
    ["dies", "a short lease", {}],
    ["pauses", "a short lease", {}],
    ["dies", "the default lease", DEFAULTS],
    ["pauses", "the default lease", DEFAULTS],
  ])("keeps its named locks and its share when the leader %s, with %s", async (fault, _lease, options) => {
    const { world, holder, other } = await paired(options);
    world.syncMs = () => 20;
    const [own, theirs] = [lockClient(world, other, "own"), lockClient(world, holder, "theirs")];
    const [share, inherited] = [shareClient(world, other, 4), lockClient(world, other, "theirs")];
    await world.until("both pods hold their locks", () =>
      [own().isLeader, theirs().isLeader, share().length === 4].every(Boolean),
    );
    const [{ token }, { groupId }] = [own(), world.node(other)];
    const theirDeadlineMs = world.clock.nowMs + theirs().remainingMs;
    if (fault === "dies") await world.kill(holder, "lost");
    else world.pause(holder);
    await world.until("the survivor acquires the leader's lock", () => {
      expect(own()).toMatchObject({ isLeader: true, token });
      expect(share()).toHaveLength(4);
      return inherited().isLeader;
    });
    expect(world.clock.nowMs).toBeGreaterThan(theirDeadlineMs);
    expect(world.node(other).groupId).not.toBe(groupId);
  });

  it("loses a lock that expires before the bootstrap, and acquires it again under a new token", async () => {
    const { world, holder, other } = await paired();
    const own = lockClient(world, other);
    await world.until("the lock is held", () => own().isLeader);
    const token = own().token ?? Infinity;
    world.setApiTiming(other, UNREACHABLE);
    await world.kill(holder, "lost");
    await world.until("the lock expires", () => !own().isLeader);
    world.setApiTiming(other, IMMEDIATE);
    await world.until("the lock is held again", () => own().isLeader);
    expect(own().token).toBeGreaterThan(token);
  });
});

it("turns three pods into two voters a minute after one is lost", async () => {
  const world = await NodeWorld.formed(3);
  await world.until("there are three voters", () => world.configuration().voters.length === 3, 20_000);
  const lost = world.follower();
  await world.kill(lost, "lost");
  await world.until("the Lease has both tickets", () => isPair(world), 75_000);
  const [holder = -1] = world.holders();
  const other = 3 - lost - holder;
  // The pledges that were made as one of three voters have to expire first.
  await world.run(10_000);
  await world.kill(holder, "lost");
  expect(await msUntilHeld(world, other, 30_000)).toBeLessThanOrEqual(2_100);
});

// An outage that begins before the lost pod's ticket is revoked is covered in recovery-tickets.test.ts.
it.each([2_500, 30_000, 58_000, 61_000, 65_000, 90_000])(
  "keeps the holder during a one-minute API server outage that starts %i ms after one of three pods is lost",
  async (afterMs) => {
    const world = await NodeWorld.formed(3);
    await world.until("there are three voters", () => world.configuration().voters.length === 3, 20_000);
    const [holder = -1] = world.holders();
    const lost = world.follower();
    await world.kill(lost, "lost");
    await expectHolderFor(world, holder, afterMs);
    const survivors = [0, 1, 2].filter((pod) => pod !== lost);
    for (const pod of survivors) world.setApiTiming(pod, UNREACHABLE);
    await expectHolderFor(world, holder, 60_000);
    for (const pod of survivors) world.setApiTiming(pod, IMMEDIATE);
    await expectHolderFor(world, holder, 10_000);
  },
);
