/**
 * The ranking of voters and learners as the next leader (docs/internals/handovers.md#ranking). Irrelevant to safety:
 * any voter with the whole log may take over.
 */
import { FAILURE_MEMORY_MS, LEARNER_CONNECT_INTERVAL_MS } from "../../base/limits.ts";
import type { Now } from "../../base/types.ts";
import { isPrompt } from "./responsiveness.ts";
import type { CoreState, Progress } from "./state.ts";

/** The member with the higher score is the better successor, for the given reason. */
type Criterion = readonly [reason: string, score: (member: Progress) => number];

/** 2 if a client with an ID requests leadership, 1 if the requests are anonymous and may be a health check, else 0. */
export function demandRank(member: Pick<Progress, "eligible" | "wantsLock" | "hasClientId">): number {
  return member.eligible ? Number(member.wantsLock) + Number(member.hasClientId) : 0;
}

export class Ranking {
  readonly #criteria: Criterion[];

  constructor(state: CoreState, now: Now) {
    const forgottenAt = now.monotonicMs - FAILURE_MEMORY_MS;
    let newRevision: string | null = null;
    this.#criteria = [
      ["it is eligible", ({ eligible }) => Number(eligible)],
      ["its application requests leadership", (member) => Math.min(1, demandRank(member))],
      ["its revision has the better verdict", ({ revision }) => state.standings.get(revision ?? "") ?? 0],
      ["its application requests leadership", demandRank],
      ["it has access to the API server", ({ hasApiAccess }) => Number(hasApiAccess !== false)],
      ["it has missed no heartbeat", (member) => Number(isPrompt(member, state.timing, now))],
      ["another pod has failed more recently", ({ failedAt }) => -Math.max(failedAt ?? -Infinity, forgottenAt)],
      ["it has the highest priority", ({ priority }) => priority],
      [
        "it has the leader's revision",
        ({ revision }) => Number(state.prefersOwnRevision && revision === state.revision),
      ],
      ["it is a new pod that is already connected", (member) => -connectionCost(state, member, newRevision, now)],
      // The newest member is the least likely to be replaced soon.
      ["it joined most recently", ({ joinOrder }) => joinOrder],
    ];

    const members = [...(state.leadership?.progress.values() ?? [])];
    const revision = members.toSorted((a, b) => this.compare(a, b))[0]?.revision ?? null;
    if (revision !== state.revision) newRevision = revision;
  }

  /** Sorts the best successor first. */
  compare(a: Progress, b: Progress): number {
    const [, score] = this.#decisive(a, b) ?? [];
    return score === undefined ? 0 : score(b) - score(a);
  }

  /** Explains the choice of a member, by what sets it apart from the best of the others. */
  explain(chosen: Progress, others: readonly Progress[]): string {
    const [rival] = others.toSorted((a, b) => this.compare(a, b));
    if (rival === undefined) return "it is the only other member";
    if (this.compare(chosen, rival) > 0) return `${rival.member.name} ranks higher, but was not ready to take over`;
    return this.#decisive(chosen, rival)?.[0] ?? "no other member ranks higher";
  }

  #decisive(a: Progress, b: Progress): Criterion | undefined {
    return this.#criteria.find(([, score]) => score(a) !== score(b));
  }
}

/**
 * Only a voter is connected to the learners, whose named locks would wait for the handshakes of a new leader. That
 * advantage counts only for a pod of the new revision, because the others are about to be replaced.
 */
function connectionCost(state: CoreState, progress: Progress, newRevision: string | null, now: Now): number {
  const { member, revision, promotedAt } = progress;
  const learners = state.log.configuration.learners.length;
  if (newRevision === null || revision !== newRevision) return learners;
  const votingMs = state.isVoter(member.id) ? now.monotonicMs - (promotedAt ?? -Infinity) : 0;
  return Math.max(0, learners - votingMs / LEARNER_CONNECT_INTERVAL_MS);
}
