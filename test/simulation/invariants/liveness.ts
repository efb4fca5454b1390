/**
 * Liveness of the default lock: after the fault phase, a holder appears within a bound and keeps its lease. The bound
 * counts from when the last message of the fault phase has arrived and all reachable nodes are connected.
 */
import type { Machine } from "../engine/machine.ts";
import type { MemoryGroupLease } from "../engine/ports/memory-group-lease.ts";
import { longestGroupLeaseMs } from "../configuration/scenario.ts";
import type { Environment } from "../engine/environment.ts";
import type { World } from "../engine/world.ts";
import { check, type Rule } from "./violation.ts";

/** Pods join one at a time, each within a few rounds. A dead member with the same name is replaced after a lease. */
const JOINED_AFTER_LEASES = 50;
/** Allowance for the pods to discover each other and join one at a time. */
const REJOIN_MS = 20_000;
/** The longest interval between two reads of the group lease, plus one failed request. */
const LEASE_READ_MS = 3_000;
/** Allowance for all connections to be reestablished. */
const CONNECT_MS = 10_000;

export interface LivenessResult {
  /** The time from the last message of the fault phase to the first holder, in multiples of the longest lease. */
  readonly waitedLeases: number;
  /** Since when the final holder has held the lock, in true time. */
  readonly stableSinceMs: number;
}

/**
 * From any state, all pods must converge on one group within a bound and without operator help. The group lease expires
 * at most once after the last write that extended the wait.
 *
 * No fault is active when this returns. That includes a slow sync that is still running: its pod may yet fall silent,
 * and would be one failure too many beside those that the caller injects next.
 */
export function checkRecovery(world: World, { groupLease }: Environment): void {
  const { scheduler, swarm, network } = world;
  world.runUntil(Math.max(scheduler.nowMs, network.lastArrivalMs));
  const fromMs = scheduler.nowMs;
  const boundMs = (2.5 * longestGroupLeaseMs(swarm) + 20 * longestLeaseMs(world)) / (1 - swarm.driftBound) + REJOIN_MS;
  const disksIdleAtMs = Math.max(...world.machines.map(({ diskBusyUntilMs }) => diskBusyUntilMs));
  const isRecovered = (): boolean => {
    const groupId = groupLease.object?.record?.groupId;
    const isMember = ({ sidecar }: Machine): boolean =>
      sidecar?.node.groupId === groupId &&
      sidecar?.core?.isMember === true &&
      (sidecar.lastView?.leader ?? null) !== null;
    const hasConverged = groupId !== undefined && world.machines.every(isMember) && holderOf(world) !== null;
    return hasConverged && scheduler.nowMs >= disksIdleAtMs;
  };
  const stepMs = Math.max(swarm.unitMs, swarm.paceMs) / 10;
  checkGroupEnds(world, groupLease, fromMs + boundMs);
  waitUntil(world, isRecovered, {
    untilMs: fromMs + boundMs,
    stepMs,
    rule: "heals",
    missing: "a single group with all pods",
  });
}

/**
 * After quorum loss there may be no holder for one group-lease duration from the last renewal
 * (docs/concepts/failure-modes.md). Then a holder must appear.
 */
function checkGroupEnds(world: World, groupLease: MemoryGroupLease, untilMs: number): void {
  const { scheduler, swarm } = world;
  let [version, sinceMs] = [groupLease.object?.version, scheduler.nowMs];
  // The caller's longer bound catches a group that keeps renewing without ever having a holder.
  while (holderOf(world) === null && scheduler.nowMs <= untilMs) {
    if (groupLease.object?.version !== version) [version, sinceMs] = [groupLease.object?.version, scheduler.nowMs];
    const durationMs = groupLease.object?.record?.durationMs ?? longestGroupLeaseMs(swarm);
    const boundMs = (durationMs + 2 * longestLeaseMs(world)) / (1 - swarm.driftBound) + LEASE_READ_MS;
    if (scheduler.nowMs - sinceMs > boundMs) {
      check(
        false,
        "heals",
        () => `no holder ${scheduler.nowMs - sinceMs} ms after the last renewal; ${describeNodes(world)}`,
      );
      return;
    }
    world.runUntil(scheduler.nowMs + Math.max(swarm.unitMs, swarm.paceMs) / 10);
  }
}

export function checkLiveness(world: World): LivenessResult {
  const { scheduler, network } = world;
  world.runUntil(Math.max(scheduler.nowMs, network.lastArrivalMs));
  connect(world);
  const fromMs = scheduler.nowMs;
  const longestMs = Math.max(
    ...world.machines.flatMap(({ disk, settings }) => [
      disk.hardState.largestPromiseMs,
      settings.timing.leaseDurationMs,
    ]),
  );
  const boundMs = holderBoundMs(longestMs, world);
  const stepMs = longestMs / 20;
  const isHeld = (): boolean => holderOf(world) !== null;
  waitUntil(world, isHeld, { untilMs: fromMs + boundMs, stepMs, rule: "liveness", missing: "a holder" });
  const waitedLeases = (scheduler.nowMs - fromMs) / longestMs;
  // A node that was partitioned and has a newer term may force the leader to step down once.
  world.runUntil(scheduler.nowMs + longestMs);
  // A late two-voter failover can end the first holder's group while its application still has a deadline.
  // A holder that has been made ineligible can keep working until its drain times out, even if it is eligible again.
  const isStillHeld = (): boolean => {
    const node = holderOf(world)?.sidecar?.node;
    return node !== undefined && node.groupId !== null && node.pod.eligible && node.replica?.lock.draining !== true;
  };
  waitUntil(world, isStillHeld, {
    untilMs: fromMs + 2 * boundMs,
    stepMs,
    rule: "liveness",
    missing: "a second holder",
  });
  // With the shortest pledge, the lock can lapse once while a new leader revokes an unreachable voter's ticket (R4).
  if (mustRevokeTicket(world)) {
    world.runUntil(scheduler.nowMs + longestMs);
    waitUntil(world, isStillHeld, { untilMs: fromMs + 3 * boundMs, stepMs, rule: "liveness", missing: "a revocation" });
  }
  const stableSinceMs = scheduler.nowMs;
  checkStable(world, holderOf(world));
  if (world.swarm.stableLeases >= JOINED_AFTER_LEASES) checkJoined(world);
  return { waitedLeases, stableSinceMs };
}

/**
 * Whether a voter that cannot exchange messages with the holder has a ticket in the Lease or in the holder's
 * configuration. A listed ticket must be revoked by a write, even if the Lease no longer has it (R4).
 */
function mustRevokeTicket(world: World): boolean {
  const { network, env } = world;
  const holder = holderOf(world);
  const at = holder?.position;
  const listed = holder?.sidecar?.core?.configuration.tickets ?? [];
  const isListed = ({ sidecar }: Machine): boolean =>
    listed.some((ticket) => ticket.startsWith(`${sidecar?.node.self?.id}.`));
  const isCutOff = ({ position }: Machine): boolean =>
    at !== undefined && at !== position && !(network.isOpen(at, position) && network.isOpen(position, at));
  return [...ticketOwners(env), ...world.machines.filter(isListed)].some(isCutOff);
}

/** The running pods whose current ticket is in the Lease. */
export function ticketOwners({ machines, groupLease }: Environment): readonly Machine[] {
  const tickets = groupLease.object?.record?.tickets ?? [];
  return machines.filter(({ sidecar }) => tickets.includes(sidecar?.node.replica?.core.ticket.id ?? ""));
}

export function connect(world: World): void {
  const { scheduler, machines, swarm } = world;
  const isSettled = (): boolean => machines.every(({ sidecar }) => sidecar === null || sidecar.transport.settled);
  const [untilMs, stepMs] = [scheduler.nowMs + CONNECT_MS, swarm.unitMs / 20];
  waitUntil(world, isSettled, { untilMs, stepMs, rule: "connections", missing: "full connectivity" });
}

interface Wait {
  readonly untilMs: number;
  readonly stepMs: number;
  readonly rule: Rule;
  readonly missing: string;
}

/** Runs until the condition holds. On timeout it violates `rule`, or returns if that rule is not being checked. */
export function waitUntil(world: World, condition: () => boolean, wait: Wait): void {
  const { untilMs, stepMs, rule } = wait;
  const { scheduler } = world;
  while (!condition()) {
    if (scheduler.nowMs > untilMs) {
      check(false, rule, () => `timed out waiting for ${wait.missing} after the fault phase; ${describeNodes(world)}`);
      return;
    }
    world.runUntil(scheduler.nowMs + stepMs);
  }
}

/**
 * In lease durations on the slowest clock: one, as documented, during which the longest promise also expires, and one
 * more for split votes. An ineligible node with the only complete log may take up to five more, because it leaves the
 * other nodes five election attempts of just over half a lease each.
 */
const LONGEST_WAIT = 2;
export const LONGEST_WAIT_BESIDE_INELIGIBLE = 7;

function holderBoundMs(longestMs: number, { machines, swarm }: World): number {
  const isAnyIneligible = machines.some(({ requests }) => requests.isIneligible);
  return ((isAnyIneligible ? LONGEST_WAIT_BESIDE_INELIGIBLE : LONGEST_WAIT) * longestMs) / (1 - swarm.driftBound);
}

function checkStable(world: World, holder: Machine | null): void {
  const { scheduler, swarm } = world;
  if (holder === null) return;
  const { token } = holder.application;
  const { leaseDurationMs } = holder.settings.timing;
  const untilMs = scheduler.nowMs + swarm.stableLeases * leaseDurationMs;
  while (scheduler.nowMs < untilMs) {
    world.runUntil(scheduler.nowMs + leaseDurationMs / 4);
    holder.poll();
    world.throwIfFailed();
    check(
      holder.holds && holder.application.token === token,
      "quiet",
      () => `n${holder.position} lost ${token} without any fault; ${describeNodes(world)}`,
    );
  }
}

/** Every running node that is connected to all others must be a member by now. */
function checkJoined({ machines, network }: World): void {
  const reaches = (from: number, to: number): boolean => from === to || network.isOpen(from, to);
  for (const { position, sidecar } of machines) {
    const isFullyConnected = [...machines.keys()].every(
      (other) => reaches(position, other) && reaches(other, position),
    );
    const isMember =
      sidecar?.node.self !== undefined && sidecar?.core?.members.some(({ id }) => id === sidecar.node.self?.id);
    check(
      sidecar === null || !isFullyConnected || isMember === true,
      "joins",
      () => `n${position} has not joined long after the fault phase`,
    );
  }
}

/** The longest lease duration with which any pod has run. */
export function longestLeaseMs({ machines, swarm }: World): number {
  return Math.max(swarm.unitMs, ...machines.map((machine) => machine.longestLeaseMs));
}

function holderOf(world: World): Machine | null {
  let holder: Machine | null = null;
  for (const machine of world.machines) {
    machine.poll();
    if (machine.sidecar?.lastView?.held && machine.holds) holder ??= machine;
  }
  world.throwIfFailed();
  return holder;
}

export function describeNodes({ machines }: World): string {
  const describeNode = ({ position, sidecar }: Machine): string => {
    if (sidecar === null) return `n${position} down`;
    const { lastView } = sidecar;
    if (lastView === null) return `n${position} without a group`;
    return `n${position} ${lastView.role} t${lastView.term}${lastView.eligible ? "" : " ineligible"}`;
  };
  return machines.map(describeNode).join(", ");
}
