/** The capacity limits of named locks, on the leader, on a follower and across a change of leader. */
import { describe, expect, it } from "vitest";
import { TenureError } from "../../src/base/errors.ts";
import type { LockNotification, LockRequest, ShareRequest } from "../../src/features/locks/api.ts";
import { D } from "../support/timing.ts";
import { LockPods, requestFor, shareRequestFor } from "./support/lock-pods.ts";

const MAX_LOCKS = 4;
const NAMES = ["a", "b", "c", "d"];
/** A few round trips. */
const PROMPT_MS = 30;
const REFUSED = "too_many_locks";

const LOCK = requestFor("one-more", "late");
const SHARE = shareRequestFor(1, "late");
const REQUESTS = [
  { kind: "a lock", request: LOCK },
  { kind: "the holder of a lock", request: { ...LOCK, wants: "watch" as const } },
  { kind: "a share", request: SHARE },
];

/** Sends the request once. Returns the error code, or the reason of the response. */
function send(pods: LockPods, pod: number, request: LockRequest | ShareRequest): string {
  const locks = pods.locks(pod);
  try {
    return (request.wants === "share" ? locks.requestShare(request) : locks.requestLock(request)).response.reason;
  } catch (error) {
    if (error instanceof TenureError) return error.code;
    throw error;
  }
}

/** Polls until the outcome is the expected one. The request is never granted before. */
async function expectOutcome(
  pods: LockPods,
  pod: number,
  request: LockRequest | ShareRequest,
  outcome: string,
  withinMs = PROMPT_MS,
) {
  const hasOutcome = (): boolean => {
    const actual = send(pods, pod, request);
    if (actual !== outcome) expect(actual).not.toBe("holder");
    return actual === outcome;
  };
  await pods.world.until(`the outcome is ${outcome}`, hasOutcome, withinMs);
}

async function fullGroup() {
  const pods = await LockPods.start(3, { limits: { maxLocks: MAX_LOCKS } });
  const [leader = 0, follower = 0, holder = 0] = pods.byRole;
  await pods.holdAll(holder, NAMES);
  return { pods, world: pods.world, leader, follower, holder };
}

describe.each(REQUESTS)("in a group with a full table, a request for $kind", ({ request }) => {
  it("is refused promptly by every pod, each time, and leaves nothing behind", async () => {
    const { pods } = await fullGroup();
    for (const pod of [...pods.byRole, ...pods.byRole]) {
      await expectOutcome(pods, pod, request, REFUSED);
      expect(pods.locks(pod).list().waiting).toEqual([]);
    }
  });

  it("succeeds once a lock has been released", async () => {
    const { pods, world, follower, holder } = await fullGroup();
    await expectOutcome(pods, follower, request, REFUSED);
    pods.locks(holder).resign("a", "holder", null, 0);
    await world.run(PROMPT_MS);
    expect(send(pods, follower, request)).not.toBe(REFUSED);
    await expectOutcome(pods, follower, request, request.wants === "watch" ? "free" : "holder", 4 * D);
  });

  it.each(["stop", "kill"] as const)("is refused by the next leader after a %s, and no hold is lost", async (how) => {
    const { pods, world, leader, follower, holder } = await fullGroup();
    await world[how](leader);
    for (const pod of [follower, holder]) {
      if (request.wants === "watch") await world.until("a new leader", () => world.holders().length === 1);
      await expectOutcome(pods, pod, request, REFUSED, 4 * D);
    }
    await world.run(4 * D);
    expect(pods.held(holder)).toEqual(NAMES);
  });
});

describe("in a group with a full table", () => {
  it("a pending request on a follower is notified of the refusal", async () => {
    const { pods, world, follower } = await fullGroup();
    const notifications: LockNotification[] = [];
    send(pods, follower, LOCK);
    pods.locks(follower).trackWait(LOCK, (each) => notifications.push(each));
    await world.run(PROMPT_MS);
    expect(notifications).toEqual(["refusal"]);
    expect(send(pods, follower, LOCK)).toBe(REFUSED);
  });

  it("a request is refused although it reaches a new leader before the held locks do", async () => {
    const { pods, world, leader } = await fullGroup();
    await world.kill(leader);
    // Whichever pod is elected, its own requests arrive first.
    const [one = 0, other = 0] = world.ordinals();
    const outcomes = [new Set<string>(), new Set<string>()];
    for (const end = world.clock.nowMs + 5 * D; world.clock.nowMs < end; await world.run(10)) {
      outcomes[0]?.add(send(pods, one, requestFor("early-1", "late")));
      outcomes[1]?.add(send(pods, other, requestFor("early-2", "late")));
    }
    for (const seen of outcomes) expect([seen.has(REFUSED), seen.has("holder")]).toEqual([true, false]);
  });

  it("a set that is held stays assigned after a failover", async () => {
    const pods = await LockPods.start(3, { limits: { maxLocks: MAX_LOCKS } });
    const { world } = pods;
    const [leader = 0, ...followers] = pods.byRole;
    const share = shareRequestFor(MAX_LOCKS, "worker");
    const poll = (): number[] => followers.map((pod) => pods.locks(pod).requestShare(share).response.locks.length);
    await world.until("all partitions are assigned", () => poll().join() === "2,2");
    await world.kill(leader);
    for (const end = world.clock.nowMs + 5 * D; world.clock.nowMs < end; await world.run(10)) {
      expect(poll()).toEqual([2, 2]);
      for (const pod of followers) expect(send(pods, pod, requestFor(`other-${pod}`, "late"))).not.toBe("holder");
    }
    const [pod = 0] = followers;
    pods.locks(pod).resign(pods.held(pod)[0] ?? "", "worker", null, 0);
    await world.until("the released lock is granted again", () => poll().join() === "2,2", D);
  });
});

it("a set keeps its place in the table while one of its locks is held", async () => {
  const pods = await LockPods.start(1, { limits: { maxLocks: MAX_LOCKS } });
  const { world } = pods;
  const locks = pods.locks(0);
  const countOf = (client: string): number =>
    locks.requestShare(shareRequestFor(MAX_LOCKS, client)).response.locks.length;
  locks.trackConnection("old");
  await world.until("the first client holds the set", () => countOf("old") === MAX_LOCKS);
  locks.requestShare(shareRequestFor(MAX_LOCKS, "old", false));
  for (const lock of pods.held(0).slice(1)) locks.resign(lock, "old", null, 0);
  await world.run(5 * D);
  expect(send(pods, 0, LOCK)).toBe(REFUSED);
  await world.until("the second client holds the rest", () => countOf("new") === MAX_LOCKS - 1);
});

it("a pod with as many requests as it may track refuses new ones, also across a failover", async () => {
  const pods = await LockPods.start(3, { limits: { maxLockRequests: NAMES.length } });
  const [leader = 0, follower = 0] = pods.byRole;
  await pods.holdAll(follower, NAMES);
  for (const request of [LOCK, SHARE]) expect(send(pods, follower, request)).toBe(REFUSED);
  await pods.world.kill(leader);
  await pods.world.run(4 * D);
  expect(send(pods, follower, LOCK)).toBe(REFUSED);
  expect(pods.request(follower, "a", "holder").isLeader).toBe(true);
  pods.locks(follower).resign("a", "holder", null, 0);
  await expectOutcome(pods, follower, LOCK, "holder", D);
});
