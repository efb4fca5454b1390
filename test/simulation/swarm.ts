/**
 * What one seed makes of the world: its size, its settings, which faults there are and how often.
 *
 * Each seed leaves many faults out, because a world with all of them hides the bugs that need a long quiet time before
 * the one bad moment. Every clock stays within the drift bound, so safety must always hold.
 */
import type { NodeOptions } from "../../src/node/options.ts";
import type { LeaseTiming } from "../../src/lease/timing.ts";
import { usableLeaseMs } from "../../src/lease/timing.ts";
import type { Chance } from "./prng.ts";

/** The faults whose rates `drawSwarm` draws. */
const BASE_STRIKES = [
  "crash",
  "applicationCrash",
  "restartAll",
  "terminate",
  "rebirth",
  "totalLoss",
  "damage",
  "pause",
  "suspend",
  "cutOneWay",
  "partition",
  "clog",
  "resign",
  "resignTo",
  "resignWaiting",
  "transfer",
  "ineligible",
  "scale",
  "apiAway",
  "apiCut",
  "rateChange",
  "wallStep",
] as const;

/** Faults that strike at random instants. The rates of the additional ones are drawn in scenario.ts. */
export const STRIKES = [...BASE_STRIKES, "isolate", "scaleUp", "rollout", "shutdown", "reinstall"] as const;
export type Strike = (typeof STRIKES)[number];

/** Moments after which a seed may inject a burst of faults. */
export const RISKY_MOMENTS = ["bootstrapWrite", "rolloutStep", "shutdown", "lockGrant", "groupLeaseLapse"] as const;
export type RiskyMoment = (typeof RISKY_MOMENTS)[number];

/** Counters of injected faults. The sample of seeds must increment each of them. */
export const FAULTS = [
  ...STRIKES,
  "loss",
  "duplicate",
  "replay",
  "acrossLives",
  "longDelay",
  "reorder",
  "stuck",
  "dnsSilent",
  "dnsEmpty",
  "dnsPartial",
  "dnsStale",
  "apiLost",
  "apiAnswerLost",
  "apiLate",
  "bootstrapResponseLost",
  "lateTimer",
  "slowDisk",
  "full",
  "syncFails",
  "unreadable",
  "unsyncedKept",
  "unsyncedLost",
  "batch",
  "crashBeforePersist",
  "crashBeforeSend",
  "crashBetweenSends",
  "pauseInStep",
  "restart",
  "reconfigure",
  "readAfterPause",
  "ambush",
  "burst",
  "founded",
  "joined",
  "removed",
  "groupOver",
  "calmDamage",
] as const;
export type Fault = (typeof FAULTS)[number];

/** Counters of the behavior that a seed has exercised. The default sample must increment each of them. */
export const FEATURES = [
  "lockGranted",
  "lockKept",
  "lockRefused",
  "tryLockGranted",
  "tryLockFailed",
  "waiterCancelled",
  "holderCrashed",
  "holderHung",
  "partitionGranted",
  "partitionRevoked",
  "shareRefused",
  "limitProbed",
  "rolloutCompleted",
  "leaseShortened",
  "leaseLengthened",
  "groupLeaseChanged",
  "defaultGroupLeaseResized",
  "groupLeaseLapsed",
  "groupReleased",
  "reinstallCompleted",
  "bootstrapOnInstall",
  "bootstrapAfterRelease",
  "bootstrapAfterExpiry",
  "bootstrapByTwoVoterFailover",
] as const;
export type Feature = (typeof FEATURES)[number];
export type Tally = Record<Fault | Feature, number>;

/** The timing settings that a rollout changes. */
export interface PodTemplate {
  /** Multiplies the lease duration and the heartbeat interval of each node. */
  readonly leaseFactor: number;
  /** Null: the default, which depends on the size of the group. */
  readonly groupLeaseMs: number | null;
}

export interface NodeSettings {
  readonly timing: LeaseTiming;
  readonly priority: number;
  /** In place of what all nodes have. */
  readonly own?: Partial<Pick<NodeOptions, "groupLeaseDurationMs" | "drainTimeoutMs" | "applicationTimeoutMs">>;
}

/** One direction between two nodes. Times in ms of true time. */
export interface LinkSettings {
  readonly latencyMs: number;
  /** Mean of what is added to the latency at random. */
  readonly jitterMs: number;
  readonly loss: number;
  readonly duplicate: number;
  /** The chance that a copy comes much later, also after restarts of either end. */
  readonly replay: number;
  readonly replayMs: number;
  readonly longDelay: number;
  readonly longDelayMs: number;
  /** As TCP has it: nothing overtakes, nothing comes twice. */
  readonly ordered: boolean;
}

export interface Swarm {
  /** An empty directory for everyone, or a group that exists already. */
  readonly start: "empty" | "formed";
  /** In a group that exists at the start. */
  readonly voters: number;
  readonly learners: number;
  /** How many pods there are at first; the others come as the set is scaled. */
  readonly replicas: number;
  readonly honestDrift: number;
  /** The largest D of `nodes`, before any template lengthens it. Other times are multiples of it. */
  readonly unitMs: number;
  /** The unit of the time until a fault is undone. */
  readonly repairMs: number;
  readonly stormMs: number;
  readonly nodes: readonly NodeSettings[];
  /** How clocks are off: none, each at one end of the bound, anywhere within it; no seed draws the dishonest ones. */
  readonly rates: "exact" | "extreme" | "random" | "dishonest";
  readonly link: LinkSettings;
  readonly calmLink: LinkSettings;
  readonly diskMs: number;
  readonly lateTimerMs: number;
  /** Of each pod, with names of their own; 0: there is one, and it has none. */
  readonly processes: number;
  /** How many there are; 0: nobody uses any. */
  readonly namedLocks: number;
  /** Clients in each pod that use named locks, and clients that request a share. */
  readonly lockClients: number;
  readonly shareClients: number;
  /** The time scale of clients and operators: `unitMs`, or a multiple of it where leases are long. */
  readonly paceMs: number;
  /** The limit of locks in a group, and the distance of the token ceiling from the log; 0: the default. */
  readonly maxLocks: number;
  readonly tokenHeadroom: number;
  /** Pods start with the first template, and each rollout moves to the next. Empty: `nodes` applies unchanged. */
  readonly templates: readonly PodTemplate[];
  /** The probability that a scheduled fault is skipped while the group has not recovered from earlier ones. */
  readonly awaitRecovery: number;
  /** The probability that the response to a bootstrap write is lost. */
  readonly bootstrapFault: number;
  /** The moments that may trigger a burst of faults. */
  readonly riskyMoments: readonly RiskyMoment[];
  /** Mean time between two looks of an application at its node; 0: it never asks. */
  readonly readEveryMs: number;
  readonly every: Readonly<Partial<Record<Strike, number>>>;
  /** The chance, per step, of a crash between two of its effects. */
  readonly crashInStep: number;
  /** The chance that a restart changes the timing. */
  readonly reconfigure: number;
  /** The chances that in the calm some voters are ineligible, and that a minority stays broken. */
  readonly ineligibleInCalm: number;
  readonly damageInCalm: number;
  /** The chance that a fault hits the holder, or else a leader. */
  readonly atHolder: number;
  /** The chance of a fault soon after an election or a new tenure, and how soon, in ms, on average. */
  readonly ambush: number;
  readonly ambushMs: number;
  /** How many entries of an older term exist at the start. Each disk has a part of them. */
  readonly history: number;
  /** The chance that the process pauses between two messages of one step. */
  readonly pauseInStep: number;
  /** The chance that a write fails: no space, or a failed sync. */
  readonly diskFault: number;
  /** T, unless a template sets a longer one. The latency of the API server is proportional to it. */
  readonly groupLeaseMs: number;
  /** The chance that a request to the group lease is late or lost. */
  readonly apiFault: number;
  /** The chance that DNS lists nothing, a part, or pods that are gone. */
  readonly dnsFault: number;
  /** How far wall clocks may be off, in ms. */
  readonly wallErrorMs: number;
  /** What the other clocks show at first, at most. */
  readonly clockOffsetMs: number;
  readonly drainTimeoutMs: number;
  /** How long the lease must last undisturbed in the calm, in units of D. */
  readonly quietLeases: number;
}

export function newTally(): Tally {
  return Object.fromEntries([...FAULTS, ...FEATURES].map((name) => [name, 0])) as Tally;
}

/** All of it, at most. */
export const MAX_WALL_ERROR_MS = 1_000;

/** No lock clients, no rollouts and default limits. */
export const NO_SCENARIO = {
  processes: 0,
  namedLocks: 0,
  lockClients: 0,
  shareClients: 0,
  paceMs: 0,
  maxLocks: 0,
  tokenHeadroom: 0,
  templates: [],
  awaitRecovery: 0,
  bootstrapFault: 0,
  riskyMoments: [],
} as const satisfies Partial<Swarm>;

/** Draws the group and the infrastructure faults. `withScenario` adds clients and operations. */
export function drawSwarm(chance: Chance): Swarm {
  const voters = chance.pick([1, 2, 2, 3, 3, 3, 3, 3, 3, 4, 5, 5, 5]);
  const learners = chance.happens(voters === 1 ? 0.6 : 0.2) ? 1 + chance.below(2) : 0;
  const honestDrift = chance.pick([0.02, 0.1, 0.1, 0.1, 0.2, 0.28]);
  const replicas = voters + learners;
  const nodes = drawNodes(chance, replicas + (chance.happens(0.2) ? 1 + chance.below(3) : 0), honestDrift);
  const unitMs = Math.max(...nodes.map(({ timing }) => timing.leaseDurationMs));
  const calmLink: LinkSettings = {
    latencyMs: chance.magnitude(0.05, 3),
    jitterMs: chance.magnitude(0.05, 3),
    loss: 0,
    duplicate: 0,
    replay: 0,
    replayMs: 0,
    longDelay: 0,
    longDelayMs: 0,
    ordered: chance.happens(0.5),
  };
  const rare = (probability: number, value: () => number): number => (chance.happens(probability) ? value() : 0);
  return {
    start: chance.happens(0.3) ? "empty" : "formed",
    voters,
    learners,
    replicas,
    honestDrift,
    unitMs,
    repairMs: unitMs,
    stormMs: unitMs * chance.between(20, 150),
    nodes,
    rates: chance.pick(["exact", "extreme", "extreme", "random"]),
    link: {
      latencyMs: chance.magnitude(0.05, 0.05 * unitMs),
      jitterMs: chance.magnitude(0.05, 0.1 * unitMs),
      loss: rare(0.5, () => chance.between(0, 0.3)),
      duplicate: calmLink.ordered ? 0 : rare(0.5, () => chance.between(0, 0.3)),
      replay: calmLink.ordered ? 0 : rare(0.3, () => chance.magnitude(0.001, 0.05)),
      replayMs: unitMs * chance.magnitude(1, 20),
      longDelay: rare(0.5, () => chance.magnitude(0.002, 0.1)),
      longDelayMs: unitMs * chance.magnitude(0.3, 5),
      ordered: calmLink.ordered,
    },
    calmLink,
    diskMs: rare(0.7, () => chance.magnitude(0.1, 0.05 * unitMs)),
    lateTimerMs: rare(0.7, () => chance.magnitude(0.1, 0.05 * unitMs)),
    ...NO_SCENARIO,
    readEveryMs: unitMs * chance.magnitude(0.05, 2),
    every: drawStrikes(chance, unitMs),
    crashInStep: rare(0.4, () => chance.magnitude(0.0002, 0.01)),
    reconfigure: rare(0.3, () => chance.between(0.1, 0.9)),
    ineligibleInCalm: 0.3,
    damageInCalm: 0.3,
    atHolder: chance.pick([0, 0.3, 0.7]),
    ambush: rare(0.5, () => chance.between(0.05, 0.6)),
    ambushMs: unitMs * chance.magnitude(0.002, 0.3),
    history: rare(0.35, () => chance.pick([3, 200, 250, 400])),
    pauseInStep: rare(0.3, () => chance.magnitude(0.0005, 0.01)),
    diskFault: rare(0.3, () => chance.magnitude(0.0005, 0.01)),
    groupLeaseMs: 1_000 * Math.ceil((unitMs * chance.pick([2, 2, 4, 8, 30])) / 1_000),
    apiFault: rare(0.5, () => chance.between(0, 0.5)),
    dnsFault: rare(0.4, () => chance.between(0.1, 0.9)),
    wallErrorMs: rare(0.5, () => chance.between(0, MAX_WALL_ERROR_MS)),
    clockOffsetMs: 1e6,
    drainTimeoutMs: rare(0.7, () => unitMs * chance.magnitude(0.1, 3)),
    quietLeases: chance.pick([10, 10, 10, 10, 100]),
  };
}

/** What leaves nothing as it was would hide everything else. */
const RARITY: Readonly<Partial<Record<Strike, number>>> = {
  totalLoss: 15,
  rebirth: 3,
  damage: 3,
  restartAll: 2,
  scale: 3,
  apiAway: 5,
  apiCut: 3,
};

function drawStrikes(chance: Chance, unitMs: number): Swarm["every"] {
  const every: Partial<Record<Strike, number>> = {};
  for (const strike of BASE_STRIKES) {
    if (chance.happens(0.45)) every[strike] = unitMs * (RARITY[strike] ?? 1) * chance.magnitude(1, 20);
  }
  return every;
}

function drawNodes(chance: Chance, count: number, honestDrift: number): readonly NodeSettings[] {
  const [first, mixed, ranked] = [drawTiming(chance, honestDrift), chance.happens(0.4), chance.happens(0.4)];
  return Array.from({ length: count }, () => ({
    timing: mixed ? drawTiming(chance, honestDrift) : first,
    priority: ranked ? chance.below(3) : 0,
  }));
}

/** Above it, a heartbeat interval of almost U / 2 is too long for a fast follower of a slow leader. */
const LARGEST_SETTING = 1 / 3;

/**
 * Any timing that the configuration allows, but with H up to a third of the shortest U in the group, so that the calm
 * phase may ask for a lease that nothing disturbs.
 */
export function drawTiming(chance: Chance, honestDrift: number): LeaseTiming {
  const leaseDurationMs = chance.pick([300, 500, 500, 1_000, 2_000]);
  const widest = Math.min(LARGEST_SETTING, 1.5 * honestDrift);
  const shortest = usableLeaseMs(leaseDurationMs, widest);
  return {
    leaseDurationMs,
    clockDrift: chance.happens(0.6) ? honestDrift : chance.between(honestDrift, widest),
    heartbeatIntervalMs: chance.magnitude(shortest / chance.pick([4, 4, 12]), shortest / 3),
  };
}
