/**
 * Liveness of named locks once the group has a stable leader: locks become available, no waiter starves although other
 * clients time out and disconnect, and shares become even. If no residual fault remains, the same must hold through the
 * episodes of the seed's workload, and the state must return to its idle size when the clients stop.
 */
import { checkFootprintInOutage, checkIdleFootprint } from "./footprint.ts";
import type { LockClients } from "../workloads/lock-clients.ts";
import { checkShares, resizeShares, runEpisode } from "../episodes/lock-episodes.ts";
import { checkLimit } from "../episodes/lock-limit.ts";
import { isHealthy, recoveryMs, responseMs } from "./lock-service.ts";
import { checkUsableGrants } from "./usable-grants.ts";
import { WaiterMonitor } from "./waiter-monitor.ts";
import type { World } from "../engine/world.ts";

/** For how long the waiters are observed, in multiples of `paceMs`. */
const OBSERVED_PACES = 8;

/**
 * @param stableSinceMs since when the current leader has been in office, in true time
 * @param checkJobs runs while that leader is still in office and the steady clients are active
 */
export function checkLockLiveness(
  world: World,
  clients: LockClients,
  stableSinceMs: number,
  checkJobs: () => void,
): void {
  const { scheduler, checks, swarm } = world;
  if (swarm.namedLocks === 0) return checkJobs();
  // A member discards an update that a later one has overtaken, so a window of short updates is timely only in order.
  // Real connections preserve the order.
  if (swarm.limits.maxLockRows !== undefined) world.network.settings = { ...swarm.healthyLink, ordered: true };
  world.runUntil(Math.max(scheduler.nowMs, stableSinceMs + recoveryMs(world)));
  checks.namedLocks.keepsFromMs = scheduler.nowMs;
  checkJobs();
  // In a small table, the load would take the room that the shares need.
  if (swarm.maxLocks === 0) scheduler.after(0, () => clients.load.start());
  const monitor = new WaiterMonitor(world, () => clients.lockUsers);
  monitor.observe(Math.max(OBSERVED_PACES * swarm.paceMs, 2 * responseMs(world)));
  checkShares(world, clients, monitor);
  if (isHealthy(world)) {
    checks.namedLocks.allowsGracePeriod = false;
    for (const episode of swarm.workload.episodes) runEpisode(world, clients, monitor, episode);
    if (swarm.workload.episodes.some(({ event }) => event === "share")) resizeShares(world, clients, monitor);
    checks.namedLocks.allowsGracePeriod = true;
    if (swarm.workload.endsWithOutage) checkFootprintInOutage(world, clients);
    clients.stop();
    checkIdleFootprint(world);
  } else clients.stop();
  if (swarm.maxLocks > 0) checkLimit(world);
  else checkUsableGrants(world);
}
