/**
 * `kubectl delete --force` on all pods, with the default settings. The last member must release the group (G7) before
 * the kubelet kills it, and before the API server rejects its token.
 */
import { describe, expect, it, vi } from "vitest";
import { TenureError } from "../../src/base/errors.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { MAX_SURVIVAL_MS } from "../simulation/engine/machine.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";
import { Prng } from "../simulation/engine/prng.ts";
import { DEFAULTS } from "./support/lock-clients.ts";

const POLL_MS = 100;
/** How long the API server caches a verified token. Using the token does not extend that time. */
const TOKEN_CACHE_MS = 10_000;

interface Deletion {
  /** Whether each application resigns when it stops. */
  readonly resigns: boolean;
  /** The maximum delay until an application stops, and from then until its native sidecar receives SIGTERM. */
  readonly spreadMs: number;
}

/** Force-deletes all pods, and returns whether the group was released by the time that the last one had exited. */
async function forceDelete(world: NodeWorld, { resigns, spreadMs }: Deletion, prng: Prng): Promise<boolean> {
  for (const pod of world.ordinals()) {
    const application = new NodeApplication(world.node(pod));
    const stopsAt = world.clock.nowMs + prng.between(0, spreadMs);
    const kill = (): void => world.machine(pod).crash();
    const poll = (): void => {
      const { isLeader } = application.leader();
      if (world.clock.nowMs < stopsAt) return world.after(Math.min(POLL_MS, stopsAt - world.clock.nowMs), poll);
      if (resigns && isLeader) void application.resign(null, null);
      world.after(prng.between(0, spreadMs), () => {
        void world.leave(pod).then(() => world.after(0, kill));
        world.after(MAX_SURVIVAL_MS, kill);
      });
    };
    poll();
  }
  await world.until("all pods have exited", () => world.ordinals().length === 0);
  return world.groupLease.object?.record?.isReleased === true;
}

/** Models the token cache of one pod. Returns a function that reports for how much longer the token stays cached. */
function cacheToken(world: NodeWorld, pod: number, isDeleted: () => boolean): () => number {
  const store = world.node(pod).options.groupLease;
  const { read, write } = store;
  let cachedUntilMs = 0;
  const authenticate = (): Promise<void> => {
    if (world.clock.nowMs < cachedUntilMs) return Promise.resolve();
    if (isDeleted()) return Promise.reject(new TenureError("group_lease_unavailable", "401, Unauthorized"));
    cachedUntilMs = world.clock.nowMs + TOKEN_CACHE_MS;
    return Promise.resolve();
  };
  vi.spyOn(store, "read").mockImplementation(() => authenticate().then(() => read.call(store)));
  vi.spyOn(store, "write").mockImplementation((...args) => authenticate().then(() => write.apply(store, args)));
  world.setApiTiming(pod, { requestMs: 5, responseMs: 5, timeoutMs: 20_000 });
  return () => cachedUntilMs - world.clock.nowMs;
}

async function startWithTokenCaches(size: number, isDeleted: () => boolean) {
  const world = new NodeWorld();
  const caches: (() => number)[] = [];
  for (let pod = 0; pod < size; pod += 1) {
    await world.add(pod, DEFAULTS, () => void caches.push(cacheToken(world, pod, isDeleted)));
    await world.run(1_300);
  }
  return { world, caches };
}

describe.each([2, 3])("%i force-deleted pods", (size) => {
  it.each([
    { resigns: true, spreadMs: 100, syncMs: 5 },
    { resigns: true, spreadMs: 1_500, syncMs: 5 },
    { resigns: false, spreadMs: 300, syncMs: 5 },
    // Pods receive SIGTERM during the handover, so that the resigned leader is left without a successor.
    { resigns: true, spreadMs: 100, syncMs: 100 },
    { resigns: true, spreadMs: 400, syncMs: 200 },
  ])("release the group before they are killed: %j", async ({ syncMs, ...deletion }) => {
    const failedSeeds: number[] = [];
    for (let seed = 0; seed < 8; seed += 1) {
      const prng = new Prng(seed);
      const world = await NodeWorld.formed(size, DEFAULTS);
      world.syncMs = () => syncMs;
      await world.run(prng.between(3_000, 3_400), POLL_MS);
      if (!(await forceDelete(world, deletion, prng))) failedSeeds.push(seed);
    }
    expect(failedSeeds).toEqual([]);
  });

  it("release the group with pod-bound tokens, which work only while they are cached", async () => {
    let isDeleted = false;
    const { world, caches } = await startWithTokenCaches(size, () => isDeleted);
    // By then, the group lease has the duration that suits the size of the group.
    await world.run(70_000, 1_000);
    const samples: (readonly number[])[] = [];
    for (let sample = 0; sample < 1_200; sample += 1) {
      await world.run(POLL_MS, POLL_MS);
      samples.push(caches.map((leftMs) => leftMs()));
    }
    // Any pod may be the last one.
    for (const pod of world.ordinals()) {
      const cachedShare = samples.filter((leftMs) => (leftMs[pod] ?? 0) > 0).length / samples.length;
      expect(cachedShare).toBeGreaterThan(0.98);
    }
    await world.until("all tokens stay cached for a second", () => caches.every((leftMs) => leftMs() > 1_000));
    isDeleted = true;
    expect(await forceDelete(world, { resigns: true, spreadMs: 100 }, new Prng(0))).toBe(true);
  });
});

it("keeps the tokens of new pods cached, despite the additional requests with which they form a group", async () => {
  const { world, caches } = await startWithTokenCaches(3, () => false);
  let uncachedMs = 0;
  for (let passedMs = 0; passedMs < 25_000; passedMs += 20) {
    await world.run(20);
    if (caches.some((leftMs) => leftMs() <= 0)) uncachedMs += 20;
  }
  expect(uncachedMs).toBeLessThanOrEqual(200);
});

it("a leader that resigned steps down if it cannot remove a leaving member", async () => {
  const world = await NodeWorld.formed(2, DEFAULTS);
  const [leader, follower] = [world.leader(), world.follower()];
  await world.run(3_000);
  const { token } = world.status(leader);
  const { replica } = world.node(leader);
  if (replica !== null) vi.spyOn(replica.membership, "reconcile").mockReturnValue();
  void world.leave(follower);
  await world.run(POLL_MS);
  void new NodeApplication(world.node(leader)).resign(null, null);
  await world.until("the pod holds the lock again", () => (world.status(leader).token ?? 0) > (token ?? 0), 6_000);
  expect(world.holders()).toEqual([leader]);
});
