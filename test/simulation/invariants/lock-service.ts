/** What the liveness checks may expect of named locks: which pods are served, and how soon. */
import { MAX_LOCK_ROWS, WAITER_TIMEOUT_MS } from "../../../src/base/limits.ts";
import { namedLockTtlMs } from "../../../src/core/lease/timing.ts";
import { longestLeaseMs } from "./liveness.ts";
import { KEEP_PACES } from "../workloads/lock-user.ts";
import type { Machine } from "../engine/machine.ts";
import { ITEM_BYTES, MESSAGE_BYTES } from "../engine/ports/send-queue.ts";
import type { Swarm } from "../configuration/swarm.ts";
import type { World } from "../engine/world.ts";

/** Covers a few round trips and disk syncs; each takes a few milliseconds after the fault phase. */
export const ROUND_TRIPS_MS = 250;
/** The minimum interval between two writes that raise the token ceiling, on the slowest clock. */
const LEASE_WRITE_PAUSE_MS = 1_400;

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
 * The row may also be queued behind all others, be dropped under a lowered backpressure limit, or be discarded because
 * a later update has overtaken it. A retransmission follows within three heartbeats.
 */
export function responseMs({ machines, swarm }: Pick<World, "machines" | "swarm">): number {
  const heartbeatMs = Math.max(...machines.map(({ settings }) => settings.timing.heartbeatIntervalMs));
  const leaseWriteMs = swarm.tokenHeadroom === 0 ? 0 : LEASE_WRITE_PAUSE_MS + swarm.groupLeaseMs / 10;
  const isReordering = !swarm.healthyLink.ordered && swarm.limits.maxLockRows === undefined;
  const heartbeats = 2 + 3 * (retransmissions(swarm) + Number(isReordering));
  return (heartbeats * heartbeatMs) / (1 - swarm.driftBound) + leaseWriteMs + backlogMs(swarm) + ROUND_TRIPS_MS;
}

/** How long a pod takes to report every lock of the workload twice, with one report in flight at a time. */
export function backlogMs(swarm: Swarm): number {
  const { latencyMs, jitterMs } = swarm.healthyLink;
  return 2 * fullMessages(swarm) * 2 * (latencyMs + jitterMs);
}

/** Each transmission delivers at least the messages that fit below the backpressure limit. */
function retransmissions(swarm: Swarm): number {
  const { lockBackpressureBytes, maxLockRows = MAX_LOCK_ROWS } = swarm.limits;
  if (lockBackpressureBytes === undefined) return 0;
  const delivered = Math.ceil(lockBackpressureBytes / (MESSAGE_BYTES + ITEM_BYTES * maxLockRows));
  return Math.ceil(fullMessages(swarm) / delivered);
}

/** The number of messages that have a row for every lock of the workload. Bursts use two prefixes. */
function fullMessages({ workload, namedLocks, limits }: Swarm): number {
  const locks = 2 * workload.burstLocks + 2 * workload.permits + workload.partitions + namedLocks;
  return Math.ceil(locks / (limits.maxLockRows ?? MAX_LOCK_ROWS));
}

/** Whether the clients of this pod can be served. A minority may remain broken after the fault phase. */
export function isServed({ machines, network }: World, { sidecar, position, paused }: Machine): boolean {
  if (paused || sidecar?.core?.isMember !== true || !sidecar.application.eligible()) return false;
  return machines.some(({ leads, position: leader, sidecar: candidate }) => {
    // A pod that has left its group keeps its last view, in which it may have been the leader.
    if (!leads || candidate?.node.replica === null) return false;
    return leader === position || (network.isOpen(position, leader) && network.isOpen(leader, position));
  });
}

/** Whether no residual fault remains: all pods are served, and can reach each other. */
export function isHealthy(world: World): boolean {
  const { machines, network } = world;
  const reachesAll = ({ position: from }: Machine): boolean =>
    machines.every(({ position: to }) => from === to || network.isOpen(from, to));
  return machines.every((machine) => isServed(world, machine) && reachesAll(machine));
}
