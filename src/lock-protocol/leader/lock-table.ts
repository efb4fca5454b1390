/**
 * The leader's table: who has each lock, and who waits for it since when.
 *
 * A lock moves when its holder has given it back, or when every answer to the holder has ended (N4). Its set says who
 * is next (P1).
 */
import { assert } from "../../base/assert.ts";
import { DeadlineQueue } from "../../base/deadline-queue.ts";
import { type FencingToken, type LogIndex, type MonotonicMs, monotonicMs, type Now } from "../../base/types.ts";
import type { LockReportRow, Assignee, ShareReportRow } from "../message.ts";
import { partitionOf, setOf } from "../name.ts";
import type { MemberSession } from "./member-session.ts";
import { LockSet, type Share, type Grantee } from "./lock-set.ts";

export interface LockEntry {
  readonly name: string;
  readonly set: LockSet;
  /** See `placeOf`. */
  readonly partition: number;
  holder: Share | null;
  /** Of the holder, or of the one before; null: none that this table knows. */
  token: FencingToken | null;
  /** The entry behind `token`, if this leadership has given it. */
  index: LogIndex | null;
  /** Nobody has had it without the leader's knowledge (N5). */
  isKnown: boolean;
  /** Given back by this pod, which wants it to be nobody's until then. */
  kept: { readonly by: string; readonly until: MonotonicMs } | null;
  /** Who wants to hear of it, and since when each waits; null: it only looks. */
  readonly interests: Map<MemberSession, MonotonicMs | null>;
}

export class LockTable {
  readonly #maxLocks: number;
  readonly #locks = new Map<string, LockEntry>();
  readonly #sets = new Map<string, LockSet>();
  /** Others ask for a share of them than before. */
  readonly #touched = new Set<LockSet>();
  /** They may be uneven (P2). */
  readonly #unbalanced = new Set<LockSet>();
  /** Uneven sets that clients have joined recently, by when they are at rest. */
  readonly #settling = new DeadlineQueue<LockSet>();
  /** Sets that were spread without a silent pod, which may come back without a word about its share. */
  readonly #incomplete = new Set<LockSet>();
  /** Somebody waits for them, and nobody has them. */
  readonly #wanted = new Set<LockEntry>();
  readonly #kept = new DeadlineQueue<LockEntry>();
  /** Nobody has them or asks for them; their tokens are remembered (N7). */
  readonly #idle = new Map<LockEntry, MonotonicMs>();

  constructor(maxLocks: number) {
    this.#maxLocks = maxLocks;
  }

  get locks(): Iterable<LockEntry> {
    return this.#locks.values();
  }

  get wanted(): ReadonlySet<LockEntry> {
    return this.#wanted;
  }

  get(name: string): LockEntry | undefined {
    return this.#locks.get(name);
  }

  /** Returns null if the lock is not in use and the table is full. A lock that is already held is always admitted. */
  admit(name: string, isHeld: boolean): LockEntry | null {
    if (!isHeld && !this.#isInUse(name) && this.#room <= 0) return null;
    return this.#locks.get(name) ?? this.add(name);
  }

  /**
   * A new leader may admit requests before it has learned of all held locks. If the table turns out to be over its
   * limit, the newest requests for locks without a holder are refused after all.
   */
  refuseExcess(now: Now): void {
    if (this.#room >= 0) return;
    for (const lock of [...this.#wanted].toReversed()) {
      if (this.#room >= 0) return;
      if (lock.kept !== null || lock.set.includes(lock)) continue;
      for (const peer of lock.interests.keys()) {
        peer.interests.delete(lock);
        peer.enqueueRefusal(lock.name);
      }
      lock.interests.clear();
      this.#reindex(lock, now);
    }
  }

  /** One that somebody has already gets its place, whatever the limit. */
  add(name: string): LockEntry {
    const set = this.#findSet(setOf(name));
    const lock: LockEntry = {
      name,
      set,
      partition: partitionOf(name),
      holder: null,
      token: null,
      index: null,
      isKnown: false,
      kept: null,
      interests: new Map(),
    };
    this.#locks.set(name, lock);
    set.locks.add(lock);
    return lock;
  }

  /** It waits since then; null: it only looks. */
  interest(lock: LockEntry, peer: MemberSession, since: MonotonicMs | null, now: Now): void {
    lock.interests.set(peer, since);
    peer.interests.add(lock);
    this.#reindex(lock, now);
  }

  /** Takes in what a member says of a lock. True if its holder has changed. */
  applyReport(lock: LockEntry, peer: MemberSession, row: LockReportRow, now: Now): boolean {
    const { token, held, renewed, keepMs, waitedMs, looks } = row;
    if (waitedMs === null && !looks) {
      lock.interests.delete(peer);
      peer.interests.delete(lock);
    } else this.interest(lock, peer, waitedMs === null ? null : monotonicMs(now.monotonicMs - waitedMs), now);
    let hasChanged = false;
    // N7: it names the token. A row that was said before the grant was heard gives nothing back.
    if (lock.holder?.peer === peer && !held && token !== null && token >= (lock.token ?? 0)) {
      if (renewed) lock.isKnown = true;
      this.#free(lock);
      if (keepMs > 0) this.keep(lock, peer.member.name, monotonicMs(now.monotonicMs + keepMs));
      hasChanged = true;
    }
    // N5: it has this from an earlier leader. A token that is known here was given back before.
    if (lock.holder === null && held && token !== null && token > (lock.token ?? 0)) {
      this.hold(lock, { peer, seat: row.seat ?? null }, token, null);
      hasChanged = true;
    }
    this.#learnSeat(lock, peer, row);
    this.#reindex(lock, now);
    return hasChanged;
  }

  hold(lock: LockEntry, { peer, seat }: Grantee, token: FencingToken, index: LogIndex | null): void {
    assert(lock.holder === null, "a lock has one holder");
    assert(lock.token === null || token > lock.token, "tokens of a lock rise");
    Object.assign(lock, { token, index, kept: null });
    this.#seat(lock, peer, seat);
    peer.holds.add(lock);
    this.#wanted.delete(lock);
    this.#kept.delete(lock);
    this.#idle.delete(lock);
  }

  /** N4: every answer to that process has ended. */
  freeAll(peer: MemberSession, now: Now): readonly LockEntry[] {
    const freed = [...peer.holds];
    for (const lock of freed) {
      this.#free(lock);
      this.#reindex(lock, now);
    }
    return freed;
  }

  /** The wishes that have ended by now. */
  endKept(now: Now): void {
    for (const lock of this.#kept.takeDue(now.monotonicMs)) {
      lock.kept = null;
      this.#reindex(lock, now);
    }
  }

  /** Nobody is to have it until then. */
  keep(lock: LockEntry, by: string, until: MonotonicMs): void {
    lock.kept = { by, until };
    this.#kept.add(lock, until);
  }

  /** When the next keep time ends; null if no lock is kept. */
  get nextKeptUntil(): MonotonicMs | null {
    return this.#kept.next;
  }

  /** It asks for nothing any more. */
  forget(peer: MemberSession, now: Now): void {
    for (const lock of peer.interests) {
      lock.interests.delete(peer);
      this.#reindex(lock, now);
    }
    peer.interests.clear();
    for (const set of this.#sets.values()) if (set.forget(peer)) this.#touched.add(set);
  }

  /** A process asks for a share of a set, or does so no more. */
  ask(peer: MemberSession, { set: name, of, client, waitedMs }: ShareReportRow, now: Now): LockSet {
    const set = this.#findSet(name);
    set.ask(peer, { client, of }, waitedMs === null ? null : monotonicMs(now.monotonicMs - waitedMs), now);
    this.#touched.add(set);
    return set;
  }

  /** Settles into how many locks each set is shared out. @returns those that others ask for than before */
  resolveSetSizes(isOpen: boolean, isHere: (peer: MemberSession) => boolean, now: Now): readonly LockSet[] {
    if (this.#touched.size === 0) return [];
    const touched = [...this.#touched];
    this.#touched.clear();
    for (const set of touched) {
      set.resolveSize(isOpen, isHere, (of, isHeld) => this.#allocateLocks(set, of, isHeld));
      for (const lock of set.locks) this.#reindex(lock, now);
      if (set.of !== null) this.#unbalanced.add(set);
      this.#dropIfUnused(set);
    }
    return touched;
  }

  /** Every answer of earlier leaders has ended: a set may be shared out by another number. */
  open(): void {
    for (const set of this.#sets.values()) if (set.requesters.length > 0) this.#touched.add(set);
  }

  /** P2, for sets to which nobody has come for a while. @returns locks that are wanted back now, or not any more */
  rebalance(isHere: (peer: MemberSession) => boolean, now: Now): readonly LockEntry[] {
    for (const set of this.#settling.takeDue(now.monotonicMs)) this.#unbalanced.add(set);
    if (this.#unbalanced.size === 0) return [];
    const sets = [...this.#unbalanced];
    this.#unbalanced.clear();
    return sets.flatMap((set) => {
      const { rebalanceAt: restsAt } = set;
      if (restsAt !== null && !set.isStable(now)) {
        this.#settling.add(set, restsAt);
        return [];
      }
      if (!set.requesters.every(({ peer }) => isHere(peer))) this.#incomplete.add(set);
      if (set.isBlockedBySilentPods(isHere)) this.#touched.add(set);
      return set.rebalance(isHere);
    });
  }

  /** The next `spread` includes the sets that had a silent pod. This is periodic work, and no part of each request. */
  retryIncomplete(): void {
    for (const set of this.#incomplete) this.#unbalanced.add(set);
    this.#incomplete.clear();
  }

  /** When the next set that clients have joined is at rest; null if there is none. */
  get nextRestAt(): MonotonicMs | null {
    return this.#settling.next;
  }

  /** Forgets locks that were idle since before then, and tells what they have had. */
  forgetIdle(before: MonotonicMs): readonly LockEntry[] {
    const gone: LockEntry[] = [];
    for (const [lock, since] of this.#idle) {
      if (since >= before) break;
      this.#idle.delete(lock);
      this.#locks.delete(lock.name);
      lock.set.locks.delete(lock);
      this.#dropIfUnused(lock.set);
      gone.push(lock);
    }
    return gone;
  }

  /** A set that was dropped earlier may still be queued for work, while a new set has taken its name. */
  #dropIfUnused(set: LockSet): void {
    if (set.isUnused && this.#sets.get(set.name) === set) this.#sets.delete(set.name);
  }

  #findSet(name: string): LockSet {
    const set = this.#sets.get(name) ?? new LockSet(name);
    this.#sets.set(name, set);
    return set;
  }

  #free(lock: LockEntry): void {
    const { holder, set } = lock;
    if (holder === null) return;
    lock.holder = null;
    holder.peer.holds.delete(lock);
    set.release(lock, holder);
    this.#change(set);
  }

  /** The leader before could not say who of that pod has the lock. */
  #learnSeat(lock: LockEntry, peer: MemberSession, { held, token, seat }: LockReportRow): void {
    const isHolder = lock.holder?.peer === peer && held && token === lock.token;
    if (isHolder && lock.holder?.seat === undefined) this.#seat(lock, peer, seat ?? null);
  }

  /** Has the lock counted as a part of what that process has of the set. */
  #seat(lock: LockEntry, peer: MemberSession, seat: Assignee | null | undefined): void {
    if (lock.holder !== null) lock.set.release(lock, lock.holder);
    lock.holder = lock.set.assign(lock, peer, seat);
    this.#change(lock.set);
  }

  #change(set: LockSet): void {
    if (set.of !== null) this.#unbalanced.add(set);
    if (!set.isAgreed) this.#touched.add(set);
  }

  /** How many more locks may be in use. Idle locks do not count. */
  get #room(): number {
    return this.#maxLocks - (this.#locks.size - this.#idle.size);
  }

  #isInUse(name: string): boolean {
    const lock = this.#locks.get(name);
    return lock !== undefined && !this.#idle.has(lock);
  }

  /** Adds the locks of the set. Returns false if they do not fit; a set that is already held is always admitted. */
  #allocateLocks({ name }: LockSet, of: number, isHeld: boolean): boolean {
    const names = Array.from({ length: of }, (_, place) => `${name}${place}`);
    const needed = names.filter((each) => !this.#isInUse(each));
    if (!isHeld && needed.length > this.#room) return false;
    for (const each of needed) if (!this.#locks.has(each)) this.add(each);
    return true;
  }

  /** Is it wanted, or idle? */
  #reindex(lock: LockEntry, now: Now): void {
    const { holder, kept, interests, set } = lock;
    const isAskedFor = holder === null && set.isAskedFor(lock);
    const isWaitedFor = isAskedFor || (holder === null && [...interests.values()].some((since) => since !== null));
    if (isWaitedFor) this.#wanted.add(lock);
    else this.#wanted.delete(lock);
    // A set keeps all its locks while it is shared out, because a client that joins it is not admitted again.
    const isIdle = holder === null && kept === null && interests.size === 0 && !set.includes(lock);
    if (!isIdle) this.#idle.delete(lock);
    else if (!this.#idle.has(lock)) this.#idle.set(lock, now.monotonicMs);
  }
}
