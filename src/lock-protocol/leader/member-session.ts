/**
 * One process of a member, as the leader knows it: what it holds, its newest word, and what it was told.
 *
 * A sidecar that restarts is another process. It gets nothing back, and what the earlier one held stays closed until
 * the last answer to that one has ended (N8).
 */
import { MAX_LOCK_ROWS } from "../../base/limits.ts";
import type { HolderMs, Member, MonotonicMs, Now } from "../../base/types.ts";
import type { OriginTimestamp } from "../../raft/message.ts";
import type { LockUpdate, LockUpdateRow, ShareUpdateRow } from "../message.ts";
import { LockSet } from "./lock-set.ts";
import type { LockEntry } from "./lock-table.ts";

/** Rows that may be on their way to one peer at once, but for those that give it a lock. */
const MAX_UNACKED_ROWS = 4 * MAX_LOCK_ROWS;

/** A set, or a lock by its name: a refused lock has no entry in the table, and a forgotten one may get a new entry. */
type Subject = string | LockSet;

export class MemberSession {
  readonly member: Member;
  readonly bootId: number;
  readonly holds = new Set<LockEntry>();
  /** Locks that it waits for or looks at. */
  readonly interests = new Set<LockEntry>();
  /** The newest, and when the leader heard it; null: none in this leadership. */
  lastContact: { readonly word: OriginTimestamp; readonly at: HolderMs } | null = null;
  /** N4: the last answer to it has ended by then. */
  leaseExpiresAt: MonotonicMs;
  /** When its newest `lockAsk` was said; null: none. */
  lastReportAt: HolderMs | null = null;
  /** The word that it was answered last, and when. */
  #lastRenewal: { readonly word: OriginTimestamp; readonly at: MonotonicMs } | null = null;
  /** Locks that it has just got: somebody waits for them. */
  readonly #pendingGrants = new Set<string>();
  readonly #pending = new Set<Subject>();
  /** What it was told and has not confirmed, in that order: by which tell, and when. */
  readonly #unacked = new Map<Subject, { readonly number: number; readonly at: MonotonicMs }>();
  /** Names of locks for which there was no room, until the peer has confirmed the refusal or sent the name again. */
  readonly #refused = new Set<string>();
  #sentSeq = 0;
  #ackedSeq = 0;
  /** Something was lost, and the next tell has it again. */
  #isRetransmitting = false;

  constructor(member: Member, life: number, freeAt: MonotonicMs) {
    this.member = member;
    this.bootId = life;
    this.leaseExpiresAt = freeAt;
  }

  recordContact(word: OriginTimestamp, at: HolderMs): void {
    if (word.life === this.bootId && (this.lastContact === null || word.at > this.lastContact.word.at))
      this.lastContact = { word, at };
  }

  /** It has heard all tells up to this one; or it talks with this leader from the beginning, and hears all again. */
  onAck(number: number): void {
    if (number < this.#ackedSeq) this.#requeueUnacked();
    this.#ackedSeq = Math.min(number, this.#sentSeq);
    for (const [subject, told] of this.#unacked) {
      if (told.number > this.#ackedSeq) return;
      this.#unacked.delete(subject);
      if (typeof subject === "string" && !this.#pending.has(subject)) this.#refused.delete(subject);
    }
  }

  /** The row of this lock or set is another than it was told, or than it knows. */
  enqueue(news: LockEntry | LockSet): void {
    this.#pending.add(news instanceof LockSet ? news : news.name);
  }

  /** It has got this lock. */
  enqueueGrant(lock: LockEntry): void {
    this.#pendingGrants.add(lock.name);
    this.withdrawRefusal(lock.name);
  }

  /** There is no room for a lock of this name. A refusal is batched and retransmitted like any other row. */
  enqueueRefusal(name: string): void {
    this.#refused.add(name);
    this.#pending.add(name);
  }

  withdrawRefusal(name: string): void {
    this.#refused.delete(name);
  }

  /**
   * Whether to answer its newest heartbeat: it holds something, or there is news. Rounds may follow each other closely,
   * and one answer serves several.
   */
  isUpdateDue(now: Now, heartbeatMs: number): boolean {
    const last = this.#lastRenewal;
    if (this.lastContact === null || (this.holds.size === 0 && !this.hasSendable)) return false;
    return last === null || (this.lastContact.word.at > last.word.at && now.monotonicMs - last.at >= heartbeatMs / 2);
  }

  /** What was told so long ago, and is not confirmed, is lost. */
  checkAckTimeout(now: Now, afterMs: number): void {
    const [oldest] = this.#unacked.values();
    if (oldest !== undefined && now.monotonicMs - oldest.at >= afterMs) this.#requeueUnacked();
  }

  get hasSendable(): boolean {
    return this.#pendingGrants.size > 0 || (this.#pending.size > 0 && this.#unacked.size < MAX_UNACKED_ROWS);
  }

  /**
   * What the next tell says: as much of the news as fits into a message. A lock that it has got goes first.
   *
   * @param rowOf null: nobody can say yet; the lock comes again when that changes
   */
  nextUpdate(
    word: OriginTimestamp,
    rowOf: (name: string) => LockUpdateRow | null,
    now: Now,
  ): Pick<LockUpdate, "number" | "since" | "rows" | "shares"> {
    const rows: LockUpdateRow[] = [];
    const shares: ShareUpdateRow[] = [];
    const last = this.#sentSeq;
    while (rows.length + shares.length < MAX_LOCK_ROWS && this.hasSendable) {
      const news = this.#dequeue();
      if (news === null) continue;
      if (news instanceof LockSet) {
        // The table has dropped this set, and its row could contradict that of a new set with the same name.
        if (news.isUnused) continue;
        shares.push({ set: news.name, of: news.of, refused: news.isRefused });
      } else {
        const row = this.#refused.has(news) ? { name: news, holder: null, token: null, refused: true } : rowOf(news);
        if (row === null) continue;
        rows.push(row);
      }
      this.#unacked.delete(news);
      this.#unacked.set(news, { number: last + 1, at: now.monotonicMs });
    }
    this.#lastRenewal = { word, at: now.monotonicMs };
    if (rows.length + shares.length === 0) return { number: last, since: last, rows, shares };
    this.#sentSeq = last + 1;
    const since = this.#isRetransmitting ? this.#ackedSeq : last;
    this.#isRetransmitting = false;
    return { number: last + 1, since, rows, shares };
  }

  #requeueUnacked(): void {
    for (const subject of this.#unacked.keys()) this.#pending.add(subject);
    this.#unacked.clear();
    this.#isRetransmitting = true;
  }

  #dequeue(): Subject | null {
    const [given] = this.#pendingGrants;
    const [news = null] = given === undefined ? this.#pending : [given];
    if (given !== undefined) this.#pendingGrants.delete(given);
    if (news !== null) this.#pending.delete(news);
    return news;
  }
}
