/**
 * The order in which members are preferred as the next leader (docs/guides/choosing-the-leader.md). Irrelevant to
 * safety: any voter with the whole log may take over.
 */

/** What the leader knows about a member that might succeed it. */
export interface Candidacy {
  readonly eligible: boolean;
  readonly wantsLock: boolean;
  readonly hasClientId: boolean;
  /** Null if the member does not monitor its access to the API server. */
  readonly hasApiAccess: boolean | null;
  readonly priority: number;
  /** Higher for a member that joined later; see `RaftLog.joinOrderOf`. */
  readonly joinOrder: number;
}

/** 2 if a client with an ID requests leadership, 1 if the requests are anonymous and may be a health check, else 0. */
export function demandRank(member: Pick<Candidacy, "eligible" | "wantsLock" | "hasClientId">): number {
  return member.eligible ? Number(member.wantsLock) + Number(member.hasClientId) : 0;
}

/** Sorts the members that could do a leader's work first. */
export function byFitness(a: Candidacy, b: Candidacy): number {
  return (
    Number(b.eligible) - Number(a.eligible) ||
    demandRank(b) - demandRank(a) ||
    Number(a.hasApiAccess === false) - Number(b.hasApiAccess === false)
  );
}

/** Sorts the best successor first. The newest member wins a tie, because a rollout has already replaced its pod. */
export function bySuccession(a: Candidacy, b: Candidacy): number {
  return byFitness(a, b) || b.priority - a.priority || b.joinOrder - a.joinOrder;
}
