/**
 * Measures handovers and failovers in a real group. Each measurement ends when a long poll that was already waiting at
 * the successor returns 200.
 */
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { LocalGroup } from "../test/support/local-group.ts";
import type { Leader, Sidecar } from "../test/support/sidecar.ts";
import { FileGroupLease } from "../src/adapters/group-lease-store/file.ts";
import { usableLeaseMs } from "../src/core/lease/timing.ts";
import type { ClusterMember, ClusterResponse } from "../src/ports/application.ts";
import { prepareRequest, pauseMs } from "./http-client.ts";

export const LEASE_MS = 2_000;
/** The default heartbeat interval. */
const HEARTBEAT_MS = LEASE_MS / 5;
const DRIFT = 0.1;
const NS_PER_MS = 1_000_000;

export interface Failover {
  /** The time from SIGKILL to the next leader's first 200 response. */
  readonly totalMs: number;
  /** The total time minus the remaining duration of the voters' promises when the leader was killed. */
  readonly overLeaseMs: number;
}

/** Resolves to the time at which one of these sidecars first reports `isLeader`. */
function nextHolder(others: readonly Sidecar[]): Promise<number> {
  const watch = async ({ ports }: Sidecar): Promise<number> => {
    let index = 0;
    for (;;) {
      const send = await prepareRequest(ports.api, "GET", `/leader?index=${index}&wait=20s`);
      const { text, atMs } = await send();
      const response = JSON.parse(text) as Leader;
      if (response.isLeader) return atMs;
      index = response.index;
    }
  };
  // The other sidecar's long poll is left to time out.
  return Promise.any(others.map(watch));
}

function othersOf(group: LocalGroup, holder: Sidecar): readonly Sidecar[] {
  return group.members.filter((member) => member !== holder);
}

/**
 * Waits until all members are voters with published recovery tickets and agree on the leader, so that a run does not
 * also measure recovery.
 */
async function waitUntilStable(group: LocalGroup): Promise<Sidecar> {
  const holder = await group.holder();
  const groupLease = new FileGroupLease(join(group.directory, "group"));
  await group.until("a stable group", async () => {
    const statuses = await group.leaderResponses();
    const agreed =
      statuses.length === group.members.length && statuses.every((response) => response.name === holder.name);
    const { trouble, members } = JSON.parse((await holder.request("GET", "/cluster")).text) as ClusterResponse;
    const tickets = (await groupLease.read())?.record?.tickets ?? [];
    const isProtected = ({ voter, id }: ClusterMember): boolean => voter && tickets.some((each) => each.startsWith(id));
    return agreed && trouble === null && members.filter(isProtected).length === group.members.length ? true : null;
  });
  return holder;
}

export async function measureHandovers(group: LocalGroup, runs: number): Promise<readonly number[]> {
  const durations: number[] = [];
  for (let run = 0; run < runs; run += 1) {
    const holder = await waitUntilStable(group);
    const next = nextHolder(othersOf(group, holder));
    const resign = await prepareRequest(holder.ports.api, "POST", "/resign", {});
    await delay(pauseMs());
    const sentAt = performance.now();
    const resigned = resign();
    durations.push((await next) - sentAt);
    const { status, text } = await resigned;
    if (status !== 200) throw new Error(`resign: ${status} ${text}`);
  }
  return durations;
}

/** Waits until the leader's deadline advances. */
async function waitForRenewal(holder: Sidecar): Promise<void> {
  const deadline = async (): Promise<string | null> => (await holder.leader()).deadlineMonotonicNs;
  const before = await deadline();
  while ((await deadline()) === before) await delay(1);
}

export async function measureFailovers(group: LocalGroup, runs: number): Promise<readonly Failover[]> {
  const results: Failover[] = [];
  for (let run = 0; run < runs; run += 1) {
    const holder = await waitUntilStable(group);
    const next = nextHolder(othersOf(group, holder));
    // Kill at a random point between two heartbeats. During a heartbeat, the voters' promises extend beyond the
    // deadline that the leader knows, which would distort the remaining lease.
    await waitForRenewal(holder);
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
