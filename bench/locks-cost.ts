/**
 * Measures the overhead of named locks: the CPU and memory of thousands of idle locks, and the effect of lock traffic
 * on the default lock.
 */
import { setTimeout as delay } from "node:timers/promises";
import { MAX_LOCKS } from "../src/base/limits.ts";
import type { LocalGroup } from "../test/support/local-group.ts";
import { Connection } from "./http-client.ts";
import { cpuMs, pidOf, residentMiB } from "./footprint.ts";
import { type LockClient, locksOfGroup } from "./lock-service.ts";
import { type Row, rowOf, scalarRow } from "./statistics.ts";
import { measureFailovers, measureHandovers, withGroup } from "./leader-changes.ts";

/** Longer than a pod retains the tombstone of a released lock. */
const SETTLE_MS = 12_000;
/** A sidecar forces one garbage collection, a minute after it starts. */
const COLLECTED_MS = 62_000;
const CLIENTS = 64;
const WORK_MS = 50;
const ROUNDS = 2;

/** One client per pod acquires an equal part of the maximum number of locks, and then stays connected but idle. */
export async function measureIdleLocks(quick: boolean): Promise<readonly Row[]> {
  const quietMs = quick ? 5_000 : 20_000;
  return withGroup(false, async (group) => {
    if (!quick) await delay(COLLECTED_MS);
    const leader = await group.holder();
    const pids = [leader, ...group.othersThan(leader)].map(({ child }) => pidOf(child));
    const service = locksOfGroup(group);
    const clients = await Promise.all(pids.map((_, index) => service.connect(index)));
    const forAll = async (operation: (client: LockClient, lock: string) => Promise<unknown>): Promise<void> => {
      const work = async (client: LockClient, index: number): Promise<void> => {
        for (let at = index; at < MAX_LOCKS; at += clients.length) await operation(client, `idle-${at}`);
      };
      await Promise.all(clients.map(work));
    };
    const measureIdle = async (): Promise<readonly { readonly cpu: number; readonly mib: number }[]> => {
      await delay(SETTLE_MS);
      const before = pids.map(cpuMs);
      await delay(quietMs);
      return pids.map((pid, at) => {
        return { cpu: ((cpuMs(pid) - (before[at] ?? 0)) / quietMs) * 100, mib: residentMiB(pid) };
      });
    };
    // The baseline makes the same requests but releases each lock.
    await forAll(async (client, lock) => {
      await client.lock(lock);
      await client.unlock(lock);
    });
    const without = await measureIdle();
    await forAll((client, lock) => client.lock(lock));
    const idle = await measureIdle();
    const held = await leader.metric('tenure_locks{state="held"}');
    if (held !== MAX_LOCKS) throw new Error(`expected ${MAX_LOCKS} held locks at the end, but found ${held}`);
    for (const client of clients) client.close();
    return idle.flatMap(({ cpu, mib }, at) => {
      const { cpu: cpuBefore = 0, mib: mibBefore = 0 } = without[at] ?? {};
      const prefix = `${MAX_LOCKS} idle locks, ${at === 0 ? "leader" : `follower ${at}`}`;
      return [
        scalarRow(`${prefix}: CPU`, `${signed(cpu - cpuBefore, 3)} over ${cpuBefore.toFixed(3)} %`, "+0.1 %"),
        scalarRow(`${prefix}: memory`, `${signed(mib - mibBefore, 1)} over ${mibBefore.toFixed(1)} MiB`, "+2 MiB"),
      ];
    });
  });
}

function signed(value: number, digits: number): string {
  return `${value < 0 ? "" : "+"}${value.toFixed(digits)}`;
}

/** Measures the default lock, alternately with and without named-lock traffic. */
export async function measureDefaultLock(quick: boolean): Promise<readonly Row[]> {
  return withGroup(false, async (group) => {
    const samples = [false, true].map((isLoaded) => ({
      isLoaded,
      leader: [] as number[],
      handovers: [] as number[],
      failovers: [] as number[],
    }));
    for (let round = 0; round < ROUNDS; round += 1) {
      for (const { isLoaded, leader, handovers, failovers } of samples) {
        const load = isLoaded ? startLockLoad(group) : null;
        await load?.waitForProgress();
        leader.push(...(await measureLeader(group, quick ? 200 : 1_000)));
        handovers.push(...(await measureHandovers(group, quick ? 8 : 25)));
        for (let run = 0; run < (quick ? 1 : 4); run += 1) {
          await load?.waitForProgress();
          failovers.push(...(await measureFailovers(group, 1)).map(({ overLeaseMs }) => overLeaseMs));
        }
        await load?.stop();
      }
    }
    const rows = (label: string, pick: (each: (typeof samples)[number]) => readonly number[]): readonly Row[] =>
      samples.map((each) =>
        rowOf(`${label}${each.isLoaded ? `, with ${CLIENTS} lock clients` : ""}`, pick(each), "ms", ""),
      );
    return [
      ...rows("GET /leader", ({ leader }) => leader),
      ...rows("handover", ({ handovers }) => handovers),
      ...rows("failover minus remaining lease", ({ failovers }) => failovers),
    ];
  });
}

async function measureLeader(group: LocalGroup, runs: number): Promise<readonly number[]> {
  const connection = await Connection.open((await group.holder()).ports.api);
  const durations: number[] = [];
  for (let run = 0; run < runs; run += 1) {
    await delay(1);
    const requestedAt = performance.now();
    durations.push((await connection.request("GET", "/leader")).atMs - requestedAt);
  }
  connection.close();
  return durations;
}

interface LockLoad {
  /** Resolves once every client has completed another acquire-release cycle. */
  waitForProgress(): Promise<void>;
  stop(): Promise<unknown>;
}

/** Starts clients that each repeatedly acquire a lock, hold it briefly and release it. */
function startLockLoad(group: LocalGroup): LockLoad {
  const controller = new AbortController();
  const cycles = Array.from({ length: CLIENTS }, () => 0);
  const service = locksOfGroup(group);
  const work = async (_: number, at: number): Promise<void> => {
    while (!controller.signal.aborted) {
      try {
        const client = await service.connect(at);
        while (!controller.signal.aborted) {
          await client.lock(`used-${at}`);
          await delay(WORK_MS);
          await client.unlock(`used-${at}`);
          cycles[at] = (cycles[at] ?? 0) + 1;
        }
        client.close();
      } catch {
        // The client's sidecar was killed. Reconnect to a running one.
        await delay(WORK_MS);
      }
    }
  };
  const all = cycles.map(work);
  return {
    async waitForProgress() {
      const before = [...cycles];
      await group.until("all clients to lock", () =>
        cycles.every((count, at) => count > (before[at] ?? 0)) ? true : null,
      );
    },
    stop() {
      controller.abort();
      return Promise.all(all);
    },
  };
}
