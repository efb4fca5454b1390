/**
 * The member's end of the session with the leader; leader/member-session.ts is the other end.
 *
 * A member sends reports (the locks that it holds and requests) and receives updates (grants and renewals). Reports are
 * stop-and-wait: at most one is in flight, changes made in the meantime are batched into the next, and a report that is
 * not acknowledged within one heartbeat interval is retransmitted. A retransmission has the same items, so a leader
 * that acknowledges nothing learns of only one batch, however many requests come and go behind it.
 *
 * A session lasts for one leadership. When the leader changes, the member opens a new one and reports everything again.
 */
import type { HolderMs, Member, Now, Term } from "../../../../base/types.ts";
import { type LockUpdate, rowCountOf } from "../message.ts";

interface UnacknowledgedReport<Item> {
  /** The leader acknowledges the report by echoing this time, or that of a retransmission. */
  readonly sentAt: HolderMs;
  readonly items: readonly Item[];
  /** The previous report has the same ID, so an acknowledgement does not prove that this one arrived (N7). */
  readonly isAmbiguous: boolean;
}

/** The properties of the link to the leader. */
export interface LeaderLink {
  /** The limit on rows per report and per update. */
  readonly maxRows: number;
  /** This node is the leader, so its messages are delivered in order, within the step that sends them. */
  readonly isLoopback: boolean;
}

/** Decides when to report and which items to include. The caller builds the row of each item. */
export class LeaderSession<Item> {
  readonly leader: Member;
  readonly term: Term;
  readonly link: LeaderLink;
  /** Identifies the leadership, since a handover keeps the term. Null until the first update arrives. */
  firstRound: number | null = null;
  readonly renewals = new RenewalExpiries();
  /** Cumulative acknowledgement: the contents of all updates up to this sequence number have been received. */
  receivedSeq = 0;
  /** The highest sequence number of a non-empty update. It exceeds `receivedSeq` while there is a gap. */
  #highestSeq = 0;
  /** The value of `receivedSeq` in the last report. */
  #ackedSeq = 0;
  /** Changes that trigger a report. Invariant: disjoint from #deferred, because the codec rejects duplicate rows. */
  readonly #urgent = new Set<Item>();
  /** Changes that piggyback on the next report, or are sent once a heartbeat interval has passed without one. */
  readonly #deferred = new Set<Item>();
  #inFlight: UnacknowledgedReport<Item> | null = null;
  #lastSentAt: HolderMs | null = null;
  /**
   * Whether the leader has acknowledged any report. Until it has, even an empty report is sent, because a new leader
   * needs reports from a quorum to end its grace period (N5).
   */
  #isEstablished = false;
  /** Set by a full update: the leader's send window may be exhausted, so the acknowledgement must not be delayed. */
  #mustAckNow = false;

  constructor(leader: Member, term: Term, link: LeaderLink) {
    this.leader = leader;
    this.term = term;
    this.link = link;
  }

  enqueue(item: Item): void {
    this.#deferred.delete(item);
    this.#urgent.add(item);
  }

  enqueueDeferred(item: Item): void {
    if (!this.#urgent.has(item)) this.#deferred.add(item);
  }

  /** Removes an item that has never been reported, and has nothing left to report. */
  withdraw(item: Item): void {
    this.#urgent.delete(item);
    this.#deferred.delete(item);
  }

  /** Whether the leader has acknowledged the item's latest state. */
  isSynced(item: Item): boolean {
    return !this.#urgent.has(item) && !this.#deferred.has(item) && this.#inFlight?.items.includes(item) !== true;
  }

  get unacknowledged(): readonly Item[] {
    return [...(this.#inFlight?.items ?? []), ...this.#urgent, ...this.#deferred];
  }

  /** The number of items that are queued or in flight. */
  get backlog(): number {
    return this.#urgent.size + this.#deferred.size + (this.#inFlight?.items.length ?? 0);
  }

  get isIdle(): boolean {
    return this.#urgent.size === 0 && this.#deferred.size === 0 && this.#inFlight === null;
  }

  /**
   * Returns the items of the next report or retransmission, and marks that report as in flight.
   *
   * @returns null if no report is due. An empty batch must still be sent: it opens the session or acknowledges updates.
   */
  nextBatch(now: Now, heartbeatMs: number): readonly Item[] | null {
    // The leader would acknowledge a report with an older timestamp, but discard its rows as overtaken (N7).
    if (this.#lastSentAt !== null && now.holderMs < this.#lastSentAt) return null;
    const hasIntervalElapsed = this.#lastSentAt === null || now.holderMs - this.#lastSentAt >= heartbeatMs;
    if (this.#inFlight === null ? !this.#isReportDue(hasIntervalElapsed) : !hasIntervalElapsed) return null;
    // All loopback reports of one step have the same ID, but none is lost. Repeating them would never end the step.
    const isAmbiguous = now.holderMs === this.#lastSentAt && !this.link.isLoopback;
    this.#inFlight ??= { sentAt: now.holderMs, items: this.#dequeue(), isAmbiguous };
    this.#lastSentAt = now.holderMs;
    this.#ackedSeq = this.receivedSeq;
    this.#mustAckNow = false;
    return this.#inFlight.items;
  }

  /**
   * Processes an update's sequence number and acknowledgement.
   *
   * @returns the items of the report that the update acknowledges, or null if the update is stale or a duplicate.
   */
  onUpdate(update: LockUpdate): readonly Item[] | null {
    const { seq, baseSeq, ackedReportAt } = update;
    const rowCount = rowCountOf(update);
    // An empty update only renews the lease, and repeats the previous sequence number.
    if (rowCount > 0) {
      if (seq <= this.#highestSeq) return null;
      this.#highestSeq = seq;
    }
    // An update that follows a gap is applied but not acknowledged, which makes the leader retransmit.
    if (baseSeq <= this.receivedSeq) this.receivedSeq = Math.max(this.receivedSeq, seq);
    if (rowCount >= this.link.maxRows) this.#mustAckNow = true;
    const report = this.#inFlight;
    if (report === null || ackedReportAt === null || ackedReportAt < report.sentAt) return [];
    this.#inFlight = null;
    this.#isEstablished = true;
    if (report.isAmbiguous) for (const item of report.items) this.enqueueDeferred(item);
    return report.items;
  }

  #isReportDue(hasIntervalElapsed: boolean): boolean {
    if (this.#urgent.size > 0 || !this.#isEstablished || this.#mustAckNow) return true;
    return hasIntervalElapsed && (this.#deferred.size > 0 || this.receivedSeq > this.#ackedSeq);
  }

  #dequeue(): readonly Item[] {
    const items: Item[] = [];
    for (const queue of [this.#urgent, this.#deferred]) {
      for (const item of queue) {
        if (items.length === this.link.maxRows) return items;
        queue.delete(item);
        items.push(item);
      }
    }
    return items;
  }
}

/**
 * The expiry times of the renewals in one session. A renewal extends the holds that were confirmed before or with it,
 * but none that is confirmed later (N6). The times are stored once per session, in a monotonic queue, because updating
 * thousands of holds at every heartbeat would be too slow.
 */
export class RenewalExpiries {
  #count = 0;
  /** In order of arrival, without the renewals that a later one outlasts. Expiry times are therefore descending. */
  readonly #expiries: { readonly ordinal: number; readonly expiresAt: HolderMs }[] = [];

  /** The number of renewals received so far. */
  get count(): number {
    return this.#count;
  }

  add(expiresAt: HolderMs): void {
    while ((this.#expiries.at(-1)?.expiresAt ?? Infinity) <= expiresAt) this.#expiries.pop();
    this.#count += 1;
    this.#expiries.push({ ordinal: this.#count, expiresAt });
  }

  /** Returns the latest expiry among the renewals after the first `count`, or null if there were none. */
  after(count: number): HolderMs | null {
    const first = this.#expiries[0];
    if (first === undefined || first.ordinal > count) return first?.expiresAt ?? null;
    return this.#expiries[this.#expiries.findLastIndex(({ ordinal }) => ordinal <= count) + 1]?.expiresAt ?? null;
  }
}
