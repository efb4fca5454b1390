/** Waiters are served, and expired locks are freed, despite contention, stalls and frequent handovers. */
import { describe, expect, it } from "vitest";
import { MAX_WAITER_BYPASSES, REBALANCE_DELAY_MS } from "../../src/base/limits.ts";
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
});
