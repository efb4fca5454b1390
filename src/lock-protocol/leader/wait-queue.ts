/**
 * The pods that wait for one lock, and which of them may receive it next (docs/internals/named-locks.md, "Placement").
 *
 * Balancing may pass over an earlier waiter, but never one that has requested FIFO order, and no other more than
 * MAX_WAITER_BYPASSES times.
 */
import { assert } from "../../base/assert.ts";
import { MAX_WAITER_BYPASSES } from "../../base/limits.ts";
import type { MonotonicMs } from "../../base/types.ts";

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

/** Sessions are opaque to this class. */
export class WaitQueue<Session> {
  readonly #waiters = new Map<Session, Waiter<Session>>();
  /**
   * The waiter that was granted the lock, until its pod reports the lock again. A pod that never receives the grant has
   * no change to report, so its request must survive the grant's expiry.
   */
  #served: Waiter<Session> | null = null;

  get size(): number {
    return this.#waiters.size;
  }

  /** The waiters, longest wait first. */
  get ordered(): readonly Waiter<Session>[] {
    return [...this.#waiters.values()].toSorted((a, b) => a.since - b.since);
  }

  has(session: Session): boolean {
    return this.#waiters.has(session);
  }

  /** Adds or updates the pod's request. A repeated request keeps its count of bypasses. */
  set(session: Session, { since, isFifo }: WaitRequest, bypasses = this.#waiters.get(session)?.bypasses ?? 0): void {
    if (this.#served?.session === session) this.#served = null;
    this.#waiters.set(session, { session, since, isFifo, bypasses });
  }

  delete(session: Session): void {
    if (this.#served?.session === session) this.#served = null;
    this.#waiters.delete(session);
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
    this.#served = session === null ? null : (this.#waiters.get(session) ?? null);
    if (session !== null) this.#waiters.delete(session);
    const servedSince = this.#served?.since ?? Infinity;
    for (const waiter of this.#waiters.values()) if (waiter.since < servedSince) waiter.bypasses += 1;
  }

  /** The holder's lease has expired. If its pod has not reported since the grant, it is still waiting. */
  onExpiry(): void {
    if (this.#served !== null) this.#waiters.set(this.#served.session, this.#served);
    this.#served = null;
  }
}
