/**
 * The part of a seed's configuration that describes how the group is used and operated: lock clients, capacity limits,
 * rollouts, shutdowns and reinstalls. It is layered over the infrastructure faults that swarm.ts draws.
 *
 * Every feature is enabled independently (swarm testing), so a campaign covers their combinations.
 */
import type { LeaseTiming } from "../../../src/core/lease/timing.ts";
import { drawLimits } from "./limits.ts";
import type { Prng } from "../engine/prng.ts";
import { type NodeSettings, type PodTemplate, RISKY_MOMENTS, type FaultKind, type Swarm } from "./swarm.ts";
import { drawWorkload } from "./workload.ts";

/** The longest default group lease, that of three or more voters. */
export const LONGEST_DEFAULT_GROUP_LEASE_MS = 300_000;

/**
 * Most seeds concentrate on one of these faults (rollouts count twice), which is then frequent while the others are
 * rare.
 */
const FOCUSES = ["rollout", "rollout", "shutdown", "isolate", "apiAway"] as const satisfies readonly FaultKind[];
type Focus = (typeof FOCUSES)[number];

/** Caps the cost of a seed, in units of the base lease duration. */
const LONGEST_FAULT_PHASE_UNITS = 800;

/** Covers a round trip and a disk sync after the fault phase. */
const HEALTHY_ROUND_TRIP_MS = 50;

export const DEFAULT_TIMING: LeaseTiming = {
  leaseDurationMs: 2_000,
  clockDrift: 0.1,
  heartbeatIntervalMs: 400,
  maxLeaseStretch: 4,
};

/** The shortest default group lease. A longer one would only prolong the outages of the fault phase. */
const SLOW_EPISODE_GROUP_LEASE_MS = 120_000;

export function withScenario(base: Swarm, prng: Prng): Swarm {
  const swarm = withUsage(base, prng);
  const suitsDefaults = swarm.unitMs === DEFAULT_TIMING.leaseDurationMs && swarm.nodes.length > 1;
  return suitsDefaults && prng.happens(0.6) ? withSlowEpisodes(swarm, 3) : withTakeovers(swarm, prng);
}

/**
 * Most seeds have the default application timeout of ten leases, and the pod names of a Deployment. In some, the
 * applications report failures.
 */
export function withDeployment(swarm: Swarm, prng: Prng): Swarm {
  const applicationTimeoutMs = prng.happens(0.8) ? 10 * swarm.paceMs : 0;
  const replicaSets = prng.pick([0, 1, 2, 2]);
  const failedResignation = prng.pick([0, 0, 0, 0, 0.3, 1]);
  return { ...swarm, applicationTimeoutMs, replicaSets, failedResignation, comparesWitnesses: prng.happens(0.4) };
}

/** Only a process with a client ID counts as requesting leadership at once. */
function withTakeovers(swarm: Swarm, prng: Prng): Swarm {
  if (swarm.processes === 0 || !prng.happens(0.6)) return swarm;
  return { ...swarm, takeoverDelayMs: swarm.unitMs * prng.logUniform(0.5, 4), handoverOnApiLoss: prng.happens(0.4) };
}

/** Each slow episode first waits for the lease to shrink, which by default takes 15 minutes after recurring stalls. */
export const SLOW_EPISODE_STALL_MEMORY_MS = 110_000;

/** Gives all pods the default settings, to which the bounds of slow-episodes.ts apply. */
export function withSlowEpisodes(swarm: Swarm, slowEpisodes: number): Swarm {
  const { leaseDurationMs, clockDrift } = DEFAULT_TIMING;
  return {
    ...swarm,
    slowEpisodes,
    takeoverDelayMs: 0,
    handoverOnApiLoss: false,
    maxLeaseStretch: DEFAULT_TIMING.maxLeaseStretch ?? 1,
    nodes: swarm.nodes.map((node) => ({ ...node, timing: DEFAULT_TIMING })),
    driftBound: Math.min(swarm.driftBound, clockDrift),
    templates: [{ leaseFactor: 1, groupLeaseMs: SLOW_EPISODE_GROUP_LEASE_MS }],
    faultPhaseMs: Math.min(swarm.faultPhaseMs, 100 * leaseDurationMs),
    reconfigure: 0,
    minPledgeMs: 0,
    fastRecovery: true,
    legacyMember: 0,
    tokenHeadroom: 0,
    limits: {},
  };
}

function withUsage(base: Swarm, prng: Prng): Swarm {
  const focus = prng.happens(0.75) ? prng.pick(FOCUSES) : null;
  const swarm = focus === null ? base : withFewerFaults(base, focus, prng);
  const templates = drawTemplates(swarm, focus, prng);
  const stretch = stretchOf({ ...swarm, templates });
  const paceMs = swarm.unitMs * stretch;
  const every = Object.fromEntries(Object.entries(swarm.every).map(([fault, ms]) => [fault, ms * stretch]));
  const sometimes = (fault: FaultKind, probability: number, paces: number): void => {
    if (fault === focus) every[fault] = paceMs * paces * prng.logUniform(0.5, 1);
    else if (prng.happens(probability)) every[fault] = paceMs * paces * prng.logUniform(1, 4);
  };
  sometimes("rollout", templates.length > 1 ? 0.8 : 0.1, 4);
  sometimes("isolate", 0.2, 6);
  sometimes("apiAway", 0.1, 8);
  sometimes("scaleUp", 0.2, 15);
  sometimes("shutdown", 0.15, 6);
  sometimes("reinstall", 0.2, 25);
  const hasClients = prng.happens(0.85);
  const scenario: Swarm = {
    ...swarm,
    every,
    templates,
    paceMs,
    faultPhaseMs: Math.min(
      swarm.faultPhaseMs * stretch * (focus === null ? 1 : 2),
      LONGEST_FAULT_PHASE_UNITS * swarm.unitMs,
    ),
    awaitRecovery: focus === null ? 0 : prng.pick([0.8, 1, 1]),
    readEveryMs: swarm.readEveryMs * stretch,
    stableLeases: stretch > 1 ? 10 : swarm.stableLeases,
    processes: prng.pick([0, 0, 0, 0, 2, 3]),
    namedLocks: hasClients ? prng.pick([1, 1, 2, 3, 8]) : 0,
    lockClients: hasClients ? prng.pick([1, 1, 2, 3]) : 0,
    shareClients: hasClients ? prng.pick([0, 1, 1, 1, 1, 2]) : 0,
    maxLocks: hasClients && prng.happens(0.2) ? prng.pick([1, 2, 4, 8, 9, 10]) : 0,
    tokenHeadroom: prng.happens(0.25) ? Math.round(prng.logUniform(200, 2_000)) : 0,
    bootstrapFault: prng.happens(0.8) ? prng.between(0.3, 0.8) : 0,
    riskyMoments: RISKY_MOMENTS.filter((moment) => prng.happens(moment === "lockGrant" ? 0.3 : 0.8)),
  };
  sometimes("quorumLoss", 0.4, 6);
  // Most group leases here are shorter than the default pledge, and would expire before a ticket could be used.
  const minPledgeMs = prng.happens(0.85) ? swarm.unitMs * prng.pick([3, 3, 5]) : 0;
  const [fastRecovery, legacyMember] = [prng.happens(0.9), prng.happens(0.1) ? 0.5 : 0];
  const endsWithQuorumLoss = prng.happens(0.3);
  // Jobs need free locks. A small table is transferred in parts, and still has room for the keep times of other locks.
  const maxJobs = scenario.maxLocks === 0 && prng.happens(0.4) ? prng.pick([32, 128, 8_192]) : 0;
  const operatorEveryMs = prng.happens(0.3) ? paceMs * prng.logUniform(0.5, 5) : 0;
  // With the default retention, a delayed grant has almost always expired by the time its token is evicted (N7).
  const tombstoneHeartbeats = hasClients && prng.happens(0.5) ? prng.pick([1, 1, 2]) : 0;
  const limits = drawLimits(prng);
  sometimes("slowDisks", 0.4, 10);
  sometimes("slowApi", 0.2, 15);
  sometimes("starvation", 0.2, 15);
  return {
    ...scenario,
    minPledgeMs,
    fastRecovery,
    legacyMember,
    endsWithQuorumLoss,
    maxJobs,
    operatorEveryMs,
    tombstoneHeartbeats,
    limits,
    workload: hasClients ? drawWorkload(prng, limits) : base.workload,
    // Some seeds do not stretch, because the bounds on progress are then tighter.
    maxLeaseStretch: prng.pick([1, 1, 2, 4, 4, 4]),
    endsWithKubeletStop: prng.happens(0.5),
  };
}

/** The settings of a pod that is created from `template`. */
export function settingsFrom(node: NodeSettings, { leaseFactor, groupLeaseMs }: PodTemplate): NodeSettings {
  const overrides = { ...node.overrides, groupLeaseDurationMs: groupLeaseMs };
  return { ...node, timing: scaledTiming(node.timing, leaseFactor), overrides };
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
 * The cap on the time for which a pod retains the token of a released lock (N7). Any value is safe, but the liveness
 * checks need a lower bound: a timely grant may echo a timestamp that is as old as the leader's heartbeat interval, and
 * it would be ignored until its retransmission if that timestamp predated an eviction. The cap therefore counts the
 * longest interval of any pod, on the slowest clock. That interval is not known in advance if restarts redraw it.
 */
export function maxTombstoneMs({ tombstoneHeartbeats, reconfigure, nodes, templates, driftBound }: Swarm): number {
  if (tombstoneHeartbeats === 0 || reconfigure > 0) return Infinity;
  const leaseFactor = Math.max(1, ...templates.map((template) => template.leaseFactor));
  const heartbeatMs = leaseFactor * Math.max(...nodes.map(({ timing }) => timing.heartbeatIntervalMs));
  return (tombstoneHeartbeats * heartbeatMs * (1 + driftBound)) / (1 - driftBound) + HEALTHY_ROUND_TRIP_MS;
}

/**
 * A rollout or a graceful shutdown takes many steps, and rarely completes under the full set of faults. These seeds
 * keep a few of the faults, and favor small groups with room to grow, where the rules for one and two voters apply.
 */
function withFewerFaults(swarm: Swarm, focus: Focus, prng: Prng): Swarm {
  const rarely = (value: number): number => (prng.happens(0.2) ? value : 0);
  const { link, healthyLink, nodes } = swarm;
  // Only in a group of two does the isolation of one pod lead straight to a new group.
  const replicas = focus === "isolate" && prng.happens(0.7) ? 2 : prng.pick([1, 2, 2, 2, 3, 3, 3, 3, 4, 5]);
  const length = replicas + (prng.happens(replicas < 3 ? 0.8 : 0.3) ? 1 : 0);
  return {
    ...swarm,
    // A short group lease keeps the time without a group short.
    groupLeaseMs: Math.min(swarm.groupLeaseMs, 1_000 * Math.ceil((8 * swarm.unitMs) / 1_000)),
    voters: replicas,
    learners: 0,
    replicas,
    nodes: Array.from({ length }, (_, position) => nodes[position] ?? prng.pick(nodes)),
    every: Object.fromEntries(Object.entries(swarm.every).filter(() => prng.happens(0.08))),
    link: prng.happens(0.2) ? link : healthyLink,
    crashInStep: rarely(swarm.crashInStep),
    pauseInStep: rarely(swarm.pauseInStep),
    diskFault: rarely(swarm.diskFault),
    followUpFault: rarely(swarm.followUpFault),
    apiFault: rarely(swarm.apiFault),
  };
}

function drawTemplates({ unitMs, groupLeaseMs }: Swarm, focus: Focus | null, prng: Prng): readonly PodTemplate[] {
  // Minutes of simulated time are affordable only where heartbeats are infrequent.
  const usesDefault = unitMs >= 1_000 && prng.happens(0.12);
  const isAboutSettings = focus === "rollout" || focus === "shutdown";
  const isRolledOut = isAboutSettings || prng.happens(focus === "isolate" ? 0.8 : 0.35);
  const base: PodTemplate = { leaseFactor: 1, groupLeaseMs: usesDefault ? null : groupLeaseMs };
  if (!isRolledOut) return [base];
  const leaseFactor = prng.pick(isAboutSettings ? [6, 12, 12, 20] : [1, 1, 1, 4, 12]);
  const longerMs = Math.max(
    groupLeaseMs,
    unitMs * prng.pick([2, 4, 4]) * leaseFactor,
    focus === "isolate" ? unitMs * prng.pick([30, 60]) : 0,
  );
  const longer: PodTemplate = {
    leaseFactor,
    groupLeaseMs: usesDefault && prng.happens(0.7) ? null : 1_000 * Math.ceil(longerMs / 1_000),
  };
  // A rollout may change the lease duration alone.
  const shorter = isAboutSettings && prng.happens(0.5) ? { ...longer, leaseFactor: 1 } : base;
  return prng.happens(0.7) ? [longer, shorter] : [shorter, longer];
}

/** The factor by which the fault phase and the intervals between faults grow to span several of the longest leases. */
function stretchOf(swarm: Swarm): number {
  const leaseFactor = Math.max(...swarm.templates.map((template) => template.leaseFactor));
  return Math.max(1, leaseFactor / 4, Math.min(4, longestGroupLeaseMs(swarm) / swarm.unitMs / 30));
}
