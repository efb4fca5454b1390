/**
 * Measures membership changes: the leadership gap during a rolling restart without volumes, the time until a new pod
 * becomes a voter, and the cost of leading 50 replicas. Pod scheduling and container startup are not included.
 */
import { readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import type { ClusterResponse } from "../src/ports/application.ts";
import { LocalGroup } from "../test/support/local-group.ts";
import type { Leader, Sidecar } from "../test/support/sidecar.ts";
import { cpuMs, pidOf } from "./footprint.ts";

const SETTINGS = { secure: true, defaultTiming: true } as const;
const MIB = 1_048_576;

export interface PodReplacement {
  /** The longest time without a leader while this pod was replaced. */
  readonly gapMs: number;
  readonly held: boolean;
  /** Whether the application resigned before the sidecar received SIGTERM. */
  readonly confirmed: boolean;
  /** The time from the start of the replacement process until it became a voter. */
  readonly voterAfterMs: number;
}

/** Polls all members continuously, and records the longest interval in which none reported leadership. */
class GapMonitor {
  readonly #group: LocalGroup;
  #lastMs = performance.now();
  #longestMs = 0;
  #isStopped = false;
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
    this.#isStopped = true;
    await this.#polls;
  }

  async #poll(): Promise<void> {
    while (!this.#isStopped) {
      const results = await Promise.all(this.#group.members.map((member) => this.#isLeader(member)));
      if (results.includes(true)) {
        this.#longestMs = Math.max(this.#longestMs, performance.now() - this.#lastMs);
        this.#lastMs = performance.now();
      }
      await delay(1);
    }
  }

  async #isLeader(member: Sidecar): Promise<boolean> {
    try {
      const { text } = await member.request("GET", "/leader");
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
export async function measureRollingRestart(rounds: number): Promise<readonly PodReplacement[]> {
  const group = await LocalGroup.start({ size: 3, ...SETTINGS, env: { TENURE_SIGTERM: "handover" } });
  const monitor = new GapMonitor(group);
  const results: PodReplacement[] = [];
  let confirms = false;
  try {
    await group.untilAgreed();
    for (let run = 0; run < rounds * 3; run += 1) {
      const name = group.names[2 - (run % 3)] ?? "";
      const old = group.member(name);
      const held = (await group.untilAgreed()) === old;
      monitor.take();
      if (held) confirms = !confirms;
      const confirmed = held && confirms;
      if (confirmed) await old.request("POST", "/resign", { body: { token: (await old.leader()).token } });
      old.kill("SIGTERM");
      if (held && !confirmed) {
        // The application confirms the drain.
        await old.logged(({ event }) => event === "draining");
        await old.request("POST", "/resign");
      }
      await old.exited;
      await group.emptyDirectory(name);
      const startedAt = performance.now();
      const pod = await group.startMember(name);
      const { incarnation } = await pod.logged(({ event }) => event === "started");
      await group.until(`${name} to vote`, async () => {
        const isVoter = (await membersOf(group)).some(({ id, voter }) => id === incarnation && voter);
        return isVoter ? true : null;
      });
      results.push({ gapMs: monitor.take(), held, confirmed, voterAfterMs: performance.now() - startedAt });
    }
    return results;
  } finally {
    await monitor.stop();
    await group.stop();
  }
}

export interface LargeGroupCost {
  readonly replicas: number;
  readonly formedMs: number;
  readonly leaderMiB: number;
  readonly leaderCpu: number;
  readonly sentBytesPerSecond: number;
  readonly learnerMiB: number;
}

/** Measures the leader of an idle group over `quietMs`. Five of the replicas are voters. */
export async function measureLargeGroup(replicas: number, quietMs: number): Promise<LargeGroupCost> {
  const group = await LocalGroup.create({ size: replicas, ...SETTINGS });
  try {
    const startedAt = performance.now();
    for (const name of group.names) await group.startMember(name);
    await group.until("all replicas to join", async () => {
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

/** The kernel's count of bytes that the process has written, which go mostly to sockets. */
async function sentBytes({ child: { pid } }: Sidecar): Promise<number> {
  return Number(/^wchar: (\d+)$/mu.exec(readFileSync(`/proc/${pid}/io`, "utf8"))?.[1]);
}
