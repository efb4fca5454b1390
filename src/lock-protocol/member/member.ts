/**
 * The member's side of named locks: what this pod's processes hold and ask for.
 *
 * A hold counts from the word that the leader answers, on the holder clock, and what has lapsed never goes on (N1).
 *
 * Locks of this pod that no process has or asks for. They are remembered for a while, so that a token counts once (N7).
 *
 * A leader that was not told of the end takes this pod for the holder until S after its last answer, and that one may
 * come D after it has heard this pod. With the drift of both clocks, that is less than 2 S.
 */
import { DeadlineQueue } from "../../base/deadline-queue.ts";
import {
  type FencingToken,
  type HolderMs,
  holderMs,
  type Member,
  monotonicMs,
  type MonotonicMs,
  type Now,
} from "../../base/types.ts";
import type { LeadershipView } from "../../raft/leadership-view.ts";
import type { LocalHold, LockOutbox, LockStatus } from "../effect.ts";
import { PriorGrantBound } from "../grace-period.ts";
import type { LockUpdate, LockUpdateRow } from "../message.ts";
import { setOf } from "../name.ts";
import type { LockTiming } from "../timing.ts";
import { LeaderSession } from "./leader-session.ts";
import { endOf, LocalLock } from "./local-lock.ts";
import { LocalShares } from "./local-shares.ts";

export class Tombstones {
  readonly #spanMs: number;
  /** In the order in which they came. */
  readonly #locks = new Set<LocalLock>();
  /** When the last leader was lost that had no successor yet; null: none was. */
  #leaderLostAt: HolderMs | null = null;

  /** @param spanMs S */
  constructor(spanMs: number) {
    this.#spanMs = spanMs;
  }

  add(lock: LocalLock): void {
    this.#locks.add(lock);
  }

  delete(lock: LocalLock): void {
    this.#locks.delete(lock);
  }

  leaderLost(now: Now): void {
    this.#leaderLostAt = now.holderMs;
  }

  /** Takes out those that may be forgotten. */
  evictExpired(talk: LeaderSession | null, now: Now): readonly LocalLock[] {
    const old: LocalLock[] = [];
    for (const lock of this.#locks) {
      // Those behind it have not rested for as long.
      if (this.#isRetained(lock, now) || lock.isBlocked(now) || talk?.isSynced(lock) === false) break;
      this.#locks.delete(lock);
      old.push(lock);
    }
    return old;
  }

  #isRetained({ ended }: LocalLock, now: Now): boolean {
    if (ended === null) return false;
    return now.holderMs - Math.max(ended.at, this.#leaderLostAt ?? ended.at) < 2 * this.#spanMs;
  }
}

export class LockMember {
  readonly shares = new LocalShares();
  readonly #spans: LockTiming;
  readonly #earlier: PriorGrantBound;
  readonly #locks = new Map<string, LocalLock>();
  readonly #held = new Set<LocalLock>();
  readonly #tombstones: Tombstones;
  readonly #blocked = new Set<LocalLock>();
  /** Held for nobody. */
  readonly #kept = new DeadlineQueue<LocalLock>();
  /** While no leader is known: the locks with a change that no leader has acknowledged. */
  readonly #unreported = new Set<LocalLock>();
  /** With the present leader; null: there is none. */
  #session: LeaderSession | null = null;
  #isEligible = true;
  /** Counts what processes of this pod hear. */
  #version = 0;
  /** No hold ends before it. */
  #lapseAt: HolderMs | null = null;

  constructor(spans: LockTiming, startedAt: Now) {
    this.#spans = spans;
    this.#tombstones = new Tombstones(spans.spanMs);
    this.#earlier = new PriorGrantBound(startedAt, spans.leaseDurationMs);
  }

  get holds(): readonly LocalHold[] {
    return [...this.#held].map(({ held }) => held).filter((held) => held !== null);
  }

  holdOf(name: string): LocalHold | null {
    return this.#locks.get(name)?.held ?? null;
  }

  holdsOf(name: string, client: string): readonly LocalHold[] {
    const locks = this.shares.holdsOf(name, client) ?? [this.#locks.get(name)];
    const holds = [...locks].flatMap((lock) => lock?.held ?? []);
    return holds.filter((hold) => hold.client === client && hold.askedAs === name);
  }

  isRefused(name: string): boolean {
    return this.#locks.get(name)?.isRefused ?? false;
  }

  get isIdle(): boolean {
    // Where no lock is known, nothing was said of any, and a leader of an earlier version never answers.
    return this.#held.size === 0 && (this.#locks.size === 0 || this.#session === null || this.#session.isIdle);
  }

  request(name: string, client: string, wants: "lock" | "look", now: Now): void {
    if (this.shares.ask(name, client, wants, this.#session, now)) return;
    const lock = this.#find(name);
    // Repeating a request changes nothing, not even a refusal: otherwise the client would never receive that.
    if (lock.hold?.client === client || !lock.addWaiter(client, wants, now)) return;
    this.#tombstones.delete(lock);
    if (lock.hold === null) this.#session?.enqueue(lock);
    else this.#session?.enqueueDeferred(lock);
  }

  suspend(name: string, client: string): void {
    this.shares.leave(name, client, this.#session);
    const lock = this.#locks.get(name);
    if (lock?.suspend(client) === true && lock.hold === null) this.#session?.enqueue(lock);
  }

  cancel(name: string, client: string): void {
    this.shares.leave(name, client, this.#session);
    const lock = this.#locks.get(name);
    if (lock?.removeWaiter(client) !== true) return;
    if (lock.hold === null) this.#session?.enqueue(lock);
    else this.#session?.enqueueDeferred(lock);
    this.#tombstoneIfUnused(lock);
  }

  /** N7: only the newest token is given back. */
  release(name: string, token: FencingToken, keepMs: number, now: Now, out: LockOutbox): void {
    const lock = this.#locks.get(name);
    if (lock === undefined || lock.hold === null || lock.hold.client === null || lock.token !== token) return;
    out.event({ kind: "lockGivenBack", name, token });
    if (keepMs <= 0) return this.#end(lock, now, out);
    lock.hold.share?.holds.delete(lock);
    lock.hold.client = null;
    lock.hold.keptUntil = monotonicMs(now.monotonicMs + keepMs);
    this.#kept.add(lock, lock.hold.keptUntil);
    this.#change(lock, out);
  }

  setEligible(isEligible: boolean, out: LockOutbox): void {
    if (this.#isEligible === isEligible) return;
    this.#isEligible = isEligible;
    for (const lock of this.#locks.values()) {
      if (!isEligible && lock.hold !== null) lock.hold.isDraining = true;
      if (lock.hasWaiters) this.#session?.enqueue(lock);
      this.#change(lock, out);
    }
    this.shares.setEligible(isEligible, this.#session, out);
  }

  /** The leader keeps what this pod keeps for nobody. */
  stop(now: Now, out: LockOutbox): void {
    for (const lock of this.#kept.items) {
      lock.keepUntil = lock.hold?.keptUntil ?? null;
      this.#end(lock, now, out);
    }
  }

  issueStatus(name: string, client: string, now: Now): LockStatus {
    const lock = this.#locks.get(name) ?? new LocalLock(name);
    return lock.issueStatus(client, this.#isEligible, now);
  }

  /** What time has changed, and who leads. First in each step: what has ended by now is not prolonged (N1). */
  tick(view: LeadershipView, now: Now, out: LockOutbox): void {
    if (this.#lapseAt !== null && now.holderMs >= this.#lapseAt) this.#expire(now, out);
    for (const lock of this.#kept.takeDue(now.monotonicMs)) this.#end(lock, now, out);
    for (const lock of this.#blocked) {
      if (lock.isBlocked(now)) continue;
      this.#blocked.delete(lock);
      this.#session?.enqueue(lock);
      this.shares.requeue(this.#session, setOf(lock.name));
    }
    for (const lock of this.#tombstones.evictExpired(this.#session, now)) {
      this.#locks.delete(lock.name);
      this.#unreported.delete(lock);
    }
    this.shares.prune(this.#session);
    this.#follow(view, now, out);
  }

  onUpdate(from: Member, tell: LockUpdate, view: LeadershipView, now: Now, out: LockOutbox): void {
    const { word, goodForMs, firstRound, closedMs } = tell;
    // N8: it answers an earlier process of this pod.
    if (tell.term !== view.term || from.id !== this.#session?.leader.id || word.life !== view.bootId) return;
    const until = holderMs(word.at + goodForMs);
    if (until <= now.holderMs) return;
    const talk = this.#sessionFor(firstRound);
    if (talk === null || !talk.onUpdate(tell)) return;
    if (closedMs !== null) this.#earlier.hear(tell.term, monotonicMs(now.monotonicMs + closedMs));
    for (const row of tell.rows) this.#applyRow(row, tell, talk, now, out);
    this.shares.applyUpdate(tell, out);
    talk.renewals.add(until);
    if (this.#held.size > 0) this.#lapseAt = holderMs(Math.min(this.#lapseAt ?? until, until));
  }

  /** Says what is to be said. */
  sendReport(view: LeadershipView, now: Now, out: LockOutbox): void {
    const talk = this.#session;
    const topics = talk?.nextBatch(now, this.#spans.heartbeatMs) ?? null;
    if (talk === null || topics === null) return;
    const shares = this.shares.toReportRows(topics, this.#blocked, now);
    out.send(talk.leader, {
      kind: "lockAsk",
      term: talk.term,
      round: view.round,
      heard: talk.receivedSeq,
      word: { life: view.bootId, at: now.holderMs },
      promisedMs: Math.max(0, this.#earlier.end(view) - now.monotonicMs),
      rows: topics.flatMap((topic) =>
        topic instanceof LocalLock ? [topic.toReportRow(talk, this.#isEligible, now)] : [],
      ),
      ...(shares.length > 0 && { shares }),
    });
  }

  /** The next instant at which time alone changes something here. */
  wakeAt(now: Now): MonotonicMs | null {
    let next = this.#lapseAt === null ? Infinity : now.monotonicMs + (this.#lapseAt - now.holderMs);
    next = Math.min(next, this.#kept.next ?? Infinity);
    for (const { blockedUntil } of this.#blocked) next = Math.min(next, blockedUntil ?? Infinity);
    return next === Infinity ? null : monotonicMs(next);
  }

  #find(name: string): LocalLock {
    const lock = this.#locks.get(name) ?? new LocalLock(name);
    this.#locks.set(name, lock);
    return lock;
  }

  #change(lock: LocalLock, out: LockOutbox): void {
    this.#version += 1;
    lock.version = this.#version;
    out.changed(lock.name);
    if (lock.hold?.share) out.changed(lock.hold.share.name);
  }

  /** Talks to the leader that the core knows. A new one is sent all that is in use. */
  #follow({ leader, term, handedOverTo }: LeadershipView, now: Now, out: LockOutbox): void {
    const isSame = leader !== null && this.#session?.leader.id === leader.id && this.#session.term === term;
    if (isSame || handedOverTo !== null) return;
    if (leader !== null) return this.#openSession(new LeaderSession(leader, term));
    if (this.#session === null) return;
    this.#noteUnreported();
    this.#session = null;
    this.#tombstones.leaderLost(now);
    this.shares.forgetAnswers(out);
    for (const lock of this.#locks.values()) {
      if (!lock.isKnown || lock.hold !== null) continue;
      lock.isKnown = false;
      lock.holder = null;
      this.#change(lock, out);
    }
  }

  /**
   * Held locks are reported first, because they lapse unless the new leader renews them in time. A release that a
   * leader has acknowledged is in no later table, so it is not repeated.
   */
  #openSession(talk: LeaderSession): void {
    this.#noteUnreported();
    this.#session = talk;
    for (const lock of this.#held) talk.enqueue(lock);
    for (const lock of this.#locks.values()) if (lock.hasWaiters) talk.enqueue(lock);
    this.shares.requeue(talk);
    for (const lock of this.#unreported) talk.enqueue(lock);
    this.#unreported.clear();
  }

  #noteUnreported(): void {
    for (const topic of this.#session?.unacknowledged ?? [])
      if (topic instanceof LocalLock) this.#unreported.add(topic);
  }

  /** The talk with the leadership that began in that round; null: it is over. */
  #sessionFor(firstRound: number): LeaderSession | null {
    const talk = this.#session;
    if (talk === null || (talk.firstRound !== null && firstRound < talk.firstRound)) return null;
    // It has led this term before, and another one in between.
    if (talk.firstRound !== null && firstRound > talk.firstRound)
      this.#openSession(new LeaderSession(talk.leader, talk.term));
    if (this.#session !== null) this.#session.firstRound = firstRound;
    return this.#session;
  }

  #applyRow(row: LockUpdateRow, { heard }: LockUpdate, talk: LeaderSession, now: Now, out: LockOutbox): void {
    const lock = this.#find(row.name);
    const before = lock.news;
    this.#confirm(lock, row, talk, now, out);
    if (lock.applyUpdate(row, heard)) out.answered(lock.name);
    if (lock.news !== before) this.#change(lock, out);
    this.#tombstoneIfUnused(lock);
  }

  /** The leader says whether this pod has the lock, and under which token. */
  #confirm(
    lock: LocalLock,
    { token, seat, wanted }: LockUpdateRow,
    talk: LeaderSession,
    now: Now,
    out: LockOutbox,
  ): void {
    if (token === null) return;
    if (lock.hold !== null) {
      if (lock.token !== token) return;
      const confirmed = { until: endOf(lock.hold), confirmedBy: talk, confirmedAfter: talk.renewals.count };
      Object.assign(lock.hold, { ...confirmed, isWanted: wanted === true });
      return;
    }
    const first = seat === undefined ? lock.first : this.shares.taker(lock.name, seat, talk);
    // N7: a grant counts once. What was given back, or has lapsed, is said again.
    const isNew = lock.token === null || token > lock.token;
    if (isNew) lock.token = token;
    if (!isNew || first === null || !this.#isEligible || lock.isBlocked(now)) {
      if (isNew) lock.ended = { at: now.holderMs, confirmedBy: talk };
      return talk.enqueue(lock);
    }
    lock.acquire(first, wanted === true, talk, now);
    this.#tombstones.delete(lock);
    this.#held.add(lock);
    talk.enqueueDeferred(lock);
    out.event({ kind: "lockHeld", name: lock.name, token, waitedMs: now.monotonicMs - first.since });
  }

  /** N1: what has lapsed never goes on. Its process may act until the deadline that it was told. */
  #expire(now: Now, out: LockOutbox): void {
    let next = Infinity;
    for (const lock of this.#held) {
      const { hold, token, name } = lock;
      if (hold === null || token === null) continue;
      const end = endOf(hold);
      if (now.holderMs < end) {
        next = Math.min(next, end);
        continue;
      }
      if (hold.toldUntil !== null && hold.toldUntil > now.monotonicMs) {
        lock.blockedUntil = hold.toldUntil;
        this.#blocked.add(lock);
        this.shares.requeue(this.#session, setOf(name));
      }
      this.#end(lock, now, out);
      out.event({ kind: "lockLapsed", name, token });
    }
    this.#lapseAt = next === Infinity ? null : holderMs(next);
  }

  #end(lock: LocalLock, now: Now, out: LockOutbox): void {
    if (lock.hold === null) return;
    if (lock.hold.share !== null) out.changed(lock.hold.share.name);
    lock.end(lock.hold, now);
    this.#held.delete(lock);
    this.#kept.delete(lock);
    this.#session?.enqueue(lock);
    this.#change(lock, out);
    this.#tombstoneIfUnused(lock);
  }

  #tombstoneIfUnused(lock: LocalLock): void {
    if (lock.hold !== null || lock.hasWaiters) return;
    this.#tombstones.add(lock);
    if (this.#session === null) this.#unreported.add(lock);
  }
}
