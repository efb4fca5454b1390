/**
 * Named profiles that bias a seed's configuration, for example toward crashes or a slow network. Every profile stays
 * within the faults that the design must survive.
 */
import { MAX_GROUP_LEASE_DURATION_MS, MAX_VOTERS } from "../../../src/base/limits.ts";
import { usableLeaseMs } from "../../../src/core/lease/timing.ts";
import { scaledTiming } from "./scenario.ts";
import { NO_SCENARIO, type FaultKind, type Swarm } from "./swarm.ts";

export type Alter = (swarm: Swarm) => Swarm;

const intervals = (unitMs: number, every: Partial<Record<FaultKind, number>>): Swarm["every"] =>
  Object.fromEntries(Object.entries(every).map(([fault, units]) => [fault, units * unitMs]));

const INTENSE_FAULT_PHASE_UNITS = 100;

const NO_CLIENTS = { namedLocks: 0, lockClients: 0, shareClients: 0 };
const RECOVERY_UNIT_MS = 1_000;
/** How much rarer all other faults are than usual, so that the group has time to publish its tickets. */
const RECOVERY_RARITY = 16;

/** The longest lease that the configuration allows: half of the longest group lease. */
const YEARS_LEASE_MS = MAX_GROUP_LEASE_DURATION_MS / 2;
/** Faults are undone within minutes; otherwise reconnection attempts would dominate the run time. */
const YEARS_REPAIR_MS = 120_000;
const YEARS_FAULT_PHASE_LEASES = 2_000;
/** How much rarer a fault is, in lease durations, than in the other profiles. */
const YEARS_RARITY = 500;
/** These leave pods searching for a group, which costs an event every second. */
const NOT_IN_YEARS: ReadonlySet<string> = new Set([
  "totalLoss",
  "isolate",
  "rollout",
  "shutdown",
  "reinstall",
  "quorumLoss",
  "nodeLoss",
  "zoneLoss",
]);

/**
 * For profiles that inject faults every few lease durations, whether or not the group has recovered. Lock clients stay,
 * but the lengthened leases of rollouts would keep such a group down throughout.
 */
function intense(alter: Alter): Alter {
  return (swarm) => {
    const { unitMs, faultPhaseMs } = swarm;
    const shortened = { faultPhaseMs: Math.min(faultPhaseMs, INTENSE_FAULT_PHASE_UNITS * unitMs), paceMs: unitMs };
    return alter({ ...swarm, ...shortened, templates: [], awaitRecovery: 0, slowEpisodes: 0 });
  };
}

export const PROFILES = {
  /** The default: the seed's own random configuration, which combines all features. */
  swarm: (swarm: Swarm): Swarm => swarm,
  /** Leadership changes as fast as the leases allow. */
  churn: (swarm: Swarm): Swarm => ({
    ...withNodes(swarm, 3),
    ...NO_SCENARIO,
    start: "formed",
    every: { ...intervals(swarm.unitMs, { crash: 3, resign: 1.5, terminate: 4, partition: 6, resignWaiting: 4 }) },
    faultPhaseMs: 300 * swarm.unitMs,
    atHolder: 0.9,
    followUpFault: 0.3,
    readEveryMs: swarm.unitMs,
    stableLeases: 10,
    history: 0,
  }),
  /** Pods with several application processes that crash and hand the lock to each other. */
  processes: intense((swarm) => ({
    ...swarm,
    processes: 3,
    readEveryMs: Math.min(swarm.readEveryMs, swarm.unitMs / 4),
    atHolder: 0.7,
    every: { ...swarm.every, ...intervals(swarm.unitMs, { applicationCrash: 4, resign: 3, transfer: 20 }) },
  })),
  /** Bootstrap from empty disks, with disk loss and unreliable DNS. */
  formation: intense((swarm) => ({
    ...swarm,
    start: "empty",
    dnsFault: 0.4,
    wallErrorMs: Math.max(swarm.wallErrorMs, 500),
    every: { ...swarm.every, ...intervals(swarm.unitMs, { rebirth: 8, totalLoss: 25, crash: 5, partition: 8 }) },
  })),
  /** Pods are repeatedly replaced by new incarnations. */
  members: intense((swarm) => ({
    ...(swarm.voters < 3 ? withNodes(swarm, 3 + swarm.learners) : swarm),
    faultPhaseMs: 2 * swarm.faultPhaseMs,
    every: { ...swarm.every, ...intervals(swarm.unitMs, { rebirth: 12, terminate: 8, totalLoss: 500, damage: 200 }) },
  })),
  /** The workload is scaled up and down, including to zero. */
  scale: intense((swarm) => ({
    ...withSurplus(swarm, 2),
    faultPhaseMs: 2 * swarm.faultPhaseMs,
    every: { ...swarm.every, ...intervals(swarm.unitMs, { scale: 12, rebirth: 25, totalLoss: 500, damage: 200 }) },
  })),
  /** Quorum loss, API server outages, and pods that are disconnected from the API server. */
  healing: intense((swarm) => ({
    ...(swarm.voters < 3 ? withNodes(swarm, 3 + swarm.learners) : swarm),
    faultPhaseMs: 2 * swarm.faultPhaseMs,
    groupLeaseMs: 1_000 * Math.ceil((2 * swarm.unitMs) / 1_000),
    apiFault: Math.max(swarm.apiFault, 0.1),
    every: {
      ...swarm.every,
      ...intervals(swarm.unitMs, { rebirth: 4, apiAway: 20, apiCut: 10, totalLoss: 100, damage: 200 }),
    },
  })),
  /** As many recoveries with a ticket as possible, each seed with a few other faults. */
  recovery: (swarm: Swarm): Swarm => {
    const { unitMs, driftBound, nodes } = swarm;
    // The fewest heartbeats for a lease. Pods search for a group once a second, so short leases keep that cheap.
    const scale = RECOVERY_UNIT_MS / unitMs;
    // One seed in about fifteen has lock clients and jobs, which make a recovery several times as expensive.
    const hasClients = swarm.lockClients === 3 && swarm.maxJobs > 0;
    const timings = nodes.map(({ timing, ...node }) => {
      const { leaseDurationMs } = scaledTiming(timing, scale);
      const heartbeatIntervalMs = usableLeaseMs(leaseDurationMs, Math.min(1 / 3, 1.5 * driftBound)) / 3;
      return { ...node, timing: { ...timing, leaseDurationMs, heartbeatIntervalMs } };
    });
    const others = Object.entries(swarm.every).map(([fault, ms]) => [fault, ms * scale * RECOVERY_RARITY] as const);
    return {
      ...withNodes({ ...swarm, nodes: timings }, [3, 3, 2, 3, 3, 5][swarm.replicas % 6] ?? 3),
      unitMs: RECOVERY_UNIT_MS,
      paceMs: 3 * RECOVERY_UNIT_MS,
      repairMs: RECOVERY_UNIT_MS,
      faultPhaseMs: 400 * RECOVERY_UNIT_MS,
      every: { ...Object.fromEntries(others), quorumLoss: RECOVERY_UNIT_MS / 3 },
      minPledgeMs: 3 * RECOVERY_UNIT_MS,
      groupLeaseMs: 12 * RECOVERY_UNIT_MS,
      readEveryMs: RECOVERY_UNIT_MS,
      templates: [],
      slowEpisodes: 0,
      // A stretched lease prolongs each recovery, so only a minority of the seeds has one.
      maxLeaseStretch: swarm.maxLeaseStretch === 2 || hasClients ? swarm.maxLeaseStretch : 1,
      fastRecovery: true,
      legacyMember: 0,
      operatorEveryMs: swarm.operatorEveryMs * scale * RECOVERY_RARITY,
      raiseEveryMs: swarm.raiseEveryMs * scale * RECOVERY_RARITY,
      // Waiting for the grace period of named locks costs more than the recovery itself.
      awaitRecovery: hasClients ? 0.9 : 0,
      bootstrapFault: swarm.bootstrapFault / 5,
      followUpFault: swarm.followUpFault / 4,
      crashInStep: swarm.crashInStep / 4,
      diskFault: swarm.diskFault / 4,
      ...(hasClients
        ? { lockClients: 1, shareClients: Math.min(1, swarm.shareClients) }
        : { ...NO_CLIENTS, maxJobs: 0 }),
      workload: NO_SCENARIO.workload,
      processes: 0,
      // A change of role restarts the application, and two anonymous processes of one pod share a token.
      roleChangeEveryMs: 0,
      maxMembers: 0,
      takeoverDelayMs: 0,
      handoverOnApiLoss: false,
      stableLeases: 10,
      history: 0,
    };
  },
  /** All kinds of disk faults. */
  disk: intense((swarm) => ({
    ...swarm,
    diskMs: Math.max(swarm.diskMs, 0.01 * swarm.unitMs),
    diskFault: 0.02,
    crashInStep: 0.01,
    every: { ...swarm.every, ...intervals(swarm.unitMs, { damage: 6, crash: 4, restartAll: 8, slowDisks: 20 }) },
  })),
  /** Message loss, duplication, reordering and replay. */
  network: intense((swarm) => ({
    ...swarm,
    link: { ...swarm.link, loss: 0.15, duplicate: 0.2, replay: 0.02, longDelay: 0.05, ordered: false },
    every: { ...swarm.every, ...intervals(swarm.unitMs, { partition: 4, cutOneWay: 4, clog: 4 }) },
  })),
  /** Clock rates that jump between the extremes of the drift bound, and paused or suspended machines. */
  clocks: intense((swarm) => ({
    ...swarm,
    rates: "extreme",
    pauseInStep: 0.01,
    every: { ...swarm.every, ...intervals(swarm.unitMs, { pause: 3, suspend: 4, rateChange: 2 }) },
  })),
  /**
   * Three months of a group with a one-hour lease and a fault every few days. Bootstrap runs on a scale of seconds
   * regardless of the lease duration, so the group exists from the start.
   */
  years: (swarm: Swarm): Swarm => {
    const scale = YEARS_LEASE_MS / swarm.unitMs;
    const { link } = swarm;
    const every = Object.entries(swarm.every).filter(([fault]) => !NOT_IN_YEARS.has(fault));
    return {
      ...swarm,
      ...NO_SCENARIO,
      start: "formed",
      history: 0,
      reconfigure: 0,
      unitMs: YEARS_LEASE_MS,
      groupLeaseMs: MAX_GROUP_LEASE_DURATION_MS,
      repairMs: YEARS_REPAIR_MS,
      nodes: swarm.nodes.map((node) => ({ ...node, timing: scaledTiming(node.timing, scale) })),
      faultPhaseMs: YEARS_FAULT_PHASE_LEASES * YEARS_LEASE_MS,
      readEveryMs: YEARS_LEASE_MS / 2,
      link: {
        ...link,
        replayMs: link.replayMs * scale,
        // On an ordered link a delayed message blocks all later ones, so delays of hours would be a permanent cut.
        longDelayMs: link.longDelayMs * (link.ordered ? 1 : scale),
      },
      followUpFaultMs: swarm.followUpFaultMs * scale,
      drainTimeoutMs: swarm.drainTimeoutMs * scale,
      crashInStep: swarm.crashInStep / YEARS_RARITY,
      pauseInStep: swarm.pauseInStep / YEARS_RARITY,
      diskFault: swarm.diskFault / YEARS_RARITY,
      every: Object.fromEntries(every.map(([fault, ms]) => [fault, ms * scale * YEARS_RARITY])),
    };
  },
  /** A short fault phase and a long liveness phase. */
  quiet: (swarm: Swarm): Swarm => ({ ...swarm, faultPhaseMs: 10 * swarm.unitMs, stableLeases: 1_000 }),
} as const satisfies Record<string, Alter>;

export type ProfileName = keyof typeof PROFILES;

export function isProfileName(name: string): name is ProfileName {
  return Object.hasOwn(PROFILES, name);
}

/** Sets the number of nodes, with as many voters as the limit allows. */
export function withNodes(swarm: Swarm, count: number): Swarm {
  const [first] = swarm.nodes;
  if (first === undefined) return swarm;
  const nodes = Array.from({ length: count }, (_, position) => swarm.nodes[position] ?? first);
  const voters = Math.min(count, MAX_VOTERS);
  return { ...swarm, voters, learners: count - voters, replicas: count, nodes };
}

/** Resizes both before and after the profile, because some profiles depend on the size and others set it. */
export function profileOfSize(name: ProfileName, nodes: number | null): (drawn: Swarm) => Swarm {
  if (nodes === null) return PROFILES[name];
  return (drawn) => {
    const swarm = PROFILES[name](withNodes(drawn, nodes));
    // Resizing would remove the spare machines that a profile has added.
    return swarm.replicas === nodes ? swarm : withNodes(swarm, nodes);
  };
}

/** Ensures at least `count` spare machines beyond the initial replicas. */
function withSurplus(swarm: Swarm, count: number): Swarm {
  const [first] = swarm.nodes;
  const missing = Math.max(0, count - (swarm.nodes.length - swarm.replicas));
  if (first === undefined) return swarm;
  return { ...swarm, nodes: [...swarm.nodes, ...Array.from({ length: missing }, () => first)] };
}
