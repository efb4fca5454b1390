/**
 * What this member and one leadership have said to each other: which rows are still to be said, and up to where the
 * leader was heard.
 *
 * One `lockAsk` is under way at a time. What comes meanwhile goes with the next, and what was lost is said again.
 *
 * When the answers of one leadership end. Each counts for what was confirmed before or with it, and for nothing that is
 * confirmed later (N6). Kept once for all locks, because thousands may be held, and answers come all the time.
 */
import { MAX_LOCK_ROWS } from "../../base/limits.ts";
import type { HolderMs, Member, Now, Term } from "../../base/types.ts";
import type { LockUpdate } from "../message.ts";
import type { LocalLock, LocalShare } from "./local-lock.ts";

export class RenewalExpiries {
  #count = 0;
  /** In the order in which they came, without those that a later one outlives: so the last one ends first. */
  readonly #ends: { readonly number: number; readonly end: HolderMs }[] = [];

  /** How many have come. */
  get count(): number {
    return this.#count;
  }

  add(end: HolderMs): void {
    while ((this.#ends.at(-1)?.end ?? Infinity) <= end) this.#ends.pop();
    this.#count += 1;
    this.#ends.push({ number: this.#count, end });
  }

  /** When the last one ends of those that came after the first `count`; null: none did. */
  after(count: number): HolderMs | null {
    const [first] = this.#ends;
    if (first === undefined || first.number > count) return first?.end ?? null;
    return this.#ends[this.#ends.findLastIndex(({ number }) => number <= count) + 1]?.end ?? null;
  }
}

/** What a row is about. */
export type ReportItem = LocalLock | LocalShare;

export class LeaderSession {
  readonly leader: Member;
  readonly term: Term;
  /** Of the leadership; null: it has not said anything yet. */
  firstRound: number | null = null;
  readonly renewals = new RenewalExpiries();
  /** The newest tell up to which none is missing. */
  receivedSeq = 0;
  /** The newest tell with rows. */
  #highestSeq = 0;
  /** What `heard` was as the leader was last told. */
  #ackedSeq = 0;
  /** To be said at once, and with whatever is said next. */
  readonly #urgent = new Set<ReportItem>();
  readonly #deferred = new Set<ReportItem>();
  #inFlight: { readonly at: HolderMs; readonly topics: readonly ReportItem[] } | null = null;
  #lastSentAt: HolderMs | null = null;
  /** The leader has taken in something of this member: a report of its promises, too (N5). */
  #isEstablished = false;
  /** The last tell was full, and more may follow once it is confirmed. */
  #mustAckNow = false;

  constructor(leader: Member, term: Term) {
    this.leader = leader;
    this.term = term;
  }

  enqueue(topic: ReportItem): void {
    this.#deferred.delete(topic);
    this.#urgent.add(topic);
  }

  enqueueDeferred(topic: ReportItem): void {
    if (!this.#urgent.has(topic)) this.#deferred.add(topic);
  }

  /** Nothing of it is to be said, or on its way. */
  isSynced(topic: ReportItem): boolean {
    return !this.#urgent.has(topic) && !this.#deferred.has(topic) && this.#inFlight?.topics.includes(topic) !== true;
  }

  get unacknowledged(): readonly ReportItem[] {
    return [...(this.#inFlight?.topics ?? []), ...this.#urgent, ...this.#deferred];
  }

  get isIdle(): boolean {
    return this.#urgent.size === 0 && this.#deferred.size === 0 && this.#inFlight === null;
  }

  /** What is to be said now; null: nothing. */
  nextBatch(now: Now, heartbeatMs: number): readonly ReportItem[] | null {
    const isLate = this.#lastSentAt === null || now.holderMs - this.#lastSentAt >= heartbeatMs;
    if (this.#inFlight !== null) {
      if (!isLate) return null;
      for (const topic of this.#inFlight.topics) this.enqueue(topic);
      this.#inFlight = null;
    }
    const hasMore = this.#deferred.size > 0 || this.receivedSeq > this.#ackedSeq;
    if (this.#urgent.size === 0 && this.#isEstablished && !this.#mustAckNow && !(isLate && hasMore)) return null;
    const topics: ReportItem[] = [];
    for (const queue of [this.#urgent, this.#deferred]) {
      for (const topic of queue) {
        if (topics.length === MAX_LOCK_ROWS) break;
        queue.delete(topic);
        topics.push(topic);
      }
    }
    this.#inFlight = { at: now.holderMs, topics };
    this.#lastSentAt = now.holderMs;
    this.#ackedSeq = this.receivedSeq;
    this.#mustAckNow = false;
    return topics;
  }

  /** False: it comes late, and a newer one has said more. */
  onUpdate({ number, since, heard, rows, shares = [] }: LockUpdate): boolean {
    const said = rows.length + shares.length;
    if (said > 0) {
      if (number <= this.#highestSeq) return false;
      this.#highestSeq = number;
    }
    if (since <= this.receivedSeq) this.receivedSeq = Math.max(this.receivedSeq, number);
    if (said === MAX_LOCK_ROWS) this.#mustAckNow = true;
    if (this.#inFlight !== null && heard !== null && heard >= this.#inFlight.at) {
      this.#inFlight = null;
      this.#isEstablished = true;
    }
    return true;
  }
}
