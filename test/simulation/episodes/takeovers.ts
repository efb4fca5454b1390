/**
 * Takeovers by priority and after a loss of API server access. Applications change their priorities during the fault
 * phase, so that the safety checks cover these transfers. Afterward, leadership must reach the right pod and stay.
 */
import type { Environment } from "../engine/environment.ts";
import { checkRecovery, describeNodes, longestLeaseMs, waitUntil } from "../invariants/liveness.ts";
import type { Machine } from "../engine/machine.ts";
import { check } from "../invariants/violation.ts";
import type { World } from "../engine/world.ts";

/** Higher than any priority of the fault phase. */
const HIGHEST_PRIORITY = 100;
/** The documented 25 s, plus the last request before the loss. */
const API_HANDOVER_MS = 30_000;
/** Allowance for connections, promotions and requests that are retried after the fault phase. */
const SETTLE_MS = 20_000;

export function schedulePriorityChanges(env: Environment): void {
  const { scheduler, prng, swarm, machines } = env;
  if (swarm.takeoverDelayMs === 0) return;
  scheduler.after(prng.exponential(2 * swarm.paceMs), () => {
    if (!env.isFaultPhase) return;
    schedulePriorityChanges(env);
    const { sidecar, paused } = prng.pick(machines);
    if (!paused) sidecar?.application.setPriority(prng.below(4));
  });
}

/** Call this when all pods are in one group and no fault is active. The priorities are equal when it returns. */
export function checkTakeovers(world: World): void {
  const { env, machines, scheduler, swarm } = world;
  if (swarm.takeoverDelayMs === 0 || machines.length < 2) return;
  const leaseMs = longestLeaseMs(world) * Math.max(1, swarm.maxLeaseStretch);
  const transferMs = swarm.drainTimeoutMs + 4 * leaseMs;
  const expectHolder = (isWanted: (holder: Machine) => boolean, delayMs: number, missing: string): void => {
    const untilMs = scheduler.nowMs + (delayMs + 2 * transferMs) / (1 - swarm.driftBound) + SETTLE_MS;
    const isDone = (): boolean => {
      for (const machine of machines) machine.poll();
      return machines.some((machine) => machine.sidecar?.application.status().isLeader === true && isWanted(machine));
    };
    waitUntil(world, isDone, { untilMs, stepMs: swarm.unitMs / 4, rule: "takeover", missing });
  };
  // Transfers that began in the fault phase end first.
  for (const { sidecar } of machines) sidecar?.application.setPriority(null);
  world.runUntil(scheduler.nowMs + transferMs);
  expectHolder(() => true, 0, "a holder");
  const preferred = env.prng.pick(machines);
  preferred.sidecar?.application.setPriority(HIGHEST_PRIORITY);
  expectHolder((holder) => holder === preferred, swarm.takeoverDelayMs, `a takeover by n${preferred.position}`);
  if (swarm.handoverOnApiLoss) {
    env.api.cutOff.add(preferred.position);
    expectHolder((holder) => holder !== preferred, API_HANDOVER_MS, "a handover to a pod with API access");
    const { priorityTakeover } = env.counters;
    world.runUntil(scheduler.nowMs + 2 * swarm.takeoverDelayMs + leaseMs);
    const describe = (): string => `a pod without API access took over; ${describeNodes(world)}`;
    check(env.counters.priorityTakeover === priorityTakeover, "takeover", describe);
    env.api.cutOff.delete(preferred.position);
  }
  preferred.sidecar?.application.setPriority(null);
  checkRecovery(world, env);
}
