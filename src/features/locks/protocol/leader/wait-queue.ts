/**
 * The pods that wait for one lock, and which of them may receive it next (docs/internals/named-locks.md, "Placement").
 *
 * Balancing may pass over an earlier waiter, but never one that has requested FIFO order, and no other more than
 * MAX_WAITER_BYPASSES times.
 */
import { assert } from "../../../../base/assert.ts";
import { MAX_WAITER_BYPASSES } from "../../../../base/limits.ts";
import type { MonotonicMs } from "../../../../base/types.ts";

/** The request of a pod's longest-waiting client. */
export interface WaitRequest {
  readonly since: MonotonicMs;
  readonly isFifo: boolean;
}

export interface Waiter<Session> extends WaitRequest {
  readonly session: Session;
  /** How often the lock has gone to a later waiter or to a share. */
  bypasses: number;
}

const NONE: readonly never[] = [];

/** Sessions are opaque to this class. */
export class WaitQueue<Session> {
  /** At most one per pod. Every entry of the table has a queue, and an empty Map would double its size. */
  #waiters: readonly Waiter<Session>[] = NONE;
  /**
   * The waiter that was granted the lock, until its pod reports the lock again. A pod that never receives the grant has
   * no change to report, so its request must survive the grant's expiry.
   */
  #served: Waiter<Session> | null = null;

  get size(): number {
    return this.#waiters.length;
  }

  /** The waiters, longest wait first. */
  get ordered(): readonly Waiter<Session>[] {
    return this.size > 1 ? this.#waiters.toSorted((a, b) => a.since - b.since) : this.#waiters;
  }

  has(session: Session): boolean {
    return this.#get(session) !== undefined;
  }

  /** Adds or updates the pod's request. A repeated request keeps its count of bypasses. */
  set(session: Session, { since, isFifo }: WaitRequest, bypasses = this.#get(session)?.bypasses ?? 0): void {
    if (this.#served?.session === session) this.#served = null;
    this.#put({ session, since, isFifo, bypasses });
  }

  delete(session: Session): void {
    if (this.#served?.session === session) this.#served = null;
    this.#remove(session);
  }

  /**
   * Returns the waiters among which balancing may choose, longest wait first.
   *
   * @returns also whether one of them is overdue, in which case the lock must not go to a share either.
   */
  candidates(isResponsive: (session: Session) => boolean): {
    readonly waiters: readonly Waiter<Session>[];
    readonly isOverdue: boolean;
  } {
    const waiters: Waiter<Session>[] = [];
    for (const waiter of this.ordered) {
      if (!isResponsive(waiter.session)) continue;
      waiters.push(waiter);
      const isOverdue = waiter.bypasses >= MAX_WAITER_BYPASSES;
      if (isOverdue || waiter.isFifo) return { waiters, isOverdue };
    }
    return { waiters, isOverdue: false };
  }

  /** @param session the pod whose waiter has been granted the lock, or null if the lock has gone to a share. */
  onGrant(session: Session | null): void {
    assert(this.#served === null, "the previous grant must have been released or have expired");
    this.#served = session === null ? null : (this.#get(session) ?? null);
    if (session !== null) this.#remove(session);
    const servedSince = this.#served?.since ?? Infinity;
    for (const waiter of this.#waiters) if (waiter.since < servedSince) waiter.bypasses += 1;
  }

  /** The holder's lease has expired. If its pod has not reported since the grant, it is still waiting. */
  onExpiry(): void {
    if (this.#served !== null) this.#put(this.#served);
    this.#served = null;
  }

  #get(session: Session): Waiter<Session> | undefined {
    return this.#waiters.find((waiter) => waiter.session === session);
  }

  #put(waiter: Waiter<Session>): void {
    const position = this.#waiters.findIndex(({ session }) => session === waiter.session);
    this.#waiters = position < 0 ? this.#waiters.concat(waiter) : this.#waiters.with(position, waiter);
  }

  #remove(session: Session): void {
    if (!this.has(session)) return;
    this.#waiters = this.size === 1 ? NONE : this.#waiters.filter((waiter) => waiter.session !== session);
  }
}
