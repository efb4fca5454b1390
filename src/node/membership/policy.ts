/**
 * Whom a leader adds, promotes, demotes and removes: one step at a time, from what it knows at this moment.
 * A wrong decision here costs availability, never exclusion: src/raft/change.ts refuses what is not safe.
 */
import { MAX_MEMBERS, MAX_VOTERS, MEMBER_EVICTION_TIMEOUT_MS } from "../../base/limits.ts";
import type { Member, MemberId, MonotonicMs, Now } from "../../base/types.ts";
import { majoritySize } from "../../lease/majority.ts";
import { type LeaseTiming, usableLeaseMs } from "../../lease/timing.ts";
import type { MemberChange } from "../../raft/effect.ts";
import { allMembers } from "../../raft/entry.ts";
import type { CoreView, PeerView } from "../../raft/view.ts";

export interface MembershipInput {
  /** Of a leader that may change the members now. */
  readonly view: CoreView;
  readonly self: Member;
  readonly timing: LeaseTiming;
  /** Incarnations that asked to be taken in, lately, and are in no configuration. */
  readonly joiners: readonly Member[];
  /** When this leader added a member, where it did. */
  readonly addedAt: ReadonlyMap<MemberId, MonotonicMs>;
  /** Since when there are as many voters as now, as far as this leader knows. */
  readonly votersSince: MonotonicMs;
  readonly now: Now;
}

/** Another member, as this leader knows it. */
interface PeerState extends PeerView {
  readonly votes: boolean;
  readonly silentMs: number;
  readonly isHeard: boolean;
  /** Heard, and it has every committed entry. */
  readonly hasAll: boolean;
}

interface Group extends MembershipInput {
  /** In the order in which they came, voters first. */
  readonly others: readonly PeerState[];
  /** All voters but this leader. */
  readonly voters: readonly PeerState[];
  /** Learners that could vote at once, the preferred one first. */
  readonly standbys: readonly PeerState[];
}

/** The next step; null when there is nothing to do. */
export function nextChange(known: MembershipInput): MemberChange | null {
  const group = groupOf(known);
  // Any other change would wait for a majority, and this one would have to wait behind it.
  if (!isMajorityHeard(group.voters)) return passOverSilent(group);
  return (
    promoteSuccessor(group) ??
    removeLost(group) ??
    promotePair(group) ??
    removeLeaver(group) ??
    addJoiner(group) ??
    demoteSurplus(group)
  );
}

/**
 * With an even number of voters, the others can go on without the silent half if this leader is quick: one voter fewer
 * makes them a majority. Demoted only: it may be back in a moment.
 */
function passOverSilent({ voters, timing }: Group): MemberChange | null {
  const silent = voters.filter(({ silentMs }) => silentMs > heardWithinMs(timing));
  const [longest] = silent.toSorted((a, b) => b.silentMs - a.silentMs);
  return longest !== undefined && mayGo(voters, longest) ? { kind: "demote", id: longest.member.id } : null;
}

/**
 * A leader that stops, has resigned, or whose application does not want the lock, needs a voter to hand over to. One
 * that has just died would leave nobody a majority, so it has to answer first.
 */
function promoteSuccessor({ view, voters, standbys }: Group): MemberChange | null {
  const [heir] = standbys;
  if (mayHold(view) || heir?.eligible !== true || !heir.isUpToNow) return null;
  if (voters.some(({ isHeard, eligible }) => isHeard && eligible)) return null;
  if (voters.length + 1 < MAX_VOTERS) return { kind: "promote", id: heir.member.id };
  return demoteLast(voters);
}

/**
 * Silent for long, or its pod has come back as another incarnation that has caught up. A leader that stops does not
 * wait for who may come back: only the last member to go can release the group.
 */
function removeLost({ view, others, voters, timing }: Group): MemberChange | null {
  const lost = others.find((other) => {
    const isReplaced = newestLearner(others, other)?.hasAll === true;
    const isGivenUp = other.silentMs > timing.leaseDurationMs && (isReplaced || view.leaving);
    return (isGivenUp || other.silentMs > evictionTimeoutMs(timing)) && mayGo(voters, other);
  });
  return lost === undefined ? null : { kind: "remove", id: lost.member.id };
}

/**
 * Two voters can do without each other, by the group's object (src/raft/two-voters.ts), once both have the
 * configuration: so the second has to answer first. Any other even number survives no more failures than one fewer: two
 * are promoted, or the one that is missing.
 */
function promotePair({ voters, standbys }: Group): MemberChange | null {
  const staying = 1 + voters.filter(({ leaving }) => !leaving).length;
  const [first] = standbys;
  const missing = staying % 2 === 0 || (staying === 1 && first?.isUpToNow === true && !first.isEarlier) ? 1 : 2;
  if (first === undefined || standbys.length < missing || voters.length + 1 >= MAX_VOTERS) return null;
  return { kind: "promote", id: first.member.id };
}

function removeLeaver(group: Group): MemberChange | null {
  const leavers = group.others.filter(({ leaving }) => leaving);
  if (leavers.length === 0) return null;
  const free = leavers.find((leaver) => mayGo(group.voters, leaver));
  return free === undefined ? passOverSilent(group) : { kind: "remove", id: free.member.id };
}

function addJoiner({ others, joiners, self, timing }: Group): MemberChange | null {
  if (others.length + 1 >= MAX_MEMBERS) return null;
  // Two living pods of one name must not take turns.
  const isAlive = ({ member, silentMs }: PeerState, name: string): boolean =>
    member.name === name && silentMs <= 2 * timing.heartbeatIntervalMs;
  const joiner = joiners.find(({ name }) => name !== self.name && !others.some((other) => isAlive(other, name)));
  return joiner === undefined ? null : { kind: "addLearner", member: joiner };
}

/** Not at once: in a rolling update the missing pod is soon back. A leader that may not hold hands over first. */
function demoteSurplus({ view, voters, votersSince, now, timing }: Group): MemberChange | null {
  const [other] = voters;
  const isPair = voters.length === 1 && other?.isEarlier === false;
  const isOdd = (voters.length + 1) % 2 === 1;
  if (isOdd || isPair || !mayHold(view) || now.monotonicMs - votersSince <= evictionTimeoutMs(timing)) return null;
  return demoteLast(voters);
}

function demoteLast(voters: readonly PeerState[]): MemberChange | null {
  const last = voters.toSorted(byPreference).at(-1);
  return last === undefined ? null : { kind: "demote", id: last.member.id };
}

function mayHold({ eligible, revoked }: CoreView): boolean {
  return eligible && !revoked;
}

/** A learner may always go; a voter, if those who stay can commit that it went. */
function mayGo(voters: readonly PeerState[], leaver: PeerState): boolean {
  return !leaver.votes || isMajorityHeard(voters.filter((voter) => voter !== leaver));
}

/** @param voters all but this leader, which hears itself */
function isMajorityHeard(voters: readonly PeerState[]): boolean {
  return 1 + voters.filter(({ isHeard }) => isHeard).length >= majoritySize(voters.length + 1);
}

/** Equals stay in the order in which they came. */
function byPreference(a: PeerState, b: PeerState): number {
  return Number(b.isHeard) - Number(a.isHeard) || Number(b.eligible) - Number(a.eligible) || b.priority - a.priority;
}

function newestLearner(others: readonly PeerState[], { member }: PeerState): PeerState | undefined {
  return others.findLast((other) => !other.votes && other.member.name === member.name);
}

/** Before the lease ends that the last answer gave: there has to be time to go on without a silent one. */
function heardWithinMs({ leaseDurationMs, clockDrift, heartbeatIntervalMs }: LeaseTiming): number {
  return Math.min(3 * heartbeatIntervalMs, usableLeaseMs(leaseDurationMs, clockDrift) - heartbeatIntervalMs);
}

/** Longer leases have longer heartbeat intervals. */
function evictionTimeoutMs({ leaseDurationMs }: LeaseTiming): number {
  return Math.max(MEMBER_EVICTION_TIMEOUT_MS, 4 * leaseDurationMs);
}

function groupOf(known: MembershipInput): Group {
  const { view, self } = known;
  const peers = new Map(view.peers.map((peer) => [peer.member.id, peer]));
  const others = allMembers(view.configuration).flatMap(({ id }) => {
    const peer = peers.get(id);
    return peer === undefined ? [] : [otherOf(known, peer)];
  });
  const voters = others.filter(({ votes }) => votes);
  const hasVoter = (name: string): boolean => name === self.name || voters.some(({ member }) => member.name === name);
  const standbys = others
    .filter((other) => other.hasAll && !other.leaving && newestLearner(others, other) === other)
    .filter(({ member }) => !hasVoter(member.name))
    .toSorted(byPreference);
  return { ...known, others, voters, standbys };
}

function otherOf({ view, timing, now, addedAt }: MembershipInput, peer: PeerView): PeerState {
  const { member, heardAt, answeredAt, matchIndex } = peer;
  // Never heard by this leader: silent since the election, or since it was added after that.
  const knownSince = Math.max(addedAt.get(member.id) ?? 0, view.leaderSeenAt ?? now.monotonicMs);
  const silentMs = now.monotonicMs - (heardAt ?? knownSince);
  // As the lease is counted: a late answer does not renew it, so no majority may rest on it.
  const isHeard = answeredAt !== null && now.holderMs - answeredAt <= heardWithinMs(timing);
  const votes = view.configuration.voters.some(({ id }) => id === member.id);
  return { ...peer, votes, silentMs, isHeard, hasAll: isHeard && matchIndex >= view.commitIndex };
}
