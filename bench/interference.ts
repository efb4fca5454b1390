/** Measures the effect of named-lock traffic on the default lock. */
import { setTimeout as delay } from "node:timers/promises";
import { withLock } from "../clients/typescript/src/index.ts";
import type { LocalGroup } from "../test/support/local-group.ts";
import { Connection } from "./http-client.ts";
import { withGroup } from "./group.ts";
import { measureFailovers, measureHandovers } from "./leader-changes.ts";
import { type Row, rowOf } from "./statistics.ts";

const CLIENTS = 64;
const WORK_MS = 50;
const ROUNDS = 2;

/** Measures the default lock, alternately with and without named-lock traffic. */
export async function measureDefaultLock(quick: boolean): Promise<readonly Row[]> {
  return withGroup(async (group) => {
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
  const work = async (_: number, at: number): Promise<void> => {
    while (!controller.signal.aborted) {
      const url = `127.0.0.1:${group.members[at % group.members.length]?.ports.api}`;
      try {
        await withLock(`used-${at}`, () => delay(WORK_MS), { url, timeoutMs: 1_000 });
        cycles[at] = (cycles[at] ?? 0) + 1;
      } catch {
        // The client's sidecar was killed, or the group is electing a leader.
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
