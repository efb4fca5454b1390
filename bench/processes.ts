/**
 * Measures how soon another process takes over when the lock-holding process dies but its sidecar keeps running. This
 * covers both a client library and a program that polls `/leader` without a client ID.
 */
import { setTimeout as delay } from "node:timers/promises";
import { Driver } from "../test/clients/driver.ts";
import { LANGUAGES } from "../test/clients/languages.ts";
import type { LocalGroup } from "../test/support/local-group.ts";
import type { Leader, Sidecar } from "../test/support/sidecar.ts";

/** The number of processes per pod. With two, the successor can be in the same pod as the killed process. */
const PROCESSES = 2;
const HELD_MS = 300;

export async function measureKilledProcesses(group: LocalGroup, runs: number): Promise<readonly number[]> {
  const [typescript] = LANGUAGES;
  const startWorker = (member: Sidecar): Worker => {
    const driver = new Driver(typescript?.command("") ?? [], `http://127.0.0.1:${member.ports.api}`);
    driver.send("runs");
    return { driver, member, held: holds(driver) };
  };
  let workers = group.members.flatMap((member) => Array.from({ length: PROCESSES }, () => startWorker(member)));
  const next = (): Promise<Driver> => Promise.any(workers.map(({ held }) => held));
  const durations: number[] = [];
  for (let run = 0; run < runs; run += 1) {
    const holder = await next();
    // Kill at a random point between two responses from the sidecar.
    await delay(HELD_MS + Math.random() * HELD_MS);
    const killed = workers.filter(({ driver }) => driver === holder);
    workers = workers.filter(({ driver }) => driver !== holder);
    const killedAt = performance.now();
    holder.kill("SIGKILL");
    await next();
    durations.push(performance.now() - killedAt);
    if (run + 1 < runs) workers.push(...killed.map(({ member }) => startWorker(member)));
  }
  for (const { driver } of workers) driver.kill("SIGKILL");
  return durations;
}

interface Worker {
  readonly driver: Driver;
  readonly member: Sidecar;
  /** Resolves when the process acquires the lock. */
  readonly held: Promise<Driver>;
}

async function holds(driver: Driver): Promise<Driver> {
  for (;;) {
    const seen = await driver.next();
    if (seen?.seen === "held") return driver;
    if (seen?.seen === "exit") throw new Error(`the process exited before it acquired the lock: ${driver.stderr}`);
  }
}

/**
 * Measures the handover after the leader's application stops polling. Leadership moves to a pod whose application has
 * been polling for as long as the leader's has been idle.
 */
export async function measureIdleHandover(group: LocalGroup, timeoutMs: number): Promise<number> {
  const idle = new Set<Sidecar>();
  const holder = await group.holder();
  const poll = async (member: Sidecar): Promise<Sidecar> => {
    for (;;) {
      const response: Leader = await member.leader();
      if (response.isLeader && member !== holder) return member;
      if (idle.has(member)) return new Promise(() => undefined);
      await delay(100);
    }
  };
  const next = Promise.any(group.members.map(poll));
  await delay(timeoutMs);
  idle.add(holder);
  const killedAt = performance.now();
  await next;
  return performance.now() - killedAt;
}
