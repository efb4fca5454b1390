/** The input of the membership policy, and the leader's view of its group that policy.ts derives from it. */
import type { Location, Member, MemberId, MonotonicMs, Now } from "../../base/types.ts";
import type { LeaseTiming } from "../../core/lease/timing.ts";
import { allMembers } from "../../core/raft/entry.ts";
import { isKeepingUp, isResponsive as hasResponded, responseTimeoutMs } from "../../core/raft/responsiveness.ts";
import { demandRank } from "../../core/raft/succession.ts";
import type { CoreView, PeerView } from "../../core/raft/view.ts";
import { isWitnessOf } from "../../ports/members.ts";
import { closeness, countMajorities } from "./spread.ts";

/** The bids of members for a voter's seat, beyond their current status. */
export interface SeatBids {
  /** The member that the leader wants to hand over to. */
  readonly requested: MemberId | null;
  /** The highest `demandRank` that the member has reported lately. */
  readonly recentDemandOf: (id: MemberId) => number;
  /** Whether a sync of the member has lately been too slow for a voter. */
  readonly isSlow: (id: MemberId) => boolean;
}

export interface MembershipInput {
  /** The view of a Raft leader that is currently allowed to change the membership. */
  readonly view: CoreView;
  readonly self: Member;
  /** Witnesses are recognized by names that begin with that of the group. */
  readonly groupName: string;
  readonly timing: LeaseTiming;
  /** Incarnations that recently requested to join and are in no configuration. */
  readonly joiners: readonly Member[];
  /** When each member was added, for those that this leader added. */
  readonly addedAt: ReadonlyMap<MemberId, MonotonicMs>;
  /** When the number of voters last changed, as far as this leader knows. */
  readonly votersSince: MonotonicMs;
  readonly bids: SeatBids;
  /** The recovery tickets that this node last saw in the Lease. */
  readonly publishedTickets: readonly string[];
  /** The members that exceed their TENURE_MAX_MEMBERS, and hold no named lock. */
  readonly surplus?: readonly MemberId[];
  readonly locations?: ReadonlyMap<MemberId, Location>;
  /** The leader is the last voter, and can no longer admit or promote a member (G9). */
  readonly isClosed?: boolean;
  /** The leader releases the group as soon as it is the only voter (G8, G10). */
  readonly isReleasing?: boolean;
  readonly now: Now;
}

/** The leader's view of another member. */
export interface PeerState extends PeerView {
  readonly isVoter: boolean;
  readonly sinceContactMs: number;
  readonly isResponsive: boolean;
  /** Not responsive, but too early to give up on: it has yet to reply to a new leader, or its replies are late. */
  readonly isAwaited: boolean;
  /** Responsive, and has every committed entry or keeps up with a busy log. */
  readonly isCaughtUp: boolean;
  /** A witness that is responsive and stays. */
  readonly isWitness: boolean;
  readonly isRequested: boolean;
  readonly recentDemand: number;
  readonly location: Location | undefined;
  /** How close the member is to the other voters that stay. */
  readonly crowding: number;
  /** How many of the member's node and zone have a majority if the member votes. */
  readonly majorities: number;
}

export interface Group extends MembershipInput {
  /** All members except the leader: voters first, then learners, each in configuration order. */
  readonly others: readonly PeerState[];
  /** All voters except the leader. */
  readonly voters: readonly PeerState[];
  /** The learners that could be promoted now, in order of preference. */
  readonly spares: readonly PeerState[];
  /** The newest learner of each pod name. */
  readonly newestLearners: ReadonlyMap<string, PeerState>;
  /** Orders members by their bid for a seat. Priority breaks a tie, unless it would give a node or zone a majority. */
  readonly bySeat: (a: PeerState, b: PeerState) => number;
}

export function groupOf(input: MembershipInput): Group {
  const { view, self } = input;
  const peers = new Map(view.peers.map((peer) => [peer.member.id, peer]));
  const seats = view.configuration.voters
    .filter(({ id }) => !(peers.get(id) ?? view).leaving)
    .map(({ id }) => input.locations?.get(id));
  const others = allMembers(view.configuration).flatMap(({ id }) => {
    const peer = peers.get(id);
    return peer === undefined ? [] : [peerStateOf(input, peer, seats)];
  });

  const voters = others.filter(({ isVoter }) => isVoter);
  const hasVoter = (name: string): boolean => name === self.name || voters.some(({ member }) => member.name === name);
  const newestLearners = new Map(others.filter(({ isVoter }) => !isVoter).map((other) => [other.member.name, other]));
  const promotable = others
    .filter((other) => other.isCaughtUp && !other.leaving && newestLearners.get(other.member.name) === other)
    .filter(({ member, locksOnly }) => !locksOnly && !hasVoter(member.name));

  // A member without a location would appear to be far from all others.
  const isLocated = [...voters, ...promotable].every(({ location }) => location !== undefined);
  const bySeat: Group["bySeat"] = (a, b) =>
    isLocated
      ? byBid(a, b) || a.majorities - b.majorities || b.priority - a.priority || a.crowding - b.crowding
      : byPreference(a, b);
  // On a tie the newest wins, so that a rolling update does not give seats to the pods that it stops next.
  const spares = promotable.toReversed().toSorted(bySeat);
  return { ...input, others, voters, spares, newestLearners, bySeat };
}

/** For a member that has never responded, this counts from the election or from its addition, whichever is later. */
export function sinceContactMsOf(
  { member, lastContactAt }: PeerView,
  { view, addedAt, now }: Pick<MembershipInput, "view" | "addedAt" | "now">,
): number {
  const knownSince = Math.max(addedAt.get(member.id) ?? 0, view.leaderSeenAt ?? now.monotonicMs);
  return now.monotonicMs - (lastContactAt ?? knownSince);
}

/** @param seats The locations of the voters that stay. */
function peerStateOf(input: MembershipInput, peer: PeerView, seats: readonly (Location | undefined)[]): PeerState {
  const { view, timing, now, bids, locations } = input;
  const { member, ackedRoundSentAt, matchIndex } = peer;

  const sinceContactMs = sinceContactMsOf(peer, input);
  const isResponsive = hasResponded(ackedRoundSentAt, timing, now);
  const isAwaited = !isResponsive && sinceContactMs <= responseTimeoutMs(timing);
  const isVoter = view.configuration.voters.some(({ id }) => id === member.id);
  const isCaughtUp = isResponsive && (matchIndex >= view.commitIndex || isKeepingUp(peer.lagMs, timing));
  const isWitness = isWitnessOf(input.groupName, { name: member.name, eligible: peer.eligible });

  const location = locations?.get(member.id);
  const isSeated = isVoter && !peer.leaving;
  const own = isSeated ? closeness(location, location) : 0;
  const crowding = seats.reduce((sum, seat) => sum + closeness(location, seat), 0) - own;

  return {
    ...peer,
    isVoter,
    sinceContactMs,
    isResponsive,
    isAwaited,
    isCaughtUp,
    isWitness: isWitness && isResponsive && !peer.leaving,
    isRequested: bids.requested === member.id,
    recentDemand: bids.recentDemandOf(member.id),
    location,
    crowding,
    majorities: countMajorities(location, isSeated ? seats : [...seats, location]),
  };
}

export function byPreference(a: PeerState, b: PeerState): number {
  return byBid(a, b) || b.priority - a.priority;
}

/** Orders members by their bid for a seat that is not reserved, the best first. */
export function byBid(a: PeerState, b: PeerState): number {
  return (
    Number(b.isResponsive) - Number(a.isResponsive) ||
    Number(a.locksOnly) - Number(b.locksOnly) ||
    Number(b.eligible) - Number(a.eligible) ||
    Number(b.isRequested) - Number(a.isRequested) ||
    b.recentDemand - a.recentDemand ||
    demandRank(b) - demandRank(a) ||
    Number(a.isWitness) - Number(b.isWitness)
  );
}
