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
/** The Deployment's name, the hash of its pod template in the alphabet of Kubernetes, and a random suffix. */
const DEPLOYMENT_POD = /^(?<replicaSet>.+-[4-9bcdf]{6,10})-[a-z0-9]{5}$/u;
/** Kubernetes truncates a longer prefix to 58 characters, which removes the last hyphen and part of the hash. */
const TRUNCATED_POD = /^(?<replicaSet>.{58})[a-z0-9]{5}$/u;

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
    replicaSet !== null && replicaSetOf(progress.member) === replicaSet ? missingConnections(progress) : learners;
  return (a, b) =>
    byFitness(a, b) ||
    b.priority - a.priority ||
    missingIfNew(a) - missingIfNew(b) ||
    excessIfRecent(a) - excessIfRecent(b) ||
    bySuccession(a, b);
}

/** The ReplicaSet of the best successor, unless it is the leader's. A rollout does not stop its pods. */
function newReplicaSet({ leadership, self }: CoreState): string | null {
  const [best] = [...(leadership?.progress.values() ?? [])].toSorted(bySuccession);
  const replicaSet = best === undefined ? null : replicaSetOf(best.member);
  return replicaSet === replicaSetOf(self) ? null : replicaSet;
}

/** Returns null for the pods of other workloads, whose names do not reveal their revision. */
function replicaSetOf({ name }: Member): string | null {
  return (DEPLOYMENT_POD.exec(name) ?? TRUNCATED_POD.exec(name))?.groups?.["replicaSet"] ?? null;
}
