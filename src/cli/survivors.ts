/**
 * Decides whether the running members of a lost group could still have a leader, in which case `recover` must not
 * release the group (G7).
 *
 * Counting survivors against a list of voters is not enough. A pod knows only its own configuration, if any, and
 * another survivor may have a later one in which voters were removed or learners promoted. Any two survivors can
 * therefore be a majority. A single survivor is a majority only if it is the only voter of its own configuration.
 */
import type { ClusterResponse, Survivor } from "../ports/application.ts";
import type { GroupRecord } from "../ports/group-lease.ts";
import { inNamespace } from "./format.ts";

/** The running members that this pod knows of. If this pod is a member, it comes first. */
export function knownSurvivors({ members, groupLease }: ClusterResponse): readonly Survivor[] {
  const self = members.filter((member) => member.self).map(({ name, id }) => ({ name, id, address: null }));
  return [...self, ...(groupLease.bootstrap?.survivors ?? [])];
}

/** Lists each survivor once, in the order of its first appearance. */
export function mergeSurvivors(earlier: readonly Survivor[], later: readonly Survivor[]): readonly Survivor[] {
  return [...new Map([...earlier, ...later].map((survivor) => [survivor.id, survivor])).values()];
}

/** Explains why the survivors could have a leader, and what to do. Returns null if they cannot have one. */
export function describeLeaderRisk(
  view: ClusterResponse,
  record: GroupRecord,
  survivors: readonly Survivor[],
): string | null {
  if (view.groupId !== null && view.groupId !== record.groupId) {
    // The handshake rejects probes between members of different groups.
    return `${view.self} is still a member of another group, so it cannot find survivors. Use another pod`;
  }
  if (view.groupId !== null && !view.members.some(({ self }) => self)) {
    return `${view.self} is joining or leaving the lost group, so it cannot count the survivors. Use another pod`;
  }

  const [first, ...others] = survivors;
  if (first === undefined) return null;
  if (others.length > 0) {
    return (
      `${survivors.length} pods of the lost group are still running (${namesOf(survivors)}), and may be a majority ` +
      "of its voters that can elect a leader. At most one may keep running. Restore the network between them, or " +
      `stop ${namesOf(others)} and repeat the command once their containers have exited`
    );
  }

  if (view.groupId !== null) {
    const isOnlyVoter = view.members.every(({ voter, self }) => voter === self);
    // A Raft leader can still demote the other of two voters.
    if (!isOnlyVoter && view.leader !== view.self) return null;
    return `${view.self} is the Raft leader or the only voter, and may continue the group by itself. Check with status`;
  }

  // Only a Raft leader can make itself the only voter.
  const wasLeader = (record.leader !== null && first.address === record.leader) || first.name === record.holder?.name;
  if (!wasLeader) return null;
  return (
    `${first.name}, the last leader, is still running, and this pod cannot tell whether it is the only voter. ` +
    `Stop it, or run the command there: ${inNamespace(`kubectl exec ${first.name} -c tenure -- tenure recover`, view)}`
  );
}

export function namesOf(survivors: readonly Survivor[]): string {
  return survivors.map(({ name }) => name).join(", ");
}
