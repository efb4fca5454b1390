/**
 * What no member has reported to a new leader may still be held by an answer of an earlier one (N5). So nobody gets it
 * before every such answer has ended.
 *
 * Each of them rests on a round that a majority accepted. That has a voter in common with any majority that reports.
 */
import { type MemberId, type MonotonicMs, monotonicMs, type Now, type Term } from "../base/types.ts";
import { soonestOfMajority } from "../lease/majority.ts";
import { namedLockTtlMs } from "../lease/timing.ts";
import type { LeadershipView, LeadingView } from "../raft/leadership-view.ts";

/** What a voter reports to a new leader: until when answers of earlier terms may count that rest on its promises. */
export class PriorGrantBound {
  readonly #startEnd: MonotonicMs;
  /** What the leader of that term has said of those before it. */
  #told: { readonly term: Term; readonly until: MonotonicMs } | null = null;
  /** The same, of leaders before that one. */
  #toldBefore: MonotonicMs | null = null;

  /**
   * @param startedAt when this process became a member. What it had promised before, also to the leader of an earlier
   * group, it does not know any more
   */
  constructor(startedAt: Now, leaseDurationMs: number) {
    this.#startEnd = monotonicMs(startedAt.monotonicMs + namedLockTtlMs(leaseDurationMs));
  }

  /** A leader tells how long that takes. This voter may have come since, or an earlier leader had a longer D. */
  hear(term: Term, until: MonotonicMs): void {
    if (this.#told?.term === term && this.#told.until <= until) return;
    if (this.#told !== null && this.#told.term < term) {
      this.#toldBefore = monotonicMs(Math.max(this.#toldBefore ?? this.#told.until, this.#told.until));
    }
    this.#told = { term, until };
  }

  end({ term, earlierPromiseEnd, largestPromiseMs, longGrantsEnd }: LeadershipView): MonotonicMs {
    const promised = earlierPromiseEnd + namedLockTtlMs(largestPromiseMs) - largestPromiseMs;
    const told = this.#told !== null && this.#told.term < term ? this.#told.until : promised;
    return monotonicMs(Math.max(promised, longGrantsEnd, this.#startEnd, told, this.#toldBefore ?? promised));
  }
}

/** A new leader's grace period: the time in which it grants no lock whose previous holder it does not know. */
export class GracePeriod {
  /** The voters when this leadership began. A grant of an earlier leader cannot depend on those that joined later. */
  readonly #initialVoters: readonly MemberId[];
  readonly #latestEnd: MonotonicMs;
  readonly #reports = new Map<MemberId, MonotonicMs>();
  #voters: readonly MemberId[];
  #transferredEnd: MonotonicMs | null;

  /** @param latestEnd by this node's own promises, every grant of an earlier leader has expired then */
  constructor({ voters, tookOver }: LeadingView, latestEnd: MonotonicMs) {
    this.#initialVoters = voters;
    this.#voters = voters;
    this.#latestEnd = latestEnd;
    this.#transferredEnd = tookOver ? latestEnd : null;
  }

  /** Null: no majority has reported yet. */
  get until(): MonotonicMs | null {
    return this.#transferredEnd ?? this.#reportedEnd;
  }

  /** Not before a majority has reported: most pods know named locks then, and the next leader is likely to. */
  isOver(now: Now): boolean {
    const { until } = this;
    return until !== null && now.monotonicMs >= until && this.#reportedEnd !== null;
  }

  report(from: MemberId, promisedMs: number, now: Now): void {
    this.#reports.set(from, monotonicMs(now.monotonicMs + promisedMs));
  }

  setVoters(voters: readonly MemberId[]): void {
    this.#voters = voters;
  }

  /** The previous leader sent the end of its own grace period with its table. */
  endAt(until: MonotonicMs): void {
    this.#transferredEnd = until;
  }

  /**
   * The initial voters may never report: they may have left first, or run a version without named locks. The reports of
   * the voters that replaced them say nothing about earlier leaders, so this leader's own bound applies as well.
   */
  get #reportedEnd(): MonotonicMs | null {
    const initial = this.#reportedByMajorityOf(this.#initialVoters);
    if (initial !== null) return initial;
    const current = this.#reportedByMajorityOf(this.#voters);
    return current === null ? null : monotonicMs(Math.max(current, this.#latestEnd));
  }

  #reportedByMajorityOf(voters: readonly MemberId[]): MonotonicMs | null {
    return soonestOfMajority(voters.map((id) => this.#reports.get(id) ?? null));
  }
}
