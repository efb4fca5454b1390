/**
 * A group of several workloads. Workers request leadership, web pods do not, and Job pods are locks-only. Pods change
 * their role during the fault phase. Afterwards the seats must follow the demand, and a worker must succeed a crashed
 * leader.
 */
import { MAX_VOTERS, MEMBER_EVICTION_TIMEOUT_MS, SEAT_RETENTION_MS } from "../../../src/base/limits.ts";
import { majoritySize } from "../../../src/core/lease/majority.ts";
import type { Environment } from "../engine/environment.ts";
import { GRACE_PERIOD_MS } from "../faults/operators.ts";
import { checkRecovery, longestLeaseMs, waitUntil } from "../invariants/liveness.ts";
import type { Machine, PodRole } from "../engine/machine.ts";
import type { Prng } from "../engine/prng.ts";
import { withNodes } from "../configuration/profiles.ts";
import type { Swarm } from "../configuration/swarm.ts";
import type { World } from "../engine/world.ts";

const ROLES: readonly PodRole[] = ["worker", "web", "web", "web", "job"];
/** Caps the cost of a seed with many pods, in units of the base lease duration. */
const LONGEST_FAULT_PHASE_UNITS = 150;
/** An election, the wait for the old lease, the revocation of a ticket, and a handover from a web pod. */
const FAILOVER_LEASES = 6;

export function withRoles(swarm: Swarm, prng: Prng): Swarm {
  if (swarm.slowEpisodes > 0 || !prng.happens(0.15)) return swarm;
  return {
    ...withNodes(swarm, prng.pick([3, 4, 6, 7, 7])),
    roleChangeEveryMs: swarm.paceMs * prng.logUniform(1, 10),
    faultPhaseMs: Math.min(swarm.faultPhaseMs, LONGEST_FAULT_PHASE_UNITS * swarm.unitMs),
    // Only a client with an ID counts as demand while the application timeout is disabled.
    processes: Math.max(1, swarm.processes),
  };
}

/** The first pod is always a worker, so that the group can have a holder. */
export function scheduleRoleChanges(env: Environment): void {
  const { scheduler, prng, swarm, machines } = env;
  const others = machines.slice(1);
  if (swarm.roleChangeEveryMs === 0 || others.length === 0) return;
  for (const machine of others) machine.role = prng.pick(ROLES);
  const changeLater = (): void =>
    scheduler.after(prng.exponential(swarm.roleChangeEveryMs), () => {
      if (!env.isFaultPhase) return;
      assign(prng.pick(others), prng.pick(ROLES));
      changeLater();
    });
  changeLater();
}

function assign(machine: Machine, role: PodRole): void {
  const wasLocksOnly = machine.role === "job";
  machine.role = role;
  if (role !== "worker") for (const process of machine.applications) process.kill();
  else machine.startApplication();
  if (machine.running && wasLocksOnly !== (role === "job")) machine.restart();
}

/** Call this when all pods are in one group and no fault is active. When it returns, all pods are workers. */
export function checkRoles(world: World): void {
  const { env, machines, scheduler, swarm } = world;
  if (swarm.roleChangeEveryMs === 0) return;
  const act = (action: () => void): void => {
    scheduler.after(0, action);
    world.runUntil(scheduler.nowMs);
  };
  awaitSeats(world);
  checkFailover(world, act);
  // The last pod becomes a Job that outlives the others, and leads until they return.
  const job = machines.at(-1);
  if (job !== undefined && machines.length > 1) {
    act(() => assign(job, "job"));
    checkRecovery(world, env);
    act(() => machines.filter(({ role }) => role !== "job").forEach((machine) => deletePod(world, machine)));
    world.runUntil(scheduler.nowMs + FAILOVER_LEASES * longestLeaseMs(world));
    checkRecovery(world, env);
    awaitSeats(world);
  }
  act(() => machines.forEach((machine) => assign(machine, "worker")));
  checkRecovery(world, env);
  checkTransferToLearner(world, act);
}

function checkTransferToLearner(world: World, act: (action: () => void) => void): void {
  const { machines, scheduler, swarm } = world;
  awaitSeats(world);
  const voters = votersOf(world);
  const learner = machines.find((machine) => !voters.includes(machine));
  if (learner === undefined) return;
  const untilMs = scheduler.nowMs + 20 * longestLeaseMs(world) + 2 * swarm.drainTimeoutMs;
  const hasMoved = (): boolean => {
    if (!learner.holds) act(() => machines.find(({ leads }) => leads)?.requests.transfer(learner.name));
    return learner.holds;
  };
  waitUntil(world, hasMoved, { untilMs, stepMs: swarm.unitMs, rule: "seats", missing: "a transfer to a learner" });
  awaitSeats(world);
}

/** A pod whose group has ended keeps its last view, which may be that of a leader, for as long as it waits outside. */
export function isRaftLeader({ leads, sidecar }: Machine): boolean {
  return leads && sidecar?.node.replica !== null;
}

export function votersOf({ machines }: World): readonly Machine[] {
  const voters = machines.find((machine) => isRaftLeader(machine))?.sidecar?.core?.configuration.voters ?? [];
  return machines.filter(({ disk }) => voters.some(({ id }) => id === disk.identity?.id));
}

function workersOf(machines: readonly Machine[]): readonly Machine[] {
  return machines.filter(({ role }) => role === "worker");
}

/** Waits until a worker holds the lock, no Job pod votes, and the workers have their seats. */
function awaitSeats(world: World): void {
  const { machines, scheduler, swarm } = world;
  const candidates = machines.filter(({ role }) => role !== "job").length;
  const seats = Math.min(MAX_VOTERS, candidates === 4 ? 3 : candidates);
  const wanted = Math.min(workersOf(machines).length, majoritySize(seats));
  const areSeated = (): boolean => {
    const voters = votersOf(world);
    const isSized = voters.length >= seats && voters.length <= MAX_VOTERS && voters.every(({ role }) => role !== "job");
    return isSized && workersOf(voters).length >= wanted && voters.some(({ leads, holds }) => leads && holds);
  };
  const boundMs =
    (SEAT_RETENTION_MS + MEMBER_EVICTION_TIMEOUT_MS + 20 * longestLeaseMs(world)) / (1 - swarm.driftBound);
  const untilMs = scheduler.nowMs + boundMs;
  waitUntil(world, areSeated, { untilMs, stepMs: swarm.unitMs / 2, rule: "seats", missing: "seats for the workers" });
}

function checkFailover(world: World, act: (action: () => void) => void): void {
  const { env, machines, scheduler, swarm } = world;
  const voters = votersOf(world);
  const leader = voters.find(({ leads }) => leads);
  if (leader === undefined || voters.length < 3 || workersOf(machines).length < 2) return;
  act(() => leader.crash());
  const untilMs = scheduler.nowMs + (FAILOVER_LEASES * longestLeaseMs(world)) / (1 - swarm.driftBound);
  const isHeld = (): boolean => machines.some(({ holds }) => holds);
  waitUntil(world, isHeld, { untilMs, stepMs: swarm.unitMs / 10, rule: "seats", missing: "a standby worker" });
  env.counters.workerFailover += 1;
  act(() => leader.start());
  checkRecovery(world, env);
}

/** A voter that has missed its own removal waits for a leader until the kubelet kills it (G7). */
function deletePod({ scheduler }: World, machine: Machine): void {
  const { sidecar } = machine;
  machine.terminate(0);
  scheduler.after(GRACE_PERIOD_MS, () => sidecar !== null && machine.sidecar === sidecar && machine.onExit());
}
