/**
 * Disturbs a healthy group, and checks that named locks make the progress that docs/internals/named-locks.md specifies.
 * A graceful handover excuses no delay, however often it is repeated. The failure of a follower excuses one until the
 * follower's grants have expired (N4).
 */
import { MAX_REBALANCE_DELAY_MS } from "../../../src/base/limits.ts";
import { namedLockTtlMs } from "../../../src/core/lease/timing.ts";
import { drawStallMs, isVoter, stall, startHandovers, stretchedLeaseMs } from "../faults/disturbances.ts";
import { checkRecovery, connect, describeNodes } from "../invariants/liveness.ts";
import type { LockClients } from "../workloads/lock-clients.ts";
import { isServed, responseMs, ROUND_TRIPS_MS } from "../invariants/lock-service.ts";
import type { Machine } from "../engine/machine.ts";
import { MAX_RENEWAL_INTERVAL_MS } from "../workloads/session-process.ts";
import { OTHER_PARTITIONS, REVOCATION_PACES } from "../workloads/share-user.ts";
import { check } from "../invariants/violation.ts";
import type { WaiterMonitor } from "../invariants/waiter-monitor.ts";
import { type Episode, NO_WORKLOAD } from "../configuration/workload.ts";
import type { World } from "../engine/world.ts";

export function runEpisode(world: World, clients: LockClients, monitor: WaiterMonitor, episode: Episode): void {
  const { env, scheduler, transcript, counters } = world;
  const { event, hasHandovers } = episode;
  const target = event === "crash" || event === "stall" ? chooseFollower(world, monitor) : undefined;
  transcript.add(scheduler.nowMs, -1, event.length, () => `episode ${JSON.stringify(episode)}`);
  const stopHandovers = hasHandovers ? startHandovers(env, (machine) => machine !== target) : null;
  if (target !== undefined) {
    // Keep times are not guaranteed across the failure of a sidecar.
    world.checks.namedLocks.keepsFromMs = Infinity;
    if (event === "crash") crashFollower(world, clients, monitor, target);
    else stallFollower(world, monitor, target);
    awaitReturn(world, monitor);
    world.checks.namedLocks.keepsFromMs = scheduler.nowMs;
  } else if (event === "share") {
    const leavesAll = env.prng.happens(0.7);
    for (const user of clients.shareUsers)
      if (leavesAll || env.prng.happens(0.5)) scheduler.after(0, () => user.finish());
    // The clients join again after a pause.
    monitor.runUntil(scheduler.nowMs + world.swarm.paceMs);
    if (checkShares(world, clients, monitor) && hasHandovers) counters.shareAmidHandovers += 1;
  }
  monitor.observe(event === "none" ? expiryMs(world) : responseMs(world));
  stopHandovers?.();
  // The last handover completes before the next episode chooses a follower.
  monitor.runUntil(scheduler.nowMs + ROUND_TRIPS_MS);
}

/**
 * Changes the partition count of all share clients, and changes it back. The fault phase rarely completes such a change
 * within one leadership, which is the case that needs N14.
 */
export function resizeShares(world: World, clients: LockClients, monitor: WaiterMonitor): void {
  const { scheduler, swarm, counters } = world;
  for (const count of [OTHER_PARTITIONS, swarm.workload.partitions]) {
    for (const user of clients.shareUsers) scheduler.after(0, () => user.resize(count));
    monitor.runUntil(scheduler.nowMs + swarm.paceMs);
    if (checkShares(world, clients, monitor, count)) counters.shareResized += 1;
  }
}

/** All partitions must be assigned evenly within the longest join window. Returns whether any client requests them. */
export function checkShares(
  world: World,
  { shareUsers }: LockClients,
  monitor: WaiterMonitor,
  partitions = world.swarm.workload.partitions,
): boolean {
  const { scheduler, swarm } = world;
  const mayBeRefused = swarm.maxLocks > 0 && swarm.maxLocks < partitions + swarm.namedLocks;
  if (mayBeRefused) return false;
  const stepMs = responseMs(world);
  const boundMs = MAX_REBALANCE_DELAY_MS / (1 - swarm.driftBound) + 2 * (REVOCATION_PACES * swarm.paceMs + stepMs);
  const untilMs = scheduler.nowMs + boundMs;
  for (;;) {
    const users = shareUsers.filter(({ machine, isRequesting }) => isRequesting && isServed(world, machine));
    const counts = users.map((user) => user.partitions);
    const total = counts.reduce((sum, count) => sum + count, 0);
    // While a handover is in flight, no pod leads and none is served, although its clients still request their shares.
    if (users.length === 0 && world.machines.some(({ leads }) => leads)) return false;
    if (total === partitions && Math.max(...counts) - Math.min(...counts) <= 1) {
      if (partitions > NO_WORKLOAD.partitions) world.counters.largeShareAssigned += 1;
      return true;
    }
    if (scheduler.nowMs > untilMs) {
      const detail = `${partitions} partitions are assigned as ${counts.join(", ")} after ${boundMs.toFixed(0)} ms`;
      check(false, "even shares", () => `${detail}; ${describeNodes(world)}`);
      return true;
    }
    monitor.runUntil(scheduler.nowMs + stepMs);
  }
}

/** A pod whose failure costs neither the leader nor the quorum, preferably one with a waiter. */
function chooseFollower({ machines, env }: World, monitor: WaiterMonitor): Machine | undefined {
  const hasSpareVoter = machines.filter(isVoter).length >= 3;
  const followers = machines.filter((machine) => !machine.leads && (hasSpareVoter || !isVoter(machine)));
  const waiting = monitor.waits.map(({ machine }) => machine).filter((machine) => followers.includes(machine));
  return env.prng.pickOrUndefined(waiting) ?? env.prng.pickOrUndefined(followers);
}

/**
 * How long a failed pod can keep a lock, on the slowest clock. The leader may grant to it for one lease after its last
 * message, and waits for one TTL after that.
 */
function expiryMs(world: World): number {
  const leaseMs = stretchedLeaseMs(world);
  return (leaseMs + namedLockTtlMs(leaseMs)) / (1 - world.swarm.driftBound);
}

/** Another pod requests some of the crashed pod's locks. The sidecar restarts at once, or after they have expired. */
function crashFollower(world: World, { load }: LockClients, monitor: WaiterMonitor, target: Machine): void {
  const { scheduler, checks, machines, counters, env } = world;
  const holds = checks.namedLocks.activeHolds.filter(({ machine, of }) => machine === target && of === null);
  const survivor = env.prng.pick(machines.filter((machine) => machine !== target));
  // The restarted pod may come first, and may hold the lock indefinitely.
  const timeoutMs = expiryMs(world) + 2 * responseMs(world);
  scheduler.after(0, () => {
    target.crash();
    for (const { lock } of holds.slice(0, 3)) {
      load.acquire(survivor, lock, { timeoutMs, onGranted: () => (counters.deadHolderSucceeded += 1) });
    }
  });
  monitor.excuseUntil(scheduler.nowMs + expiryMs(world));
  if (env.prng.happens(0.7)) monitor.observe(2 * responseMs(world));
  scheduler.after(0, () => target.start());
}

function stallFollower(world: World, monitor: WaiterMonitor, target: Machine): void {
  const { scheduler, env } = world;
  const resume = stall(env, target);
  monitor.excuseUntil(scheduler.nowMs + expiryMs(world));
  monitor.runUntil(scheduler.nowMs + drawStallMs(env));
  scheduler.after(0, resume);
}

/** Waits until the follower is connected again, and its clients have noticed that. */
function awaitReturn(world: World, monitor: WaiterMonitor): void {
  const { scheduler, env, swarm } = world;
  world.runUntil(scheduler.nowMs + ROUND_TRIPS_MS);
  connect(world);
  checkRecovery(world, env);
  monitor.excuseUntil(scheduler.nowMs + Math.max(MAX_RENEWAL_INTERVAL_MS, swarm.paceMs / 2));
}
