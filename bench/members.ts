/**
 * What a rolling restart without volumes costs the lock, how soon a new pod votes, and what a leader of fifty replicas
 * costs. Scheduling and starting pods is not included.
 */
import { readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import type { ClusterResponse } from "../src/ports/application.ts";
import { LocalGroup } from "../test/support/local-group.ts";
import type { Leader, Sidecar } from "../test/support/sidecar.ts";
import { cpuMs, pidOf } from "./footprint.ts";

const SETTINGS = { leaseDuration: "2s", heartbeatInterval: "250ms" } as const;
const MIB = 1_048_576;

export interface Rolled {
  /** Time without a holder while this pod was replaced; 0 when it did not hold. */
  readonly gapMs: number;
  readonly held: boolean;
  /** Its application confirmed that it had stopped. */
  readonly confirmed: boolean;
  /** From the start of the reborn pod's process to its vote. */
  readonly voterAfterMs: number;
}

/** Asks all members in turn, without a pause, and keeps the longest time without a 200. */
class GapWatch {
  readonly #group: LocalGroup;
  #lastMs = performance.now();
  #longestMs = 0;
  #isOver = false;
  readonly #polls: Promise<void>;

  constructor(group: LocalGroup) {
    this.#group = group;
    this.#polls = this.#poll();
  }

  /** The longest gap since the last call. */
  take(): number {
    const longest = this.#longestMs;
    this.#longestMs = 0;
    return longest;
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#polls;
  }

  async #poll(): Promise<void> {
    while (!this.#isOver) {
      const answers = await Promise.all(this.#group.members.map((member) => this.#ask(member)));
      if (answers.includes(true)) {
        this.#longestMs = Math.max(this.#longestMs, performance.now() - this.#lastMs);
        this.#lastMs = performance.now();
      }
      await delay(1);
    }
  }

  async #ask(member: Sidecar): Promise<boolean> {
    try {
      const { text } = await member.ask("GET", "/leader");
      return (JSON.parse(text) as Leader).isLeader;
    } catch {
      return false;
    }
  }
}

async function membersOf(group: LocalGroup): Promise<ClusterResponse["members"]> {
  return (await (await group.holder()).cluster()).members;
}

/** Restarts the members one by one with empty directories, `rounds` times. */
export async function measureRolling(rounds: number): Promise<readonly Rolled[]> {
  const group = await LocalGroup.start({ size: 3, ...SETTINGS, env: { TENURE_SIGTERM: "handover" } });
  const watch = new GapWatch(group);
  const results: Rolled[] = [];
  let confirms = false;
  try {
    await group.agreed();
    for (let run = 0; run < rounds * 3; run += 1) {
      const name = group.names[2 - (run % 3)] ?? "";
      const old = group.member(name);
      const held = (await group.agreed()) === old;
      watch.take();
      if (held) confirms = !confirms;
      const confirmed = held && confirms;
      if (confirmed) await old.ask("POST", "/resign", { body: { token: (await old.leader()).token } });
      old.kill("SIGTERM");
      if (held && !confirmed) {
        // Its application has stopped, and says so.
        await old.logged(({ event }) => event === "draining");
        await old.ask("POST", "/resign");
      }
      await old.exited;
      await group.emptyDirectory(name);
      const startedAt = performance.now();
      const pod = await group.startMember(name);
      const { incarnation } = await pod.logged(({ event }) => event === "started");
      await group.until(`${name} to vote`, async () => {
        const isIn = (await membersOf(group)).some(({ id, voter }) => id === incarnation && voter);
        return isIn ? true : null;
      });
      results.push({ gapMs: watch.take(), held, confirmed, voterAfterMs: performance.now() - startedAt });
    }
    return results;
  } finally {
    await watch.stop();
    await group.stop();
  }
}

export interface Crowd {
  readonly replicas: number;
  readonly formedMs: number;
  readonly leaderMiB: number;
  readonly leaderCpu: number;
  readonly sentBytesPerSecond: number;
  readonly learnerMiB: number;
}

/** A group of that many replicas at rest, five of which vote; what its leader costs over `quietMs`. */
export async function measureCrowd(replicas: number, quietMs: number): Promise<Crowd> {
  const group = await LocalGroup.create({ size: replicas, ...SETTINGS });
  try {
    const startedAt = performance.now();
    for (const name of group.names) await group.startMember(name);
    await group.until("everyone to be a member", async () => {
      const members = await membersOf(group);
      return members.length === replicas && members.every(({ connected }) => connected) ? true : null;
    });
    const formedMs = performance.now() - startedAt;
    await delay(5_000);
    const leader = await group.holder();
    const learner = group.member(`app-${replicas - 1}`);
    const [cpuBefore, sentBefore] = [cpuMs(pidOf(leader.child)), await sentBytes(leader)];
    await delay(quietMs);
    const sent = (await sentBytes(leader)) - sentBefore;
    return {
      replicas,
      formedMs,
      leaderMiB: (await leader.residentBytes()) / MIB,
      leaderCpu: ((cpuMs(pidOf(leader.child)) - cpuBefore) / quietMs) * 100,
      sentBytesPerSecond: sent / (quietMs / 1_000),
      learnerMiB: (await learner.residentBytes()) / MIB,
    };
  } finally {
    await group.stop();
  }
}

/** Bytes that the process has written, as the kernel counts them: mostly to sockets. */
async function sentBytes({ child: { pid } }: Sidecar): Promise<number> {
  return Number(/^wchar: (\d+)$/mu.exec(readFileSync(`/proc/${pid}/io`, "utf8"))?.[1]);
}
