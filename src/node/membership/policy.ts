/**
 * The membership policy: a pure function that selects the next member for the Raft leader to add, promote, demote or
 * remove. It uses single-server changes, and new members catch up as learners (Ongaro's dissertation, chapter 4).
 *
 * A wrong decision here can cost availability but never mutual exclusion, because src/raft/change.ts rejects unsafe
 * changes.
 */
import { MAX_MEMBERS, MAX_VOTERS, MEMBER_EVICTION_TIMEOUT_MS } from "../../base/limits.ts";
import type { Member, MemberId, MonotonicMs, Now } from "../../base/types.ts";
import { majoritySize } from "../../lease/majority.ts";
import { type LeaseTiming, usableLeaseMs } from "../../lease/timing.ts";
import type { MemberChange } from "../../raft/effect.ts";
import { allMembers } from "../../raft/entry.ts";
import type { CoreView, PeerView } from "../../raft/view.ts";

/** A fraction of the usable lease, chosen to be just below three heartbeat intervals at the default timing. */
const SYNC_TIMEOUT_FRACTION = 0.7;

export interface MembershipInput {
  /** The view of a Raft leader that is currently allowed to change the membership. */
  readonly view: CoreView;
  readonly self: Member;
  readonly timing: LeaseTiming;
  /** Incarnations that recently requested to join and are in no configuration. */
  readonly joiners: readonly Member[];
  /** When each member was added, for those that this leader added. */
  readonly addedAt: ReadonlyMap<MemberId, MonotonicMs>;
  /** When the number of voters last changed, as far as this leader knows. */
  readonly votersSince: MonotonicMs;
  readonly now: Now;
}

/** The leader's view of another member. */
interface PeerState extends PeerView {
  readonly isVoter: boolean;
  readonly sinceContactMs: number;
  readonly isResponsive: boolean;
  /** Responsive, and has every committed entry. */
  readonly isCaughtUp: boolean;
}

interface Group extends MembershipInput {
  /** All members except the leader: voters first, then learners, each in configuration order. */
  readonly others: readonly PeerState[];
  /** All voters except the leader. */
  readonly voters: readonly PeerState[];
  /** The learners that could be promoted now, in order of preference. */
  readonly standbys: readonly PeerState[];
}

/** Returns the next change, or null if none is needed. */
export function nextChange(input: MembershipInput): MemberChange | null {
  const group = groupOf(input);
  // Without a quorum no other change could commit, and it would block this one.
  if (!hasResponsiveQuorum(group.voters)) return demoteUnresponsive(group);
  return (
    promoteSuccessor(group) ??
    removeLost(group) ??
    promoteStandby(group) ??
    removeLeaver(group) ??
    addJoiner(group) ??
    demoteSurplus(group)
  );
}

/**
 * Demotes the voter that has been unresponsive the longest, if the rest form a quorum without it. This lets a group
 * with an even number of voters survive the loss of half of them, provided that the leader acts before its lease
 * expires. The voter is not removed, because it may return shortly.
 */
function demoteUnresponsive({ view, voters, timing }: Group): MemberChange | null {
  if (view.hasBacklog) return null;
  const timeoutOf = ({ matchIndex, durableStretch }: PeerState): number =>
    durableStretch * (matchIndex < view.lastIndex ? syncTimeoutMs(timing) : responseTimeoutMs(timing));
  const unresponsive = voters.filter((voter) => voter.sinceContactMs > timeoutOf(voter));
  const [longest] = unresponsive.toSorted((a, b) => b.sinceContactMs - a.sinceContactMs);
  return longest !== undefined && canDrop(voters, longest) ? { kind: "demote", id: longest.member.id } : null;
}

/**
 * A leader that is stopping, has resigned or is ineligible needs a voter to hand over to. The candidate must have
 * acknowledged the latest round, because promoting a learner that has just died could cost the quorum.
 */
function promoteSuccessor({ view, voters, standbys }: Group): MemberChange | null {
  const [successor] = standbys;
  if (mayHold(view) || successor?.eligible !== true || !successor.hasAckedLatestRound) return null;
  if (voters.some(({ isResponsive, eligible }) => isResponsive && eligible)) return null;
  if (voters.length + 1 < MAX_VOTERS) return { kind: "promote", id: successor.member.id };
  return demoteLast(voters);
}

/**
 * Removes a member that has reached the eviction timeout, or whose pod has returned as a new incarnation that has
 * caught up. A stopping leader waits only one lease duration, because only the last member can release the group.
 */
function removeLost({ view, self, others, voters, timing }: Group): MemberChange | null {
  const liveVoters = [self, ...voters.filter(({ isCaughtUp }) => isCaughtUp).map(({ member }) => member)];
  const lost = others.find((other) => {
    const hasLiveVoter = liveVoters.some(({ name }) => name === other.member.name);
    const isReplaced = hasLiveVoter || newestLearner(others, other)?.isCaughtUp === true;
    const isEvictedEarly = other.sinceContactMs > timing.leaseDurationMs && (isReplaced || view.leaving);
    return (isEvictedEarly || other.sinceContactMs > evictionTimeoutMs(timing)) && canDrop(voters, other);
  });
  return lost === undefined ? null : { kind: "remove", id: lost.member.id };
}

/**
 * Promotes learners toward an odd number of voters, because an even number tolerates no more failures than one voter
 * fewer. Two voters are the exception: with its recovery ticket either can continue alone (src/raft/tickets.ts),
 * but only once both have the configuration, so the second must have acknowledged the latest round.
 */
function promoteStandby({ voters, standbys }: Group): MemberChange | null {
  const staying = 1 + voters.filter(({ leaving }) => !leaving).length;
  const [first] = standbys;
  const missing =
    staying % 2 === 0 || (staying === 1 && first?.hasAckedLatestRound === true && !first.isLegacy) ? 1 : 2;
  if (first === undefined || standbys.length < missing || voters.length + 1 >= MAX_VOTERS) return null;
  return { kind: "promote", id: first.member.id };
}

function removeLeaver(group: Group): MemberChange | null {
  const leavers = group.others.filter(({ leaving }) => leaving);
  if (leavers.length === 0) return null;
  const removable = leavers.find((leaver) => canDrop(group.voters, leaver));
  return removable === undefined ? demoteUnresponsive(group) : { kind: "remove", id: removable.member.id };
}

function addJoiner({ others, joiners, self, timing }: Group): MemberChange | null {
  if (others.length + 1 >= MAX_MEMBERS) return null;
  // Two live pods with the same name must not keep replacing each other.
  const isAlive = ({ member, sinceContactMs }: PeerState, name: string): boolean =>
    member.name === name && sinceContactMs <= 2 * timing.heartbeatIntervalMs;
  const joiner = joiners.find(({ name }) => name !== self.name && !others.some((other) => isAlive(other, name)));
  return joiner === undefined ? null : { kind: "addLearner", member: joiner };
}

/**
 * Restores an odd number of voters, but only after the eviction timeout, because in a rolling update the missing pod
 * soon returns. A leader that may not hold the lock hands over first.
 */
function demoteSurplus({ view, voters, votersSince, now, timing }: Group): MemberChange | null {
  const [other] = voters;
  const isPair = voters.length === 1 && other?.isLegacy === false;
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

/** A learner can always be dropped. A voter can be dropped if the remaining voters can commit the change. */
function canDrop(voters: readonly PeerState[], leaver: PeerState): boolean {
  return !leaver.isVoter || hasResponsiveQuorum(voters.filter((voter) => voter !== leaver));
}

/** @param voters All voters except the leader, which always counts as responsive. */
function hasResponsiveQuorum(voters: readonly PeerState[]): boolean {
  return 1 + voters.filter(({ isResponsive }) => isResponsive).length >= majoritySize(voters.length + 1);
}

/** Prefers responsive members, then eligible ones, then higher priorities. Ties keep the configuration order. */
function byPreference(a: PeerState, b: PeerState): number {
  return (
    Number(b.isResponsive) - Number(a.isResponsive) ||
    Number(b.eligible) - Number(a.eligible) ||
    b.priority - a.priority
  );
}

function newestLearner(others: readonly PeerState[], { member }: PeerState): PeerState | undefined {
  return others.findLast((other) => !other.isVoter && other.member.name === member.name);
}

/** Shorter than the usable lease, which leaves time to demote an unresponsive voter before the lease expires. */
function responseTimeoutMs({ leaseDurationMs, clockDrift, heartbeatIntervalMs }: LeaseTiming): number {
  return Math.min(3 * heartbeatIntervalMs, usableLeaseMs(leaseDurationMs, clockDrift) - heartbeatIntervalMs);
}

/**
 * The response timeout for a voter that has not acknowledged the whole log, and so may be syncing it to disk. Its lower
 * bound scales with the lease, so that frequent heartbeats do not cause a voter with a slow disk to be demoted.
 */
function syncTimeoutMs(timing: LeaseTiming): number {
  const usableMs = usableLeaseMs(timing.leaseDurationMs, timing.clockDrift);
  return Math.max(
    responseTimeoutMs(timing),
    Math.min(SYNC_TIMEOUT_FRACTION * usableMs, usableMs - timing.heartbeatIntervalMs),
  );
}

/** Scales with the lease duration, because longer leases have longer heartbeat intervals. */
function evictionTimeoutMs({ leaseDurationMs }: LeaseTiming): number {
  return Math.max(MEMBER_EVICTION_TIMEOUT_MS, 4 * leaseDurationMs);
}

function groupOf(input: MembershipInput): Group {
  const { view, self } = input;
  const peers = new Map(view.peers.map((peer) => [peer.member.id, peer]));
  const others = allMembers(view.configuration).flatMap(({ id }) => {
    const peer = peers.get(id);
    return peer === undefined ? [] : [peerStateOf(input, peer)];
  });
  const voters = others.filter(({ isVoter }) => isVoter);
  const hasVoter = (name: string): boolean => name === self.name || voters.some(({ member }) => member.name === name);
  const standbys = others
    .filter((other) => other.isCaughtUp && !other.leaving && newestLearner(others, other) === other)
    .filter(({ member }) => !hasVoter(member.name))
    .toSorted(byPreference);
  return { ...input, others, voters, standbys };
}

function peerStateOf({ view, timing, now, addedAt }: MembershipInput, peer: PeerView): PeerState {
  const { member, lastContactAt, ackedRoundSentAt, matchIndex } = peer;
  // For a member that has never responded, count from the election or from its addition, whichever is later.
  const knownSince = Math.max(addedAt.get(member.id) ?? 0, view.leaderSeenAt ?? now.monotonicMs);
  const sinceContactMs = now.monotonicMs - (lastContactAt ?? knownSince);
  // Measured from the sending of the round, like the lease: a late reply does not renew it, so no quorum may rely on
  // one.
  const isResponsive = ackedRoundSentAt !== null && now.holderMs - ackedRoundSentAt <= responseTimeoutMs(timing);
  const isVoter = view.configuration.voters.some(({ id }) => id === member.id);
  return { ...peer, isVoter, sinceContactMs, isResponsive, isCaughtUp: isResponsive && matchIndex >= view.commitIndex };
}
