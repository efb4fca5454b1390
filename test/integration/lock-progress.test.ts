/** Waiters are served, and expired locks are freed, despite contention, stalls and frequent handovers. */
import { describe, expect, it } from "vitest";
import { MAX_REBALANCE_DELAY_MS, MAX_WAITER_BYPASSES, REBALANCE_DELAY_MS } from "../../src/base/limits.ts";
import { D } from "../support/timing.ts";
import { LockPods, requestFor } from "./support/lock-pods.ts";
import { SessionClient } from "./support/session-client.ts";

const TTL = 2.5 * D;

/** Hands leadership to the other one of two pods. */
async function handOver({ world }: LockPods, [first = 0, second = 0]: readonly number[]): Promise<void> {
  await world.moveTo(world.leader() === first ? second : first);
}

describe.each([
  ["under one leader", false],
  ["with a handover after each turn", true],
])("a pod that holds orders/1 and waits for orders/2, %s", (_, hasHandovers) => {
  /** Returns how often the two other pods acquire the lock after `request`, before the third pod does. */
  async function turnsOfOthers(request: (pods: LockPods) => () => boolean): Promise<number> {
    const pods = await LockPods.start(3);
    const rivals = [0, 1].map((pod) => new SessionClient(pods, pod, "rival"));
    await pods.holdAll(2, ["orders/1"]);
    rivals[0]?.send({ op: "acquire", id: 1, name: "orders/2" });
    await rivals[0]?.until("granted", 1);
    const isGranted = request(pods);
    for (let id = 2; id < 12; id += 1) {
      const [holder, next] = [rivals[id % 2], rivals[(id + 1) % 2]];
      await pods.world.run(D / 10);
      next?.send({ op: "acquire", id, name: "orders/2" });
      await pods.world.run(D / 10);
      if (hasHandovers) await handOver(pods, [0, 1]);
      holder?.send({ op: "release", id: id - 1 });
      await pods.world.until("the next turn", () => isGranted() || next?.all("granted", id).length === 1);
      if (isGranted()) return id - 2;
    }
    return Infinity;
  }

  const inSession = (fifo: boolean) => (pods: LockPods) => {
    const client = new SessionClient(pods, 2, "nested");
    client.send({ op: "acquire", id: 1, name: "orders/2", fifo });
    return () => client.all("granted").length > 0;
  };

  it("is next if it requests FIFO order in a session", async () => {
    expect(await turnsOfOthers(inSession(true))).toBe(0);
  });

  it("is next if it requests FIFO order by polling", async () => {
    const request = { ...requestFor("orders/2", "nested"), isFifo: true };
    const turns = await turnsOfOthers((pods) => {
      const isGranted = (): boolean => pods.locks(2).requestLock(request).response.isLeader;
      isGranted();
      return isGranted;
    });
    expect(turns).toBe(0);
  });

  it("is otherwise passed over for pods that hold fewer locks, a limited number of times", async () => {
    expect(await turnsOfOthers(inSession(false))).toBe(MAX_WAITER_BYPASSES);
  });
});

describe("while leadership changes hands more often than the TTL", () => {
  it("the lock of a crashed pod is granted again one TTL after its last renewal", async () => {
    const pods = await LockPods.start(3);
    const [leader = 0, other = 0, crashing = 0] = pods.byRole;
    await pods.holdAll(crashing, ["report"]);
    const waiter = new SessionClient(pods, other, "standby");
    waiter.send({ op: "acquire", id: 1, name: "report" });
    await pods.world.run(D);
    const crashedAtMs = pods.world.clock.nowMs;
    await pods.world.kill(crashing);
    while (pods.world.clock.nowMs < crashedAtMs + TTL - D / 2) {
      expect(waiter.all("granted")).toEqual([]);
      await handOver(pods, [leader, other]);
      await pods.world.run(D / 4);
    }
    await waiter.until("granted");
    expect(pods.world.clock.nowMs - crashedAtMs).toBeLessThan(TTL + D / 2);
  });

  it("a new share is assigned evenly once no client has joined for the rebalancing delay", async () => {
    const pods = await LockPods.start(3);
    const clients = pods.world.ordinals().map((pod) => new SessionClient(pods, pod, "consumer"));
    for (const client of clients) client.send({ op: "share", id: 1, name: "orders", of: 12 });
    const endMs = pods.world.clock.nowMs + REBALANCE_DELAY_MS + D;
    while (pods.world.clock.nowMs < endMs) {
      await handOver(pods, [0, 1]);
      await pods.world.run(D / 2);
    }
    expect(clients.map((client) => client.all("granted").length)).toEqual([4, 4, 4]);
  });

  it("a new share is assigned within the longest delay, however short each leadership is", async () => {
    const pods = await LockPods.start(3);
    const client = new SessionClient(pods, 2, "consumer");
    client.send({ op: "share", id: 1, name: "orders", of: 12 });
    const endMs = pods.world.clock.nowMs + MAX_REBALANCE_DELAY_MS + D / 2;
    while (pods.world.clock.nowMs < endMs) {
      await handOver(pods, [0, 1]);
      await pods.world.run(100);
    }
    expect(client.all("granted")).toHaveLength(12);
  });
});

describe("a lock that is released before its first waiter has contacted the new leader", () => {
  async function releaseAfterHandover() {
    const pods = await LockPods.start(3);
    const [leader = 0, successor = 0, slow = 0] = pods.byRole;
    const [holder, first, second] = [leader, slow, successor].map((pod) => new SessionClient(pods, pod, "shop"));
    for (const client of [holder, first, second]) {
      client?.send({ op: "acquire", id: 1, name: "orders/1", fifo: true });
      await pods.world.run(D / 4);
    }
    pods.world.pause(slow);
    await pods.world.moveTo(successor);
    holder?.send({ op: "release", id: 1 });
    await pods.world.run(D / 4);
    return { pods, slow, first, second };
  }

  it("goes to that waiter", async () => {
    const { pods, slow, first, second } = await releaseAfterHandover();
    pods.world.resume(slow);
    await pods.world.run(D / 2);
    expect([first?.all("granted").length, second?.all("granted").length]).toEqual([1, 0]);
  });

  it("goes to the next one if that waiter stays silent, even if handovers continue", async () => {
    const { pods, slow, second } = await releaseAfterHandover();
    const others = pods.world.ordinals().filter((pod) => pod !== slow);
    for (let handovers = 0; handovers < 4; handovers += 1) {
      await handOver(pods, others);
      await pods.world.run(D / 4);
    }
    expect(second?.all("granted")).toHaveLength(1);
  });
});

it("a pod that misses a handover and its return still reports its requests again", async () => {
  const pods = await LockPods.start(3);
  const { world } = pods;
  const [leader = 0, other = 0, third = 0] = pods.byRole;
  const [worker, standby] = [new SessionClient(pods, leader, "worker"), new SessionClient(pods, third, "standby")];
  worker.send({ op: "share", id: 1, name: "orders", of: 1 });
  await worker.until("granted");
  standby.send({ op: "share", id: 1, name: "orders", of: 1 });
  await world.run(5 * D);
  world.cutOneWay(other, third);
  await world.moveTo(other);
  await world.moveTo(leader);
  world.heal();
  worker.send({ op: "release", id: 1 });
  await world.run(REBALANCE_DELAY_MS + D);
  expect(standby.all("granted")).toHaveLength(1);
});
