/**
 * `/cluster` and `/history`: the group as people look at it.
 *
 * Made from one view at one instant; says "unknown" where this node cannot know.
 */
import type { LogIndex, Member, MonotonicMs, Now } from "../base/types.ts";
import { majoritySize } from "../lease/majority.ts";
import type { ClusterMember, PastTenure } from "../ports/application.ts";
import type { GroupRecord } from "../ports/group-lease.ts";
import type { CoreView } from "../raft/view.ts";
import type { SeenAgo } from "./holder-watch.ts";
import type { ApplicationActivity } from "./client-sessions.ts";
import type { Peers } from "./peers.ts";

const MS_PER_SECOND = 1_000;

export interface ClusterSources {
  readonly self: Member;
  readonly version: string;
  readonly peers: Peers;
}

export function membersOf(
  view: CoreView,
  sources: ClusterSources,
  eligible: boolean,
  now: Now,
): readonly ClusterMember[] {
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
      lastContactMs: isSelf ? 0 : since(sources.peers.heardAt(member), now),
      version: isSelf ? sources.version : sources.peers.version(member),
      matchIndex: isSelf ? view.lastIndex : (peer?.matchIndex ?? null),
      eligible: isSelf ? eligible : (peer?.eligible ?? saidEligible(view, member)),
    };
  });
}

/** By the leader's word. */
function saidEligible({ ineligible }: CoreView, { id }: Member): boolean | null {
  return ineligible === null ? null : !ineligible.includes(id);
}

function roleOf(view: CoreView, member: Member, voter: boolean, isSelf: boolean): ClusterMember["role"] {
  if (view.leader === member.id) return "leader";
  if (!voter) return "learner";
  if (isSelf) return view.role === "follower" ? "follower" : "candidate";
  return view.leader === null ? "unknown" : "follower";
}

function since(at: MonotonicMs | null, now: Now): number | null {
  return at === null ? null : Math.round(now.monotonicMs - at);
}

/** What stands in the way of a holder, in plain words; null when nothing does. */
export function troubleOf(members: readonly ClusterMember[], hasLeader: boolean): string | null {
  const voters = members.filter((member) => member.voter);
  const silent = voters.filter((member) => !member.connected).map((member) => member.name);
  if (hasLeader) return silent.length === 0 ? null : `not connected from here: ${silent.join(", ")}`;
  const needed = majoritySize(voters.length);
  const reachable = voters.length - silent.length;
  const connected = `${reachable} of ${voters.length} voters are connected from here`;
  if (reachable >= needed) return `no leader yet; ${connected}`;
  return (
    `no majority: ${connected}, ${needed} are needed; missing: ${silent.join(", ")}. ` +
    "If they do not come back, the other pods form a new group by themselves, once the group lease has ended."
  );
}

/**
 * What keeps a pod from being in a group.
 *
 * @param others pods of another protocol, for which it waits; none: all have ended a moment ago; null: it does not wait
 */
export function waitsFor(
  record: GroupRecord | null,
  troubles: readonly string[],
  others: readonly string[] | null,
): string {
  if (others?.length === 0) {
    return "not in a group yet: pods of another version of tenure have just ended. A new group follows in seconds";
  }
  if (others !== null) {
    const why = "it waits until pods are replaced that run another version of tenure, which it cannot talk to";
    return `not in a group yet: ${why}: ${others.join(", ")}`;
  }
  const [first] = troubles;
  if (first !== undefined) return `not in a group yet: ${first}`;
  if (record === null || record.isReleased) return "not in a group yet: this pod looks for one, or forms one";
  const seconds = record.durationMs / MS_PER_SECOND;
  return (
    "not in a group yet: it asks to be taken in. If no member answers, a new group follows when the group lease has " +
    `not been renewed for ${seconds} s`
  );
}

/** An application that does not ask; null when it does. */
export function silence(activity: ApplicationActivity, holds: boolean, { monotonicMs }: Now): string | null {
  if (!activity.isSilent(monotonicMs)) return null;
  const seconds = Math.round(activity.silentMs(monotonicMs) / MS_PER_SECOND);
  const what = `this pod's application has not asked for the lock for ${seconds} s. Does it run?`;
  return holds ? `${what} This pod holds the lock, and no other pod has an application that could take over.` : what;
}

export function historyOf({ history }: CoreView, seenAgo: (claim: LogIndex) => SeenAgo): readonly PastTenure[] {
  return history.map(({ holder, token, term, claim, released }, position): PastTenure => {
    const end = released ? "released" : position === 0 ? "current" : "superseded";
    return { name: holder.name, id: holder.id, token, term, end, ...seenAgo(claim) };
  });
}
