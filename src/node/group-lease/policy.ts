/**
 * The group-lease policy: a pure function that decides whether a pod reads the Lease, renews it, bootstraps a group or
 * leaves a group that has ended, and when to decide again. manager.ts executes the decisions.
 *
 * It implements the group-lease rules (G1 to G8) and the rules for two voters, for which the Lease is the tiebreaker
 * (P1 to P6). Both are specified in docs/internals/group-lease.md.
 *
 * Invariants:
 * - Only a Raft leader with a valid leader lease and its followers renew, so a group without a quorum expires.
 * - No write shortens a bootstrap wait that is already running.
 * - A leader stops relying on the tiebreaker before it sends a write that gives it up.
 */
import { type HolderMs, type Member, monotonicMs, type MonotonicMs, type Now } from "../../base/types.ts";
import { namedLockTtlMs, usableLeaseMs } from "../../lease/timing.ts";
import { ceilingOf } from "../../lease/token.ts";
import type { GroupRecord, Pair } from "../../ports/group-lease.ts";
import type { Core } from "../../raft/core.ts";
import type { PairView } from "../../raft/two-voters.ts";
import type { ObservedLease } from "./tracker.ts";

/** The group that this pod is a member of. */
export interface LocalGroup {
  readonly groupId: string;
  readonly tokenBase: number;
  /** The token ceiling to write: a full headroom above the log, and never below one that this pod knows (G8). */
  readonly wantedTokenCeiling: number;
  /** The ceiling should be raised without waiting for the next regular renewal. */
  readonly isShortOfTokens: boolean;
  /** `leader`: the Raft leader, with a valid leader lease. `follower`: in recent contact with a Raft leader. */
  readonly role: "leader" | "follower" | "leaderless";
  /** Until when this pod may rely on the group lease, or null if it has no expiry yet (G2). */
  readonly expiresAt: HolderMs | null;
  /** The `host:port` of the Raft leader. */
  readonly leader: string | null;
  readonly holder: GroupRecord["holder"];
  /** Null unless this node is one of exactly two voters. */
  readonly pair: LocalPair | null;
  /** The default lock has been without a holder for longer than a failover takes. */
  readonly isVacant: boolean;
}

/** The state of this node as one of two voters. */
export interface LocalPair extends PairView {
  readonly self: string;
  /** This leader is about to change the voters, or will if the other voter stays unresponsive. */
  readonly wantsTiebreaker: boolean;
  /**
   * When the other voter counts as lost unless a message from it arrives. Null while this leader holds its promise, and
   * before the first contact.
   */
  readonly lostAt: MonotonicMs | null;
}

/** The part of the policy's input that the node supplies. */
export interface LocalState {
  readonly group: LocalGroup | null;
  /** The duration that this pod wants to write into the Lease, a whole number of seconds. */
  readonly durationMs: number;
  /** Every address that the Service lists was probed, and no pod is a member of a group. */
  readonly foundNoGroup: boolean;
  /** A pod with an incompatible peer protocol may hold the lock in a group that the Lease does not show. */
  readonly incompatiblePeerMayHold: boolean;
  /** The pod is shutting down. */
  readonly isLeaving: boolean;
  /** The pod is entering or leaving a group, or has failed. */
  readonly isBusy: boolean;
}

export interface PolicyInput extends LocalState {
  /** Null before the first response. */
  readonly observed: ObservedLease | null;
  /** When to read again after a failed request or a write conflict. Null if `observed` is believed to be current. */
  readonly retryAt: MonotonicMs | null;
  /** Jitter in [0, 1), so that pods do not read in lockstep. */
  readonly random: number;
  /** The expiry of the group that the Lease names, which may be another group. Null if it is unknown. */
  readonly observedExpiry: HolderMs | null;
  readonly clockDrift: number;
}

export type GroupLeaseAction =
  | { readonly kind: "wait" }
  | { readonly kind: "read" }
  /** This pod's group has ended. The pod discards its state and joins as a new member. */
  | { readonly kind: "groupEnded"; readonly groupId: string }
  /** `tiebreaker` is the number of the leadership to which the write gives the tiebreaker, if it does. */
  | { readonly kind: "renew"; readonly record: GroupRecord; readonly tiebreaker: number | null }
  /** Stop relying on the tiebreaker, because the next write gives it up. */
  | { readonly kind: "releaseTiebreaker" }
  /** `predecessor` is the newest group observed, if any. */
  | { readonly kind: "bootstrap"; readonly predecessor: GroupRecord | null };

export interface Decision {
  readonly action: GroupLeaseAction;
  /** When to decide again unless an event occurs first. */
  readonly nextDecisionAt: MonotonicMs;
}

/** The input once the Lease has been read. */
type ObservedInput = PolicyInput & { readonly observed: ObservedLease };

const WAIT: GroupLeaseAction = { kind: "wait" };
const READ: GroupLeaseAction = { kind: "read" };
const RELEASE_TIEBREAKER: GroupLeaseAction = { kind: "releaseTiebreaker" };
/** The read interval without a Raft leader, when a group may be released or bootstrapped at any moment. */
const LEADERLESS_READ_INTERVAL_MS = 1_000;
/**
 * The minimum age of the Lease before a write that is not urgent: a new holder, a longer duration or a higher token
 * ceiling.
 */
const MIN_WRITE_INTERVAL_MS = 1_000;

export function decide(input: PolicyInput, now: Now): Decision {
  const { observed, retryAt } = input;
  if (observed === null || retryAt !== null) {
    // The last observation may be stale, so read before doing anything else.
    const nextDecisionAt = retryAt ?? now.monotonicMs;
    return { action: now.monotonicMs >= nextDecisionAt ? READ : WAIT, nextDecisionAt };
  }
  const observedInput = { ...input, observed };
  const action = nextAction(observedInput, now);
  const readAt = nextReadAt(observedInput, now);
  // A renewal does not wait for a read, which may be slow. The conditional write fails anyway if the Lease has changed.
  const isWrite = action.kind === "renew" || action.kind === "releaseTiebreaker";
  if (now.monotonicMs >= readAt && !isWrite) return { action: READ, nextDecisionAt: readAt };
  return { action, nextDecisionAt: monotonicMs(Math.min(readAt, ...upcomingDeadlines(observedInput, now))) };
}

/** A pod reads at least ten times per lease duration, and at least every second while it has no Raft leader (G1). */
function nextReadAt({ group, durationMs, random, observed }: ObservedInput, now: Now): MonotonicMs {
  const tenthMs = (observed.object?.record?.durationMs ?? durationMs) / 10;
  const isLeaderless =
    group === null || group.role === "leaderless" || (group.pair !== null && isLost(group.pair, now));
  const intervalMs = isLeaderless ? Math.min(LEADERLESS_READ_INTERVAL_MS, tenthMs) : tenthMs;
  return monotonicMs(observed.lastResponseAt + intervalMs * (0.75 + random / 4));
}

/** The future times at which the leader's renewal becomes due or the other of two voters counts as lost. */
function upcomingDeadlines({ group, observed, clockDrift }: ObservedInput, now: Now): readonly number[] {
  const lostAt = group?.pair?.lostAt ?? now.monotonicMs;
  const record = observed.object?.record;
  const isLeaderOfRecord = group?.role === "leader" && record?.groupId === group.groupId;
  const renewMs = isLeaderOfRecord
    ? usableLeaseMs(record.durationMs, clockDrift) / 4 - (now.holderMs - observed.firstSeenAt)
    : 0;
  return [lostAt, now.monotonicMs + renewMs].filter((at) => at > now.monotonicMs);
}

function nextAction(input: ObservedInput, now: Now): GroupLeaseAction {
  const action = desiredAction(input, now);
  const givesUpTiebreaker = action.kind === "bootstrap" || (action.kind === "renew" && action.tiebreaker === null);
  return givesUpTiebreaker && input.group?.pair?.holdsTiebreaker === true ? RELEASE_TIEBREAKER : action;
}

function desiredAction(input: ObservedInput, now: Now): GroupLeaseAction {
  const { group, observed, isLeaving, isBusy } = input;
  const record = observed.object?.record ?? null;
  if (isBusy || (isLeaving && (group === null || group.role === "leaderless"))) return WAIT;
  if (group !== null && record !== null && hasGroupEnded(input, group, record, now)) {
    return isLeaving ? WAIT : { kind: "groupEnded", groupId: group.groupId };
  }
  if (group !== null && group.role !== "leaderless") {
    if (mayRenew(group, record, now)) {
      return isRenewalDue(input, group, record, now) ? renewal(input, group, now) : WAIT;
    }
    if (group.role === "follower") return WAIT;
  }
  return mayBootstrap(input, record, now) ? { kind: "bootstrap", predecessor: observed.newest } : WAIT;
}

/**
 * Whether this pod's group was released or superseded (G5). A record with a lower token base may come from a restored
 * backup, so it ends the group only if the group's own lease has expired and the other group is being renewed.
 */
function hasGroupEnded({ observedExpiry }: PolicyInput, group: LocalGroup, record: GroupRecord, now: Now): boolean {
  if (record.groupId === group.groupId) return record.isReleased;
  return record.tokenBase > group.tokenBase || (isValid(observedExpiry, now) && !isValid(group.expiresAt, now));
}

function isValid(expiresAt: HolderMs | null, now: Now): boolean {
  return expiresAt !== null && now.holderMs < expiresAt;
}

/** A Lease that does not name this group may be overwritten only while other pods are certain to be waiting (G5). */
function mayRenew(group: LocalGroup, record: GroupRecord | null, now: Now): boolean {
  return record?.groupId === group.groupId || isValid(group.expiresAt, now);
}

/** The Raft leader renews first. Followers wait longer, so they write only if the leader cannot (G3). */
function isRenewalDue(
  { observed, clockDrift, durationMs }: ObservedInput,
  group: LocalGroup,
  record: GroupRecord | null,
  now: Now,
): boolean {
  if (record?.groupId !== group.groupId) return true;
  const ageMs = now.holderMs - observed.firstSeenAt;
  // A follower raises the ceiling too, because the leader may be unable to reach the API server.
  if (group.isShortOfTokens && ageMs >= MIN_WRITE_INTERVAL_MS) return true;
  const usableMs = usableLeaseMs(record.durationMs, clockDrift);
  // A restarted pod cannot tell the age of the version, but may have learned the expiry from its peers.
  const leftMs = group.expiresAt === null ? 0 : group.expiresAt - now.holderMs;
  if (group.role === "follower") return leftMs <= usableMs / 4 || ageMs >= usableMs / 2;
  const { holder, isVacant } = group;
  const isNewHolder = holder === null ? isVacant && record.holder !== null : holder.token !== record.holder?.token;
  return (
    isPairDue(group, record) ||
    leftMs <= usableMs / 2 ||
    group.leader !== record.leader ||
    ageMs >= usableMs / 4 ||
    ((isNewHolder || durationMs > record.durationMs) && ageMs >= MIN_WRITE_INTERVAL_MS)
  );
}

function renewal({ observed, durationMs }: ObservedInput, group: LocalGroup, now: Now): GroupLeaseAction {
  const { groupId, tokenBase, leader, isVacant } = group;
  const wholeSecondsMs = durationToWrite(observed, durationMs, now);
  const previous = observed.object?.record ?? null;
  const tokenCeiling = Math.max(group.wantedTokenCeiling, previous?.groupId === groupId ? ceilingOf(previous) : 0);
  const pair = pairFor(group, previous);
  const holder = group.holder ?? (isVacant ? null : (previous?.holder ?? null));
  return {
    kind: "renew",
    record: { groupId, tokenBase, tokenCeiling, isReleased: false, durationMs: wholeSecondsMs, leader, holder, pair },
    tiebreaker: grantsTiebreaker(group, pair) ? (group.pair?.leadership ?? null) : null,
  };
}

/**
 * The duration for the next write of the Lease, whether it renews a group or bootstraps one (G3, G6).
 *
 * Pods that cannot read the new version keep relying on the one it replaces, and a pod that starts later waits only for
 * the new duration. The new duration therefore covers whatever is left of the old one.
 */
export function durationToWrite(observed: ObservedLease, wantedMs: number, now: Now): number {
  const record = observed.object?.record;
  // Only named locks can outlive a released group, and none of them outlives its group lease.
  const grantsMs = record?.isReleased === true ? namedLockTtlMs(record.longestLeaseMs ?? 0) : Infinity;
  const leftMs = observed.unchangedSince + Math.min(bootstrapWaitMs(observed, 0), grantsMs) - now.monotonicMs;
  return Math.ceil(Math.max(wantedMs, leftMs) / 1_000) * 1_000;
}

/**
 * A pod may bootstrap after a release, as the survivor of two voters, on a first installation, or once the Lease has
 * been unchanged for its full duration (G6). Not called while the pod has a Raft leader that may renew.
 */
function mayBootstrap(input: ObservedInput, record: GroupRecord | null, now: Now): boolean {
  const { observed, group, durationMs, foundNoGroup, incompatiblePeerMayHold } = input;
  if (incompatiblePeerMayHold) return false;
  if (record?.isReleased === true || mayFailOver(group, record, now)) return true;
  if (observed.object === null && observed.newest === null && group === null && foundNoGroup) return true;
  return now.monotonicMs - observed.unchangedSince >= bootstrapWaitMs(observed, durationMs);
}

/** The bootstrap wait: the last duration observed in the Lease, or `fallbackMs` if there was none. */
function bootstrapWaitMs({ object, newest }: ObservedLease, fallbackMs: number): number {
  return (object?.record ?? newest)?.durationMs ?? fallbackMs;
}

export function localPairOf(
  core: Core,
  self: Member,
  wantsTiebreaker: boolean,
  clockDrift: number,
  now: Now,
): LocalPair | null {
  const { pair } = core;
  if (pair === null) return null;
  const { role, isLeaseValid, leaderLeaseMs } = core.lockView(now);
  const cannotBeLost = pair.lastContactAt === null || (role === "leader" && isLeaseValid);
  const lostAt = cannotBeLost ? null : monotonicMs(pair.lastContactAt + usableLeaseMs(leaderLeaseMs, clockDrift));
  return { ...pair, self: self.id, wantsTiebreaker, lostAt };
}

/**
 * The voters and tiebreaker to record in the Lease. Only a Raft leader changes them, and it shares the tiebreaker only
 * once the other voter has the committed configuration (P4). Values written by another group are ignored.
 */
function pairFor(group: LocalGroup, record: GroupRecord | null): Pair | null {
  const previous = record?.groupId === group.groupId ? (record.pair ?? null) : null;
  const { pair, role } = group;
  if (role !== "leader" || pair === null || !pair.isCommitted) return previous;
  if (pair.wantsTiebreaker) return { voters: pair.voters, only: pair.self };
  return pair.isMutual ? { voters: pair.voters, only: null } : previous;
}

/**
 * Whether the recorded pair needs a write. Only a leader's own write gives it the tiebreaker, whatever the Lease shows
 * (P3).
 */
function isPairDue(group: LocalGroup, record: GroupRecord): boolean {
  const wanted = pairFor(group, record);
  const { pair } = record;
  if (wanted === null) return false;
  const isRecorded = pair?.only === wanted.only && areSameVoters(pair.voters, wanted.voters);
  return !isRecorded || (grantsTiebreaker(group, wanted) && group.pair?.holdsTiebreaker === false);
}

/** Whether `recorded` gives the tiebreaker to this node. */
function grantsTiebreaker({ pair }: LocalGroup, recorded: Pair | null): boolean {
  return pair !== null && recorded?.only === pair.self;
}

/** Whether the other voter is lost and the Lease allows this one to continue alone (P1). */
function mayFailOver(group: LocalGroup | null, record: GroupRecord | null, now: Now): boolean {
  const pair = group?.pair ?? null;
  const recorded = record?.pair ?? null;
  if (group === null || pair === null || recorded === null || record?.groupId !== group.groupId) return false;
  if (!pair.isMutual || !isLost(pair, now) || !areSameVoters(recorded.voters, pair.voters)) return false;
  return recorded.only === null || (recorded.only === pair.self && pair.isCommitted);
}

function isLost({ lostAt }: LocalPair, now: Now): boolean {
  return lostAt !== null && now.monotonicMs >= lostAt;
}

function areSameVoters(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}
