/**
 * Spreads the connections between a newly promoted voter and the learners over time. In a large group, their handshakes
 * would otherwise stall that voter just when the quorum begins to depend on it. Both ends derive the same schedule from
 * the configuration.
 */
import { LEARNER_CONNECT_INTERVAL_MS } from "../base/limits.ts";
import type { Member, MemberId, MonotonicMs } from "../base/types.ts";
import type { Configuration } from "../core/raft/entry.ts";

const LONG_AGO = -Infinity;

export class ConnectionPacer {
  /** When this node saw each voter's promotion. Null while this node is not in a group. */
  #promotedAt: ReadonlyMap<MemberId, number> | null = null;
  #learners: readonly Member[] = [];

  /** The voters of a group that this node has just entered do not count as new. */
  update(configuration: Configuration | null, now: MonotonicMs): void {
    const known = this.#promotedAt;
    const promotedAt = (id: MemberId): number => (known === null ? LONG_AGO : (known.get(id) ?? now));
    this.#promotedAt = configuration && new Map(configuration.voters.map(({ id }) => [id, promotedAt(id)]));
    this.#learners = configuration?.learners ?? [];
  }

  /** Whether it is time for the two members to connect. Only a pair of a voter and a learner ever waits. */
  isDue(one: Member, other: Member, now: MonotonicMs): boolean {
    return now >= Math.max(this.#dueAt(one, other), this.#dueAt(other, one));
  }

  #dueAt(voter: Member, learner: Member): number {
    const position = this.#learners.findIndex(({ id }) => id === learner.id);
    const promotedAt = this.#promotedAt?.get(voter.id) ?? LONG_AGO;
    return position < 0 ? LONG_AGO : promotedAt + position * LEARNER_CONNECT_INTERVAL_MS;
  }
}
