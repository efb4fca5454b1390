/** The session protocol on whole nodes in simulated time. */
import * as v from "valibot";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { MAX_SESSION_MESSAGES_PER_TURN, WAITER_TIMEOUT_MS } from "../../src/base/limits.ts";
import { LockQueue } from "../../src/features/locks/session/lock-queue.ts";
import { encodeJobRecord, jobRecord } from "../../src/adapters/schemas/job-record.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { unixMs } from "../../src/ports/wall-clock.ts";
import { D } from "../support/timing.ts";
import { LockPods } from "./support/lock-pods.ts";
import { SessionClient } from "./support/session-client.ts";
import { featuresOf } from "../simulation/engine/features.ts";

const NAME = "orders/7";
/** A few round trips. */
const PROMPT_MS = 50;
const TIMEOUT_MS = 10 * D;
const acquire = (id: number, name = NAME) => ({ op: "acquire", id, name }) as const;
const release = (id: number) => ({ op: "release", id }) as const;

async function group(options: Parameters<typeof LockPods.start>[1] = {}) {
  const pods = await LockPods.start(3, { applicationTimeoutMs: TIMEOUT_MS, ...options });
  const [leader = 0, first = 0, second = 0] = pods.byRole;
  const connect = (client = "a") => new SessionClient(pods, client === "a" ? first : second, client);
  const { world } = pods;
  return {
    pods,
    world,
    leader,
    first,
    second,
    connect,
    a: connect("a"),
    b: connect("b"),
    now: () => world.clock.nowMs,
  };
}

/** `a` holds the lock with request 1, and `b` waits for it with request 1. */
async function contended(options: Parameters<typeof group>[0] = {}) {
  const fixture = await group(options);
  fixture.a.send(acquire(1));
  const { token } = await fixture.a.until("granted", 1);
  fixture.b.send(acquire(1));
  await fixture.b.until("waiting", 1);
  return { ...fixture, token };
}

describe("a session's locks", () => {
  it("go to its requests in order, each with a new token", async () => {
    const { a, world } = await group();
    a.send(acquire(1), acquire(2), acquire(3));
    for (const id of [1, 2, 3]) {
      await a.until("granted", id);
      await world.run(PROMPT_MS);
      expect(a.all("granted")).toHaveLength(id);
      a.send(release(id));
    }
    const tokens = a.all("granted").map(({ token }) => token);
    expect(tokens).toEqual([...new Set(tokens)].toSorted((x, y) => x - y));
  });

  it("alternate with another process's when both have a queue", async () => {
    const { a, b, world } = await contended();
    a.send(acquire(2));
    await world.run(D);
    a.send(release(1));
    await b.until("granted", 1);
    expect(a.all("granted", 2)).toEqual([]);
    b.send(release(1));
    await a.until("granted", 2);
  });

  it("are all kept by one renewal, through a crash of the Raft leader", async () => {
    const { a, world, leader, now } = await group();
    a.send(...Array.from({ length: 300 }, (_, index) => acquire(index + 1, `job-${index}`)));
    await a.until("granted", 300);
    await world.kill(leader);
    for (let elapsed = 0; elapsed < 2 * TIMEOUT_MS; elapsed += D / 10) {
      await world.run(D / 10);
      expect(a.deadlineMs).toBeGreaterThan(now());
    }
    expect(a.all("lost")).toEqual([]);
  });

  it("are lost when the pod is partitioned, and move only after the last deadline", async () => {
    const { a, b, world, first, now } = await contended();
    world.isolate(first);
    await b.until("granted", 1);
    expect(now()).toBeGreaterThanOrEqual(a.deadlineMs);
    expect(a.all("lost", 1)).toMatchObject([{ reason: "expired" }]);
  });

  it("are not acquired again for a request that was lost", async () => {
    const { a, world, first, pods } = await group();
    a.send(acquire(1));
    await a.until("granted", 1);
    world.isolate(first);
    await a.until("lost", 1);
    world.heal();
    await world.run(10 * D);
    expect([a.all("granted").length, pods.held(first)]).toEqual([1, []]);
  });

  it("are released even if the client has not read the grant", async () => {
    const { a, b, now } = await contended();
    const from = now();
    a.send(release(1));
    await b.until("granted", 1);
    expect(now() - from).toBeLessThan(PROMPT_MS);
  });

  it("are not released by a request that has lost an earlier token", async () => {
    const { a, b, world } = await group();
    a.send(acquire(1), acquire(2));
    await a.until("granted", 1);
    a.send({ op: "abandon", id: 1 });
    await a.until("granted", 2);
    a.send(release(1));
    b.send(acquire(1));
    await world.run(5 * D);
    expect([a.all("lost", 2), b.all("granted")]).toEqual([[], []]);
  });
});

describe("a waiting request", () => {
  it("is notified which pod holds the lock", async () => {
    const { b, world, first } = await contended();
    expect(b.all("waiting", 1)).toMatchObject([{ holder: world.self(first).name, reason: "follower" }]);
  });

  it("is notified of each later obstacle, however long it has been idle", async () => {
    const { b, world, second } = await contended();
    const reasonAfter = async (change: () => unknown): Promise<string | undefined> => {
      void change();
      await world.run(5 * D);
      return b.all("waiting", 1).at(-1)?.reason;
    };
    const application = new NodeApplication(world.node(second));

    expect(await reasonAfter(() => undefined)).toBe("follower");
    expect(await reasonAfter(() => world.isolate(second))).toBe("no-quorum");
    expect(await reasonAfter(() => world.heal())).toBe("follower");
    expect(await reasonAfter(() => application.setEligible(false))).toBe("ineligible");
  });

  it("is notified of a shutdown while another process of its pod drains the lock", async () => {
    const { a, pods, world, first } = await group({ drainTimeoutMs: 20 * D });
    a.send(acquire(1));
    await a.until("granted");
    const waiter = new SessionClient(pods, first, "c");
    waiter.send(acquire(1));
    void new NodeApplication(world.node(first)).setEligible(false);
    await world.run(D);
    expect(waiter.all("waiting").at(-1)?.reason).toBe("ineligible");

    void world.leave(first, 20 * D);
    await world.run(D / 2);
    expect([waiter.all("waiting").at(-1)?.reason, pods.held(first)]).toEqual(["draining", [NAME]]);
  });

  it("is examined only after the response to a renewal", async () => {
    const { b, world } = await contended();
    b.isFrozen = true;
    await world.run(PROMPT_MS);
    const earlier = b.all("renewed").length;
    const examine = vi.spyOn(LockQueue.prototype, "reportObstacles");
    onTestFinished(() => examine.mockRestore());
    const responses: number[] = [];
    examine.mockImplementation(() => void responses.push(b.all("renewed").length - earlier));
    b.send({ op: "renew" });
    expect(responses).toEqual([1]);
  });

  it("leaves the queue when it is released", async () => {
    const { a, b, world, pods } = await contended();
    b.send(release(1));
    await world.run(PROMPT_MS);
    a.send(release(1));
    await world.run(D);
    expect([b.all("granted"), world.ordinals().flatMap((pod) => pods.held(pod))]).toEqual([[], []]);
  });

  it("is passed over while its client is frozen, and served afterwards", async () => {
    const { a, b, world } = await contended();
    b.isFrozen = true;
    await world.run(WAITER_TIMEOUT_MS + D);
    a.send(release(1), acquire(2));
    await a.until("granted", 2);
    expect(b.all("granted")).toEqual([]);
    b.isFrozen = false;
    a.send(release(2));
    await b.until("granted", 1);
  });
});

describe("a try", () => {
  it("is denied if another pod or the same session holds the lock, and leaves no waiter", async () => {
    const { a, b, world, first, pods } = await group();
    a.send({ ...acquire(1), try: true }, { ...acquire(2), try: true });
    await a.until("granted", 1);
    b.send({ ...acquire(1), try: true });
    expect(await a.until("denied", 2)).toMatchObject({ reason: "other-process" });
    expect(await b.until("denied", 1)).toMatchObject({ holder: world.self(first).name });
    a.send(release(1));
    await world.run(D);
    expect(world.ordinals().flatMap((pod) => pods.held(pod))).toEqual([]);
  });

  it("waits through an election", async () => {
    const { a, world, leader } = await group();
    await world.kill(leader);
    a.send({ ...acquire(1), try: true });
    await a.until("granted", 1);
  });
});

describe("a holder that stops renewing", () => {
  it("keeps its lock through a pause that is longer than its deadline", async () => {
    const { a, b, world, now } = await contended();
    a.isFrozen = true;
    await world.run(TIMEOUT_MS / 2);
    expect(a.deadlineMs).toBeLessThan(now());
    a.send({ op: "renew" });
    expect([a.deadlineMs > now(), a.all("lost"), b.all("granted")]).toEqual([true, [], []]);
  });

  it("loses it after the application timeout, and learns that before its next renewal", async () => {
    const { a, b, now, world } = await contended();
    a.isFrozen = true;
    const from = now();
    await b.until("granted", 1);
    expect(now() - from).toBeGreaterThan(TIMEOUT_MS - D);
    expect(now() - from).toBeLessThan(TIMEOUT_MS + D);
    const timeouts = world.events.map(({ event }) => event).filter(({ kind }) => kind === "clientTimedOut");
    expect(timeouts).toMatchObject([{ setting: "TENURE_APPLICATION_TIMEOUT" }]);
    a.send({ op: "renew" });
    expect(a.events.slice(-2)).toMatchObject([{ event: "lost" }, { event: "renewed", ttlMs: 0 }]);
  });
});

describe.each([
  { how: "is abandoned", reason: "abandoned" },
  { how: "is revoked", reason: "revoked" },
  { how: "belongs to a closed connection", reason: null },
] as const)("a hold that $how", ({ reason }) => {
  it("moves at its last deadline, although the client keeps renewing", async () => {
    const { a, b, world, first, connect, now } = await contended();
    if (reason === "abandoned") a.send({ op: "abandon", id: 1 });
    else if (reason === "revoked") featuresOf(world.node(first)).locks.local.requests.revoke(NAME);
    else {
      a.close();
      connect("a").send(acquire(2, "another"));
    }
    await b.until("granted", 1);
    expect(now()).toBeGreaterThanOrEqual(a.deadlineMs);
    expect(now()).toBeLessThan(a.deadlineMs + PROMPT_MS);
    expect(a.all("lost").map((event) => event.reason)).toEqual(reason === null ? [] : [reason]);
  });
});

describe("after a reconnect", () => {
  it("a hold continues if it is resumed by its token", async () => {
    const { a, b, world, token, connect } = await contended();
    a.close();
    const again = connect("a");
    again.send({ ...acquire(1), token });
    await world.run(2 * TIMEOUT_MS);
    expect([again.all("granted"), again.all("lost"), b.all("granted")]).toMatchObject([[{ token }], [], []]);
  });

  it("a resumed hold survives a pause that is longer than its deadline", async () => {
    const { a, b, world, token, connect, now } = await contended();
    a.close();
    const again = connect("a");
    again.send({ ...acquire(1), token });
    await again.until("granted", 1);
    again.isFrozen = true;
    await world.run(TIMEOUT_MS / 2);
    expect(again.deadlineMs).toBeLessThan(now());
    again.send({ op: "renew" });
    expect([again.deadlineMs > now(), again.all("lost"), b.all("granted")]).toEqual([true, [], []]);
  });

  it("a request without the token gets a new one, after the old deadline", async () => {
    const { a, connect, now } = await group();
    a.send(acquire(1));
    const { token } = await a.until("granted", 1);
    a.close();
    const again = connect("a");
    again.send(acquire(2));
    expect((await again.until("granted", 2)).token).toBeGreaterThan(token);
    expect(now()).toBeGreaterThanOrEqual(a.deadlineMs);
    expect(now()).toBeLessThan(a.deadlineMs + PROMPT_MS);
  });

  it("a hold that has moved on is lost", async () => {
    const { a, b, token, connect } = await contended();
    a.close();
    await b.until("granted", 1);
    const again = connect("a");
    again.send({ ...acquire(1), token });
    expect(again.events.slice(1)).toMatchObject([{ event: "lost", token }]);
  });

  it("a second request with the same token cannot release the first one's hold", async () => {
    const { a, b, world, token } = await contended();
    a.send({ ...acquire(2), token }, release(2));
    await world.run(D);
    expect([a.all("lost").map(({ id }) => id), b.all("granted")]).toEqual([[2], []]);
  });
});

describe("a drain", () => {
  it("reports the loss, and moves the lock when the client has released it", async () => {
    const { a, b, world, first } = await contended();
    world.node(first).pod.setEligible(false, TIMEOUT_MS);
    expect(await a.until("lost", 1)).toMatchObject({ reason: "draining" });
    await world.run(TIMEOUT_MS / 2);
    expect(b.all("granted")).toEqual([]);
    a.send(release(1));
    await world.run(PROMPT_MS);
    expect(b.all("granted")).toHaveLength(1);
  });
});

describe("a call that precedes its due time", () => {
  /** `call` describes a call that was made `lateMs` ago, `earlyMs` before its due time. */
  async function caller() {
    const fixture = await group();
    const { world, first } = fixture;
    const call = (earlyMs: number, fields: object = { periodMs: 60_000 }, lateMs = 0) => {
      const calledAt =
        unixMs({ wallSeconds: () => world.machine(first).clock.wallSeconds(world.clock.nowMs) }) - lateMs;
      return { ...acquire(1), job: { run: "a", calledAt, keepMs: 0, dueAt: calledAt + earlyMs, ...fields } };
    };
    return { ...fixture, call };
  }

  it("waits for an occurrence that rounding has assigned, and leaves the lock free meanwhile", async () => {
    const { a, b, call, world } = await caller();
    a.send(call(3_000));
    b.send(acquire(1));
    await world.run(PROMPT_MS);
    expect(b.all("granted")).toHaveLength(1);
    b.send(release(1));
    await world.run(2_999 - PROMPT_MS);
    expect(a.all("granted")).toEqual([]);
    await world.run(PROMPT_MS);
    expect(a.all("granted")).toHaveLength(1);
  });

  it.each([
    ["an explicit due time", 3_000, {}, 0],
    ["a due time that no rounding explains", 5_001, undefined, 0],
    ["a due time that has passed since the call", 4_000, undefined, 4_500],
  ])("does not wait for %s", async (_, earlyMs, fields, lateMs) => {
    const { a, call, world } = await caller();
    a.send(call(earlyMs, fields, lateMs));
    await world.run(PROMPT_MS);
    expect(a.all("granted")).toHaveLength(1);
  });

  it("waits only for the time that remains", async () => {
    const { a, call, world } = await caller();
    a.send(call(4_000, undefined, 3_000));
    await world.run(1_000 - PROMPT_MS);
    expect(a.all("granted")).toEqual([]);
    await world.run(2 * PROMPT_MS);
    expect(a.all("granted")).toHaveLength(1);
  });

  it("shares one budget for each turn with the calls of all sessions", async () => {
    const { a, pods, first, call, world } = await caller();
    const sessions = [a, new SessionClient(pods, first, "c")];
    const calls = 2 * MAX_SESSION_MESSAGES_PER_TURN;
    for (const [nth, session] of sessions.entries())
      for (let id = 1; id <= calls; id += 1) session.send({ ...call(3_000), id, name: `job-${nth}-${id}` });

    const add = vi.spyOn(LockQueue.prototype, "add");
    onTestFinished(() => add.mockRestore());
    await world.until("every job starts", () => sessions.every((session) => session.all("granted").length === calls));
    // Each turn has a simulated time of its own.
    const turns = [...Map.groupBy(add.mock.calls, ([, now]) => now.monotonicMs).values()];
    expect(Math.max(...turns.map(({ length }) => length))).toBe(MAX_SESSION_MESSAGES_PER_TURN);
  });

  it("claims nothing if it is released first", async () => {
    const { a, call, world } = await caller();
    a.send(call(3_000), release(1));
    await world.run(5_000);
    expect(a.all("granted")).toEqual([]);
  });

  it("is not granted to a frozen client until that client resumes", async () => {
    const { a, call, world } = await caller();
    a.send(call(4_000));
    a.isFrozen = true;
    await world.run(5_000);
    expect(a.all("granted")).toEqual([]);
    a.isFrozen = false;
    await a.until("granted", 1);
  });
});

describe("a share", () => {
  const share = { op: "share", id: 1, name: "orders", of: 4 } as const;

  async function sharing() {
    const fixture = await group();
    fixture.a.send(share);
    await fixture.world.until("a has all partitions", () => fixture.a.all("granted").length === 4);
    return fixture;
  }

  it("is rebalanced as its client releases the wanted partitions", async () => {
    const { a, b, world } = await sharing();
    b.send(share);
    await world.until("two are wanted", () => a.all("wanted").length === 2);
    for (const { name } of a.all("wanted")) a.send({ op: "release", id: 1, name });
    await world.run(D);
    const namesOf = (events: readonly { readonly name: string }[]) => events.map(({ name }) => name).toSorted();
    expect(namesOf(b.all("granted"))).toEqual(namesOf(a.all("wanted")));
  });

  it("accepts no partition while the work of an expired one is running", async () => {
    const { a, b, world } = await sharing();
    const { name, token } = await a.until("granted", 1);
    a.send({ op: "abandon", id: 1, name });
    await world.run(5 * D);
    expect(a.all("granted")).toHaveLength(4);

    b.send(share);
    await world.until("b has the partition", () => b.all("granted").some((each) => each.name === name));
    b.send(release(1));
    a.send({ op: "release", id: 1, name, token });
    await world.until("a works again", () => a.all("granted").length === 5);
  });

  it.each(["stopping", "held"])("accepts none after a reconnect that lists an expired one as %s", async (field) => {
    const { a, world, connect } = await sharing();
    const { name, token } = await a.until("granted", 1);
    a.close();
    await world.run(5 * D);
    const again = connect("a");
    again.send({ ...share, [field]: { [name]: token } });
    await world.run(5 * D);
    expect(again.all("granted")).toEqual([]);

    again.send({ op: "release", id: 1, name, token });
    await world.until("it works again", () => again.all("granted").length === 4);
  });

  it("keeps the resumed partitions, and gets the others under new tokens", async () => {
    const { a, world, connect } = await sharing();
    const kept = a.all("granted").slice(0, 2);
    a.close();
    const again = connect("a");
    again.send({ ...share, held: Object.fromEntries(kept.map(({ name, token }) => [name, token])) });
    expect(again.all("granted")).toMatchObject(kept.map(({ name, token }) => ({ name, token })));
    await world.until("the others return", () => again.all("granted").length === 4);
    for (const { name, token } of again.all("granted").slice(2)) {
      expect(token).toBeGreaterThan(a.all("granted").find((old) => old.name === name)?.token ?? Infinity);
    }
    expect(again.all("lost")).toEqual([]);
  });

  it("is not revived by a message that crosses its rejection", async () => {
    const { a } = await group({ limits: { maxLocks: 2 } });
    a.send(share);
    await a.until("error", 1);
    a.send({ ...share, more: false }, { ...share, id: 2, of: 2 });
    await a.until("granted", 2);
  });

  it("gets no released partition back once it has declined more", async () => {
    const { a, world, pods, first } = await sharing();
    a.send({ ...share, more: false }, { op: "release", id: 1, name: "orders/0" });
    await world.run(10 * D);
    expect([a.all("granted").length, pods.held(first).length]).toEqual([4, 3]);
    a.send(release(1));
    expect(pods.held(first)).toEqual([]);
  });
});

describe("a request is rejected", () => {
  it.each(["", "a\tb", "x".repeat(129), "\uD800"])("for the name %j", async (name) => {
    const { a } = await group();
    a.send(acquire(1, name));
    expect(a.all("error")).toMatchObject([{ id: 1, code: "lock_invalid" }]);
  });

  it.each([
    { what: "a due time in nanoseconds", fields: { dueAt: 1.8e18 }, code: "message_invalid" },
    { what: "a due time before 1970", fields: { dueAt: -1 }, code: "message_invalid" },
    { what: "a negative call time", fields: { calledAt: -1 }, code: "message_invalid" },
    { what: "a keep time that overflows", fields: { calledAt: Number.MAX_SAFE_INTEGER }, code: "message_invalid" },
    { what: "an empty name", fields: { name: "" }, code: "lock_invalid" },
    { what: "an overlong name", fields: { name: "x".repeat(129) }, code: "lock_invalid" },
  ])("for a job with $what, which never reaches the log", async ({ fields, code }) => {
    const { pods, world, leader } = await group();
    const client = new SessionClient(pods, leader, "scheduler");
    const job = { run: "first", calledAt: Date.UTC(2026, 0, 1), keepMs: 1_000 };
    client.send({ ...acquire(1), job: { ...job, ...fields } });
    await world.run(D);
    // Peers and the write-ahead log reject a record that does not match this schema.
    expect(
      world
        .core(leader)
        ?.latestJobRecords()
        .filter((record) => !v.is(jobRecord, encodeJobRecord(record))),
    ).toEqual([]);
    expect(client.all("error")).toMatchObject([{ id: 1, code }]);
    client.send({ ...acquire(2), job: { ...job, run: "second" } });
    await client.until("granted", 2);
  });

  it("when the group's table is full, and succeeds once the table has capacity", async () => {
    const { a } = await group({ limits: { maxLocks: 2 } });
    a.send(acquire(1, "x"), acquire(2, "y"), acquire(3, "z"));
    expect(await a.until("error")).toMatchObject({ id: 3, code: "too_many_locks" });
    a.send(release(1), acquire(4, "z"));
    await a.until("granted", 4);
  });

  it("when the pod has too many requests, until a session closes", async () => {
    const { a, pods, first } = await group({ limits: { maxLockRequests: 3 } });
    const other = new SessionClient(pods, first, "other");
    a.send(acquire(1), acquire(2), acquire(3));
    other.send(acquire(1, "x"));
    expect(other.all("error")).toMatchObject([{ id: 1, code: "too_many_waiters" }]);
    a.close();
    other.send(acquire(2, "x"));
    await other.until("granted", 2);
  });
});
