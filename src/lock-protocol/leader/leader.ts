/**
 * The leader's side of named locks, for one leadership: it hears what members have and ask for, gives free locks to
 * those who wait longest, and answers.
 *
 * All of it ends with the leadership. The next leader gets the table with a handover, or asks the members.
 */
import { MAX_TRANSFERRED_WAITERS } from "../../base/limits.ts";
import {
  type FencingToken,
  type LogIndex,
  type Member,
  type MemberId,
  monotonicMs,
  type MonotonicMs,
  type Now,
  type Term,
} from "../../base/types.ts";
import { namedLockTtlMs } from "../../lease/timing.ts";
import type { LeadershipView, LeadingView } from "../../raft/leadership-view.ts";
import { grantTtlMs, mayGrant } from "../timing.ts";
import { GracePeriod } from "../grace-period.ts";
import type { LockOutbox, TableLine } from "../effect.ts";
import type { LockReport, LockReportRow, LockTableChunk, LockUpdateRow } from "../message.ts";
import { MemberSession } from "./member-session.ts";
import type { LockTiming } from "../timing.ts";
import { readTable, writeTable } from "./table-transfer.ts";
import { type LockEntry, LockTable } from "./lock-table.ts";
import { TokenAllocator } from "./token-allocator.ts";

export interface LeaderOptions {
  readonly self: Member;
  readonly spans: LockTiming;
  readonly maxLocks: number;
  readonly tokenOf: (index: LogIndex) => FencingToken;
}

export class LockLeader {
  readonly term: Term;
  readonly firstRound: number;
  readonly #options: LeaderOptions;
  readonly #bootId: number;
  readonly #table: LockTable;
  readonly #tokens: TokenAllocator;
  readonly #gracePeriod: GracePeriod;
  #isGraceOver = false;
  /** The leader before this one has handed over, and its table may still come; null: it has, or nobody waits for it. */
  #awaitsTableUntil: MonotonicMs | null;
  /** By identity and life. */
  readonly #sessions = new Map<string, MemberSession>();
  /** The present process of each member that has asked. */
  readonly #currentSessions = new Map<MemberId, MemberSession>();
  /** To be told something at once. */
  readonly #due = new Set<MemberSession>();
  /** Somebody may get them now. */
  readonly #grantable = new Set<LockEntry>();
  /** What was asked before the table came. */
  readonly #bufferedReports: { readonly from: Member; readonly ask: LockReport; readonly at: Now }[] = [];
  /** N4, for those who may have had an answer of an earlier leader. */
  readonly #priorGrantsExpireAt: MonotonicMs;

  constructor(options: LeaderOptions, view: LeadershipView, leads: LeadingView, now: Now) {
    const { leaseDurationMs } = options.spans;
    this.#options = options;
    this.#table = new LockTable(options.maxLocks);
    this.#bootId = view.bootId;
    this.term = view.term;
    this.firstRound = leads.firstRound;
    this.#tokens = new TokenAllocator(leads);
    const longestMs = namedLockTtlMs(Math.max(leaseDurationMs, view.largestPromiseMs));
    this.#priorGrantsExpireAt = monotonicMs(now.monotonicMs + longestMs);
    this.#gracePeriod = new GracePeriod(leads, this.#priorGrantsExpireAt);
    this.#awaitsTableUntil = leads.tookOver ? monotonicMs(now.monotonicMs + leaseDurationMs / 2) : null;
  }

  /** The whole table of the leader before. */
  importTable(parts: readonly LockTableChunk[], now: Now): void {
    if (!this.#awaitsTable) return;
    const closedMs = parts[0]?.closedMs ?? null;
    if (closedMs !== null) this.#gracePeriod.endAt(monotonicMs(now.monotonicMs + closedMs));
    readTable(parts, this.#table, ({ member, life }) => this.#sessionOf(member, life), now);
    for (const peer of this.#sessions.values()) for (const lock of peer.holds) peer.enqueue(lock);
    this.#begin();
  }

  /** The table for a successor. Its sender answers nobody any more. */
  exportTable(round: number, now: Now): readonly LockTableChunk[] {
    return this.#awaitsTable ? [] : writeTable(this.#table, this.#gracePeriod.until, { term: this.term, round }, now);
  }

  /** @param at when it came in */
  onReport(from: Member, ask: LockReport, at: Now): void {
    const { word, rows } = ask;
    if (ask.term !== this.term || ask.round < this.firstRound) return;
    if (this.#awaitsTable) return void this.#bufferedReports.push({ from, ask, at });
    const peer = this.#sessionOf(from, word.life);
    // N7: it was said before something that is known already.
    if (peer.lastReportAt !== null && word.at < peer.lastReportAt) return;
    peer.lastReportAt = word.at;
    peer.recordContact(word, at.holderMs);
    peer.onAck(ask.heard);
    const wasKnown = this.#gracePeriod.until !== null;
    this.#gracePeriod.report(from.id, ask.promisedMs, at);
    // Everybody hears how long it takes, and tells the next leader.
    if (!wasKnown && this.#gracePeriod.until !== null)
      for (const each of this.#currentSessions.values()) this.#due.add(each);
    for (const row of rows) this.#applyRow(peer, row, at);
    for (const row of ask.shares ?? []) peer.enqueue(this.#table.ask(peer, row, at));
    this.#due.add(peer);
  }

  /** What time and the core have changed. */
  tick(leads: LeadingView, now: Now): void {
    if (this.#awaitsTableUntil !== null && now.monotonicMs >= this.#awaitsTableUntil) this.#begin();
    this.#gracePeriod.setVoters(leads.voters);
    this.#table.endKept(now);
    this.#table.refuseExcess(now);
    for (const peer of this.#sessions.values()) this.#tickSession(peer, leads, now);
    for (const lock of this.#table.forgetIdle(monotonicMs(now.monotonicMs - this.#options.spans.spanMs))) {
      // A later request creates a new entry for the name. Granting the old entry too would give the lock two holders.
      this.#grantable.delete(lock);
      if (lock.index !== null) this.#tokens.forget(lock.index);
    }
    for (const lock of this.#table.wanted) this.#grantable.add(lock);
    this.#table.retryIncomplete();
  }

  /** Answers all that wait for it, if that is allowed at this moment (N2). */
  grantAndRenew(leads: LeadingView, now: Now, out: LockOutbox): void {
    if (this.#awaitsTable || !mayGrant(leads, now)) return;
    if (!this.#isGraceOver && this.#gracePeriod.isOver(now)) this.#endGracePeriod();
    for (const set of this.#table.resolveSetSizes(this.#isGraceOver, (peer) => this.#isHere(peer, now), now)) {
      for (const { peer } of set.requesters) peer.enqueue(set);
      for (const lock of set.locks) this.#grantable.add(lock);
    }
    for (const lock of this.#grantable) this.#grant(lock, leads, now);
    this.#grantable.clear();
    for (const lock of this.#table.rebalance((peer) => this.#isHere(peer, now), now)) lock.holder?.peer.enqueue(lock);
    for (const peer of this.#due) this.#sendUpdate(peer, leads, now, out);
    this.#due.clear();
  }

  missingTokens(leads: LeadingView, now: Now): number {
    return this.#tokens.missing(leads, now);
  }

  /** The next instant at which time alone frees a lock; null: none. */
  wakeAt(now: Now): MonotonicMs | null {
    let next = Infinity;
    const consider = (end: MonotonicMs | null): void => {
      if (end !== null && end > now.monotonicMs) next = Math.min(next, end);
    };
    consider(this.#awaitsTableUntil);
    if (!this.#isGraceOver) consider(this.#gracePeriod.until);
    for (const { holds, leaseExpiresAt: freeAt } of this.#sessions.values()) if (holds.size > 0) consider(freeAt);
    consider(this.#table.nextKeptUntil);
    consider(this.#table.nextRestAt);
    return next === Infinity ? null : monotonicMs(next);
  }

  lines(now: Now): readonly TableLine[] {
    const lines: TableLine[] = [];
    for (const lock of this.#table.locks) {
      const { name, set, holder, token, kept, interests } = lock;
      // Who asks for a share waits for the free locks of its set.
      const askers = set.isAskedFor(lock) && holder === null ? set.requesters.slice(0, MAX_TRANSFERRED_WAITERS) : [];
      const waiting = [...interests, ...askers.map(({ peer, since }) => [peer, since] as const)]
        .flatMap(([{ member }, since]) => (since === null ? [] : [{ name: member.name, since }]))
        .toSorted((a, b) => a.since - b.since);
      const keptMs = kept === null ? 0 : Math.max(0, kept.until - now.monotonicMs);
      if (holder === null && keptMs === 0 && waiting.length === 0) continue;
      lines.push({
        name,
        holder: holder === null || token === null ? null : { name: holder.peer.member.name, token },
        keptMs,
        waiting: waiting.map((each) => ({ name: each.name, waitedMs: now.monotonicMs - each.since })),
      });
    }
    return lines;
  }

  get #awaitsTable(): boolean {
    return this.#awaitsTableUntil !== null;
  }

  /** The table has come, or nobody waits for it any more. */
  #begin(): void {
    this.#awaitsTableUntil = null;
    for (const { from, ask, at } of this.#bufferedReports.splice(0)) this.onReport(from, ask, at);
  }

  /** N8: another life is another process, and takes the place of the one before. */
  #sessionOf(member: Member, life: number): MemberSession {
    const key = `${member.id}/${life}`;
    const peer = this.#sessions.get(key) ?? new MemberSession(member, life, this.#priorGrantsExpireAt);
    this.#sessions.set(key, peer);
    this.#currentSessions.set(member.id, peer);
    return peer;
  }

  #applyRow(peer: MemberSession, row: LockReportRow, now: Now): void {
    const { name, held, looks, waitedMs } = row;
    const lock = this.#table.admit(name, held);
    if (lock === null && (looks || waitedMs !== null)) return peer.enqueueRefusal(name);
    peer.withdrawRefusal(name);
    if (lock === null) return;
    if (this.#table.applyReport(lock, peer, row, now)) this.#announce(lock);
    peer.enqueue(lock);
    this.#grantable.add(lock);
  }

  #tickSession(peer: MemberSession, leads: LeadingView, now: Now): void {
    const { self, spans } = this.#options;
    const { member } = peer;
    const isPresent = peer === this.#currentSessions.get(member.id);
    if (isPresent) {
      const said = { word: { life: this.#bootId, at: now.holderMs }, at: now.holderMs };
      const newest = member.id === self.id ? said : leads.lastContactOf(member.id);
      if (newest !== null) peer.recordContact(newest.word, newest.at);
      peer.checkAckTimeout(now, 2 * spans.heartbeatMs);
      if (peer.isUpdateDue(now, spans.heartbeatMs)) this.#due.add(peer);
    }
    // N4: also when it is no member any more. Until the table is open, an earlier leader's answer may last longer.
    if (this.#isGraceOver && now.monotonicMs >= peer.leaseExpiresAt) {
      for (const lock of this.#table.freeAll(peer, now)) this.#announce(lock);
    }
    if (peer.holds.size > 0 || now.monotonicMs < peer.leaseExpiresAt || (isPresent && leads.hasMember(member.id)))
      return;
    this.#table.forget(peer, now);
    this.#sessions.delete(`${member.id}/${peer.bootId}`);
    if (isPresent) this.#currentSessions.delete(member.id);
    this.#due.delete(peer);
  }

  /** Every answer of earlier leaders has ended: who has nothing of what is here has nothing (N5). */
  #endGracePeriod(): void {
    this.#isGraceOver = true;
    this.#table.open();
    for (const lock of this.#table.locks) if (lock.holder === null) this.#announce(lock);
    for (const lock of this.#table.wanted) this.#grantable.add(lock);
  }

  /** Its row is another than before, for all who want to know. */
  #announce(lock: LockEntry): void {
    for (const peer of lock.interests.keys()) peer.enqueue(lock);
  }

  /** A free lock goes to who is next (P1), under a token that no holder has had. */
  #grant(lock: LockEntry, leads: LeadingView, now: Now): void {
    const isFree = lock.holder === null && lock.kept === null && (this.#isGraceOver || lock.isKnown);
    const next = isFree ? lock.set.next(lock, (peer) => this.#isHere(peer, now), now) : null;
    const index = next === null ? null : this.#tokens.next(lock.index, leads);
    if (next === null || index === null) return;
    this.#table.hold(lock, next, this.#options.tokenOf(index), index);
    // Its process that waited has it. Whether another one waits there, it says soon.
    if (next.seat === null) lock.interests.set(next.peer, null);
    this.#announce(lock);
    next.peer.enqueueGrant(lock);
    this.#due.add(next.peer);
  }

  /** One that is silent would have the lock for S, and nobody would use it. */
  #isHere(peer: MemberSession, now: Now): boolean {
    const { lastContact: word, member } = peer;
    const isRecent = word !== null && now.holderMs - word.at < this.#options.spans.leaseDurationMs;
    return isRecent && peer === this.#currentSessions.get(member.id);
  }

  #sendUpdate(peer: MemberSession, leads: LeadingView, now: Now, out: LockOutbox): void {
    const { lastContact: word } = peer;
    if (word === null) return;
    const { spanMs, usableMs } = this.#options.spans;
    const span = grantTtlMs(leads, word.at, usableMs);
    if (span <= 0) return;
    const { term, firstRound } = this;
    const until = this.#isGraceOver ? now.monotonicMs : this.#gracePeriod.until;
    const closedMs = until === null ? null : Math.max(0, until - now.monotonicMs);
    do {
      const news = peer.nextUpdate(word.word, (name) => this.#rowOf(name, peer), now);
      const answer = { heard: peer.lastReportAt, word: word.word, goodForMs: span, closedMs };
      out.send(peer.member, { kind: "lockTell", term, firstRound, ...news, ...answer });
    } while (peer.hasSendable);
    peer.leaseExpiresAt = monotonicMs(Math.max(peer.leaseExpiresAt, now.monotonicMs + spanMs));
  }

  /** Null: nobody can say yet who has it, or this peer is about to get it. */
  #rowOf(name: string, peer: MemberSession): LockUpdateRow | null {
    const lock = this.#table.get(name);
    if (lock === undefined) return null;
    const { holder, token, kept, interests, isKnown } = lock;
    const row = { name, token: null, refused: false };
    if (holder !== null) {
      const of = { ...row, holder: holder.peer.member.name };
      if (holder.peer !== peer) return of;
      const { seat = null, wanted } = holder;
      return { ...of, token, ...(seat !== null && { seat }), ...(wanted.has(lock) && { wanted: true }) };
    }
    if (kept !== null) return { ...row, holder: kept.by };
    const isWaiting = (interests.get(peer) ?? null) !== null;
    return isWaiting || !(this.#isGraceOver || isKnown) ? null : { ...row, holder: null };
  }
}
