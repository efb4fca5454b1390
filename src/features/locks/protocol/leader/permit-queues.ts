/**
 * The requests for one permit of a semaphore, in order of arrival (P3 in docs/internals/named-locks.md).
 *
 * The permits of a semaphore are the first locks of a set, which are granted, renewed and released like any others.
 * This file only decides who receives a free one, so it has no effect on mutual exclusion. The queues are not part of a
 * handover, because members report their requests to every new leader.
 */
import { present } from "../../../../base/assert.ts";
import { type MonotonicMs, monotonicMs, type Now } from "../../../../base/types.ts";
import type { PermitReportRow } from "../message.ts";
import { ArrivalOrder } from "./arrival-order.ts";
import type { IsResponsive, LockEntry, RequestedPermit } from "./lock-set.ts";
import type { LockTable } from "./lock-table.ts";
import type { MemberSession } from "./member-session.ts";

/** A request that appears to precede its pod's previous one by more than this has been resumed, and keeps its place. */
const MAX_REPORT_JITTER_MS = 250;

type Session = MemberSession<LockEntry>;

interface PermitWaiter extends RequestedPermit {
  readonly queue: PermitQueue;
  /** It has been granted a lock. It waits again if that lock becomes free before its pod has withdrawn the request. */
  isServed: boolean;
}

interface PermitQueue {
  readonly set: string;
  readonly waiters: ArrivalOrder<PermitWaiter>;
  /** The waiters that have received neither a lock nor a response. */
  readonly unanswered: Set<PermitWaiter>;
  /** At least the size of every waiter. */
  maxSize: number;
}

export class PermitQueues {
  readonly #table: LockTable;
  readonly #queues = new Map<string, PermitQueue>();
  readonly #waiters = new Map<Session, Map<number, PermitWaiter>>();
  /** The latest request of each session. */
  readonly #latest = new WeakMap<Session, Pick<PermitWaiter, "id" | "since">>();
  /** The held locks that were granted as permits. */
  readonly #granted = new Map<LockEntry, PermitWaiter>();
  /** The queues that may have a waiter and a free permit. */
  readonly #changed = new Set<PermitQueue>();

  constructor(table: LockTable) {
    this.#table = table;
  }

  get footprint(): number {
    return [...this.#queues.values()].reduce((sum, { waiters }) => sum + waiters.size, this.#granted.size);
  }

  /**
   * The longest waiter of each pod, by the name of each slot that the pod accepts. The slots after the first free one
   * are left out, so the size of the result depends neither on the number of waiters nor on the number of free slots.
   */
  waitersBySlot(): Map<string, readonly RequestedPermit[]> {
    const slots = new Map<string, readonly RequestedPermit[]>();
    for (const { set, waiters } of this.#queues.values()) {
      const pods = new Map<Session, { readonly first: PermitWaiter; size: number }>();
      for (const waiter of waiters) {
        if (waiter.isServed) continue;
        const pod = pods.get(waiter.session);
        if (pod === undefined) pods.set(waiter.session, { first: waiter, size: waiter.size });
        else pod.size = Math.max(pod.size, waiter.size);
      }

      for (let slot = 0; ; slot += 1) {
        const accepting = [...pods.values()].flatMap(({ first, size }) => (slot < size ? [first] : []));
        if (accepting.length === 0) break;
        slots.set(`${set}${slot}`, accepting);
        const lock = this.#table.get(`${set}${slot}`);
        if (!lock?.holder && !lock?.kept) break;
      }
    }
    return slots;
  }

  /** Registers or withdraws a request. Repeating it has no effect. */
  applyReport(session: Session, { id, request }: PermitReportRow, now: Now): void {
    const known = this.#waiters.get(session)?.get(id);
    if (request === null) return known && this.#delete(known);
    if (known !== undefined) return this.#expectResponse(known);
    const { set, size, waitedMs } = request;
    const queue = this.#queues.get(set) ?? { set, waiters: new ArrivalOrder(), unanswered: new Set(), maxSize: 0 };
    const waiter = { session, id, queue, size, since: this.#arrivalOf(session, id, waitedMs, now), isServed: false };
    queue.waiters.add(waiter);
    queue.maxSize = Math.max(queue.maxSize, size);
    this.#queues.set(set, queue);
    this.#waiters.set(session, (this.#waiters.get(session) ?? new Map<number, PermitWaiter>()).set(id, waiter));
    this.#expectResponse(waiter);
  }

  removeRequestsOf(session: Session): void {
    for (const waiter of this.#waiters.get(session)?.values() ?? []) this.#delete(waiter);
  }

  /** The lock's holder has changed. */
  onHolderChange(lock: LockEntry): void {
    if (lock.holder !== null) return;
    const served = this.#granted.get(lock);
    if (served !== undefined) served.isServed = false;
    this.#granted.delete(lock);
    const queue = this.#queues.get(lock.set.name);
    if (queue !== undefined) this.#changed.add(queue);
  }

  /** Time alone can make a permit available, or a pod responsive. */
  reviewAll(): void {
    for (const queue of this.#queues.values()) this.#changed.add(queue);
  }

  /** Returns the longest waiter that accepts this lock, if any. */
  nextFor({ set, partition }: LockEntry, isResponsive: IsResponsive): RequestedPermit | undefined {
    const queue = this.#queues.get(set.name);
    return queue && firstAccepting(queue, partition, isResponsive);
  }

  onGrant(lock: LockEntry, { session, id }: RequestedPermit): void {
    const waiter = present(this.#waiters.get(session)?.get(id), "a permit must be granted to a waiter");
    waiter.isServed = true;
    waiter.queue.unanswered.delete(waiter);
    this.#granted.set(lock, waiter);
  }

  /** The ID of the request for which the lock's holder received it, if that was a request for a permit. */
  requestOf(lock: LockEntry): number | undefined {
    return this.#granted.get(lock)?.id;
  }

  /**
   * Offers each free permit of the queues that have changed, and then responds to the waiters that have received none.
   *
   * @param offer grants the lock if that is allowed, to the result of `nextFor` or to another waiter.
   * @returns false if `mayContinue` has left queues for a later call.
   */
  serve(offer: (lock: LockEntry) => void, mayContinue: () => boolean, isResponsive: IsResponsive, now: Now): boolean {
    for (const queue of this.#changed) {
      if (!mayContinue()) return false;
      let refusedFrom = Infinity;
      for (let slot = 0; slot < queue.maxSize; slot += 1) {
        if (this.#table.get(`${queue.set}${slot}`)?.holder) continue;
        if (firstAccepting(queue, slot, isResponsive) === undefined) break;
        const lock = this.#table.admitUnrequested(`${queue.set}${slot}`, now);
        if (lock === null) refusedFrom = Math.min(refusedFrom, slot);
        else offer(lock);
      }
      if (queue.unanswered.size > 0) this.#respond(queue, refusedFrom);
      this.#changed.delete(queue);
    }
    return true;
  }

  /** @param refusedFrom the first permit that does not fit into the table. */
  #respond(queue: PermitQueue, refusedFrom: number): void {
    const holderOf = (slot: number): string | null => {
      const lock = this.#table.get(`${queue.set}${slot}`);
      return lock?.holder?.session.member.name ?? lock?.kept?.by ?? null;
    };
    let taken = 0;
    while (taken < queue.maxSize && holderOf(taken) !== null) taken += 1;
    for (const waiter of queue.unanswered) {
      const isRefused = waiter.size > refusedFrom;
      if (!isRefused && waiter.size > taken) continue;
      waiter.session.enqueuePermit({ id: waiter.id, holder: isRefused ? null : holderOf(0) });
      queue.unanswered.delete(waiter);
      if (isRefused) this.#delete(waiter);
    }
  }

  /** The delay of a report adds to the arrival time of its requests, but must not reorder the requests of one pod. */
  #arrivalOf(session: Session, id: number, waitedMs: number, now: Now): MonotonicMs {
    const latest = this.#latest.get(session);
    const estimate = now.monotonicMs - waitedMs;
    const mustFollow = latest !== undefined && id > latest.id && latest.since - estimate < MAX_REPORT_JITTER_MS;
    const since = monotonicMs(mustFollow ? Math.max(estimate, latest.since) : estimate);
    this.#latest.set(session, { id, since });
    return since;
  }

  #expectResponse(waiter: PermitWaiter): void {
    if (!waiter.isServed) waiter.queue.unanswered.add(waiter);
    this.#changed.add(waiter.queue);
  }

  #delete(waiter: PermitWaiter): void {
    const { session, id, queue } = waiter;
    const ofSession = this.#waiters.get(session);
    if (ofSession?.delete(id) === true && ofSession.size === 0) this.#waiters.delete(session);
    queue.waiters.delete(waiter);
    queue.unanswered.delete(waiter);
    if (queue.waiters.size > 0) return;
    this.#queues.delete(queue.set);
    this.#changed.delete(queue);
  }
}

function firstAccepting(queue: PermitQueue, partition: number, isResponsive: IsResponsive): PermitWaiter | undefined {
  if (partition >= queue.maxSize) return undefined;
  return queue.waiters.find(({ isServed, size, session }) => !isServed && partition < size && isResponsive(session));
}
