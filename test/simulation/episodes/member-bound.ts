/**
 * A group with a small TENURE_MAX_MEMBERS. Pods wait outside and take free places throughout the fault phase. Afterward
 * the group must fill up, and the other pods must be ready and name its holder.
 * If all members then become ineligible, a waiting pod must take over. The setting is then removed.
 */
import { MAX_VOTERS, MEMBER_EVICTION_TIMEOUT_MS } from "../../../src/base/limits.ts";
import type { Environment } from "../engine/environment.ts";
import { longestLeaseMs, waitUntil } from "../invariants/liveness.ts";
import type { Machine } from "../engine/machine.ts";
import type { Prng } from "../engine/prng.ts";
import { withNodes } from "../configuration/profiles.ts";
import { longestGroupLeaseMs } from "../configuration/scenario.ts";
import { checkSpread } from "./spread.ts";
import type { Swarm } from "../configuration/swarm.ts";
import type { World } from "../engine/world.ts";

/** Caps the cost of a seed with many pods, in units of the base lease duration. */
const LONGEST_FAULT_PHASE_UNITS = 150;
/** The longest backoff of a waiting pod, one unanswered attempt, and the joins themselves. */
const REFILL_MS = 60_000;

export function withMemberBound(swarm: Swarm, prng: Prng): Swarm {
  if (swarm.slowEpisodes > 0 || swarm.roleChangeEveryMs > 0 || !prng.happens(0.1)) return swarm;
  return {
    ...withNodes(swarm, prng.pick([4, 5, 6, 7])),
    // A group that exists at the start exceeds the bound, as after a rollout that sets it.
    start: prng.happens(0.7) ? "empty" : swarm.start,
    maxMembers: prng.pick([3, 3, 3, 4]),
    faultPhaseMs: Math.min(swarm.faultPhaseMs, LONGEST_FAULT_PHASE_UNITS * swarm.unitMs),
  };
}

/** Call this before the pods start. The last one may belong to a workload without the setting. */
export function applyMemberBound({ swarm, machines, prng }: Environment): void {
  if (swarm.maxMembers === 0) return;
  for (const machine of prng.happens(0.5) ? machines : machines.slice(0, -1)) machine.maxMembers = swarm.maxMembers;
}

/** Call this when no fault is active. No pod has the setting when it returns. */
export function checkMemberBound(world: World): void {
  const { env, machines, scheduler, swarm } = world;
  if (swarm.maxMembers === 0) return;
  const bounded = machines.filter(({ maxMembers }) => maxMembers !== null);
  const isSettled = (): boolean => {
    for (const machine of machines) machine.poll();
    const holder = machines.find(({ sidecar }) => sidecar?.application.status().isLeader === true);
    const isMember = ({ sidecar }: Machine): boolean => sidecar?.groupId === holder?.sidecar?.groupId;
    const follows = (machine: Machine): boolean => {
      const { node, application } = machine.sidecar ?? {};
      const hasPlace = isMember(machine) || node?.joining.refusal === "waitingOutside";
      return hasPlace && application?.ready() === true && application.status().name === holder?.name;
    };
    const count = bounded.filter(isMember).length;
    // The leader removes neither a voter nor the holder of a named lock.
    const most = swarm.namedLocks > 0 ? machines.length : Math.max(swarm.maxMembers, MAX_VOTERS);
    const isFull = count >= Math.min(swarm.maxMembers, bounded.length) && count <= most;
    return holder !== undefined && isFull && machines.every(follows);
  };
  const recoveryMs = 2.5 * longestGroupLeaseMs(swarm) + 20 * longestLeaseMs(world) + MEMBER_EVICTION_TIMEOUT_MS;
  const untilMs =
    Math.max(scheduler.nowMs, world.network.lastArrivalMs) + (recoveryMs + REFILL_MS) / (1 - swarm.driftBound);
  const missing = "a full group, whose holder every other pod names";
  waitUntil(world, isSettled, { untilMs, stepMs: swarm.paceMs / 2, rule: "joins", missing });
  env.counters.waitedOutside += machines.filter(
    ({ sidecar }) => sidecar?.node.joining.refusal === "waitingOutside",
  ).length;
  if (isDemandKnown(swarm)) checkSpread(world, 2 * REFILL_MS);
  checkTakeover(world, recoveryMs + REFILL_MS);
  scheduler.after(0, () => {
    for (const machine of bounded) {
      machine.maxMembers = null;
      machine.restart();
    }
  });
  world.runUntil(scheduler.nowMs);
}

/** Without a client ID or a timeout, a sidecar cannot tell that its application is polling. */
function isDemandKnown({ processes, applicationTimeoutMs }: Swarm): boolean {
  return processes > 0 || applicationTimeoutMs > 0;
}

function checkTakeover(world: World, withinMs: number): void {
  const { machines, scheduler, swarm } = world;
  const waiting = machines.filter(({ sidecar }) => sidecar?.node.joining.refusal === "waitingOutside");
  const members = machines.filter((machine) => !waiting.includes(machine));
  if (!isDemandKnown(swarm) || waiting.length === 0 || members.length >= 2 * swarm.maxMembers) return;
  const setEligible = (isEligible: boolean): void => {
    scheduler.after(0, () => {
      for (const { requests } of members) requests.setEligible(isEligible);
    });
    world.runUntil(scheduler.nowMs);
  };
  const hasTakenOver = (): boolean => {
    for (const machine of machines) machine.poll();
    return waiting.some(({ sidecar }) => sidecar?.application.status().isLeader === true);
  };
  setEligible(false);
  const untilMs = scheduler.nowMs + withinMs / (1 - swarm.driftBound);
  const missing = "a holder among the pods that waited outside";
  waitUntil(world, hasTakenOver, { untilMs, stepMs: swarm.paceMs / 2, rule: "joins", missing });
  setEligible(true);
}
