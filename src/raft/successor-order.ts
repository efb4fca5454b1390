/**
 * The leader's order of successors. It follows succession.ts, except that among the new pods of a rollout, a connected
 * one precedes a newer one. Only a voter is connected to the learners, and their named locks would wait for the new
 * leader's handshakes. Irrelevant to safety.
 */
import { LEARNER_CONNECT_INTERVAL_MS } from "../base/limits.ts";
import type { Member, Now } from "../base/types.ts";
import type { CoreState, Progress } from "./state.ts";
import { byFitness, bySuccession } from "./succession.ts";

/** A new leader opens this many connections to learners within a few seconds, even on a busy node. */
const MAX_MISSING_CONNECTIONS = 16;
/** A member that joined within this time is assumed to belong to the current rollout. */
const ROLLOUT_MS = 300_000;

export function successorOrder(state: CoreState, now: Now): (a: Progress, b: Progress) => number {
  const learners = state.log.configuration.learners.length;
  const missingConnections = ({ member, promotedAt }: Progress): number => {
    const votingMs = state.isVoter(member.id) ? now.monotonicMs - (promotedAt ?? -Infinity) : 0;
    return Math.max(0, learners - votingMs / LEARNER_CONNECT_INTERVAL_MS);
  };
  // A recent member may be from the previous rollout, and only a large group risks a second change of leader for it.
  const excessIfRecent = (progress: Progress): number => {
    const isRecent = now.monotonicMs - (progress.addedAt ?? -Infinity) < ROLLOUT_MS;
    return Math.max(0, (isRecent ? missingConnections(progress) : learners) - MAX_MISSING_CONNECTIONS);
  };
  const replicaSet = newReplicaSet(state);
  const missingIfNew = (progress: Progress): number =>
    replicaSetOf(progress.member) === replicaSet ? missingConnections(progress) : learners;
  return (a, b) =>
    byFitness(a, b) ||
    b.priority - a.priority ||
    missingIfNew(a) - missingIfNew(b) ||
    excessIfRecent(a) - excessIfRecent(b) ||
    bySuccession(a, b);
}

/** The ReplicaSet of the newest eligible member, unless it is the leader's. A rollout does not stop its pods. */
function newReplicaSet({ leadership, self }: CoreState): string | null {
  const eligible = [...(leadership?.progress.values() ?? [])].filter((progress) => progress.eligible);
  const [newest] = eligible.toSorted((a, b) => b.joinOrder - a.joinOrder);
  return newest === undefined || replicaSetOf(newest.member) === replicaSetOf(self)
    ? null
    : replicaSetOf(newest.member);
}

/** The names of a ReplicaSet's pods differ only after the last hyphen. So do those of all pods of a StatefulSet. */
function replicaSetOf({ name }: Member): string {
  return name.slice(0, name.lastIndexOf("-") + 1);
}
