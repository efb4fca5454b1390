/**
 * Liveness: once the storm is over there is a holder within a bound, and it keeps its lease. The bound counts from the
 * moment when the last message of the storm has arrived and all reachable nodes are connected.
 */
import type { Machine } from "./machine.ts";
import type { MemoryGroupLease } from "./ports/memory-group-lease.ts";
import { longestGroupLeaseMs } from "./scenario.ts";
import type { Surroundings } from "./environment.ts";
import type { World } from "./world.ts";
import { check, type Rule } from "./violation.ts";

/** A pod joins within a few rounds, one after the other; a dead namesake is replaced after D. */
const JOINED_AFTER_LEASES = 50;
/** To find each other, and to join one by one. */
const HEALING_MS = 20_000;
/** The longest pause between two looks at the group lease, and a failed request. */
const LOOKS_MS = 3_000;
/** How long all connections may take to be made again. */
const CONNECT_MS = 10_000;

export interface CalmResult {
  /** From the end of the storm's last message to the first holder, in units of the longest D. */
  readonly waitedLeases: number;
  /** Since when the final holder has held the lock, in true time. */
  readonly stableSinceMs: number;
}

/**
 * Whatever the storm has left, everybody is in one group again within a bound, and nobody has helped: the group lease
 * runs out once, at most, after the last wait that somebody has made longer.
 */
export function checkHealing(world: World, { groupLease }: Surroundings): void {
  const { agenda, swarm, network } = world;
  world.runUntil(Math.max(agenda.nowMs, network.lastArrivalMs));
  const fromMs = agenda.nowMs;
  const boundMs =
    (2.5 * longestGroupLeaseMs(swarm) + 20 * longestLeaseMs(world)) / (1 - swarm.honestDrift) + HEALING_MS;
  const isWhole = (): boolean => {
    const groupId = groupLease.object?.record?.groupId;
    const isMember = ({ life }: Machine): boolean =>
      life?.node.groupId === groupId && life?.core?.isMember === true && (life.seen?.leader ?? null) !== null;
    return groupId !== undefined && world.machines.every(isMember) && holderOf(world) !== null;
  };
  const stepMs = Math.max(swarm.unitMs, swarm.paceMs) / 10;
  checkGroupEnds(world, groupLease, fromMs + boundMs);
  waitUntil(world, isWhole, { untilMs: fromMs + boundMs, stepMs, rule: "heals", missing: "one group of all" });
}

/**
 * Where most pods were lost, nobody holds for one group lease after its last renewal (docs/concepts/failure-modes.md),
 * and then somebody does.
 */
function checkGroupEnds(world: World, groupLease: MemoryGroupLease, untilMs: number): void {
  const { agenda, swarm } = world;
  let [version, sinceMs] = [groupLease.object?.version, agenda.nowMs];
  // A group that is renewed for ever without a holder is found by the longer bound.
  while (holderOf(world) === null && agenda.nowMs <= untilMs) {
    if (groupLease.object?.version !== version) [version, sinceMs] = [groupLease.object?.version, agenda.nowMs];
    const durationMs = groupLease.object?.record?.durationMs ?? longestGroupLeaseMs(swarm);
    const boundMs = (durationMs + 2 * longestLeaseMs(world)) / (1 - swarm.honestDrift) + LOOKS_MS;
    if (agenda.nowMs - sinceMs > boundMs) {
      check(
        false,
        "heals",
        () => `nobody holds ${agenda.nowMs - sinceMs} ms after the last renewal; ${describeNodes(world)}`,
      );
      return;
    }
    world.runUntil(agenda.nowMs + Math.max(swarm.unitMs, swarm.paceMs) / 10);
  }
}

export function checkCalm(world: World): CalmResult {
  const { agenda, network } = world;
  world.runUntil(Math.max(agenda.nowMs, network.lastArrivalMs));
  connect(world);
  const fromMs = agenda.nowMs;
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
  const waitedLeases = (agenda.nowMs - fromMs) / longestMs;
  // A node that was cut off with a newer term makes the leader step down once.
  world.runUntil(agenda.nowMs + longestMs);
  // A late two-voter failover can end the first holder's group while its application still has a deadline.
  const isStillHeld = (): boolean => (holderOf(world)?.life?.node.groupId ?? null) !== null;
  waitUntil(world, isStillHeld, {
    untilMs: fromMs + 2 * boundMs,
    stepMs,
    rule: "liveness",
    missing: "a second holder",
  });
  const stableSinceMs = agenda.nowMs;
  checkQuiet(world, holderOf(world));
  if (world.swarm.quietLeases >= JOINED_AFTER_LEASES) checkJoined(world);
  return { waitedLeases, stableSinceMs };
}

function connect(world: World): void {
  const { agenda, machines, swarm } = world;
  const isSettled = (): boolean => machines.every(({ life }) => life === null || life.transport.settled);
  const [untilMs, stepMs] = [agenda.nowMs + CONNECT_MS, swarm.unitMs / 20];
  waitUntil(world, isSettled, { untilMs, stepMs, rule: "connections", missing: "a connection to everyone" });
}

interface Wait {
  readonly untilMs: number;
  readonly stepMs: number;
  readonly rule: Rule;
  readonly missing: string;
}

/** Breaks the rule when it takes too long. Where only other rules are looked for, it then goes on. */
export function waitUntil(world: World, isSo: () => boolean, { untilMs, stepMs, rule, missing }: Wait): void {
  const { agenda } = world;
  while (!isSo()) {
    if (agenda.nowMs > untilMs) {
      check(false, rule, () => `${missing} is missing long after the storm; ${describeNodes(world)}`);
      return;
    }
    world.runUntil(agenda.nowMs + stepMs);
  }
}

/**
 * One D, as the documentation says, in which the longest promise runs out too; and one more for tries that collide. An
 * ineligible node with the only complete log may take up to five: that leaves five tries of D / 2 and a bit to others.
 * All of it on the slowest clock.
 */
const LONGEST_WAIT = 2;
const LONGEST_WAIT_BESIDE_INELIGIBLE = 7;

function holderBoundMs(longestMs: number, { machines, swarm }: World): number {
  const isAnyOut = machines.some(({ requests }) => requests.isOut);
  return ((isAnyOut ? LONGEST_WAIT_BESIDE_INELIGIBLE : LONGEST_WAIT) * longestMs) / (1 - swarm.honestDrift);
}

function checkQuiet(world: World, holder: Machine | null): void {
  const { agenda, swarm } = world;
  if (holder === null) return;
  const { token } = holder.application;
  const { leaseDurationMs } = holder.settings.timing;
  const untilMs = agenda.nowMs + swarm.quietLeases * leaseDurationMs;
  while (agenda.nowMs < untilMs) {
    world.runUntil(agenda.nowMs + leaseDurationMs / 4);
    holder.look();
    world.throwIfBroken();
    check(
      holder.holds && holder.application.token === token,
      "quiet",
      () => `n${holder.position} lost ${token} in a calm world; ${describeNodes(world)}`,
    );
  }
}

/** Every node that runs and reaches all others is a member by now. */
function checkJoined({ machines, network }: World): void {
  const reaches = (from: number, to: number): boolean => from === to || network.isOpen(from, to);
  for (const { position, life } of machines) {
    const whole = [...machines.keys()].every((other) => reaches(position, other) && reaches(other, position));
    const isMember = life?.node.self !== undefined && life?.core?.members.some(({ id }) => id === life.node.self?.id);
    check(life === null || !whole || isMember === true, "joins", () => `n${position} is no member after a long calm`);
  }
}

/** The longest lease duration with which any pod has run. */
export function longestLeaseMs({ machines, swarm }: World): number {
  return Math.max(swarm.unitMs, ...machines.map((machine) => machine.longestLeaseMs));
}

function holderOf(world: World): Machine | null {
  let holder: Machine | null = null;
  for (const machine of world.machines) {
    machine.look();
    if (machine.life?.seen?.held && machine.holds) holder ??= machine;
  }
  world.throwIfBroken();
  return holder;
}

export function describeNodes({ machines }: World): string {
  const wordsOf = ({ position, life }: Machine): string => {
    if (life === null) return `n${position} down`;
    const { seen } = life;
    if (seen === null) return `n${position} without a group`;
    return `n${position} ${seen.role} t${seen.term}${seen.eligible ? "" : " ineligible"}`;
  };
  return machines.map(wordsOf).join(", ");
}
