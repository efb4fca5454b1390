/** One process of a pod has the lock (src/node/client-sessions.ts, default-lock.ts). */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import type { LeaderResponse } from "../../src/ports/application.ts";
import { NodeWorld } from "../simulation/node-world.ts";
import { D } from "../support/timing.ts";

const APPLICATION_TIMEOUT_MS = 4 * D;

/** A process that asks ten times in a lease, on a connection that it keeps. */
class Process {
  readonly name: string;
  readonly #application: NodeApplication;
  readonly #disconnects: () => void;
  isAsking = true;
  answer: LeaderResponse;

  constructor(name: string, application: NodeApplication) {
    this.name = name;
    this.#application = application;
    this.#disconnects = application.connects(name);
    this.answer = application.leader(name);
  }

  ask(): void {
    if (this.isAsking) this.answer = this.#application.leader(this.name);
  }

  async resign(): Promise<void> {
    this.die();
    await this.#application.resign(null, this.answer.token);
  }

  /** kill -9 */
  die(): void {
    this.isAsking = false;
    this.#disconnects();
  }
}

async function start(size: number) {
  const world = await NodeWorld.formed(size, { applicationTimeoutMs: APPLICATION_TIMEOUT_MS });
  const applications = world.ordinals().map((ordinal) => new NodeApplication(world.node(ordinal)));
  const processes: Process[] = [];
  const begin = (name: string, ordinal: number): Process => {
    const process = new Process(name, present(applications[ordinal], "it runs"));
    processes.push(process);
    return process;
  };
  const tokens: number[] = [];
  /** Lets time pass while all of them ask; never do two work. */
  const until = async (what: string, isSo: () => boolean, limitMs = 20 * D): Promise<number> => {
    const from = world.clock.nowMs;
    const look = (): boolean => {
      for (const process of processes) process.ask();
      const at = processes.filter(({ isAsking, answer }) => isAsking && answer.isLeader);
      expect(at.length, at.map(({ name }) => name).join(" and ")).toBeLessThanOrEqual(1);
      const token = at[0]?.answer.token ?? 0;
      if (token > (tokens.at(-1) ?? 0)) tokens.push(token);
      expect([0, tokens.at(-1)]).toContain(token);
      return isSo();
    };
    await world.until(what, look, limitMs);
    return world.clock.nowMs - from;
  };
  const works = (process: Process) => (): boolean => process.isAsking && process.answer.isLeader;
  const run = async (durationMs: number): Promise<void> => {
    const end = world.clock.nowMs + durationMs;
    await until("time has passed", () => world.clock.nowMs >= end, durationMs + 100);
  };
  const holder = world.leader();
  const overview = new NodeOverview(world.node(holder), present(applications[holder], "it runs"));
  return { world, applications, overview, begin, until, works, run, tokens, holder };
}

describe("of the processes of a pod", () => {
  it("the first that asks has the token, and the others hear who", async () => {
    const { applications, overview, begin, holder, run } = await start(1);
    const [a, b] = [begin("a", holder), begin("b", holder)];
    await run(3 * D);
    expect(a.answer).toMatchObject({ isLeader: true, reason: "holder", client: "a" });
    expect(b.answer).toMatchObject({
      isLeader: false,
      token: null,
      remainingMs: 0,
      deadlineMonotonicNs: null,
      reason: "other-process",
      client: "a",
    });
    expect(applications[holder]?.leader(), "a program without a name hears of the pod").toMatchObject({
      isLeader: true,
      token: a.answer.token,
    });
    expect(overview.cluster().standing).toMatchObject({ reason: "holder", client: "a" });
  });

  it("one that waits for an answer is not silent", async () => {
    const { world, applications, overview, holder } = await start(1);
    const isOver = applications[holder]?.waits("a");
    await world.run(3 * APPLICATION_TIMEOUT_MS);
    expect(overview.sample().applicationSilentMs).toBe(0);
    expect(overview.cluster().trouble).toBeNull();
    isOver?.();
    await world.run(D);
    expect(overview.sample().applicationSilentMs).toBe(D);
  });

  it("another one is next when the first gives its token back, and no other pod asks", async () => {
    const { world, begin, until, works, tokens, holder } = await start(3);
    const [a, b] = [begin("a", holder), begin("b", holder)];
    await until("a works", works(a));
    const resigned = a.resign();
    expect(await until("b works", works(b)), "after one commit").toBeLessThan(D / 4);
    await resigned;
    expect(tokens).toHaveLength(2);
    expect(world.leader()).toBe(holder);
  });

  it("another one is next in a pod alone, too", async () => {
    const { begin, until, works } = await start(1);
    const [a, b] = [begin("a", 0), begin("b", 0)];
    await until("a works", works(a));
    const resigned = a.resign();
    expect(await until("b works", works(b))).toBeLessThan(D / 4);
    await resigned;
  });

  it("none is next while a process of another pod asks", async () => {
    const { world, begin, until, works, run, holder } = await start(3);
    const other = world.follower();
    const [a, b, c] = [begin("a", holder), begin("b", holder), begin("c", other)];
    await until("a works", works(a));
    await run(D);
    void a.resign();
    await until("c works", works(c), D);
    expect(b.answer).toMatchObject({ isLeader: false, reason: "follower" });
  });
});

describe("a process that is gone", () => {
  it.each([1, 3])("makes room at its last deadline, in a group of %i", async (size) => {
    const { begin, until, works, run, holder, applications } = await start(size);
    const [a, b] = [begin("a", holder), begin("b", holder)];
    await until("a works", works(a));
    await run(D);
    const { remainingMs } = a.answer;
    a.die();
    const isSo = (): boolean => {
      applications[holder]?.leader();
      return works(b)();
    };
    const tookMs = await until("b works", isSo, 2 * D);
    expect(tookMs, "a health check does not keep the lock").toBeLessThan(remainingMs + D / 4);
    expect(tookMs, "not before").toBeGreaterThanOrEqual(remainingMs);
  });

  it("keeps the lock if it is back before its last deadline", async () => {
    const { applications, begin, until, works, run, holder } = await start(1);
    const a = begin("a", holder);
    await until("a works", works(a));
    const { token, remainingMs } = a.answer;
    a.die();
    await run(remainingMs / 2);
    const again = begin("a", holder);
    await run(3 * D);
    expect(again.answer).toMatchObject({ isLeader: true, token });
    expect(applications[holder]?.leader().token).toBe(token);
  });

  it("gives way when it is connected, and asks nothing for the application timeout", async () => {
    const { begin, until, works, run, holder } = await start(1);
    const [a, b] = [begin("a", holder), begin("b", holder)];
    await until("a works", works(a));
    a.isAsking = false;
    await run(APPLICATION_TIMEOUT_MS - D / 4);
    expect(b.answer.reason).toBe("other-process");
    expect(await until("b works", works(b))).toBeLessThan(D);
  });

  it("gives way also while a health check asks", async () => {
    const { applications, begin, until, works, run, holder } = await start(1);
    const [a, b] = [begin("a", holder), begin("b", holder)];
    await until("a works", works(a));
    a.isAsking = false;
    await run(APPLICATION_TIMEOUT_MS - D / 4);
    const isSo = (): boolean => {
      applications[holder]?.leader();
      return works(b)();
    };
    expect(await until("b works", isSo), "the last deadline that the health check was told").toBeLessThan(2 * D);
  });

  it("leaves a lock that nobody of its pod wants to the next pod that asks", async () => {
    const { world, begin, until, works, run, holder } = await start(3);
    const a = begin("a", holder);
    await until("a works", works(a));
    a.die();
    await run(3 * D);
    expect(world.leader(), "nobody wants it").toBe(holder);
    const b = begin("b", world.follower());
    expect(await until("b works", works(b)), "some heartbeats").toBeLessThan(D);
  });

  it("is followed by one elsewhere, not by a pod that only a health check asks", async () => {
    const { world, applications, begin, until, works, run, holder } = await start(3);
    const others = world.ordinals().filter((ordinal) => ordinal !== holder);
    const [first = 0, second = 0] = others;
    const check = (): void => {
      for (const ordinal of [holder, first]) applications[ordinal]?.leader();
    };
    const runChecked = async (durationMs: number): Promise<void> => {
      for (let leftMs = durationMs; leftMs > 0; leftMs -= D / 4) {
        check();
        await run(D / 4);
      }
    };
    // The health checks have asked for long, and no process with a name was ever in their pods.
    await runChecked(2 * APPLICATION_TIMEOUT_MS);
    const a = begin("a", second);
    const worksBeside = (process: Process) => (): boolean => {
      check();
      return works(process)();
    };
    await until("a works", worksBeside(a));
    const b = begin("b", second);
    await runChecked(D);
    a.die();
    await until("b works", worksBeside(b), 2 * D);
  });

  it("ends a drain that waits for it", async () => {
    const { world, applications, begin, until, works, run, holder } = await start(3);
    const [a, b] = [begin("a", holder), begin("b", world.follower())];
    await until("a works", works(a));
    await run(D);
    const moved = applications[holder]?.transfer(null);
    await run(20);
    expect(a.answer.reason).toBe("draining");
    a.die();
    expect(await until("b works", works(b))).toBeLessThan(D);
    await moved;
  });
});
