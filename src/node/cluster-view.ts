/**
 * Builds the member list and the diagnostic messages of `/cluster`, and the list of tenures of `/history`.
 *
 * Each result derives from a single view of the core. Values that this node cannot know are null or "unknown".
 */
import type { Location, Member, MemberId, MonotonicMs, Now } from "../base/types.ts";
import { majoritySize } from "../core/lease/majority.ts";
import type { Configuration } from "../core/raft/entry.ts";
import { ownerOf } from "../core/raft/tickets.ts";
import type { CoreView, PeerView } from "../core/raft/view.ts";
import type { ClusterMember, PastTenure } from "../ports/application.ts";
import { isWitnessOf } from "../ports/members.ts";
import type { GroupRecord } from "../ports/group-lease.ts";
import type { ApplicationActivity } from "./application-activity.ts";
import type { HolderWatch } from "./holder-watch.ts";
import type { Peers } from "./peers.ts";

const MS_PER_SECOND = 1_000;

export interface ClusterSources {
  readonly self: Member;
  readonly version: string;
  readonly priority: number;
  readonly peers: Peers;
  readonly locations?: ReadonlyMap<MemberId, Location>;
}

interface OwnRole {
  readonly eligible: boolean;
  readonly locksOnly: boolean;
}

export function membersOf(view: CoreView, sources: ClusterSources, pod: OwnRole, now: Now): readonly ClusterMember[] {
  const { voters, learners } = view.configuration;
  const rows = [
    ...voters.map((member) => ({ member, voter: true })),
    ...learners.map((member) => ({ member, voter: false })),
  ];

  return rows.map(({ member, voter }): ClusterMember => {
    const isSelf = member.id === sources.self.id;
    const peer = view.peers.find((known) => known.member.id === member.id);
    return {
      name: member.name,
      id: member.id,
      role: roleOf(view, member, voter, isSelf),
      voter,
      self: isSelf,
      connected: isSelf || sources.peers.isConnected(member),
      lastContactMs: isSelf ? 0 : elapsedMs(sources.peers.lastContactOf(member), now),
      version: isSelf ? sources.version : sources.peers.versionOf(member),
      matchIndex: isSelf ? view.lastIndex : (peer?.matchIndex ?? null),
      ...(isSelf ? ownCandidacy(view, pod) : peerCandidacy(view, member, peer)),
      priority: isSelf ? sources.priority : peer === undefined || peer.lastContactAt === null ? null : peer.priority,
      address: sources.peers.hostOf(member),
      ...(sources.locations?.get(member.id) ?? { node: null, zone: null }),
    };
  });
}

type Candidacy = Pick<ClusterMember, "eligible" | "wantsLeadership" | "locksOnly">;

function ownCandidacy({ wantsLock }: CoreView, pod: OwnRole): Candidacy {
  const { eligible, locksOnly } = pod;
  return { eligible, wantsLeadership: wantsLock && !locksOnly, locksOnly };
}

/** @param peer undefined unless this node is the Raft leader */
function peerCandidacy(view: CoreView, member: Member, peer: PeerView | undefined): Candidacy {
  if (peer === undefined) {
    const isIdle = view.leader === member.id && view.isLeaderIdle;
    return { eligible: reportedEligibility(view, member), wantsLeadership: isIdle ? false : null, locksOnly: null };
  }
  const { eligible, wantsLock, locksOnly, lastContactAt } = peer;
  if (lastContactAt === null) return { eligible, wantsLeadership: null, locksOnly: null };
  // A locks-only member never reports that it is eligible, although it may hold named locks.
  return { eligible: eligible || locksOnly, wantsLeadership: wantsLock && !locksOnly, locksOnly };
}

/** The member's eligibility according to the Raft leader, or null if the leader has not reported it. */
function reportedEligibility({ ineligible }: CoreView, { id }: Member): boolean | null {
  return ineligible === null ? null : !ineligible.includes(id);
}

function roleOf(view: CoreView, member: Member, voter: boolean, isSelf: boolean): ClusterMember["role"] {
  if (view.leader === member.id) return "leader";
  if (!voter) return "learner";
  if (isSelf) return view.role === "follower" ? "follower" : "candidate";
  return view.leader === null ? "unknown" : "follower";
}

function elapsedMs(at: MonotonicMs | null, now: Now): number | null {
  return at === null ? null : Math.round(now.monotonicMs - at);
}

/**
 * The sorted names of the voters that could recover from quorum loss. The Lease alone does not show that, because it
 * keeps waived tickets until the next successful write.
 */
export function ticketOwnersOf({ voters, tickets = [] }: Configuration, record: GroupRecord | null): readonly string[] {
  const owners = new Set(tickets.filter((ticket) => record?.tickets?.includes(ticket) === true).map(ownerOf));
  return voters
    .filter(({ id }) => owners.has(id))
    .map(({ name }) => name)
    .toSorted();
}

/** Describes disconnected voters or a missing Raft leader. Returns null if there is no such problem. */
export function describeQuorumProblem(members: readonly ClusterMember[], hasLeader: boolean): string | null {
  const voters = members.filter((member) => member.voter);
  const disconnected = voters.filter((member) => !member.connected).map((member) => member.name);
  if (hasLeader) return disconnected.length === 0 ? null : `not connected to this pod: ${disconnected.join(", ")}`;
  const needed = majoritySize(voters.length);
  const reachable = voters.length - disconnected.length;
  const connected = `${reachable} of ${voters.length} voters are reachable from this pod`;
  if (reachable >= needed) return `no Raft leader has been elected yet; ${connected}`;
  return (
    `no quorum: ${connected}, but ${needed} are required; missing: ${disconnected.join(", ")}. ` +
    "If they do not return, the remaining pods bootstrap a new group: within seconds if one has a recovery ticket, " +
    "and otherwise once the group lease has expired."
  );
}

/**
 * Describes an application that has stopped sending requests. Returns null if it has not.
 *
 * @param isUnrivaled This pod holds the lock, and no other pod requests it.
 */
export function describeIdleApplication(
  activity: ApplicationActivity,
  isUnrivaled: boolean,
  { monotonicMs }: Now,
): string | null {
  if (!activity.isOverdue(monotonicMs)) return null;
  const seconds = Math.round(activity.idleMs(monotonicMs) / MS_PER_SECOND);
  const message = `this pod's application has not requested the lock for ${seconds} s. Is it running?`;
  return isUnrivaled ? `${message} This pod keeps the lock because no other pod has an active application.` : message;
}

export function historyOf({ history }: CoreView, watch: HolderWatch, now: Now): readonly PastTenure[] {
  return history.map(({ holder, token, term, claim, released }, position): PastTenure => {
    const end = released ? "released" : position === 0 ? "current" : "superseded";
    const observed = {
      ...watch.seenAgo(claim, now.monotonicMs),
      cause: watch.causeOf(claim),
      ...(watch.hasLapsed(token) && { lapsed: true as const }),
    };
    return { name: holder.name, id: holder.id, token, term, end, ...observed };
  });
}

/** Call this in a witness, because no other member knows that it is one unless its name shows that. */
export function describeMisnamedWitness(group: string, members: readonly ClusterMember[]): string | null {
  if (!members.some((member) => member.self && !member.voter && !isWitnessOf(group, member))) return null;
  return `this witness has no vote, because its pod's name does not begin with "${group}-witness-". Rename it`;
}
