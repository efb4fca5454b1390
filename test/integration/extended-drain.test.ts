/**
 * A holder that is being drained extends its deadline in order to finish its work (L10). The successor starts only
 * after the holder's confirmation or its last deadline.
 */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { TenureError } from "../../src/base/errors.ts";
import { type FencingToken, fencingToken } from "../../src/base/types.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import type { ExtensionResponse } from "../../src/ports/application.ts";
import type { NodeWorld } from "../simulation/engine/node-world.ts";
import { D, U } from "../support/timing.ts";
import { LockPods } from "./support/lock-pods.ts";
import { SessionClient } from "./support/session-client.ts";
import { operatorOf } from "../simulation/engine/features.ts";

const TIMEOUT_MS = 8 * D;
const MAX_MS = 3 * TIMEOUT_MS;
/** Shorter than the drain, so a client that only extends would time out if that ended its hold. */
const APPLICATION_TIMEOUT_MS = 3 * D;
const LOCK = "report";

/** A process that holds a lock, for which a process in another pod is waiting. */
interface Holder {
  readonly world: NodeWorld;
  readonly pod: number;
  readonly token: FencingToken;
  /** The latest deadline that the process has received, in simulated time. */
  deadlineMs: number;
  /** Starts the drain that an operator requests for this kind of lock. */
  readonly evict: () => void;
  readonly extend: (token: FencingToken) => ExtensionResponse;
  readonly fail: (token: FencingToken) => void;
  readonly release: () => void;
  readonly disconnect: () => void;
  readonly hasSuccessor: () => boolean;
}

type Options = Parameters<typeof LockPods.start>[1];

function startPods(options: Options): Promise<LockPods> {
  return LockPods.start(3, { drainTimeoutMs: TIMEOUT_MS, applicationTimeoutMs: APPLICATION_TIMEOUT_MS, ...options });
}

async function ofDefaultLock(options: Options = {}): Promise<Holder> {
  const { world, byRole } = await startPods(options);
  const [pod = 0, ...others] = byRole;
  const application = new NodeApplication(world.node(pod));
  const rivals = others.map((other) => new NodeApplication(world.node(other)));
  const disconnect = application.trackConnection("worker");
  const { token, remainingMs } = application.leader("worker");
  return {
    world,
    pod,
    token: present(token, "the leader must hold the lock"),
    deadlineMs: world.clock.nowMs + remainingMs,
    evict: () => void application.transfer(null),
    extend: (given) => application.extend(given, false),
    fail: (given) => application.fail(given),
    release: () => void application.resign(null, token),
    disconnect,
    hasSuccessor: () => [...rivals, application].some((each) => each.leader("rival").isLeader),
  };
}

function namedLockIn(pods: LockPods, pod: number): Omit<Holder, "token" | "deadlineMs" | "release" | "disconnect"> {
  const { world } = pods;
  const operators = world.ordinals().map((each) => operatorOf(world.node(each)));
  const rival = (pod + 1) % 3;
  return {
    world,
    pod,
    evict: () => void operators[0]?.revoke(LOCK, null).catch(() => undefined),
    extend: (given) => pods.locks(pod).extend(LOCK, given),
    fail: (given) => pods.locks(pod).fail(LOCK, given),
    hasSuccessor: () => pods.request(rival, LOCK, "rival").isLeader,
  };
}

async function ofPolledLock(options: Options = {}): Promise<Holder> {
  const pods = await startPods(options);
  const pod = pods.world.leader();
  const disconnect = pods.locks(pod).trackConnection("worker");
  await pods.acquire(pod, LOCK, "worker");
  const { token, remainingMs } = pods.request(pod, LOCK, "worker");
  return {
    ...namedLockIn(pods, pod),
    token: present(token, "the client must hold the lock"),
    deadlineMs: pods.world.clock.nowMs + remainingMs,
    release: () => pods.locks(pod).resign(LOCK, "worker", token, 0),
    disconnect,
  };
}

async function ofSessionLock(options: Options = {}): Promise<Holder & { readonly session: SessionClient }> {
  const pods = await startPods(options);
  const pod = pods.world.follower();
  const session = new SessionClient(pods, pod, "worker");
  session.send({ op: "acquire", id: 1, name: LOCK });
  const { token } = await session.until("granted", 1);
  return {
    ...namedLockIn(pods, pod),
    session,
    token,
    deadlineMs: session.deadlineMs,
    release: () => session.send({ op: "release", id: 1 }),
    disconnect: () => session.close(),
  };
}

/** Returns null if the sidecar refuses. */
function tryToExtend(holder: Holder, token = holder.token): ExtensionResponse | null {
  try {
    const response = holder.extend(token);
    holder.deadlineMs = Math.max(holder.deadlineMs, holder.world.clock.nowMs + response.remainingMs);
    return response;
  } catch (error) {
    if (error instanceof TenureError && error.code === "not_holder") return null;
    throw error;
  }
}

/** Extends for this long, and checks that no successor starts before a deadline. */
async function keepExtending(holder: Holder, durationMs: number): Promise<void> {
  const { world } = holder;
  const untilMs = world.clock.nowMs + durationMs;
  while (world.clock.nowMs < untilMs) {
    await world.run(D / 10);
    tryToExtend(holder);
    if (holder.hasSuccessor()) expect(world.clock.nowMs).toBeGreaterThanOrEqual(holder.deadlineMs);
  }
}

const CAUSES: readonly (readonly [string, (holder: Holder) => void])[] = [
  ["an operator's command", ({ evict }) => evict()],
  ["a reported failure", ({ fail, token }) => fail(token)],
  ["SIGTERM", ({ world, pod }) => void world.leave(pod, TIMEOUT_MS)],
  ["ineligibility", ({ world, pod }) => void new NodeApplication(world.node(pod)).setEligible(false)],
];

describe.each([
  ["the default lock", ofDefaultLock],
  ["a polled lock", ofPolledLock],
  ["a lock in a session", ofSessionLock],
])("the holder of %s", (_kind, start: (options?: Options) => Promise<Holder>) => {
  async function draining(): Promise<Holder> {
    const holder = await start();
    holder.evict();
    await keepExtending(holder, D);
    return holder;
  }

  it.each(CAUSES)("keeps a valid deadline until the drain timeout after %s", async (_cause, drain) => {
    const holder = await start();
    const fromMs = holder.world.clock.nowMs;
    drain(holder);
    await keepExtending(holder, TIMEOUT_MS - D / 2);
    const last = holder.extend(holder.token);
    expect(last.remainingMs).toBe(last.drainRemainingMs);
    expect(holder.hasSuccessor()).toBe(false);
    await keepExtending(holder, D);
    expect(holder.deadlineMs - fromMs).toBeCloseTo(TIMEOUT_MS, -2);
    expect(holder.hasSuccessor()).toBe(true);
  });

  describe("that may extend beyond the drain timeout", () => {
    const options = { maxDrainMs: MAX_MS, applicationTimeoutMs: 0 };
    const handovers = CAUSES.filter(([cause]) => cause !== "SIGTERM");

    it.each(handovers)("keeps a valid deadline until that limit after %s", async (_cause, drain) => {
      const holder = await start(options);
      const fromMs = holder.world.clock.nowMs;
      drain(holder);
      await keepExtending(holder, MAX_MS - D / 2);
      expect(holder.hasSuccessor()).toBe(false);
      await keepExtending(holder, D);
      expect(holder.deadlineMs - fromMs).toBeCloseTo(MAX_MS, -2);
      expect(holder.hasSuccessor()).toBe(true);
    });

    it.each(handovers)("loses the lock by the drain timeout if it is silent after %s", async (_cause, drain) => {
      const holder = await start(options);
      const fromMs = holder.world.clock.nowMs;
      drain(holder);
      await holder.world.until("the successor starts", holder.hasSuccessor, MAX_MS);
      expect(holder.world.clock.nowMs - fromMs).toBeLessThan(TIMEOUT_MS + D / 2);
    });

    it.each([
      ["at once", 0],
      ["early in a drain", D],
      ["after the timeout of a drain", TIMEOUT_MS + D],
    ])("gets only the drain timeout from a SIGTERM that arrives %s", async (_when, drainedMs) => {
      const holder = await start(options);
      if (drainedMs > 0) holder.evict();
      await keepExtending(holder, drainedMs);
      const fromMs = holder.world.clock.nowMs;
      void holder.world.leave(holder.pod, TIMEOUT_MS);
      await keepExtending(holder, TIMEOUT_MS + D / 2);
      expect(holder.deadlineMs - fromMs).toBeCloseTo(TIMEOUT_MS, -2);
      expect(holder.hasSuccessor()).toBe(true);
    });
  });

  it("hands over as soon as it has stopped, and cannot extend afterwards", async () => {
    const holder = await draining();
    holder.release();
    expect(tryToExtend(holder)).toBeNull();
    await holder.world.until("the successor starts", holder.hasSuccessor);
    expect(holder.world.clock.nowMs).toBeLessThan(holder.deadlineMs);
  });

  it("keeps the lock from the other processes after its own connection has closed", async () => {
    const holder = await draining();
    holder.disconnect();
    await keepExtending(holder, TIMEOUT_MS / 2);
    expect(holder.deadlineMs).toBeGreaterThan(holder.world.clock.nowMs);
    await holder.world.until("the successor starts", holder.hasSuccessor);
    expect(holder.world.clock.nowMs).toBeGreaterThanOrEqual(holder.deadlineMs);
  });

  it("gets no time beyond its lease while its pod is isolated", async () => {
    const holder = await draining();
    const fromMs = holder.world.clock.nowMs;
    holder.world.isolate(holder.pod);
    await keepExtending(holder, TIMEOUT_MS);
    expect(holder.deadlineMs - fromMs).toBeLessThanOrEqual(2.5 * U);
    expect(holder.hasSuccessor()).toBe(true);
  });

  it("keeps an extended deadline when SIGTERM ends the drain early", async () => {
    const holder = await draining();
    const fromMs = holder.world.clock.nowMs;
    void holder.world.leave(holder.pod, 0);
    await keepExtending(holder, 4 * D);
    expect(holder.deadlineMs - fromMs).toBeLessThanOrEqual(2.5 * U);
    expect(holder.hasSuccessor()).toBe(true);
  });

  it("cannot extend without a drain, or with another token", async () => {
    const holder = await start();
    expect(tryToExtend(holder)).toBeNull();
    holder.evict();
    await holder.world.run(D / 10);
    expect(tryToExtend(holder, fencingToken(holder.token - 1))).toBeNull();
    expect(tryToExtend(holder)).not.toBeNull();
  });

  it("cannot report the failure of another token", async () => {
    const holder = await start();
    expect(() => holder.fail(fencingToken(holder.token - 1))).toThrow(expect.objectContaining({ code: "not_holder" }));
    expect(tryToExtend(holder)).toBeNull();
  });

  it("does not restart a drain by reporting a failure", async () => {
    const holder = await draining();
    const before = holder.extend(holder.token).drainRemainingMs;
    holder.fail(holder.token);
    expect(holder.extend(holder.token).drainRemainingMs).toBe(before);
  });

  it("cannot extend a deadline that has passed", async () => {
    const holder = await start();
    void holder.world.leave(holder.pod, TIMEOUT_MS);
    await holder.world.run(holder.deadlineMs - holder.world.clock.nowMs + D / 10);
    expect(holder.hasSuccessor()).toBe(false);
    expect(tryToExtend(holder)).toBeNull();
  });
});

it("does not extend a lock that its client has abandoned", async () => {
  const holder = await ofSessionLock();
  holder.session.send({ op: "abandon", id: 1 });
  expect(tryToExtend(holder)).toBeNull();
});
