/**
 * Only one process in a pod holds the default lock, and another takes over when its session expires
 * (src/node/client-sessions.ts).
 */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import type { LeaderResponse } from "../../src/ports/application.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";
import { D } from "../support/timing.ts";

const APPLICATION_TIMEOUT_MS = 4 * D;

/** An application process that polls with a client ID over a persistent connection. */
class Process {
  readonly name: string;
  readonly #application: NodeApplication;
  readonly #disconnect: () => void;
  isPolling = true;
  response: LeaderResponse;

  constructor(name: string, application: NodeApplication) {
    this.name = name;
    this.#application = application;
    this.#disconnect = application.trackConnection(name);
    this.response = application.leader(name);
  }

  poll(): void {
    if (this.isPolling) this.response = this.#application.leader(this.name);
  }

  async resign(): Promise<void> {
    this.kill();
    await this.#application.resign(null, this.response.token);
  }

  /** Simulates SIGKILL, which closes the connection. */
  kill(): void {
    this.isPolling = false;
    this.#disconnect();
  }
}

async function start(size: number) {
  const world = await NodeWorld.formed(size, { applicationTimeoutMs: APPLICATION_TIMEOUT_MS });
  const applications = world.ordinals().map((ordinal) => new NodeApplication(world.node(ordinal)));
  const processes: Process[] = [];
  const spawn = (name: string, ordinal: number): Process => {
    const process = new Process(name, present(applications[ordinal], "the pod is running"));
    processes.push(process);
    return process;
  };
  const tokens: number[] = [];
  /** Advances time while all processes poll, checking mutual exclusion and token order. Returns the elapsed time. */
  const until = async (description: string, condition: () => boolean, limitMs = 20 * D): Promise<number> => {
    const from = world.clock.nowMs;
    const step = (): boolean => {
      for (const process of processes) process.poll();
      const holders = processes.filter(({ isPolling, response }) => isPolling && response.isLeader);
      expect(holders.length, holders.map(({ name }) => name).join(" and ")).toBeLessThanOrEqual(1);
      const token = holders[0]?.response.token ?? 0;
      if (token > (tokens.at(-1) ?? 0)) tokens.push(token);
      expect([0, tokens.at(-1)]).toContain(token);
      return condition();
    };
    await world.until(description, step, limitMs);
    return world.clock.nowMs - from;
  };
  const holdsLock = (process: Process) => (): boolean => process.isPolling && process.response.isLeader;
  const run = async (durationMs: number): Promise<void> => {
    const end = world.clock.nowMs + durationMs;
    await until("time has passed", () => world.clock.nowMs >= end, durationMs + 100);
  };
  const holder = world.leader();
  const overview = new NodeOverview(world.node(holder), present(applications[holder], "the pod is running"));
  return { world, applications, overview, spawn, until, holdsLock, run, tokens, holder };
}

describe("processes in one pod", () => {
  it("give the token to the first requester, and report its client ID to the others", async () => {
    const { applications, overview, spawn, holder, run } = await start(1);
    const [a, b] = [spawn("a", holder), spawn("b", holder)];
    await run(3 * D);
    expect(a.response).toMatchObject({ isLeader: true, reason: "holder", client: "a" });
    expect(b.response).toMatchObject({
      isLeader: false,
      token: null,
      remainingMs: 0,
      deadlineMonotonicNs: null,
      reason: "other-process",
      client: "a",
    });
    expect(applications[holder]?.leader(), "an anonymous request gets the status of the pod").toMatchObject({
      isLeader: true,
      token: a.response.token,
    });
    expect(overview.cluster().standing).toMatchObject({ reason: "holder", client: "a" });
  });

  it("do not count as idle while a request is pending", async () => {
    const { world, applications, overview, holder } = await start(1);
    const endWait = applications[holder]?.trackWait("a");
    await world.run(3 * APPLICATION_TIMEOUT_MS);
    expect(overview.sample().applicationIdleMs).toBe(0);
    expect(overview.cluster().trouble).toBeNull();
    endWait?.();
    await world.run(D);
    expect(overview.sample().applicationIdleMs).toBe(D);
  });

  it("pass the lock on within the pod after a resignation if no other pod is active", async () => {
    const { world, spawn, until, holdsLock, tokens, holder } = await start(3);
    const [a, b] = [spawn("a", holder), spawn("b", holder)];
    await until("a holds the lock", holdsLock(a));
    const resigned = a.resign();
    expect(await until("b holds the lock", holdsLock(b)), "the change takes a single commit").toBeLessThan(D / 4);
    await resigned;
    expect(tokens).toHaveLength(2);
    expect(world.leader()).toBe(holder);
  });

  it("pass the lock on in a group of one pod too", async () => {
    const { spawn, until, holdsLock } = await start(1);
    const [a, b] = [spawn("a", 0), spawn("b", 0)];
    await until("a holds the lock", holdsLock(a));
    const resigned = a.resign();
    expect(await until("b holds the lock", holdsLock(b))).toBeLessThan(D / 4);
    await resigned;
  });

  it("yield to an active process in another pod after a resignation", async () => {
    const { world, spawn, until, holdsLock, run, holder } = await start(3);
    const other = world.follower();
    const [a, b, c] = [spawn("a", holder), spawn("b", holder), spawn("c", other)];
    await until("a holds the lock", holdsLock(a));
    await run(D);
    void a.resign();
    await until("c holds the lock", holdsLock(c), D);
    expect(b.response).toMatchObject({ isLeader: false, reason: "follower" });
  });
});

describe("a dead or hung holder process", () => {
  it.each([1, 3])("loses the lock at its last deadline, in a group of %i", async (size) => {
    const { spawn, until, holdsLock, run, holder, applications } = await start(size);
    const [a, b] = [spawn("a", holder), spawn("b", holder)];
    await until("a holds the lock", holdsLock(a));
    await run(D);
    const { remainingMs } = a.response;
    a.kill();
    const condition = (): boolean => {
      applications[holder]?.leader();
      return holdsLock(b)();
    };
    const tookMs = await until("b holds the lock", condition, 2 * D);
    expect(tookMs, "a health check does not keep the lock").toBeLessThan(remainingMs + D / 4);
    expect(tookMs, "the last deadline is honored").toBeGreaterThanOrEqual(remainingMs);
  });

  it("keeps the lock if it reconnects before its last deadline", async () => {
    const { applications, spawn, until, holdsLock, run, holder } = await start(1);
    const a = spawn("a", holder);
    await until("a holds the lock", holdsLock(a));
    const { token, remainingMs } = a.response;
    a.kill();
    await run(remainingMs / 2);
    const again = spawn("a", holder);
    await run(3 * D);
    expect(again.response).toMatchObject({ isLeader: true, token });
    expect(applications[holder]?.leader().token).toBe(token);
  });

  it("loses the lock after the application timeout if it stays connected without polling", async () => {
    const { spawn, until, holdsLock, run, holder } = await start(1);
    const [a, b] = [spawn("a", holder), spawn("b", holder)];
    await until("a holds the lock", holdsLock(a));
    a.isPolling = false;
    await run(APPLICATION_TIMEOUT_MS - D / 4);
    expect(b.response.reason).toBe("other-process");
    expect(await until("b holds the lock", holdsLock(b))).toBeLessThan(D);
  });

  it("loses the lock even while a health check polls", async () => {
    const { applications, spawn, until, holdsLock, run, holder } = await start(1);
    const [a, b] = [spawn("a", holder), spawn("b", holder)];
    await until("a holds the lock", holdsLock(a));
    a.isPolling = false;
    await run(APPLICATION_TIMEOUT_MS - D / 4);
    const condition = (): boolean => {
      applications[holder]?.leader();
      return holdsLock(b)();
    };
    expect(
      await until("b holds the lock", condition),
      "the wait ends at the last deadline issued to the health check",
    ).toBeLessThan(2 * D);
  });

  it("leaves the lock in its pod until another pod requests it", async () => {
    const { world, spawn, until, holdsLock, run, holder } = await start(3);
    const a = spawn("a", holder);
    await until("a holds the lock", holdsLock(a));
    a.kill();
    await run(3 * D);
    expect(world.leader(), "no other pod is active").toBe(holder);
    const b = spawn("b", world.follower());
    expect(await until("b holds the lock", holdsLock(b)), "the handover takes a few heartbeats").toBeLessThan(D);
  });

  it("is succeeded by a process with a client ID, not by a pod with only a health check", async () => {
    const { world, applications, spawn, until, holdsLock, run, holder } = await start(3);
    const others = world.ordinals().filter((ordinal) => ordinal !== holder);
    const [first = 0, second = 0] = others;
    const healthCheck = (): void => {
      for (const ordinal of [holder, first]) applications[ordinal]?.leader();
    };
    const runWithHealthChecks = async (durationMs: number): Promise<void> => {
      for (let leftMs = durationMs; leftMs > 0; leftMs -= D / 4) {
        healthCheck();
        await run(D / 4);
      }
    };
    // The health checks have been polling for a long time, and their pods have never seen a client ID.
    await runWithHealthChecks(2 * APPLICATION_TIMEOUT_MS);
    const a = spawn("a", second);
    const holdsLockDespiteChecks = (process: Process) => (): boolean => {
      healthCheck();
      return holdsLock(process)();
    };
    await until("a holds the lock", holdsLockDespiteChecks(a));
    const b = spawn("b", second);
    await runWithHealthChecks(D);
    a.kill();
    await until("b holds the lock", holdsLockDespiteChecks(b), 2 * D);
  });

  it("ends a drain that is waiting for it", async () => {
    const { world, applications, spawn, until, holdsLock, run, holder } = await start(3);
    const [a, b] = [spawn("a", holder), spawn("b", world.follower())];
    await until("a holds the lock", holdsLock(a));
    await run(D);
    const moved = applications[holder]?.transfer(null);
    await run(20);
    expect(a.response.reason).toBe("draining");
    a.kill();
    expect(await until("b holds the lock", holdsLock(b))).toBeLessThan(D);
    await moved;
  });
});

it("only the owner of the token counts as a holder, whose connection the API must keep", async () => {
  const { applications, spawn, holder, run } = await start(1);
  for (const name of ["a", "b"]) spawn(name, holder);
  await run(D);
  expect(["a", "b"].map((name) => applications[holder]?.isHolder(name))).toEqual([true, false]);
});
