/**
 * What a pod does about the group lease: look at it, renew it, found a group, or leave one that is over; and when it
 * looks again. A pure function of what is known, rule by rule (docs/internals/group-lease.md).
 *
 * Two voters do without each other by the group's object (docs/internals/group-lease.md#two-voters): what a leader
 * writes of them into it, and when one of them founds the next group at once.
 */
import { type HolderMs, type Member, monotonicMs, type MonotonicMs, type Now } from "../../base/types.ts";
import { namedLockTtlMs, usableLeaseMs } from "../../lease/timing.ts";
import { ceilingOf } from "../../lease/token.ts";
import type { GroupRecord, Pair } from "../../ports/group-lease.ts";
import type { Core } from "../../raft/core.ts";
import type { PairView } from "../../raft/two-voters.ts";
import type { ObservedLease } from "./tracker.ts";

/** This node as one of two voters. */
export interface OwnPair extends PairView {
  readonly self: string;
  /** This leader is about to change the voters, or will be if the other one stays silent. */
  readonly wantsToBeAlone: boolean;
  /** From then on the other one counts as lost, if nothing is heard of it before; null: this leader has its promise. */
  readonly lostAt: MonotonicMs | null;
}

export function ownPairOf(
  core: Core,
  self: Member,
  wantsToBeAlone: boolean,
  clockDrift: number,
  now: Now,
): OwnPair | null {
  const { pair } = core;
  if (pair === null) return null;
  const { role, leaseRuns, leaderLeaseMs } = core.lockView(now);
  const isServed = pair.heardAt === null || (role === "leader" && leaseRuns);
  const lostAt = isServed ? null : monotonicMs(pair.heardAt + usableLeaseMs(leaderLeaseMs, clockDrift));
  return { ...pair, self: self.id, wantsToBeAlone, lostAt };
}

/** What the object is to say of the voters. Only a leader changes it; an object of another group says nothing. */
export function pairFor(own: OwnGroup, record: GroupRecord | null): Pair | null {
  const before = record?.groupId === own.groupId ? (record.pair ?? null) : null;
  const { pair, standing } = own;
  if (standing !== "leads" || pair === null || !pair.isCommitted) return before;
  if (pair.wantsToBeAlone) return { voters: pair.voters, only: pair.self };
  return pair.isMutual ? { voters: pair.voters, only: null } : before;
}

/** A leader that has to be alone needs a success of its own, whatever the object says. */
export function isPairDue(own: OwnGroup, record: GroupRecord): boolean {
  const wanted = pairFor(own, record);
  const { pair } = record;
  if (wanted === null) return false;
  const isShown = pair?.only === wanted.only && isSame(pair.voters, wanted.voters);
  return !isShown || (isAlone(own, wanted) && own.pair?.isNamedAlone === false);
}

/** Whether nobody but this node may go on by it. */
export function isAlone({ pair }: OwnGroup, named: Pair | null): boolean {
  return pair !== null && named?.only === pair.self;
}

/** The other one is lost, and the object lets this one go on without it. */
export function mayFailOver(own: OwnGroup | null, record: GroupRecord | null, now: Now): boolean {
  const pair = own?.pair ?? null;
  const named = record?.pair ?? null;
  if (own === null || pair === null || named === null || record?.groupId !== own.groupId) return false;
  if (!pair.isMutual || !isLost(pair, now) || !isSame(named.voters, pair.voters)) return false;
  return named.only === null || (named.only === pair.self && pair.isCommitted);
}

export function isLost({ lostAt }: OwnPair, now: Now): boolean {
  return lostAt !== null && now.monotonicMs >= lostAt;
}

function isSame(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}

/** The group that this pod is a member of. */
export interface OwnGroup {
  readonly groupId: string;
  readonly tokenBase: number;
  /** The token ceiling to write: a full headroom above the log, and never below one that this pod knows (G8). */
  readonly wantedTokenCeiling: number;
  /** The ceiling should be raised without waiting for the next regular renewal. */
  readonly isShortOfTokens: boolean;
  /** `leads`: a majority has acknowledged it lately. `follows`: it hears a leader. `alone`: neither. */
  readonly standing: "leads" | "follows" | "alone";
  /** Until when the group may have a holder, as far as this pod can tell. */
  readonly end: HolderMs | null;
  /** `host:port` of the leader. */
  readonly leader: string | null;
  readonly holder: GroupRecord["holder"];
  /** Null unless this is one of two voters. */
  readonly pair: OwnPair | null;
  /** Nobody has held for longer than it takes to find the next holder. */
  readonly isVacant: boolean;
}

/** What the node knows of itself. */
export interface LocalState {
  readonly own: OwnGroup | null;
  /** T as this pod would set it, in ms: whole seconds. */
  readonly durationMs: number;
  /** Everyone whom the service lists was asked, and nobody is a member of a group. */
  readonly isNobodyElse: boolean;
  /** A pod of another protocol may hold the lock, of a group that the object does not show. */
  readonly othersMayHold: boolean;
  /** It was told to stop. */
  readonly isLeaving: boolean;
  /** It enters or leaves a group right now, or has failed. */
  readonly isBusy: boolean;
}

export interface PolicyInput extends LocalState {
  /** Null: no answer yet. */
  readonly sight: ObservedLease | null;
  /** The last request has failed, or somebody else was first: to look again then. Null: the object is as seen. */
  readonly retryAt: MonotonicMs | null;
  /** From 0 up to, not including, 1: so that pods do not ask in step. */
  readonly random: number;
  /** Until when the group that the object names may have a holder, as far as reads have shown; null: they have not. */
  readonly shownEnd: HolderMs | null;
  readonly clockDrift: number;
}

export type GroupLeaseAction =
  | { readonly kind: "nothing" }
  | { readonly kind: "look" }
  /** The group of this pod is over: forget it, and join as a new member. */
  | { readonly kind: "over"; readonly groupId: string }
  /** `alone`: the leadership that it names alone of two voters; null: none. */
  | { readonly kind: "renew"; readonly record: GroupRecord; readonly alone: number | null }
  /** This leader is named alone, and the next write ends that: from now on it leaves the two voters as they are. */
  | { readonly kind: "giveBack" }
  /** A group after this one; null: there was none. */
  | { readonly kind: "found"; readonly after: GroupRecord | null };

export interface Decision {
  readonly step: GroupLeaseAction;
  /** When to decide again, if nothing happens before. */
  readonly againAt: MonotonicMs;
}

/** A step by what the object shows. */
type Seen = PolicyInput & { readonly sight: ObservedLease };

const NOTHING: GroupLeaseAction = { kind: "nothing" };
const LOOK: GroupLeaseAction = { kind: "look" };
const GIVE_BACK: GroupLeaseAction = { kind: "giveBack" };
/** How often a pod looks that has no group, or hears no leader: a group may be released, or founded, at any moment. */
const SEARCHING_MS = 1_000;
/** What is new without being urgent is written at most this often: the holder, for people, and a longer T. */
const NEWS_INTERVAL_MS = 1_000;

export function decide(situation: PolicyInput, now: Now): Decision {
  const { sight, retryAt } = situation;
  if (sight === null || retryAt !== null) {
    // What was seen last may be out of date.
    const againAt = retryAt ?? now.monotonicMs;
    return { step: now.monotonicMs >= againAt ? LOOK : NOTHING, againAt };
  }
  const seen = { ...situation, sight };
  const step = nextStep(seen, now);
  const lookAt = nextLook(seen, now);
  // A renewal does not wait for a look, which may take long: it fails anyway if the object has changed.
  const isWrite = step.kind === "renew" || step.kind === "giveBack";
  if (now.monotonicMs >= lookAt && !isWrite) return { step: LOOK, againAt: lookAt };
  return { step, againAt: monotonicMs(Math.min(lookAt, ...changesAt(seen, now))) };
}

/** G1 */
function nextLook({ own, durationMs, random, sight }: Seen, now: Now): MonotonicMs {
  const tenthMs = (sight.object?.record?.durationMs ?? durationMs) / 10;
  const isSearching = own === null || own.standing === "alone" || (own.pair !== null && isLost(own.pair, now));
  const everyMs = isSearching ? Math.min(SEARCHING_MS, tenthMs) : tenthMs;
  return monotonicMs(sight.answeredAt + everyMs * (0.75 + random / 4));
}

/** When time alone will lead to another step: a renewal, or one of two voters is lost. */
function changesAt({ own, sight, clockDrift }: Seen, now: Now): readonly number[] {
  const lostAt = own?.pair?.lostAt ?? now.monotonicMs;
  const record = sight.object?.record;
  const isOwn = own?.standing === "leads" && record?.groupId === own.groupId;
  const renewMs = isOwn ? usableLeaseMs(record.durationMs, clockDrift) / 4 - (now.holderMs - sight.firstSeenAt) : 0;
  return [lostAt, now.monotonicMs + renewMs].filter((at) => at > now.monotonicMs);
}

function nextStep(situation: Seen, now: Now): GroupLeaseAction {
  const step = stepOf(situation, now);
  const isEnd = step.kind === "found" || (step.kind === "renew" && step.alone === null);
  return isEnd && situation.own?.pair?.isNamedAlone === true ? GIVE_BACK : step;
}

function stepOf(situation: Seen, now: Now): GroupLeaseAction {
  const { own, sight, isLeaving, isBusy } = situation;
  const record = sight.object?.record ?? null;
  if (isBusy || (isLeaving && (own === null || own.standing === "alone"))) return NOTHING;
  if (own !== null && record !== null && isOver(situation, own, record, now)) {
    return isLeaving ? NOTHING : { kind: "over", groupId: own.groupId };
  }
  if (own !== null && own.standing !== "alone") {
    if (mayRenew(own, record, now)) {
      return isRenewalDue(situation, own, record, now) ? renewal(situation, own, now) : NOTHING;
    }
    if (own.standing === "follows") return NOTHING;
  }
  return mayBootstrap(situation, record, now) ? { kind: "found", after: sight.newest } : NOTHING;
}

/** G5. A missing or blank object, or one of before this group's time, is no reason, unless a group lives by it. */
function isOver({ shownEnd }: PolicyInput, own: OwnGroup, record: GroupRecord, now: Now): boolean {
  if (record.groupId === own.groupId) return record.isReleased;
  return record.tokenBase > own.tokenBase || (runs(shownEnd, now) && !runs(own.end, now));
}

function runs(end: HolderMs | null, now: Now): boolean {
  return end !== null && now.holderMs < end;
}

/** G5: what is not this group's is taken again only while others are certain to wait. */
function mayRenew(own: OwnGroup, record: GroupRecord | null, now: Now): boolean {
  return record?.groupId === own.groupId || runs(own.end, now);
}

/** G3 */
function isRenewalDue(
  { sight, clockDrift, durationMs }: Seen,
  own: OwnGroup,
  record: GroupRecord | null,
  now: Now,
): boolean {
  if (record?.groupId !== own.groupId) return true;
  const ageMs = now.holderMs - sight.firstSeenAt;
  // A follower raises the ceiling too, because the leader may be unable to reach the API server.
  if (own.isShortOfTokens && ageMs >= NEWS_INTERVAL_MS) return true;
  const usableMs = usableLeaseMs(record.durationMs, clockDrift);
  // Who has restarted may see an old version for the first time, and know of its end from others.
  const leftMs = own.end === null ? 0 : own.end - now.holderMs;
  if (own.standing === "follows") return leftMs <= usableMs / 4 || ageMs >= usableMs / 2;
  const { holder, isVacant } = own;
  const isNewHolder = holder === null ? isVacant && record.holder !== null : holder.token !== record.holder?.token;
  return (
    isPairDue(own, record) ||
    leftMs <= usableMs / 2 ||
    own.leader !== record.leader ||
    ageMs >= usableMs / 4 ||
    ((isNewHolder || durationMs > record.durationMs) && ageMs >= NEWS_INTERVAL_MS)
  );
}

function renewal({ sight, durationMs }: Seen, own: OwnGroup, now: Now): GroupLeaseAction {
  const { groupId, tokenBase, leader, isVacant } = own;
  const wholeSecondsMs = durationToWrite(sight, durationMs, now);
  const before = sight.object?.record ?? null;
  const tokenCeiling = Math.max(own.wantedTokenCeiling, before?.groupId === groupId ? ceilingOf(before) : 0);
  const pair = pairFor(own, before);
  const holder = own.holder ?? (isVacant ? null : (before?.holder ?? null));
  return {
    kind: "renew",
    record: { groupId, tokenBase, tokenCeiling, isReleased: false, durationMs: wholeSecondsMs, leader, holder, pair },
    alone: isAlone(own, pair) ? (own.pair?.leadership ?? null) : null,
  };
}

/**
 * The duration for the next write of the Lease, whether it renews a group or bootstraps one (G3, G6).
 *
 * Pods that cannot read the new version keep relying on the one it replaces, and a pod that starts later waits only for
 * the new duration. The new duration therefore covers whatever is left of the old one.
 */
export function durationToWrite(sight: ObservedLease, wantedMs: number, now: Now): number {
  const record = sight.object?.record;
  // Only named locks can outlive a released group, and none of them outlives its group lease.
  const grantsMs = record?.isReleased === true ? namedLockTtlMs(record.longestLeaseMs ?? 0) : Infinity;
  const leftMs = sight.since + Math.min(waitMs(sight, 0), grantsMs) - now.monotonicMs;
  return Math.ceil(Math.max(wantedMs, leftMs) / 1_000) * 1_000;
}

/** G6. A pod that hears a leader that may renew does not come here. */
function mayBootstrap(situation: Seen, record: GroupRecord | null, now: Now): boolean {
  const { sight, own, durationMs, isNobodyElse, othersMayHold } = situation;
  if (othersMayHold) return false;
  if (record?.isReleased === true || mayFailOver(own, record, now)) return true;
  if (sight.object === null && sight.newest === null && own === null && isNobodyElse) return true;
  return now.monotonicMs - sight.since >= waitMs(sight, durationMs);
}

/** T of the object, as last seen. */
function waitMs({ object, newest }: ObservedLease, unknownMs: number): number {
  return (object?.record ?? newest)?.durationMs ?? unknownMs;
}
