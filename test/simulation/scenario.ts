/**
 * The part of a seed's configuration that describes how the group is used and operated: lock clients, capacity limits,
 * rollouts, shutdowns and reinstalls. It is layered over the infrastructure faults that swarm.ts draws.
 *
 * Every feature is enabled independently (swarm testing), so a campaign covers their combinations.
 */
import type { LeaseTiming } from "../../src/lease/timing.ts";
import type { Chance } from "./prng.ts";
import { type NodeSettings, type PodTemplate, RISKY_MOMENTS, type Strike, type Swarm } from "./swarm.ts";

/** The longest default group lease, that of three or more voters. */
export const LONGEST_DEFAULT_GROUP_LEASE_MS = 300_000;

/**
 * Most seeds concentrate on one of these faults (rollouts count twice), which then strikes often while the others are
 * rare.
 */
const FOCUSES = ["rollout", "rollout", "shutdown", "isolate", "apiAway"] as const satisfies readonly Strike[];
type Focus = (typeof FOCUSES)[number];

/** Caps the cost of a seed, in units of the base lease duration. */
const LONGEST_STORM_UNITS = 800;

export function withScenario(base: Swarm, chance: Chance): Swarm {
  const focus = chance.happens(0.75) ? chance.pick(FOCUSES) : null;
  const swarm = focus === null ? base : withFewerFaults(base, focus, chance);
  const templates = drawTemplates(swarm, focus, chance);
  const stretch = stretchOf({ ...swarm, templates });
  const paceMs = swarm.unitMs * stretch;
  const every = Object.fromEntries(Object.entries(swarm.every).map(([strike, ms]) => [strike, ms * stretch]));
  const sometimes = (strike: Strike, probability: number, paces: number): void => {
    if (strike === focus) every[strike] = paceMs * paces * chance.magnitude(0.5, 1);
    else if (chance.happens(probability)) every[strike] = paceMs * paces * chance.magnitude(1, 4);
  };
  sometimes("rollout", templates.length > 1 ? 0.8 : 0.1, 4);
  sometimes("isolate", 0.2, 6);
  sometimes("apiAway", 0.1, 8);
  sometimes("scaleUp", 0.2, 15);
  sometimes("shutdown", 0.15, 6);
  sometimes("reinstall", 0.2, 25);
  const hasClients = chance.happens(0.85);
  return {
    ...swarm,
    every,
    templates,
    paceMs,
    stormMs: Math.min(swarm.stormMs * stretch * (focus === null ? 1 : 2), LONGEST_STORM_UNITS * swarm.unitMs),
    awaitRecovery: focus === null ? 0 : chance.pick([0.8, 1, 1]),
    readEveryMs: swarm.readEveryMs * stretch,
    quietLeases: stretch > 1 ? 10 : swarm.quietLeases,
    processes: chance.pick([0, 0, 0, 0, 2, 3]),
    namedLocks: hasClients ? chance.pick([1, 1, 2, 3, 8]) : 0,
    lockClients: hasClients ? chance.pick([1, 1, 2, 3]) : 0,
    shareClients: hasClients ? chance.pick([0, 1, 1, 1, 1, 2]) : 0,
    maxLocks: hasClients && chance.happens(0.2) ? chance.pick([1, 2, 4, 8, 9, 10]) : 0,
    tokenHeadroom: chance.happens(0.25) ? Math.round(chance.magnitude(200, 2_000)) : 0,
    bootstrapFault: chance.happens(0.8) ? chance.between(0.3, 0.8) : 0,
    riskyMoments: RISKY_MOMENTS.filter((moment) => chance.happens(moment === "lockGrant" ? 0.3 : 0.8)),
  };
}

/** The settings of a pod that is created from `template`. */
export function settingsFrom(node: NodeSettings, { leaseFactor, groupLeaseMs }: PodTemplate): NodeSettings {
  const own = { ...node.own, groupLeaseDurationMs: groupLeaseMs };
  return { ...node, timing: scaledTiming(node.timing, leaseFactor), own };
}

export function scaledTiming(timing: LeaseTiming, factor: number): LeaseTiming {
  const { leaseDurationMs, heartbeatIntervalMs } = timing;
  return { ...timing, leaseDurationMs: leaseDurationMs * factor, heartbeatIntervalMs: heartbeatIntervalMs * factor };
}

/** The longest group lease that any pod of this seed may write. */
export function longestGroupLeaseMs({ groupLeaseMs, templates }: Swarm): number {
  return Math.max(groupLeaseMs, ...templates.map((each) => each.groupLeaseMs ?? LONGEST_DEFAULT_GROUP_LEASE_MS));
}

/**
 * A rollout or a graceful shutdown takes many steps, and rarely completes under the full set of faults. These seeds
 * keep a few of the faults, and favor small groups with room to grow, where the rules for one and two voters apply.
 */
function withFewerFaults(swarm: Swarm, focus: Focus, chance: Chance): Swarm {
  const rarely = (value: number): number => (chance.happens(0.2) ? value : 0);
  const { link, calmLink, nodes } = swarm;
  // Only in a group of two does the isolation of one pod lead straight to a new group.
  const replicas = focus === "isolate" && chance.happens(0.7) ? 2 : chance.pick([1, 2, 2, 2, 3, 3, 3, 3, 4, 5]);
  const length = replicas + (chance.happens(replicas < 3 ? 0.8 : 0.3) ? 1 : 0);
  return {
    ...swarm,
    // A short group lease keeps the time without a group short.
    groupLeaseMs: Math.min(swarm.groupLeaseMs, 1_000 * Math.ceil((8 * swarm.unitMs) / 1_000)),
    voters: replicas,
    learners: 0,
    replicas,
    nodes: Array.from({ length }, (_, position) => nodes[position] ?? chance.pick(nodes)),
    every: Object.fromEntries(Object.entries(swarm.every).filter(() => chance.happens(0.08))),
    link: chance.happens(0.2) ? link : calmLink,
    crashInStep: rarely(swarm.crashInStep),
    pauseInStep: rarely(swarm.pauseInStep),
    diskFault: rarely(swarm.diskFault),
    ambush: rarely(swarm.ambush),
    apiFault: rarely(swarm.apiFault),
  };
}

function drawTemplates({ unitMs, groupLeaseMs }: Swarm, focus: Focus | null, chance: Chance): readonly PodTemplate[] {
  // Minutes of simulated time are affordable only where heartbeats are infrequent.
  const usesDefault = unitMs >= 1_000 && chance.happens(0.12);
  const isAboutSettings = focus === "rollout" || focus === "shutdown";
  const isRolledOut = isAboutSettings || chance.happens(focus === "isolate" ? 0.8 : 0.35);
  const base: PodTemplate = { leaseFactor: 1, groupLeaseMs: usesDefault ? null : groupLeaseMs };
  if (!isRolledOut) return [base];
  const leaseFactor = chance.pick(isAboutSettings ? [6, 12, 12, 20] : [1, 1, 1, 4, 12]);
  const longerMs = Math.max(
    groupLeaseMs,
    unitMs * chance.pick([2, 4, 4]) * leaseFactor,
    focus === "isolate" ? unitMs * chance.pick([30, 60]) : 0,
  );
  const longer: PodTemplate = {
    leaseFactor,
    groupLeaseMs: usesDefault && chance.happens(0.7) ? null : 1_000 * Math.ceil(longerMs / 1_000),
  };
  // A rollout may change the lease duration alone.
  const shorter = isAboutSettings && chance.happens(0.5) ? { ...longer, leaseFactor: 1 } : base;
  return chance.happens(0.7) ? [longer, shorter] : [shorter, longer];
}

/** The factor by which the fault phase and the intervals between faults grow to span several of the longest leases. */
function stretchOf(swarm: Swarm): number {
  const leaseFactor = Math.max(...swarm.templates.map((template) => template.leaseFactor));
  return Math.max(1, leaseFactor / 4, Math.min(4, longestGroupLeaseMs(swarm) / swarm.unitMs / 30));
}
