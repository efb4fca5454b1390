/** The named locks of a pod that awaits its promotion, or loses it. */
import { describe, expect, it } from "vitest";
import { diagnose } from "../../src/cli/diagnose.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import { UNPROMOTED } from "../../src/ports/rights.ts";
import { IMMEDIATE, UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { D } from "../support/timing.ts";
import { JobPods } from "./support/job-pods.ts";
import { LockPods, requestFor } from "./support/lock-pods.ts";
import { setPromoted } from "./support/promotion.ts";
import { SessionClient } from "./support/session-client.ts";

const DRAIN_TIMEOUT_MS = 5 * D;
const CANARY = 2;

async function withCanary(): Promise<LockPods> {
  const pods = await LockPods.start(3, { drainTimeoutMs: DRAIN_TIMEOUT_MS });
  setPromoted(pods.world, [CANARY], false);
  await pods.world.run(2 * DRAIN_TIMEOUT_MS);
  return pods;
}

describe("an unpromoted pod", () => {
  it("takes a mutex over HTTP with fifo, and lets the request wait for the leader's response", async () => {
    const pods = await withCanary();
    const locks = pods.locks(CANARY);
    const mutex = { ...requestFor("order", "a"), isFifo: true };
    const job = { ...requestFor("report", "a"), isTry: true };

    expect(locks.requestLock(mutex)).toMatchObject({ isAnswered: false, response: { reason: "waiting" } });
    locks.requestLock(job);
    await pods.world.run(D / 4);
    expect(locks.requestLock(mutex).response.isLeader).toBe(true);
    expect(locks.requestLock(job).response).toMatchObject({ isLeader: false, reason: "ineligible" });
  });

  it.each(["the same", "another"])("serves a mutex that queues behind a worker of %s process", async (process) => {
    const pods = await withCanary();
    const worker = new SessionClient(pods, CANARY, "a");
    const server = process === "another" ? new SessionClient(pods, CANARY, "b") : worker;
    worker.send({ op: "acquire", id: 1, name: "x" });
    await pods.world.run(D);

    server.send({ op: "acquire", id: 2, name: "x", fifo: true });
    await server.until("granted", 2);
    server.send({ op: "release", id: 2 }, { op: "acquire", id: 3, name: "x", try: true });
    server.send({ op: "release", id: 3 });
    await pods.world.run(2 * D);
    expect(worker.all("granted", 1)).toEqual([]);
    expect(pods.held(CANARY)).toEqual([]);

    setPromoted(pods.world, [CANARY], true);
    await worker.until("granted", 1);
  });

  it("reports the missing promotion to a worker once a mutex for the same lock has given up", async () => {
    const pods = await withCanary();
    await pods.holdAll(0, ["x"]);
    const client = new SessionClient(pods, CANARY, "a");
    client.send({ op: "acquire", id: 1, name: "x" }, { op: "acquire", id: 2, name: "x", fifo: true });
    await pods.world.run(2 * D);
    expect(client.all("waiting", 1).at(-1)?.reason).toBe("follower");

    client.send({ op: "release", id: 2 });
    await pods.world.run(2 * D);
    expect(client.all("waiting", 1).at(-1)?.reason).toBe("ineligible");
  });

  it.each([0, 1, 2])("takes mutexes after the last promoted pod has left, beside %i witnesses", async (witnesses) => {
    const pods = await withCanary();
    const { world } = pods;
    for (let index = 0; index < witnesses; index += 1) await world.add(3 + index, { witness: true });
    await world.run(10 * D);
    for (const pod of [0, 1]) await world.stop(pod);

    const client = new SessionClient(pods, CANARY, "a");
    for (let id = 1; id <= 30; id += 1) {
      client.send({ op: "acquire", id, name: "x", fifo: true });
      await world.until(`grant ${id}`, () => client.all("granted", id).length > 0, D);
      client.send({ op: "release", id });
      await world.run(D / 2);
    }
    expect(world.holders()).toEqual([]);
  });

  it("logs each request that waits for the promotion once", async () => {
    const pods = await withCanary();
    new SessionClient(pods, CANARY, "a").send(
      { op: "acquire", id: 1, name: "consumer" },
      { op: "share", id: 2, name: "queue", of: 2 },
      { op: "acquire", id: 3, name: "order", fifo: true },
    );
    await pods.world.run(130_000);

    expect(pods.world.events.map(({ event }) => event).filter(({ kind }) => kind === "lockAwaitsLabel")).toMatchObject([
      { name: "consumer", label: UNPROMOTED },
      { name: "queue", label: UNPROMOTED },
    ]);
  });

  it("gives a mutex the whole drain timeout when its application opts out", async () => {
    const pods = await withCanary();
    const client = new SessionClient(pods, CANARY, "a");
    client.send({ op: "acquire", id: 1, name: "x", fifo: true });
    await client.until("granted");

    void new NodeApplication(pods.world.node(CANARY)).setEligible(false);
    await pods.world.run(DRAIN_TIMEOUT_MS - D);
    expect(client.all("lost")).toMatchObject([{ reason: "draining" }]);
    expect(pods.held(CANARY)).toEqual(["x"]);
    await pods.world.run(2 * D);
    expect(pods.held(CANARY)).toEqual([]);
  });

  it.each([
    [true, "note", "until it has the label tenure/promoted=true"],
    [false, "trouble", "can never be promoted"],
  ])("explains its state if its volume has the label: %s", async (hasFile, kind, text) => {
    const node = (await LockPods.start(3)).world.node(CANARY);
    const api = new NodeApplication(node);
    void api.setExcludedBy(UNPROMOTED, hasFile);
    const diagnoses = diagnose(new NodeOverview(node, api).cluster());
    expect(diagnoses.find((each) => each.text.includes(text))?.kind).toBe(kind);
  });
});

describe("a pod that loses its promotion", () => {
  it("grants mutexes if it has taken over without a group lease, and no pod is promoted", async () => {
    const pods = await LockPods.start(3, { fastRecovery: false });
    const { world } = pods;
    for (const pod of world.ordinals()) world.setApiTiming(pod, UNREACHABLE);
    await world.until("the group lease has expired", () => world.holders().length === 0, 600_000);

    const raftLeader = (): number => world.ordinals().find((pod) => pods.locks(pod).list().locks !== null) ?? -1;
    for (let demoted = 0; demoted < 3; demoted += 1) {
      setPromoted(world, [raftLeader()], false);
      await world.run(2 * D);
    }
    for (const pod of world.ordinals()) world.setApiTiming(pod, IMMEDIATE);

    const client = new SessionClient(pods, 0, "a");
    client.send({ op: "acquire", id: 1, name: "x", fifo: true });
    expect(await client.until("granted")).toMatchObject({ name: "x" });
  });

  it.each([
    ["another pod", 1],
    ["the same pod", 0],
  ])("interrupts no mutex or job as the last promoted pod, until %s is promoted", async (_, offset) => {
    const pods = await LockPods.start(3, { drainTimeoutMs: DRAIN_TIMEOUT_MS });
    const { world } = pods;
    const last = world.leader();
    const next = (last + offset) % 3;
    setPromoted(world, [(last + 1) % 3, (last + 2) % 3], false);

    const runner = new SessionClient(pods, last, "a");
    const job = { run: "a", calledAt: new JobPods(world).now(last), keepMs: 0 };
    runner.send({ op: "acquire", id: 1, name: "job", job });
    await world.run(3 * D);
    setPromoted(world, [last], false);

    const client = new SessionClient(pods, (last + 2) % 3, "b");
    for (let id = 1; id <= 40; id += 1) {
      if (id === 30) {
        expect(world.holders()).toEqual([]);
        setPromoted(world, [next], true);
      }
      client.send({ op: "acquire", id, name: `orders/${id}`, fifo: true });
      await world.until(`grant ${id}`, () => client.all("granted", id).length > 0, D / 2);
      client.send({ op: "release", id });
      await world.run(D / 4);
    }

    expect(pods.held(last)).toEqual(["job"]);
    expect(world.holders()).toEqual([next]);
  });

  it.each([false, true])(
    "drains workers and shares, and keeps the rest (after a reconnect: %s)",
    async (reconnects) => {
      const pods = await LockPods.start(3, { drainTimeoutMs: DRAIN_TIMEOUT_MS });
      const { world } = pods;
      const pod = world.leader();
      let client = new SessionClient(pods, pod, "a");
      client.send(
        { op: "acquire", id: 1, name: "worker" },
        // The pod acquires the lock as a mutex, but the worker is first in the queue.
        { op: "acquire", id: 2, name: "worker", fifo: true },
        { op: "acquire", id: 3, name: "job", job: { run: "a", calledAt: new JobPods(world).now(pod), keepMs: 0 } },
        { op: "acquire", id: 4, name: "mutex", fifo: true },
        { op: "acquire", id: 5, name: "permit", permits: 2 },
      );
      const sharer = new SessionClient(pods, pod, "b");
      sharer.send({ op: "share", id: 1, name: "share", of: 1 });
      await world.run(3 * D);
      client.send({ op: "release", id: 2 });

      if (reconnects) {
        const grants = client.all("granted");
        client.close();
        client = new SessionClient(pods, pod, "a");
        for (const { id, name, token } of grants) client.send({ op: "acquire", id, name, token });
      }

      setPromoted(world, [pod], false);
      await world.run(DRAIN_TIMEOUT_MS - D);
      expect(pods.held(pod)).toHaveLength(5);
      await world.run(DRAIN_TIMEOUT_MS);

      expect(client.all("lost")).toMatchObject([{ name: "worker", reason: "draining" }]);
      expect(sharer.all("lost")).toMatchObject([{ reason: "draining" }]);
      expect(pods.held(pod).toSorted()).toEqual(["job", "mutex", "permit/0"]);
      expect(world.holders().map((holder) => holder === pod)).toEqual([false]);
    },
  );
});

it("logs a limited number of the mutexes that wait in an excluded pod", async () => {
  const pods = await LockPods.start(2);
  void new NodeApplication(pods.world.node(1)).setExcludedBy("tenure/eligible=false");
  const client = new SessionClient(pods, 1, "a");
  for (let id = 1; id <= 100; id += 1) client.send({ op: "acquire", id, name: `orders/${id}`, fifo: true });
  expect(pods.world.events.filter(({ event }) => event.kind === "lockAwaitsLabel")).toHaveLength(20);
});
