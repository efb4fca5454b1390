/**
 * Liveness of named locks once the group has a stable leader: locks become available, no waiter starves although other
 * clients time out and disconnect, shares become even, and requests beyond the limit are refused promptly.
 */
import { WAITER_TIMEOUT_MS, MAX_REBALANCE_DELAY_MS } from "../../src/base/limits.ts";
import { namedLockTtlMs } from "../../src/lease/timing.ts";
import { ApiConnection } from "./api-connection.ts";
import { describeNodes, longestLeaseMs, waitUntil } from "./liveness.ts";
import { LIVENESS_WORK_PACES, KEEP_PACES, type LockUser } from "./lock-user.ts";
import type { Machine } from "./machine.ts";
import { PARTITIONS, REVOCATION_PACES, type ShareUser } from "./share-user.ts";
import { check } from "./violation.ts";
import type { World } from "./world.ts";

export interface Clients {
  readonly lockUsers: readonly LockUser[];
  readonly shareUsers: readonly ShareUser[];
}

/** Covers a few round trips and disk syncs; each takes a few milliseconds after the fault phase. */
const ROUND_TRIPS_MS = 250;
/** The minimum interval between two writes that raise the token ceiling, on the slowest clock. */
const LEASE_WRITE_PAUSE_MS = 1_400;
/** For how long the waiters are observed, in multiples of `paceMs`. */
const OBSERVED_PACES = 12;

/** @param stableSinceMs since when the current leader has been in office, in true time */
export function checkLockLiveness(world: World, clients: Clients, stableSinceMs: number): void {
  const { scheduler, checks, swarm } = world;
  if (swarm.namedLocks === 0) return;
  world.runUntil(Math.max(scheduler.nowMs, stableSinceMs + recoveryMs(world)));
  checks.namedLocks.keepsFromMs = scheduler.nowMs;
  checkWaiters(world, clients.lockUsers);
  checkShares(world, clients.shareUsers);
  if (swarm.maxLocks === 0) return;
  for (const client of [...clients.lockUsers, ...clients.shareUsers]) client.stop();
  checkLimit(world);
}

/**
 * How long the effects of the fault phase may last: a grant under the longest lease that any pod has used, renewed for
 * up to one more lease, then a keep time and the timeout of a waiter that has stopped polling. All on the slowest
 * clock.
 */
export function recoveryMs(world: World): number {
  const { paceMs, driftBound } = world.swarm;
  const leaseMs = longestLeaseMs(world);
  return (namedLockTtlMs(leaseMs) + leaseMs + KEEP_PACES * paceMs + WAITER_TIMEOUT_MS) / (1 - driftBound);
}

/**
 * How long the group may take to grant a free lock or to refuse a request. A member may defer a report until its next
 * heartbeat, and so may the leader with its update. A group that has reached its token ceiling first writes the Lease.
 */
export function responseMs({ machines, swarm }: World): number {
  const heartbeatMs = Math.max(...machines.map(({ settings }) => settings.timing.heartbeatIntervalMs));
  const leaseWriteMs = swarm.tokenHeadroom === 0 ? 0 : LEASE_WRITE_PAUSE_MS + swarm.groupLeaseMs / 10;
  return (2 * heartbeatMs) / (1 - swarm.driftBound) + leaseWriteMs + ROUND_TRIPS_MS;
}

/** Whether the clients of this pod can be served. A minority may remain broken after the fault phase. */
export function isServed({ machines, network }: World, { sidecar, position }: Machine): boolean {
  if (sidecar?.core?.isMember !== true || !sidecar.application.eligible()) return false;
  return machines.some(({ leads, position: leader, sidecar: candidate }) => {
    // A pod that has left its group keeps its last view, in which it may have been the leader.
    if (!leads || candidate?.node.replica === null) return false;
    return leader === position || (network.isOpen(position, leader) && network.isOpen(leader, position));
  });
}

/**
 * A lock must not stay unused while a client waits for it. Waiters are served in order of arrival, so each is preceded
 * by every other client at most once, or twice if clock drift distorts the reported waiting times.
 */
function checkWaiters(world: World, users: readonly LockUser[]): void {
  const { scheduler, checks, swarm } = world;
  const [fromMs, idleBoundMs] = [scheduler.nowMs, responseMs(world)];
  const turnMs = ((LIVENESS_WORK_PACES + KEEP_PACES) * swarm.paceMs) / (1 - swarm.driftBound) + idleBoundMs;
  const waitBoundMs = 2 * users.length * turnMs;
  const untilMs = fromMs + Math.max(OBSERVED_PACES * swarm.paceMs, 3 * idleBoundMs);
  const waiters = (): { readonly machine: Machine; readonly lock: string; readonly sinceMs: number }[] =>
    users.flatMap(({ machine, waiting }) =>
      waiting !== null && isServed(world, machine) ? { ...waiting, machine } : [],
    );
  const halfwayMs = (fromMs + untilMs) / 2;
  while (scheduler.nowMs < untilMs || waiters().some(({ sinceMs }) => sinceMs < halfwayMs)) {
    world.runUntil(scheduler.nowMs + idleBoundMs / 4);
    for (const { machine, lock, sinceMs } of waiters()) {
      const busyUntilMs = checks.namedLocks.busyUntilMs(lock);
      const waitedMs = scheduler.nowMs - Math.max(sinceMs, fromMs);
      const idleMs = Math.min(waitedMs, scheduler.nowMs - busyUntilMs);
      check(
        idleMs <= idleBoundMs && waitedMs <= waitBoundMs,
        busyUntilMs < fromMs ? "named liveness" : "starvation",
        () =>
          `a client on n${machine.position} has waited ${waitedMs.toFixed(0)} ms for ${lock}, which has been unused ` +
          `for ${Math.max(0, idleMs).toFixed(0)} ms of that time; ${describeNodes(world)}`,
      );
      // Reached only when other rules alone are checked.
      if (waitedMs > waitBoundMs) return;
    }
  }
}

function checkShares(world: World, users: readonly ShareUser[]): void {
  const { scheduler, swarm } = world;
  const mayBeRefused = swarm.maxLocks > 0 && swarm.maxLocks < PARTITIONS + swarm.namedLocks;
  if (mayBeRefused) return;
  const counts = (): readonly number[] =>
    users.filter(({ machine }) => isServed(world, machine)).map(({ partitions }) => partitions);
  const isEven = (): boolean => {
    const each = counts();
    const total = each.reduce((sum, count) => sum + count, 0);
    return each.length === 0 || (total === PARTITIONS && Math.max(...each) - Math.min(...each) <= 1);
  };
  const stepMs = responseMs(world);
  const boundMs = MAX_REBALANCE_DELAY_MS / (1 - swarm.driftBound) + 2 * (REVOCATION_PACES * swarm.paceMs + stepMs);
  const missing = `an even assignment of ${PARTITIONS} partitions (it was ${counts().join(", ")})`;
  waitUntil(world, isEven, { untilMs: scheduler.nowMs + boundMs, stepMs, rule: "even shares", missing });
}

/**
 * Fills the table with new locks from all pods in turn, and continues until each pod has been refused with each kind
 * of request. Every request must be granted or refused promptly, and exactly `maxLocks` must be granted.
 */
function checkLimit(world: World): void {
  const { scheduler, machines, swarm } = world;
  const boundMs = responseMs(world);
  world.runUntil(scheduler.nowMs + (KEEP_PACES * swarm.paceMs + WAITER_TIMEOUT_MS) / (1 - swarm.driftBound) + boundMs);
  const served = machines.filter((machine) => isServed(world, machine));
  // The leader retains the requests of members that it cannot reach or that are ineligible, and those count as well.
  // That includes a pod that has been replaced, until the leader evicts it.
  const members = machines.find(({ leads }) => leads)?.sidecar?.core?.members.length;
  const isExact = served.length === machines.length && served.length === members;
  let [requests, granted] = [0, 0];
  const request = (machine: Machine, kind: ProbeKind): boolean => {
    requests += 1;
    const outcome = probe(world, machine, kind, `probe-${requests}`, boundMs);
    const isRight = outcome === "granted" ? granted < swarm.maxLocks : granted === swarm.maxLocks || !isExact;
    check(
      outcome !== null && isRight,
      "lock limit",
      () =>
        `with ${granted} of ${swarm.maxLocks} locks held, a ${kind} request on n${machine.position} is ` +
        `${outcome ?? `neither granted nor refused within ${boundMs.toFixed(0)} ms`}; ${describeNodes(world)}`,
    );
    if (outcome === "granted") granted += 1;
    if (outcome === "refused") world.counters.limitProbed += 1;
    return outcome === "granted";
  };
  for (let count = 0; count < swarm.maxLocks; count += 1) {
    const machine = served[count % served.length];
    if (machine === undefined || !request(machine, "lock")) break;
  }
  if (granted < swarm.maxLocks) return;
  for (const machine of served) for (const kind of PROBE_KINDS) request(machine, kind);
}

const PROBE_KINDS = ["lock", "try-lock", "share"] as const;
type ProbeKind = (typeof PROBE_KINDS)[number];

/** Requests a new lock or set. A granted lock stays held, because its connection stays open. */
function probe(
  world: World,
  { sidecar }: Machine,
  kind: ProbeKind,
  name: string,
  boundMs: number,
): "granted" | "refused" | null {
  const { scheduler } = world;
  if (sidecar === null) return null;
  const connection = new ApiConnection(sidecar, name);
  const result: { outcome: "granted" | "refused" | null } = { outcome: null };
  const onResponse: Parameters<ApiConnection["share"]>[3] & Parameters<ApiConnection["acquire"]>[2] = (response) => {
    if (response.kind === "refused") result.outcome = "refused";
    else if (response.kind === "ok" && response.deadline !== null) result.outcome = "granted";
    // A request without a try timeout returns after WAITER_TIMEOUT_MS, which may be less than the bound.
    else if (scheduler.nowMs < untilMs && scheduler.nowMs > sentAtMs) scheduler.after(0, send);
  };
  const untilMs = scheduler.nowMs + boundMs;
  let sentAtMs = scheduler.nowMs;
  const send = (): void => {
    sentAtMs = scheduler.nowMs;
    if (kind === "share") connection.share(name, 2, null, onResponse);
    else connection.acquire(name, { tryMs: kind === "try-lock" ? 2 * boundMs : null, poll: null }, onResponse);
  };
  scheduler.after(0, send);
  while (result.outcome === null && scheduler.nowMs < untilMs) world.runUntil(scheduler.nowMs + ROUND_TRIPS_MS / 10);
  if (result.outcome !== "granted") connection.close();
  return result.outcome;
}
