/**
 * Measures membership changes: the leadership gap during a rolling restart without volumes, and the time until a new
 * pod becomes a voter. Pod scheduling and container startup are not included.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { ClusterResponse } from "../src/ports/application.ts";
import { LocalGroup } from "../test/support/local-group.ts";
import type { Leader, Sidecar } from "../test/support/sidecar.ts";

const SETTINGS = { secure: true, defaultTiming: true } as const;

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
