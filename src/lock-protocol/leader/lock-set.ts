/**
 * A set as the leader has it: who asks for a share of its locks, and how many of them each process has. A lock without
 * a `/` in its name is a set of one, and the rules are the same (P1 and P2, see lock-set.ts).
 *
 * While a process has a lock of a set that was shared out as 64, nobody gets one of the same set shared out as 32: the
 * same key could be in both locks.
 *
 * How the locks of a set are spread over the processes that ask for them. The rules P1 and P2 of
 * docs/internals/named-locks.md, as plain functions of numbers.
 */
import { MAX_REBALANCE_DELAY_MS, REBALANCE_DELAY_MS } from "../../base/limits.ts";
import { type FencingToken, type LogIndex, type MonotonicMs, monotonicMs, type Now } from "../../base/types.ts";
import type { Assignee } from "../message.ts";
import type { MemberSession } from "./member-session.ts";

/** One lock in the leader's table. */
export interface LockEntry {
  readonly name: string;
  readonly set: LockSet;
  /** See `partitionOf`. */
  readonly partition: number;
  holder: Allocation | null;
  /** The token of the current or previous holder, or null if this table has seen none. */
  token: FencingToken | null;
  /** The log index behind `token`, if this leadership has granted it. */
  index: LogIndex | null;
  /** Whether no grant of an earlier leader can still be valid, which exempts the lock from the grace period (N5). */
  isKnown: boolean;
  /** The pod that released the lock with a keep time, and the end of that time. */
  kept: { readonly by: string; readonly until: MonotonicMs } | null;
  /** The members that subscribe to the lock, with the time at which each began to wait, or null if it only watches. */
  readonly interests: Map<MemberSession<LockEntry>, MonotonicMs | null>;
}

/** Somebody who may get a lock. */
export interface Contender {
  /** Locks of its set that it has, but for those that it was asked to give back. */
  readonly has: number;
  /** When it began to wait. */
  readonly since: number;
}

/** P1: who has the fewest is next; of equal ones, who waits longest. */
export function isBefore(one: Contender, other: Contender): boolean {
  return one.has === other.has ? one.since < other.since : one.has < other.has;
}

/**
 * P2: how many locks each process has too many. These are the fewest moves after which no two shares differ by more
 * than one. Where it does not come out even, some of those who have too many keep one more.
 *
 * @param has the first of them do
 * @param free locks that nobody has, or that are about to be free: they go to who has the fewest
 */
export function surplusOf(has: readonly number[], free: number): readonly number[] {
  const total = has.reduce((sum, count) => sum + count, free);
  const [share, more] = [Math.floor(total / has.length), total % has.length];
  let left = more;
  return has.map((count) => {
    if (count <= share) return 0;
    left -= 1;
    return count - (left >= 0 ? share + 1 : share);
  });
}

/** Who gets a lock. */
export interface Grantee {
  readonly session: MemberSession<LockEntry>;
  /** Null: somebody of this pod who asks for that lock. Undefined: an earlier version has given it, and cannot say. */
  readonly seat: Assignee | null | undefined;
}

/** What one process has of a set and asks for. Those of a pod that ask for single locks count as one. */
export interface Allocation extends Grantee {
  /** When it began to ask for a share; null: it does not. */
  since: MonotonicMs | null;
  readonly holds: Set<LockEntry>;
  /** P2: those that it is to give back when that suits. */
  readonly revoking: Set<LockEntry>;
}

export class LockSet {
  readonly name: string;
  readonly locks = new Set<LockEntry>();
  /** Into how many locks it is shared out; null: nobody asks for a share. */
  size: number | null = null;
  /** There is no room for so many locks. */
  isRefused = false;
  readonly #shares: Allocation[] = [];
  /** Somebody has had a lock of it since it is shared out. */
  #hasBegun = false;
  /** Since when processes come, and when the last one came; null: it was spread evenly since. */
  #joinWindow: { readonly since: MonotonicMs; readonly last: MonotonicMs } | null = null;

  constructor(name: string) {
    this.name = name;
  }

  get isUnused(): boolean {
    return this.locks.size === 0 && this.#shares.length === 0;
  }

  /** Those that ask for a share, also under another number. */
  get requesters(): readonly Allocation[] {
    return this.#shares.filter(({ since }) => since !== null);
  }

  /** Somebody goes by the number of this set; or nobody asks for a share, and it has none. */
  get isSizeResolved(): boolean {
    const { size } = this;
    return size === null
      ? this.#shares.every(({ seat }) => seat === null)
      : this.#shares.some(({ seat }) => seat?.of === size);
  }

  /**
   * Only unresponsive pods that hold nothing use the current partition count, while a responsive pod requests another.
   * They would otherwise block the set until they are evicted from the group.
   */
  isBlockedByUnresponsivePods(isResponsive: (session: MemberSession<LockEntry>) => boolean): boolean {
    const users = this.#shares.filter(({ seat }) => seat?.of === this.size);
    const isInUse = users.some(({ session, holds }) => holds.size > 0 || isResponsive(session));
    return this.size !== null && !isInUse && this.requesters.some(({ session }) => isResponsive(session));
  }

  /** Whether the lock is one of those into which the set is shared out. */
  includes({ partition: place }: LockEntry): boolean {
    return this.size !== null && place < this.size;
  }

  isRequested(lock: LockEntry): boolean {
    return this.includes(lock) && this.#shares.some((share) => this.#counts(share));
  }

  /** A process asks for a share since then; null: no more. */
  setRequest(session: MemberSession<LockEntry>, seat: Assignee, since: MonotonicMs | null, now: Now): void {
    const share = this.#shareOf(session, seat);
    const isNew = share.since === null && share.holds.size === 0 && since !== null;
    if (isNew) this.#joinWindow = { since: this.#joinWindow?.since ?? now.monotonicMs, last: now.monotonicMs };
    share.since = since;
    this.#drop(share);
  }

  /** That process of the member is gone, or asks for nothing any more. */
  cancelRequests(session: MemberSession<LockEntry>): boolean {
    const gone = this.#shares.filter((share) => share.session === session && share.since !== null);
    for (const share of gone) {
      share.since = null;
      this.#drop(share);
    }
    return gone.length > 0;
  }

  assign(lock: LockEntry, session: MemberSession<LockEntry>, seat: Assignee | null | undefined): Allocation {
    const share = this.#shareOf(session, seat);
    share.holds.add(lock);
    if (seat !== null) this.#hasBegun = true;
    return share;
  }

  release(lock: LockEntry, share: Allocation): void {
    share.holds.delete(lock);
    share.revoking.delete(lock);
    this.#drop(share);
  }

  /**
   * Chooses into how many locks the set is shared out, once all those are gone that went by another number.
   *
   * @param isOpen nobody has a lock of which no pod has told this leader (N5)
   * @param hasRoom whether there can be so many
   */
  resolveSize(
    isGraceOver: boolean,
    isResponsive: (session: MemberSession<LockEntry>) => boolean,
    hasCapacity: (of: number, isHeld: boolean) => boolean,
  ): void {
    if (this.isSizeResolved && !this.isBlockedByUnresponsivePods(isResponsive)) return;
    const held = this.#shares.filter(({ seat, holds }) => seat !== null && holds.size > 0);
    const isUnsaid = held.some(({ seat }) => seat === undefined);
    const known = held.find(({ seat }) => seat !== undefined);
    const queue = isGraceOver && !isUnsaid ? this.requesters.toSorted((a, b) => (a.since ?? 0) - (b.since ?? 0)) : [];
    const first = queue.find(({ session }) => isResponsive(session)) ?? queue[0];
    const of = (known ?? first)?.seat?.of ?? null;
    this.isRefused = of !== null && !hasCapacity(of, known !== undefined);
    this.size = this.isRefused ? null : of;
    this.#hasBegun = held.length > 0;
  }

  /** P1: who is to have this lock; null: nobody who may. */
  chooseGrantee(lock: LockEntry, mayGet: (session: MemberSession<LockEntry>) => boolean, now: Now): Grantee | null {
    let next: (Grantee & Contender) | null = null;
    for (const [session, since] of lock.interests) {
      if (since === null || !mayGet(session)) continue;
      const one = { session, seat: null, has: this.#find(session, null)?.holds.size ?? 0, since };
      if (next === null || isBefore(one, next)) next = one;
    }
    if (this.size === null || lock.partition >= this.size || !(this.#hasBegun || this.isStable(now))) return next;
    for (const share of this.#shares) {
      const { session, seat = null, since, holds, revoking } = share;
      if (since === null || !this.#counts(share) || !mayGet(session)) continue;
      const one = { session, seat, has: holds.size - revoking.size, since };
      if (next === null || isBefore(one, next)) next = one;
    }
    return next;
  }

  /** When nobody has come for a while: until then a start would cost moves. Null: that is so. */
  get rebalanceAt(): MonotonicMs | null {
    const { since, last } = this.#joinWindow ?? { since: null, last: null };
    return since === null ? null : monotonicMs(Math.min(last + REBALANCE_DELAY_MS, since + MAX_REBALANCE_DELAY_MS));
  }

  isStable(now: Now): boolean {
    return (this.rebalanceAt ?? -Infinity) <= now.monotonicMs;
  }

  /** P2. @returns locks of which their holder is to hear something else than before */
  rebalance(isResponsive: (session: MemberSession<LockEntry>) => boolean): readonly LockEntry[] {
    this.#joinWindow = null;
    const askers = this.#shares.filter((share) => this.#counts(share) && isResponsive(share.session));
    // Who was asked for more before is asked again. Else each lock that is given back could change who keeps one more.
    const shares = askers.toSorted((one, other) => one.revoking.size - other.revoking.size);
    const has = shares.map(({ holds }) => holds.size);
    const inUse = this.#shares.filter(({ seat }) => seat === null).flatMap(({ holds }) => [...holds]);
    const others = inUse.filter(({ partition: place }) => place < (this.size ?? 0)).length;
    const free = (this.size ?? 0) - others - has.reduce((sum, count) => sum + count, 0);
    const surplus = new Map(surplusOf(has, free).map((count, at) => [shares[at], count]));
    return this.#shares.flatMap((share) => {
      const tooMany = surplus.get(share) ?? 0;
      const { holds, revoking } = share;
      const newest = [...holds].toReversed().toSorted((a, b) => Number(revoking.has(b)) - Number(revoking.has(a)));
      const asked = new Set(newest.slice(0, tooMany));
      const changed = [...holds].filter((lock) => asked.has(lock) !== revoking.has(lock));
      revoking.clear();
      for (const lock of asked) revoking.add(lock);
      return changed;
    });
  }

  /** It asks for a share by the number that all go by. */
  #counts({ since, seat }: Allocation): boolean {
    return since !== null && seat?.of === this.size;
  }

  #find(session: MemberSession<LockEntry>, seat: Assignee | null | undefined): Allocation | undefined {
    const isSame = (other: Assignee | null | undefined): boolean =>
      seat && other ? seat.client === other.client && seat.of === other.of : seat === other;
    return this.#shares.find((share) => share.session === session && isSame(share.seat));
  }

  #shareOf(session: MemberSession<LockEntry>, seat: Assignee | null | undefined): Allocation {
    const known = this.#find(session, seat);
    if (known !== undefined) return known;
    const share: Allocation = { session, seat, since: null, holds: new Set(), revoking: new Set() };
    this.#shares.push(share);
    return share;
  }

  #drop(share: Allocation): void {
    if (share.since === null && share.holds.size === 0) this.#shares.splice(this.#shares.indexOf(share), 1);
  }
}
