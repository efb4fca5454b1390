/** Whole nodes: processes of several pods ask for named locks. */
import { describe, expect, it, onTestFinished } from "vitest";
import { present } from "../../src/base/assert.ts";
import { WAITER_TIMEOUT_MS } from "../../src/base/limits.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeLocks } from "../../src/node/services/named-locks.ts";
import type { LockResponse } from "../../src/ports/named-locks.ts";
import { MIN_REVISION_LOCKS } from "../../src/ports/transport.ts";
import { NodeWorld } from "../simulation/node-world.ts";
import { D } from "../support/timing.ts";

const STEP_MS = 10;
/** As long as a holder whose pod is lost keeps a lock. */
const S = 2.5 * D;
const NAME = "report";

async function start(size: number, applicationTimeoutMs = 0) {
  const world = await NodeWorld.formed(size, { applicationTimeoutMs });
  const pods = world.ordinals().map((at) => new NodeLocks(world.node(at), new NodeApplication(world.node(at))));
  const pod = (at: number): NodeLocks => present(pods[at], "it runs");
  const ask = (at: number, client: string, name = NAME): LockResponse =>
    pod(at).ask({ name, client, wants: "lock" }).answer;
  const look = (at: number, name = NAME): LockResponse => pod(at).ask({ name, client: null, wants: "look" }).answer;
  /** Asks again and again until it has the lock. Returns after how long. */
  const hold = async (at: number, client: string, name = NAME): Promise<number> => {
    const from = world.clock.nowMs;
    await world.until(`${client} has ${name}`, () => ask(at, client, name).isLeader, 20 * D);
    return world.clock.nowMs - from;
  };
  /** The process goes on with its work for so long, and must have the lock all the time. */
  const work = async (at: number, client: string, durationMs: number): Promise<void> => {
    const end = world.clock.nowMs + durationMs;
    const { token } = ask(at, client);
    while (world.clock.nowMs < end) {
      await world.run(5 * STEP_MS);
      expect(ask(at, client)).toMatchObject({ isLeader: true, token });
    }
  };
  return { world, pod, ask, look, hold, work };
}

describe("a named lock", () => {
  it("goes to the first who asks, and then to who waits longest, under a larger token", async () => {
    const { world, pod, ask, hold } = await start(3);
    await hold(0, "a");
    const first = ask(0, "a");
    expect(first).toMatchObject({ name: "app-0", self: "app-0", reason: "holder", client: "a" });
    ask(1, "b");
    await world.run(STEP_MS);
    ask(2, "b");
    await world.run(STEP_MS);
    for (const at of [1, 2]) {
      expect(ask(at, "b")).toMatchObject({ isLeader: false, name: "app-0", reason: "follower", client: null });
    }
    pod(0).resign(NAME, "a", first.token, 0);
    expect(ask(0, "a"), "it may stand in line again").toMatchObject({ isLeader: false });
    await world.until("the next one has it", () => ask(1, "b").isLeader, D);
    expect(ask(1, "b").token).toBeGreaterThan(first.token ?? 0);
    await world.until("the others hear of it", () => ask(2, "b").name === "app-1", D);
  });

  it("is one of many: each has a holder and an index of its own", async () => {
    const { ask, hold } = await start(3);
    await hold(0, "a", "orders/1");
    await hold(1, "a", "orders/2");
    const before = ask(0, "a", "orders/1").index;
    await hold(2, "a", "orders/3");
    expect(ask(0, "a", "orders/1")).toMatchObject({ isLeader: true, index: before });
  });

  it("is for one process of a pod, and the next one of the pod gets it", async () => {
    const { world, pod, ask, hold } = await start(1);
    await hold(0, "a");
    expect(ask(0, "b")).toMatchObject({ isLeader: false, name: "app-0", reason: "other-process", client: "a" });
    expect(() => pod(0).resign(NAME, "b", null, 0), "it is not its own").toThrow("does not have the lock");
    expect(ask(0, "a").isLeader).toBe(true);
    pod(0).resign(NAME, "a", null, 0);
    await world.until("the other one has it", () => ask(0, "b").isLeader, D);
  });

  it("tells who waits of each change, once", async () => {
    const { world, pod, hold, work } = await start(3);
    await hold(0, "a");
    const seen: LockResponse[] = [];
    const question = { name: NAME, client: "b", wants: "lock" } as const;
    pod(1).ask(question);
    onTestFinished(pod(1).waits(question, () => seen.push(pod(1).ask(question).answer)));
    await work(0, "a", 4 * WAITER_TIMEOUT_MS);
    pod(0).resign(NAME, "a", null, 0);
    await world.until("it has the lock", () => seen.at(-1)?.isLeader === true, D);
    const indexes = seen.map(({ index }) => index);
    expect(indexes).toEqual([...new Set(indexes)].toSorted((a, b) => a - b));
  });

  it("has an answer for each process of a pod, also the third one, and disturbs nobody by it", async () => {
    const { world, pod, hold } = await start(3);
    await hold(0, "a");
    const news: string[] = [];
    for (const client of ["b", "c", "d"]) {
      const question = { name: NAME, client, wants: "lock" } as const;
      let { isAnswered } = pod(1).ask(question);
      const look = (what: string): void => {
        news.push(`${client}: ${what}`);
        ({ isAnswered } = pod(1).ask(question));
      };
      onTestFinished(pod(1).waits(question, look));
      await world.until(`${client} has an answer`, () => isAnswered, D / 4);
    }
    expect(news.filter((each) => each.startsWith("b"))).toEqual(["b: change", "b: answer", "b: answer"]);
  });

  it("is kept for nobody as long as its last holder has asked", async () => {
    const { world, pod, look, hold } = await start(3);
    await hold(0, "a");
    pod(0).resign(NAME, "a", null, 3 * D);
    await world.run(STEP_MS);
    expect(look(0)).toMatchObject({ isLeader: false, reason: "kept" });
    expect(await hold(1, "b")).toBeGreaterThan(2.9 * D);
  });
});

describe("a process that asks no more", () => {
  it("leaves the line", async () => {
    const { pod, ask, hold, work } = await start(3);
    await hold(0, "a");
    ask(1, "b");
    await work(0, "a", WAITER_TIMEOUT_MS + D);
    pod(0).resign(NAME, "a", null, 0);
    expect(await hold(2, "c")).toBeLessThan(D / 2);
    expect(pod(1).list().waiting).toEqual([]);
  });

  it("loses its lock when the deadline that it was told has passed", async () => {
    const { world, ask, hold } = await start(3);
    await hold(0, "a");
    await world.run(D);
    const { remainingMs } = ask(0, "a");
    expect(remainingMs).toBeGreaterThan(D);
    const afterMs = await hold(1, "b");
    expect(afterMs).toBeGreaterThanOrEqual(remainingMs);
    expect(afterMs).toBeLessThan(remainingMs + D / 2);
  });

  it("keeps it for the application's timeout while it is connected: it may only be slow", async () => {
    const { pod, hold } = await start(3, 4 * S);
    const ends = pod(0).connects("a");
    await hold(0, "a");
    expect(await hold(1, "b")).toBeGreaterThan(3.9 * S);
    ends();
  });
});

describe("the pod that leads", () => {
  it("hands all locks over when it stops", async () => {
    const { world, pod, ask, hold, work } = await start(3);
    const leader = world.leader();
    const [a = 0, b = 0] = world.ordinals().filter((at) => at !== leader);
    await hold(a, "a");
    ask(b, "b");
    const stopped = world.stop(leader);
    await work(a, "a", D);
    await stopped;
    pod(a).resign(NAME, "a", null, 0);
    expect(await hold(b, "b"), "nobody has to wait until earlier answers have ended").toBeLessThan(D / 2);
  });

  it("may die: the others keep what they have", async () => {
    const { world, hold, work } = await start(3);
    const leader = world.leader();
    const a = world.follower();
    await hold(a, "a");
    await work(a, "a", D);
    await world.kill(leader);
    await work(a, "a", 10 * D);
  });
});

describe("a pod that stops", () => {
  it("gives each lock on as soon as its process has stopped, and stays for it until then", async () => {
    const { world, pod, ask, hold } = await start(3);
    const leader = world.leader();
    const [a = 0, b = 0] = world.ordinals().filter((at) => at !== leader);
    await hold(a, "a");
    const { token } = ask(a, "a");
    void world.leave(a);
    await world.run(STEP_MS);
    expect(ask(a, "a")).toMatchObject({ isLeader: false, token: null, remainingMs: 0, reason: "draining" });
    ask(b, "b");
    await world.run(D / 2);
    expect(world.hasLeft(a)).toBe(false);
    expect(ask(b, "b").isLeader).toBe(false);
    pod(a).resign(NAME, "a", token, 0);
    expect(await hold(b, "b")).toBeLessThan(D / 2);
    await world.until("it is gone", () => world.hasLeft(a), 2 * D);
  });

  it("does not keep the group's own lock for named ones", async () => {
    const { world, ask, hold } = await start(3);
    const leader = world.leader();
    await hold(leader, "a");
    ask(leader, "a");
    const from = world.clock.nowMs;
    void world.leave(leader);
    await world.until("another pod has it", () => world.holders().some((at) => at !== leader), D);
    expect(world.clock.nowMs - from).toBeLessThan(D / 4);
    await world.until("it is gone", () => world.hasLeft(leader), 2 * S);
  });

  it("is as quick as ever where no named lock is used", async () => {
    const { world } = await start(3);
    const follower = world.follower();
    const from = world.clock.nowMs;
    void world.leave(follower);
    await world.until("it is gone", () => world.hasLeft(follower), 2 * D);
    expect(world.clock.nowMs - from).toBeLessThan(D / 4);
  });
});

describe("an ineligible pod", () => {
  it("gives up its locks, and gets one again when it is eligible", async () => {
    const { world, pod, ask, hold } = await start(3);
    await hold(0, "a");
    const application = new NodeApplication(world.node(0));
    void application.setEligible(false);
    await world.run(STEP_MS);
    expect(ask(0, "a"), "clients release on this reason").toMatchObject({ isLeader: false, reason: "draining" });
    pod(0).resign(NAME, "a", null, 0);
    expect(ask(0, "a")).toMatchObject({ isLeader: false, reason: "ineligible" });
    expect(await hold(1, "b")).toBeLessThan(D);
    pod(1).resign(NAME, "b", null, 0);
    await world.run(D);
    expect(ask(0, "a").isLeader).toBe(false);
    await application.setEligible(true);
    expect(await hold(0, "a")).toBeLessThan(D);
  });
});

describe("beside pods of an earlier version", () => {
  it("nobody gets one, and hears so at once, while such a pod leads or most voters are such", async () => {
    const { world, pod } = await start(3);
    const leader = world.leader();
    const [a = 0, b = 0] = world.ordinals().filter((at) => at !== leader);
    const connect = (at: number, other: number, knowsLocks: boolean): void => {
      const program = { version: null, revision: knowsLocks ? MIN_REVISION_LOCKS : 1 };
      world.node(at).peers.connected(world.self(other), program, world.clock.now().monotonicMs);
    };
    const askOnce = (at: number) => pod(at).ask({ name: NAME, client: "a", wants: "lock" });
    const no = { isAnswered: true, answer: { isLeader: false, token: null, reason: "old-version" } };
    connect(a, b, false);
    expect(askOnce(a), "the others are enough").toMatchObject({ isAnswered: false, answer: { reason: "waiting" } });
    connect(a, b, true);
    connect(a, leader, false);
    expect(askOnce(a)).toMatchObject(no);
    connect(leader, a, false);
    connect(leader, b, false);
    expect(askOnce(leader)).toMatchObject(no);
  });
});
