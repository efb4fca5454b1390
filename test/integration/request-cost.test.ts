/** The work of a request or a disconnect does not depend on how many other locks the pod holds. */
import { expect, it, onTestFinished, vi } from "vitest";
import { MAX_RELEASES_PER_TURN, MAX_SHARED_LOCKS } from "../../src/base/limits.ts";
import { MIN_OBSTACLE_INTERVAL_MS } from "../../src/features/locks/session/obstacle-reports.ts";
import { LockLeader } from "../../src/features/locks/protocol/leader/leader.ts";
import { LockSet } from "../../src/features/locks/protocol/leader/lock-set.ts";
import { RenewalExpiries } from "../../src/features/locks/protocol/member/leader-session.ts";
import { LocalLock } from "../../src/features/locks/protocol/member/local-lock.ts";
import { LockMember } from "../../src/features/locks/protocol/member/member.ts";
import { PermitRequest } from "../../src/features/locks/session/permit.ts";
import { D } from "../support/timing.ts";
import { LockPods, shareRequestFor } from "./support/lock-pods.ts";
import { SessionClient } from "./support/session-client.ts";

const NAMES = Array.from({ length: 200 }, (_, at) => `tenants/${at}`);

/** Returns a function that counts the holds that the pod has looked up since this call. */
function countVisits(): () => number {
  const { prototype } = LockMember;
  const [all, some] = [vi.spyOn(prototype, "holds", "get"), vi.spyOn(prototype, "holdsOf")];
  onTestFinished(() => void vi.restoreAllMocks());
  return () => all.mock.calls.length * NAMES.length + some.mock.calls.length;
}

it("a client that connects, acquires, releases and disconnects visits no other hold", async () => {
  const pods = await LockPods.start(1);
  await pods.holdAll(0, NAMES);
  const visits = countVisits();
  const disconnect = pods.locks(0).trackConnection("a");
  expect(pods.request(0, "report", "a").isLeader).toBe(true);
  pods.locks(0).resign("report", "a", null, 0);
  disconnect();
  await pods.world.run(D / 2);
  expect(visits()).toBeLessThanOrEqual(1);
});

it("a client that opens a connection for each request visits only the requested hold", async () => {
  const pods = await LockPods.start(1);
  const visits = countVisits();
  for (const name of NAMES) {
    const disconnect = pods.locks(0).trackConnection("a");
    expect(pods.request(0, name, "a").isLeader).toBe(true);
    disconnect();
  }
  expect(visits()).toBeLessThanOrEqual(2 * NAMES.length);
});

it("a renewal visits none of the session's holds", async () => {
  const pods = await LockPods.start(1);
  const client = new SessionClient(pods, 0, "shop");
  client.send(...NAMES.map((name, at) => ({ op: "acquire", id: at + 1, name }) as const));
  await pods.world.run(D);
  expect(client.all("granted")).toHaveLength(NAMES.length);
  const visits = [vi.spyOn(LocalLock.prototype, "held", "get"), vi.spyOn(LocalLock.prototype, "issueDeadline")];
  const lookups = vi.spyOn(RenewalExpiries.prototype, "after");
  onTestFinished(() => [...visits, lookups].forEach((spy) => spy.mockRestore()));
  client.isFrozen = true;
  await pods.world.run(D / 8);
  lookups.mockClear();
  const before = client.deadlineMs;
  client.send({ op: "renew" });
  expect(client.deadlineMs).toBeGreaterThanOrEqual(before);
  expect(client.all("renewed").at(-1)?.ttlMs).toBeGreaterThan(D);
  expect([...visits, lookups].map((spy) => spy.mock.calls.length)).toEqual([0, 0, 1]);
});

it("a renewal examines none of the session's waiters whose locks have not changed", async () => {
  const pods = await LockPods.start(2);
  await pods.holdAll(1, NAMES);
  const client = new SessionClient(pods, 0, "shop");
  client.send(...NAMES.map((name, at) => ({ op: "acquire", id: at + 1, name }) as const));
  await pods.world.run(2 * D);
  expect(client.all("waiting", NAMES.length).at(-1)).toMatchObject({ holder: "app-1", reason: "follower" });

  const visits = vi.spyOn(LocalLock.prototype, "issueStatus");
  onTestFinished(() => visits.mockRestore());
  await pods.world.run(2 * D);
  expect(visits.mock.calls.length).toBe(0);
});

it("the waiters of a long queue take turns in the renewals", async () => {
  const pods = await LockPods.start(1);
  const client = new SessionClient(pods, 0, "shop");
  const ids = Array.from({ length: 10_000 }, (_, at) => at + 1);
  client.isFrozen = true;
  client.send(...ids.map((id) => ({ op: "acquire", id, name: "exports", permits: 2 }) as const));
  await client.until("granted", 2);
  const visits = vi.spyOn(PermitRequest.prototype, "reportObstacles").mockReturnValue();
  onTestFinished(() => visits.mockRestore());
  for (let renewals = 0; renewals < 8; renewals += 1) {
    client.send({ op: "renew" });
    await pods.world.run(MIN_OBSTACLE_INTERVAL_MS, MIN_OBSTACLE_INTERVAL_MS);
  }
  expect([visits.mock.calls.length, new Set(visits.mock.contexts).size]).toEqual([8 * 256, 8 * 256]);
});

it("the locks of an idle client are released as soon as it disconnects", async () => {
  const pods = await LockPods.start(1);
  const disconnect = pods.locks(0).trackConnection("a");
  await pods.acquire(0, "report", "a");
  await pods.world.run(5 * D);
  expect(pods.held(0)).toEqual(["report"]);
  disconnect();
  expect(pods.held(0)).toEqual([]);
});

it("a request does not rebalance a set that has a client on an unresponsive pod", async () => {
  const pods = await LockPods.start(3);
  const [leader = 0, follower = 0] = pods.byRole;
  const share = shareRequestFor(4, "worker");
  const poll = (pod: number): number => pods.locks(pod).requestShare(share).response.locks.length;
  pods.locks(leader).trackConnection("worker");
  await pods.world.until("all partitions are assigned", () => poll(leader) + poll(follower) === 4);
  await pods.world.kill(follower);
  await pods.world.until("the leader holds the whole set", () => poll(leader) === 4);
  const rebalance = vi.spyOn(LockSet.prototype, "rebalance");
  onTestFinished(() => rebalance.mockRestore());
  for (const name of NAMES) expect(pods.request(leader, name, "a").isLeader).toBe(true);
  expect(rebalance).not.toHaveBeenCalled();
});

it.each([
  ["releases it", (client: SessionClient) => client.send({ op: "release", id: 1 })],
  ["abandons it", (client: SessionClient) => client.send({ op: "abandon", id: 1 })],
  ["crashes", (client: SessionClient) => client.close()],
  ["freezes", (client: SessionClient) => void (client.isFrozen = true)],
])("the partitions of a share move in batches when a client in the leader's pod %s", async (_, end) => {
  const pods = await LockPods.start(3, { applicationTimeoutMs: 3 * D });
  const [leader = 0] = pods.byRole;
  const client = new SessionClient(pods, leader, "consumer");
  client.send({ op: "share", id: 1, name: "orders", of: MAX_SHARED_LOCKS });
  const first = await client.until("granted");
  await pods.world.run(D);
  const reports = vi.spyOn(LockLeader.prototype, "onReport");
  onTestFinished(() => reports.mockRestore());
  end(client);
  const tokenOfFirst = (): number | undefined =>
    pods
      .locks(leader)
      .list()
      .held.find(({ name }) => name === first.name)?.token;
  await pods.world.until("the partitions are released", () => tokenOfFirst() !== first.token);
  await pods.world.run(D);
  expect(reports.mock.calls.length).toBeLessThan(MAX_SHARED_LOCKS / 16);
});

it("the locks of a crashed client are released over several turns of the event loop", async () => {
  const pods = await LockPods.start(1);
  const client = new SessionClient(pods, 0, "shop");
  const ids = Array.from({ length: 3 * MAX_RELEASES_PER_TURN }, (_, at) => at + 1);
  client.send(...ids.map((id) => ({ op: "acquire", id, name: `orders/${id}` }) as const));
  await pods.world.run(D);
  client.close();
  await pods.world.run(D);
  const counts = new Set([pods.held(0).length]);
  while (!counts.has(0) && pods.world.clock.nowMs < client.deadlineMs + D / 4) {
    await pods.world.run(5, 5);
    counts.add(pods.held(0).length);
  }
  expect([...counts]).toEqual([3, 2, 1, 0].map((turns) => turns * MAX_RELEASES_PER_TURN));
});
