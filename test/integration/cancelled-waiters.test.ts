/** A client that has stopped waiting is not granted a lock, and does not keep one idle. */
import { describe, expect, it } from "vitest";
import type { NodeLocks } from "../../src/features/locks/service.ts";
import { D } from "../support/timing.ts";
import { LockPods, requestFor, shareRequestFor } from "./support/lock-pods.ts";

const NAME = "account";
/** A few round trips: far less than the time after which an idle client leaves the queue. */
const PROMPT_MS = 30;
const GONE = requestFor(NAME, "gone");

const CANCELLATIONS: readonly {
  readonly how: string;
  readonly stop: (locks: NodeLocks, disconnect: () => void) => void;
}[] = [
  { how: "disconnects", stop: (_, disconnect) => disconnect() },
  { how: "times out", stop: (locks) => locks.suspend(GONE) },
  { how: "abandons a try-lock", stop: (locks) => locks.cancel(GONE) },
];

/** The leader holds the lock. The client "gone" is first in the queue, on a follower; "next" is second. */
async function queue(nextIsOn: "the same pod" | "another pod" = "another pod") {
  const pods = await LockPods.start(3, { applicationTimeoutMs: D });
  const [leader = 0, follower = 0, third = 0] = pods.byRole;
  const nextPod = nextIsOn === "the same pod" ? follower : third;
  await pods.acquire(leader, NAME, "holder");
  const locks = pods.locks(follower);
  const disconnect = locks.trackConnection("gone");
  locks.requestLock(GONE);
  await pods.world.run(PROMPT_MS);
  pods.request(nextPod, NAME, "next");
  await pods.world.run(PROMPT_MS);
  const release = (): void => pods.locks(leader).resign(NAME, "holder", null, 0);
  return { pods, world: pods.world, locks, follower, nextPod, disconnect, release };
}

describe.each(CANCELLATIONS)("when the first waiter $how", ({ stop }) => {
  it.each(["the same pod", "another pod"] as const)("the lock goes straight to the next one on %s", async (where) => {
    const { pods, world, locks, nextPod, disconnect, release } = await queue(where);
    stop(locks, disconnect);
    await world.run(PROMPT_MS);
    const before = world.events.length;
    release();
    expect(await pods.acquire(nextPod, NAME, "next")).toBeLessThanOrEqual(PROMPT_MS);
    expect(world.events.slice(before).filter(({ event }) => event.kind === "lockHeld")).toHaveLength(1);
  });

  it.each([
    ["is in flight", 0],
    ["has not been delivered", PROMPT_MS],
  ])("a grant that %s is passed on", async (_, afterMs) => {
    const { pods, world, locks, nextPod, disconnect, release } = await queue();
    release();
    await world.run(afterMs);
    stop(locks, disconnect);
    expect(await pods.acquire(nextPod, NAME, "next")).toBeLessThanOrEqual(PROMPT_MS);
  });

  it("a grant that has been delivered lasts until its deadline", async () => {
    const { pods, locks, follower, nextPod, disconnect, release } = await queue();
    release();
    await pods.acquire(follower, NAME, "gone");
    const { remainingMs } = locks.requestLock(GONE).response;
    stop(locks, disconnect);
    expect(await pods.acquire(nextPod, NAME, "next")).toBeGreaterThanOrEqual(remainingMs);
  });

  it("another pending request of the same client still gets the lock", async () => {
    const { pods, world, locks, follower, disconnect, release } = await queue();
    locks.trackWait(GONE, () => undefined);
    stop(locks, disconnect);
    release();
    await world.run(PROMPT_MS);
    expect(pods.held(follower)).toEqual([NAME]);
  });
});

describe.each(["the same pod", "another pod"] as const)("ahead of a waiter on %s, a client", (where) => {
  it("that repeats its request after a timeout keeps its place", async () => {
    const { pods, world, locks, follower, release } = await queue(where);
    locks.suspend(GONE);
    await world.run(D / 2);
    locks.requestLock(GONE);
    await world.run(PROMPT_MS);
    release();
    expect(await pods.acquire(follower, NAME, "gone")).toBeLessThanOrEqual(PROMPT_MS);
  });

  it("that opens a connection for each request is granted the lock between two requests", async () => {
    const { pods, world, locks, follower, disconnect, release } = await queue(where);
    disconnect();
    await world.run(D / 2);
    const disconnectAgain = locks.trackConnection("gone");
    locks.requestLock(GONE);
    disconnectAgain();
    await world.run(PROMPT_MS);
    release();
    await world.run(D / 2);
    expect(pods.request(follower, NAME, "gone").isLeader).toBe(true);
  });
});

it("a grant that has not been delivered is passed on as soon as the pod drains", async () => {
  const { pods, world, follower, nextPod, release } = await queue();
  release();
  await world.run(PROMPT_MS);
  world.node(follower).pod.setEligible(false, 10 * D);
  expect(await pods.acquire(nextPod, NAME, "next")).toBeLessThanOrEqual(PROMPT_MS);
});

it("a share client that has disconnected gets no locks", async () => {
  const pods = await LockPods.start(3);
  const { world } = pods;
  const [leader = 0, follower = 0] = pods.byRole;
  const countOf = (pod: number, client: string): number =>
    pods.locks(pod).requestShare(shareRequestFor(4, client)).response.locks.length;
  await world.until("one client holds the set", () => countOf(leader, "stays") === 4);
  const disconnect = pods.locks(follower).trackConnection("gone");
  countOf(follower, "gone");
  await world.run(PROMPT_MS);
  pods.locks(leader).resign("orders/0", "stays", null, 0);
  await world.run(PROMPT_MS);
  expect(pods.held(follower)).toEqual(["orders/0"]);
  disconnect();
  pods.locks(leader).resign("orders/1", "stays", null, 0);
  await world.until("both locks are back", () => countOf(leader, "stays") === 4, PROMPT_MS);
});

it("a silent client counts as a holder, whose connection the API must keep, until it releases its lock", async () => {
  const pods = await LockPods.start(1, { applicationTimeoutMs: 100 * D });
  const locks = pods.locks(0);
  await pods.holdAll(0, ["import"], "worker");
  await pods.world.run(10 * D);
  locks.trackConnection("waiter");
  pods.request(0, "import", "waiter");
  expect(["worker", "waiter"].map((client) => locks.isHolder(client))).toEqual([true, false]);
  locks.resign("import", "worker", null, 0);
  expect(locks.isHolder("worker")).toBe(false);
});
