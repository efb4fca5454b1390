/**
 * Succession after `POST /resign?failed=true`. Each leader fails in turn. Another tenure must begin every time, even in
 * a group of one, and no pod may lead twice while a pod without a failure waits, whatever the priorities.
 */
import { CATCH_UP_LEASES } from "../../../src/core/succession/causes.ts";
import { checkRecovery, connect, describeNodes, longestLeaseMs, waitUntil } from "../invariants/liveness.ts";
import type { Machine } from "../engine/machine.ts";
import { check } from "../invariants/violation.ts";
import type { World } from "../engine/world.ts";

/** A learner's seat, its log, and the handover itself. */
const SUCCESSION_LEASES = 2 * CATCH_UP_LEASES + 2;
/** Allowance for requests to the API server that are retried after the fault phase. */
const SETTLE_MS = 20_000;

/** Call this when all pods are in one group and no fault is active. */
export function checkFailedLeaders(world: World): void {
  const { env, machines, scheduler, swarm } = world;
  if (swarm.failedResignation === 0) return;
  const leaseMs = longestLeaseMs(world) * Math.max(1, swarm.maxLeaseStretch);
  const findHolder = (): Machine | undefined => {
    for (const machine of machines) machine.poll();
    return machines.find(({ holds, sidecar }) => holds && sidecar?.application.status().isLeader === true);
  };
  const awaitHolder = (missing: string): Machine | undefined => {
    const untilMs = scheduler.nowMs + (SUCCESSION_LEASES * leaseMs) / (1 - swarm.driftBound);
    const stepMs = swarm.unitMs / 4;
    waitUntil(world, () => findHolder() !== undefined, { untilMs, stepMs, rule: "takeover", missing });
    return findHolder();
  };
  const pollFor = (durationMs: number): void => {
    const untilMs = scheduler.nowMs + durationMs / (1 - swarm.driftBound);
    while (scheduler.nowMs < untilMs) {
      for (const machine of machines) machine.poll();
      world.runUntil(scheduler.nowMs + swarm.unitMs);
    }
  };
  // A takeover ignores failures, so the takeovers of the fault phase must end first.
  for (const { sidecar } of machines) sidecar?.application.setPriority(null);
  connect(world);
  // Demand ranks before failures, and anonymous requests count only after a whole application timeout.
  const demandMs = swarm.processes === 0 ? swarm.applicationTimeoutMs : 0;
  pollFor(Math.max(demandMs, swarm.drainTimeoutMs, swarm.handoverOnApiLoss ? SETTLE_MS : 0));
  const failed = new Set<Machine>();
  for (const _ of machines) {
    // The leader learns the state of the other pods from their heartbeats.
    pollFor(longestLeaseMs(world));
    const leader = awaitHolder("a holder");
    const token = leader?.application.token ?? null;
    if (leader === undefined || token === null) return;
    failed.add(leader);
    const healthy = machines
      .filter((machine) => !precedesDeadNamesake(machine, leader))
      .find((machine) => !failed.has(machine) && machine.sidecar?.node.pod.failure === null);
    scheduler.after(0, () => leader.requests.resignFailed(leader.application, token));
    world.runUntil(scheduler.nowMs);
    const successor = awaitHolder(`a successor of the failed n${leader.position}`);
    if (successor === undefined) return;
    const describe = (): string =>
      `the failed n${successor.position} leads again before n${healthy?.position}; ${describeNodes(world)}`;
    check(healthy === undefined || !failed.has(successor), "takeover", describe);
    env.counters.failedLeaderSucceeded += 1;
  }
  checkRecovery(world, env);
}

/**
 * The documented exception for a demoted replacement: only the last learner of a name can get a seat, and a demotion
 * lists a pod before its own dead incarnation until the leader has evicted that one.
 */
function precedesDeadNamesake({ sidecar }: Machine, leader: Machine): boolean {
  const self = sidecar?.node.self;
  const namesakes = leader.sidecar?.core?.configuration.learners.filter(({ name }) => name === self?.name) ?? [];
  return namesakes.slice(0, -1).some(({ id }) => id === self?.id);
}
