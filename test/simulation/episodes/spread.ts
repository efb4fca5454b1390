/**
 * Pods that share nodes and zones. Whole nodes and zones fail in the fault phase. Afterward no node or zone may keep a
 * majority of the votes if the pods allow a better choice, whatever their priorities.
 */
import { MEMBER_EVICTION_TIMEOUT_MS } from "../../../src/base/limits.ts";
import type { Location } from "../../../src/base/types.ts";
import { longestLeaseMs, waitUntil } from "../invariants/liveness.ts";
import { createNodes, LABELS } from "../engine/locations.ts";
import type { Machine } from "../engine/machine.ts";
import type { Prng } from "../engine/prng.ts";
import { withNodes } from "../configuration/profiles.ts";
import { isRaftLeader, votersOf } from "./roles.ts";
import type { Swarm } from "../configuration/swarm.ts";
import type { World } from "../engine/world.ts";

const LEVELS: readonly (keyof Location)[] = ["node", "zone"];
/** Caps the cost of a seed with many pods, in units of the base lease duration. */
const LONGEST_FAULT_PHASE_UNITS = 100;
/** Three swaps, each with a promotion, a recovery ticket and a demotion. */
const SPREAD_LEASES = 20;

export function withLocations(base: Swarm, prng: Prng): Swarm {
  const clusterNodes = createNodes(prng.pick([2, 3, 3, 4, 6]), prng.pick([1, 2, 3, 3]), prng.pick(LABELS));
  const every = { ...base.every };
  if (prng.happens(0.3)) every.nodeLoss = base.paceMs * prng.logUniform(10, 40);
  if (prng.happens(0.2)) every.zoneLoss = base.paceMs * prng.logUniform(15, 60);
  const swarm = { ...base, clusterNodes, every };
  // Only a group with a learner has a choice of voters.
  const mayGrow = swarm.slowEpisodes === 0 && swarm.roleChangeEveryMs === 0 && swarm.maxMembers === 0;
  if (!mayGrow || !prng.happens(0.15)) return swarm;
  const faultPhaseMs = Math.min(swarm.faultPhaseMs, LONGEST_FAULT_PHASE_UNITS * swarm.unitMs);
  return { ...withNodes(swarm, prng.pick([4, 4, 6, 7])), faultPhaseMs };
}

/**
 * Call this when no fault is active, and all pods are workers that are in the group or wait outside it.
 *
 * @param admissionMs how long a pod that waits outside may take to join
 */
export function checkSpread(world: World, admissionMs = 0): void {
  const { machines, scheduler, swarm } = world;
  let fault: string | null = null;
  const isSpread = (): boolean => {
    // That gives all pods the same demand.
    for (const machine of machines) machine.poll();
    const voters = votersOf(world);
    // An even number of voters, other than two, is a swap in progress or a surplus seat.
    const isSettled = voters.length === 2 || voters.length % 2 === 1;
    fault = isSettled ? avoidableMajority(voters, machines) : "the number of voters is not final";
    return fault === null;
  };
  if (machines.length < 4 || machines.every(({ node }) => node.location === null)) return;
  const boundMs = 2 * MEMBER_EVICTION_TIMEOUT_MS + SPREAD_LEASES * longestLeaseMs(world) + admissionMs;
  waitUntil(world, isSpread, {
    untilMs: scheduler.nowMs + boundMs / (1 - swarm.driftBound),
    stepMs: swarm.unitMs / 2,
    rule: "seats",
    get missing() {
      return `the votes to spread (${fault})`;
    },
  });
  world.counters.spreadChecked += 1;
}

/** Tries every choice of as many voters that keeps the leader, and adds only pods with locations. */
function avoidableMajority(voters: readonly Machine[], machines: readonly Machine[]): string | null {
  const exposed = exposedLevels(voters);
  const knowsEnough = (pod: Machine): boolean => exposed.every((level) => domainOf(pod, level) !== null);
  const others = machines.filter((pod) => !voters.includes(pod));
  const candidates = [...voters, ...others.filter(knowsEnough)];
  const better = subsetsOf(candidates, voters.length).find((choice) => {
    const remaining = exposedLevels(choice);
    const isSafer = remaining.length < exposed.length && remaining.every((level) => exposed.includes(level));
    return isSafer && choice.some((pod) => isRaftLeader(pod));
  });
  const describe = (pods: readonly Machine[]): string =>
    pods.map((pod) => `n${pod.position}@${LEVELS.map((level) => domainOf(pod, level)).join("/")}`).join(" ");
  return better === undefined ? null : `the voters are ${describe(voters)}, but could be ${describe(better)}`;
}

/** The levels at which one node or zone has a majority of these votes. */
function exposedLevels(voters: readonly Machine[]): readonly (keyof Location)[] {
  return LEVELS.filter((level) => {
    const domains = Map.groupBy(voters, (voter) => domainOf(voter, level));
    return [...domains].some(([name, { length }]) => name !== null && length > voters.length / 2);
  });
}

function domainOf({ node }: Machine, level: keyof Location): string | null {
  return node.location?.[level] ?? null;
}

function subsetsOf([first, ...rest]: readonly Machine[], size: number): readonly (readonly Machine[])[] {
  if (size === 0) return [[]];
  if (first === undefined) return [];
  return [...subsetsOf(rest, size - 1).map((subset) => [first].concat(subset)), ...subsetsOf(rest, size)];
}
