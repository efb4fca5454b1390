/** Frequent graceful handovers and long stalls, which occur in the fault phase and in an otherwise healthy group. */
import { MIN_REBALANCE_DELAY_MS, REBALANCE_DELAY_MS } from "../../../src/base/limits.ts";
import { namedLockTtlMs } from "../../../src/core/lease/timing.ts";
import type { Environment } from "../engine/environment.ts";
import { backlogMs } from "../invariants/lock-service.ts";
import type { Machine } from "../engine/machine.ts";

/** The longest lease duration among the pods' settings. A running sidecar keeps those with which it started. */
export function currentLeaseMs({ machines }: Pick<Environment, "machines">): number {
  const inUse = machines.flatMap(({ settings, sidecar }) => [settings, sidecar?.node.options ?? settings]);
  return Math.max(...inUse.map(({ timing }) => timing.leaseDurationMs));
}

/** The longest duration that any pod would request as the leader, if it had just observed a stall (L9). */
export function stretchedLeaseMs(env: Pick<Environment, "machines" | "swarm">): number {
  return currentLeaseMs(env) * Math.max(1, env.swarm.maxLeaseStretch);
}

export function isVoter({ sidecar }: Machine): boolean {
  return sidecar?.core?.configuration.voters.some(({ id }) => id === sidecar.node.self?.id) ?? false;
}

/**
 * Hands leadership over more often than a lock expires or a join window ends, until the returned function is called.
 *
 * @param mayLead restricts the successors.
 */
export function startHandovers(env: Environment, mayLead: (machine: Machine) => boolean = () => true): () => void {
  const { scheduler, prng, swarm, machines, counters } = env;
  const timeoutMs = Math.min(namedLockTtlMs(currentLeaseMs(env)), REBALANCE_DELAY_MS);
  // Each leader waits briefly before it assigns a new set. Lowered limits also delay the reports that it needs.
  const intervalMs = Math.max(
    swarm.workload.handoverInterval * timeoutMs,
    2 * MIN_REBALANCE_DELAY_MS + backlogMs(swarm),
  );
  let isStopped = false;
  const handOver = (): void => {
    if (isStopped) return;
    scheduler.after(intervalMs * prng.between(0.8, 1.2), handOver);
    const leader = machines.find(({ leads, holds, paused }) => leads && holds && !paused);
    const successors = machines.filter((each) => each !== leader && !each.paused && isVoter(each) && mayLead(each));
    const successor = prng.pickOrUndefined(successors);
    if (leader === undefined || successor === undefined) return;
    leader.requests.resign(successor.name);
    counters[env.isFaultPhase ? "handoverAmidFaults" : "handoverWhileHealthy"] += 1;
  };
  scheduler.after(prng.between(0, intervalMs), handOver);
  return () => {
    isStopped = true;
  };
}

/** A duration that outlasts the TTL of every grant, on the slowest clock. */
export function drawStallMs(env: Environment): number {
  const leaseMs = stretchedLeaseMs(env);
  return ((namedLockTtlMs(leaseMs) + leaseMs) / (1 - env.swarm.driftBound)) * env.prng.between(1, 1.5);
}

/**
 * Stalls a sidecar until the returned function is called. As after CPU starvation, the sidecar then reads its sockets
 * before it runs its timers.
 */
export function stall({ counters }: Environment, machine: Machine): () => void {
  machine.pause();
  counters.longStall += 1;
  return () => machine.resume("socketsFirst");
}
