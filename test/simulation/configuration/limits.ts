/**
 * The internal limits that a seed lowers, so that a small workload reaches them, like the knobs of FoundationDB. Each
 * limit is drawn independently, and otherwise keeps its production value.
 */
import { LOCK_TOKEN_RESERVE, MAX_APPEND_CHARACTERS, MAX_APPEND_ENTRIES } from "../../../src/base/limits.ts";
import type { AllLimits } from "../engine/features.ts";
import type { Prng } from "../engine/prng.ts";

/** The limits that the simulated transport enforces in place of src/adapters/transport. */
interface TransportLimits {
  readonly lockBackpressureBytes: number;
  /** Lowered only during the fault phase, because the product relies on a whole lock table fitting into the queue. */
  readonly maxPeerQueueBytes: number;
}

/** The range of each lowered limit, inclusive. Values are log-uniform. */
export const LIMIT_RANGES = {
  maxAppendEntries: [1, 16],
  maxAppendCharacters: [500, 10_000],
  compactAfterEntries: [1, 32],
  maxOpenRounds: [2, 16],
  maxHistory: [1, 8],
  maxInputQueue: [4, 32],
  // The keep times of locks fill the table. `Swarm.maxJobs` takes precedence, because scheduled jobs need room.
  maxJobs: [1, 4],
  maxJobOperations: [1, 3],
  snapshotPartRecords: [1, 4],
  maxLockRows: [1, 8],
  maxTransferredWaiters: [1, 2],
  lockTokenReserve: [1, 16],
  maxReleasesPerTurn: [2, 8],
  lockBackpressureBytes: [1_000, 8_000],
  maxPeerQueueBytes: [2_000, 32_000],
} as const satisfies Partial<Record<keyof AllLimits | keyof TransportLimits, readonly [number, number]>>;

export type LimitName = keyof typeof LIMIT_RANGES;
export type LoweredLimits = Readonly<Partial<Record<LimitName, number>>>;

/** What it means to reach each limit. The default sample must increment each of these counters. */
export const LIMIT_EVENTS = {
  appendFull: "maxAppendEntries",
  appendShortened: "maxAppendCharacters",
  logCompacted: "compactAfterEntries",
  roundForgotten: "maxOpenRounds",
  historyFull: "maxHistory",
  inputDropped: "maxInputQueue",
  jobRequestFull: "maxJobOperations",
  snapshotSplit: "snapshotPartRecords",
  reportFull: "maxLockRows",
  updateFull: "maxLockRows",
  sendWindowFull: "maxLockRows",
  fullRenewal: "maxLockRows",
  ownRecoverySliced: "maxLockRows",
  tableSplit: "maxLockRows",
  transferredWaitersFull: "maxTransferredWaiters",
  tokenReserveEmpty: "lockTokenReserve",
  releaseTurnFull: "maxReleasesPerTurn",
  lockMessageDropped: "lockBackpressureBytes",
  tableUnderBackpressure: "lockBackpressureBytes",
  peerQueueFull: "maxPeerQueueBytes",
  jobRecordEvicted: "maxJobs",
  jobTableFull: "maxJobs",
  jobOccurrencesFull: "maxJobOccurrences",
} as const;

export type LimitCounter = keyof typeof LIMIT_EVENTS;
export const LIMIT_COUNTERS = Object.keys(LIMIT_EVENTS) as readonly LimitCounter[];

const LOWERED_PROBABILITY = 0.5;
/** The length that the log estimates for an entry, rounded up. */
const ENTRY_CHARACTERS = 700;
/** The round trips of this many appends take a small part of the shortest lease. */
const MAX_APPENDS_PER_RESERVE = 4;

export function drawLimits(prng: Prng): LoweredLimits {
  const lowered = Object.entries(LIMIT_RANGES).filter(() => prng.happens(LOWERED_PROBABILITY));
  const drawn = lowered.map(([name, [low, high]]) => [name, Math.floor(prng.logUniform(low, high + 1))] as const);
  return withProportionalReserve(Object.fromEntries(drawn));
}

/**
 * In production, a reservation of tokens fits in one append. A handover waits for the whole log to commit, so it would
 * time out behind a reservation that takes dozens of round trips.
 */
function withProportionalReserve(limits: LoweredLimits): LoweredLimits {
  const { maxAppendEntries = MAX_APPEND_ENTRIES, maxAppendCharacters = MAX_APPEND_CHARACTERS } = limits;
  const entries = Math.max(1, Math.min(maxAppendEntries, Math.floor(maxAppendCharacters / ENTRY_CHARACTERS)));
  const largest = MAX_APPENDS_PER_RESERVE * entries;
  return (limits.lockTokenReserve ?? LOCK_TOKEN_RESERVE) > largest ? { ...limits, lockTokenReserve: largest } : limits;
}
