/** Checks that the memory which named locks retain depends on what is in use, and not on what was requested before. */
import { WAITER_TIMEOUT_MS } from "../../../src/base/limits.ts";
import { namedLockTtlMs } from "../../../src/core/lease/timing.ts";
import { currentLeaseMs } from "../faults/disturbances.ts";
import { checkRecovery } from "./liveness.ts";
import type { LockClients } from "../workloads/lock-clients.ts";
import { STREAM_CONCURRENCY } from "../workloads/lock-load.ts";
import { recoveryMs, responseMs } from "./lock-service.ts";
import { KEEP_PACES } from "../workloads/lock-user.ts";
import type { Machine } from "../engine/machine.ts";
import { check } from "./violation.ts";
import type { World } from "../engine/world.ts";

/** More than one request has in all collections of a member and its leader. */
const ENTRIES_PER_REQUEST = 10;
/** A leak of one entry for each exceeds the allowance for the requests in progress. */
const STREAM_REQUESTS = 2 * ENTRIES_PER_REQUEST * STREAM_CONCURRENCY;
/** An outage that outlasts a longer group lease would dominate the cost of a seed. In multiples of `paceMs`. */
const LONGEST_GROUP_LEASE_PACES = 20;

/**
 * Stops the clients once the group lease has expired, so that the leader sends heartbeats but cannot grant. A stream of
 * requests that time out must then leave no more behind than the last few of them.
 */
export function checkFootprintInOutage(world: World, clients: LockClients): void {
  const { env, scheduler, swarm, machines, counters } = world;
  const groupLeaseMs = env.groupLease.object?.record?.durationMs ?? Infinity;
  if (groupLeaseMs > LONGEST_GROUP_LEASE_PACES * swarm.paceMs) return;
  world.checks.namedLocks.keepsFromMs = Infinity;
  env.api.isAway = true;
  world.runUntil(scheduler.nowMs + groupLeaseMs / (1 - swarm.driftBound));
  clients.stop();
  const maxEntries = peakEntries(world) + ENTRIES_PER_REQUEST * STREAM_CONCURRENCY;
  const stream = { hasEnded: false };
  clients.load.stream(env.prng.pick(machines), STREAM_REQUESTS, () => (stream.hasEnded = true));
  while (!stream.hasEnded) world.runUntil(scheduler.nowMs + swarm.paceMs);
  awaitFootprint(world, maxEntries, retentionMs(world), `${STREAM_REQUESTS} requests have timed out in an outage`);
  counters.footprintInOutage += 1;
  env.api.isAway = false;
  checkRecovery(world, env);
}

/** Once the clients have stopped, only the leader's session with each member remains. */
export function checkIdleFootprint(world: World): void {
  const boundMs = recoveryMs(world) + retentionMs(world);
  awaitFootprint(world, world.machines.length, boundMs, "the clients have stopped");
  world.counters.footprintIdle += 1;
}

/** A request outlasts its client by a timeout or a keep time. Its token is then remembered for one TTL (N7). */
function retentionMs(world: World): number {
  const { paceMs, driftBound } = world.swarm;
  const ttlMs = namedLockTtlMs(currentLeaseMs(world));
  return (WAITER_TIMEOUT_MS + KEEP_PACES * paceMs + ttlMs) / (1 - driftBound) + 2 * responseMs(world);
}

function awaitFootprint(world: World, maxEntries: number, boundMs: number, after: string): void {
  const { scheduler, machines } = world;
  const untilMs = scheduler.nowMs + boundMs;
  while (totalEntries(world) > maxEntries && scheduler.nowMs < untilMs) {
    world.runUntil(scheduler.nowMs + responseMs(world));
  }
  check(totalEntries(world) <= maxEntries, "footprint", () => {
    const each = machines.map((machine) => `n${machine.position} ${JSON.stringify(entriesOf(machine))}`).join(", ");
    return `${boundMs.toFixed(0)} ms after ${after}, named locks retain more than ${maxEntries} entries: ${each}`;
  });
}

/**
 * A member repeats its unacknowledged report throughout an outage. The leader evicts that report's entries after a TTL,
 * and adds them again with the next repetition, so a single reading may miss them.
 */
function peakEntries(world: World): number {
  const readings = [1, 2].map(() => {
    world.runUntil(world.scheduler.nowMs + responseMs(world));
    return totalEntries(world);
  });
  return Math.max(...readings);
}

function totalEntries({ machines }: World): number {
  return machines.map(entriesOf).reduce((sum, { requests, member, leader }) => sum + requests + member + leader, 0);
}

function entriesOf({ sidecar }: Machine): Readonly<Record<"requests" | "member" | "leader", number>> {
  return sidecar?.features?.locks.local.footprint ?? { requests: 0, member: 0, leader: 0 };
}
