/**
 * How long handovers and failovers take in a real group. They end with the first 200 of a long poll that was
 * waiting at the successor.
 */
import { setTimeout as delay } from "node:timers/promises";
import { LocalGroup } from "../test/support/local-group.ts";
import type { Leader, Sidecar } from "../test/support/sidecar.ts";
import { usableLeaseMs } from "../src/lease/timing.ts";
import type { ClusterResponse } from "../src/ports/application.ts";
import { callTo, pauseMs } from "./call.ts";

export const LEASE_MS = 2_000;
/** The default. */
const HEARTBEAT_MS = LEASE_MS / 5;
const DRIFT = 0.1;
const NS_PER_MS = 1_000_000;

export interface Failover {
  /** kill -9 to the next holder's first 200. */
  readonly totalMs: number;
  /** The same, less what was left of the lease that voters had promised when the holder died. */
  readonly overLeaseMs: number;
}

export async function withGroup<T>(
  secure: boolean,
  use: (group: LocalGroup) => Promise<T>,
  more: Readonly<Record<string, string>> = {},
  size = 3,
): Promise<T> {
  const group = await LocalGroup.start({
    size,
    leaseDuration: "2s",
    heartbeatInterval: `${HEARTBEAT_MS}ms`,
    secure,
    env: { TENURE_LOG_LEVEL: "info", ...more },
  });
  try {
    await group.holder();
    return await use(group);
  } finally {
    await group.stop();
  }
}

/** When the first of the others answers with `isLeader`. */
function nextHolder(others: readonly Sidecar[]): Promise<number> {
  const watch = async ({ ports }: Sidecar): Promise<number> => {
    let index = 0;
    for (;;) {
      const look = await callTo(ports.api, "GET", `/leader?index=${index}&wait=20s`);
      const { text, atMs } = await look();
      const answer = JSON.parse(text) as Leader;
      if (answer.isLeader) return atMs;
      index = answer.index;
    }
  };
  // The other one's last look ends with its wait.
  return Promise.any(others.map(watch));
}

function othersOf(group: LocalGroup, holder: Sidecar): readonly Sidecar[] {
  return group.members.filter((member) => member !== holder);
}

/** Waits until everyone is connected and knows the holder, so that a run measures the handover alone. */
async function calm(group: LocalGroup): Promise<Sidecar> {
  const holder = await group.holder();
  await group.until("a calm group", async () => {
    const answers = await group.answers();
    const agreed = answers.length === group.members.length && answers.every((answer) => answer.name === holder.name);
    const { trouble, members } = JSON.parse((await holder.ask("GET", "/cluster")).text) as ClusterResponse;
    return agreed && trouble === null && members.filter(({ voter }) => voter).length === group.members.length
      ? true
      : null;
  });
  return holder;
}

export async function measureHandovers(group: LocalGroup, runs: number): Promise<readonly number[]> {
  const spans: number[] = [];
  for (let run = 0; run < runs; run += 1) {
    const holder = await calm(group);
    const next = nextHolder(othersOf(group, holder));
    const resign = await callTo(holder.ports.api, "POST", "/resign", {});
    await delay(pauseMs());
    const sentAt = performance.now();
    const resigned = resign();
    spans.push((await next) - sentAt);
    const { status, text } = await resigned;
    if (status !== 200) throw new Error(`resign: ${status} ${text}`);
  }
  return spans;
}

/** Until the holder's deadline has moved. */
async function renewed(holder: Sidecar): Promise<void> {
  const deadline = async (): Promise<string | null> => (await holder.leader()).deadlineMonotonicNs;
  const before = await deadline();
  while ((await deadline()) === before) await delay(1);
}

export async function measureFailovers(group: LocalGroup, runs: number): Promise<readonly Failover[]> {
  const results: Failover[] = [];
  for (let run = 0; run < runs; run += 1) {
    const holder = await calm(group);
    const next = nextHolder(othersOf(group, holder));
    // At any moment between two heartbeats, and not during one: then voters have promised more than the holder knows.
    await renewed(holder);
    await delay(10 + Math.random() * (HEARTBEAT_MS - 60));
    const last = await holder.leader();
    holder.kill("SIGKILL");
    const killedAt = performance.now();
    const killedNs = process.hrtime.bigint();
    const atMs = await next;
    const deadlineLeftMs = Number(BigInt(last.deadlineMonotonicNs ?? "0") - killedNs) / NS_PER_MS;
    const totalMs = atMs - killedAt;
    const marginMs = LEASE_MS - usableLeaseMs(LEASE_MS, DRIFT);
    results.push({ totalMs, overLeaseMs: totalMs - deadlineLeftMs - marginMs });
    await holder.exited;
    await group.startMember(holder.name);
  }
  return results;
}
