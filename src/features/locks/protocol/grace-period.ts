/**
 * The grace period of a new leader, as in NFS lock recovery (N5).
 *
 * The lock table is not replicated, so a lock that no member has reported to a new leader may still be held by a
 * partitioned pod under a grant from an earlier leader. The new leader grants no such lock until all those grants have
 * expired.
 *
 * Each grant depends on a round that a quorum acknowledged, and that quorum intersects any quorum that reports to the
 * new leader. Every voter therefore computes a bound on the grants that it may have backed (PriorGrantBound), and the
 * leader waits until the bounds of a quorum have passed (GracePeriod).
 */
import { type MemberId, type MonotonicMs, monotonicMs, type Now, type Term } from "../../../base/types.ts";
import { smallestOfMajority } from "../../../core/lease/majority.ts";
import { namedLockTtlMs } from "../../../core/lease/timing.ts";
import type { LeadershipView, LeadingView } from "../../../core/raft/leadership-view.ts";

/** A voter's upper bound on the expiry of the grants that leaders of earlier terms made with its support. */
export class PriorGrantBound {
  readonly #startupBound: MonotonicMs;
  /** The end of the grace period that the most recent leader has announced. */
  #announced: { readonly term: Term; readonly until: MonotonicMs } | null = null;
  /** The latest end that was announced in the terms before that. */
  #announcedEarlier: MonotonicMs | null = null;

  /**
   * @param startedAt when this process became a member. It does not know what was promised before, including in an
   * earlier group, so it assumes that a grant was made at that moment.
   */
  constructor(startedAt: Now, leaseDurationMs: number) {
    this.#startupBound = monotonicMs(startedAt.monotonicMs + namedLockTtlMs(leaseDurationMs));
  }

  /**
   * Records the end of a leader's grace period. The voter's own promises may not cover it, because the voter may have
   * joined since, or an earlier leader may have used a longer lease.
   */
  recordAnnouncement(term: Term, until: MonotonicMs): void {
    if (this.#announced?.term === term && this.#announced.until <= until) return;
    if (this.#announced !== null && this.#announced.term < term) {
      this.#announcedEarlier = monotonicMs(
        Math.max(this.#announcedEarlier ?? this.#announced.until, this.#announced.until),
      );
    }
    this.#announced = { term, until };
  }

  /** Returns the bound: the time by which all those grants have expired. Members send it in every report. */
  end({ term, earlierPromiseEnd, largestPromiseMs, longGrantsEnd }: LeadershipView): MonotonicMs {
    // A grant is measured from the same heartbeat round as the promise that backs it, but lasts longer. Subtracting the
    // promise's duration from its end gives the time of that round, and the grant expires at most one lock TTL later.
    const promised = earlierPromiseEnd + namedLockTtlMs(largestPromiseMs) - largestPromiseMs;
    const announced = this.#announced !== null && this.#announced.term < term ? this.#announced.until : promised;
    return monotonicMs(
      Math.max(promised, longGrantsEnd, this.#startupBound, announced, this.#announcedEarlier ?? promised),
    );
  }
}

/** The period in which a new leader grants no lock whose previous holder it does not know. */
export class GracePeriod {
  /** The voters when this leadership began. A grant of an earlier leader cannot depend on those that joined later. */
  readonly #initialVoters: readonly MemberId[];
  readonly #latestEnd: MonotonicMs;
  readonly #reports = new Map<MemberId, MonotonicMs>();
  /** By member session: when the holds expire that this leader has renewed without knowing their names (N12). */
  readonly #unnamedHolds = new Map<object, MonotonicMs>();
  #voters: readonly MemberId[];
  /** After a handover: the predecessor's end, or `latestEnd` until its table arrives. Null after an election. */
  #transferredEnd: MonotonicMs | null;

  /** @param latestEnd when, judging by this node's own promises, every grant of an earlier leader has expired. */
  constructor({ voters, tookOver }: LeadingView, latestEnd: MonotonicMs) {
    this.#initialVoters = voters;
    this.#voters = voters;
    this.#latestEnd = latestEnd;
    this.#transferredEnd = tookOver ? latestEnd : null;
  }

  /** The end of the grace period, or null while it is unknown because no quorum has reported. */
  get until(): MonotonicMs | null {
    const end = this.#transferredEnd ?? this.#reportedEnd;
    return end === null ? null : monotonicMs(Math.max(end, ...this.#unnamedHolds.values()));
  }

  /**
   * Requires reports from a quorum even after a handover. They show that most voters support named locks, so the next
   * leader is likely to support them too.
   */
  isOver(now: Now): boolean {
    const { until } = this;
    return until !== null && now.monotonicMs >= until && this.#reportedEnd !== null;
  }

  /** Records a member's PriorGrantBound, which the report states as the remaining time `promisedMs`. */
  report(from: MemberId, promisedMs: number, now: Now): void {
    this.#reports.set(from, monotonicMs(now.monotonicMs + promisedMs));
  }

  /** Extends the grace period for a renewal of all holds. If its end has passed, every valid hold is in the table. */
  coverUnnamedHolds(session: object, expiresAt: MonotonicMs, now: Now): void {
    if (now.monotonicMs >= (this.until ?? Infinity)) return;
    this.#unnamedHolds.set(session, monotonicMs(Math.max(expiresAt, this.#unnamedHolds.get(session) ?? expiresAt)));
  }

  /** All holds of the session are in the table. */
  onCompleteReport(session: object): void {
    this.#unnamedHolds.delete(session);
  }

  setVoters(voters: readonly MemberId[]): void {
    this.#voters = voters;
  }

  /** Adopts the end of the previous leader's grace period, which that leader sends with its table in a handover. */
  endAt(until: MonotonicMs): void {
    this.#transferredEnd = until;
  }

  /**
   * The initial voters may never report, because they may have left first. The reports of the voters that replaced
   * them reveal nothing about earlier leaders, so this leader's own bound applies as well.
   */
  get #reportedEnd(): MonotonicMs | null {
    const initial = this.#reportedByMajorityOf(this.#initialVoters);
    if (initial !== null) return initial;
    const current = this.#reportedByMajorityOf(this.#voters);
    return current === null ? null : monotonicMs(Math.max(current, this.#latestEnd));
  }

  #reportedByMajorityOf(voters: readonly MemberId[]): MonotonicMs | null {
    return smallestOfMajority(voters.map((id) => this.#reports.get(id) ?? null));
  }
}
