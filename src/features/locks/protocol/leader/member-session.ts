/**
 * The leader's end of the session with one member; member/leader-session.ts is the other end.
 *
 * Updates use a sliding window with cumulative acknowledgements. On a timeout, every unacknowledged item is queued
 * again. Rows are built at send time, so a retransmission carries the item's current state.
 *
 * There is one session per sidecar process. A restarted sidecar has a new boot ID and therefore a new session. It does
 * not recover the locks of its old session, which remain held until that session's lease has expired (N8).
 */
import type { HolderMs, Member, MonotonicMs, Now } from "../../../../base/types.ts";
import type { OriginTimestamp } from "../../../../core/raft/message.ts";
import type { LockUpdate, LockUpdateRow, PermitUpdateRow, ShareUpdateRow } from "../message.ts";

/** The size of the send window, in full updates. Grants are sent even when the window is full. */
const WINDOW_UPDATES = 4;

/** The state of a set from which its row is built. */
interface SetState {
  readonly name: string;
  readonly size: number | null;
  readonly isRefused: boolean;
  readonly isUnused: boolean;
}

/** A lock is queued by name: a refused lock has no table entry, and an evicted one may get a new entry. */
type UpdateItem = string | SetState | PermitUpdateRow;

interface SentItem {
  readonly item: UpdateItem;
  readonly seq: number;
  readonly sentAt: MonotonicMs;
}

/** Tracks one member's lease and the updates that it has yet to receive. Table entries are opaque to this class. */
export class MemberSession<Lock extends { readonly name: string }> {
  readonly member: Member;
  readonly bootId: number;
  readonly holds = new Set<Lock>();
  /** The locks that the member waits for or watches. */
  readonly interests = new Set<Lock>();
  /** The member's latest timestamp and its arrival time on the leader's clock. An update echoes `origin` (N1). */
  lastContact: { readonly origin: OriginTimestamp; readonly receivedAt: HolderMs } | null = null;
  /** When this leader or a predecessor last received a new timestamp from the member, on this leader's holder clock. */
  lastSeenAt = -Infinity;
  /** By this time every update sent to the member has expired, and its locks can be granted again (N4). */
  leaseExpiresAt: MonotonicMs;
  /** When the latest update stops being usable, on this leader's holder clock. */
  grantedUntil = -Infinity;
  /** The send time of the member's latest report, on the member's clock. It is echoed to acknowledge that report. */
  lastReportAt: HolderMs | null = null;
  /** The next update renews all of the member's holds (N12). */
  isOwedFullRenewal = false;
  /** The highest acknowledgement in any report, or -1 before the first. */
  #highestAck = -1;
  readonly #maxRows: number;
  #lastRenewal: { readonly origin: OriginTimestamp; readonly sentAt: MonotonicMs } | null = null;
  /** Sent ahead of #pending, because a client is blocked on each of them. */
  readonly #pendingGrants = new Set<string>();
  readonly #pending = new Set<UpdateItem>();
  /** The items that were sent but not acknowledged. Invariant: iteration is in ascending order of `seq`. */
  readonly #unacked = new Map<UpdateItem, SentItem>();
  /** The locks that did not fit into the table, until the member acknowledges the refusal or reports them again. */
  readonly #refused = new Set<string>();
  /** The sequence number of the last non-empty update. Invariant: #ackedSeq <= #sentSeq. */
  #sentSeq = 0;
  #ackedSeq = 0;
  /** Whether the next non-empty update is based on #ackedSeq instead of #sentSeq, which closes the member's gap. */
  #isRetransmitting = false;

  constructor(member: Member, bootId: number, leaseExpiresAt: MonotonicMs, maxRows: number) {
    this.member = member;
    this.bootId = bootId;
    this.leaseExpiresAt = leaseExpiresAt;
    this.#maxRows = maxRows;
  }

  /** The number of items that are queued, unacknowledged or refused. */
  get backlog(): number {
    return this.#pendingGrants.size + this.#pending.size + this.#unacked.size + this.#refused.size;
  }

  /** Records the timestamp of a report or heartbeat reply, unless it is stale or has another boot ID. */
  recordContact(origin: OriginTimestamp, receivedAt: HolderMs): void {
    if (origin.bootId !== this.bootId) return;
    if (this.lastContact !== null && origin.at <= this.lastContact.origin.at) return;
    this.lastContact = { origin, receivedAt };
    this.lastSeenAt = receivedAt;
  }

  /** Handles a cumulative acknowledgement. One that moves backwards means that the member has reset its session. */
  onAck(seq: number): void {
    if (seq < this.#ackedSeq) this.#requeueUnacked();
    this.#ackedSeq = Math.min(seq, this.#sentSeq);
    for (const sent of this.#unacked.values()) {
      const { item } = sent;
      if (sent.seq > this.#ackedSeq) return;
      this.#unacked.delete(item);
      if (typeof item === "string" && !this.#pending.has(item)) this.#refused.delete(item);
    }
  }

  /**
   * A partial report earns a renewal of all holds, but only if it shows progress. A member that receives no updates
   * could otherwise prolong the grace period forever (N12). Call it after `onAck`.
   */
  recordProgress(isPartial: boolean): void {
    this.isOwedFullRenewal = isPartial && (this.isOwedFullRenewal || this.#ackedSeq > this.#highestAck);
    this.#highestAck = Math.max(this.#highestAck, this.#ackedSeq);
  }

  /** Queues a lock of which the member's view may be out of date. */
  enqueueLock(lock: Lock): void {
    this.#pending.add(lock.name);
  }

  enqueueSet(set: SetState): void {
    this.#pending.add(set);
  }

  enqueuePermit(row: PermitUpdateRow): void {
    this.#pending.add(row);
  }

  enqueueGrant(lock: Lock): void {
    this.#pendingGrants.add(lock.name);
    this.withdrawRefusal(lock.name);
  }

  /** The lock does not fit into the table. A refusal is batched and retransmitted like any other row. */
  enqueueRefusal(name: string): void {
    this.#refused.add(name);
    this.#pending.add(name);
  }

  withdrawRefusal(name: string): void {
    this.#refused.delete(name);
  }

  /**
   * Whether the member's latest heartbeat reply calls for an update: the member holds locks or has not reported yet, or
   * rows are queued. Raft rounds can come in bursts, so these updates are limited to two per heartbeat interval.
   */
  isUpdateDue(now: Now, heartbeatMs: number): boolean {
    const last = this.#lastRenewal;
    const isNeeded = this.holds.size > 0 || this.lastReportAt === null || this.hasSendable;
    if (this.lastContact === null || !isNeeded) return false;
    return (
      last === null || (this.lastContact.origin.at > last.origin.at && now.monotonicMs - last.sentAt >= heartbeatMs / 2)
    );
  }

  /** Schedules a retransmission if the oldest unacknowledged item was sent at least `timeoutMs` ago. */
  checkAckTimeout(now: Now, timeoutMs: number): void {
    const [oldest] = this.#unacked.values();
    if (oldest !== undefined && now.monotonicMs - oldest.sentAt >= timeoutMs) this.#requeueUnacked();
  }

  get hasSendable(): boolean {
    const isWindowOpen = this.#unacked.size < WINDOW_UPDATES * this.#maxRows;
    return this.#pendingGrants.size > 0 || (this.#pending.size > 0 && isWindowOpen);
  }

  /**
   * Dequeues as many items as fit into one update, grants first, and marks them as unacknowledged.
   *
   * @param origin the timestamp that the update echoes.
   * @param rowOf returns null to skip a lock whose state is undecided. The caller enqueues it again once it is known.
   */
  nextUpdate(
    origin: OriginTimestamp,
    rowOf: (name: string) => LockUpdateRow | null,
    now: Now,
  ): Pick<LockUpdate, "seq" | "baseSeq" | "rows" | "shares" | "permits"> {
    const rows: LockUpdateRow[] = [];
    const shares: ShareUpdateRow[] = [];
    const permits: PermitUpdateRow[] = [];

    const last = this.#sentSeq;
    let count = 0;
    for (const item of this.#dequeue()) {
      if (typeof item !== "string" && "id" in item) permits.push(item);
      else if (typeof item !== "string") {
        // The table has dropped this set, and its row could contradict that of a new set with the same name.
        if (item.isUnused) continue;
        shares.push({ set: item.name, size: item.size, refused: item.isRefused });
      } else {
        const row = this.#refused.has(item) ? { name: item, holder: null, token: null, refused: true } : rowOf(item);
        if (row === null) continue;
        rows.push(row);
      }

      count += 1;
      // Deleting first moves the item to the end of the map, which keeps #unacked ordered.
      this.#unacked.delete(item);
      this.#unacked.set(item, { item, seq: last + 1, sentAt: now.monotonicMs });
      if (count === this.#maxRows) break;
    }

    this.#lastRenewal = { origin, sentAt: now.monotonicMs };
    // An empty update only renews the lease, and consumes no sequence number.
    if (count === 0) return { seq: last, baseSeq: last, rows, shares };

    this.#sentSeq = last + 1;
    const baseSeq = this.#isRetransmitting ? this.#ackedSeq : last;
    this.#isRetransmitting = false;
    return { seq: last + 1, baseSeq, rows, shares, ...(permits.length > 0 && { permits }) };
  }

  #requeueUnacked(): void {
    for (const item of this.#unacked.keys()) this.#pending.add(item);
    this.#unacked.clear();
    this.#isRetransmitting = true;
  }

  /** One pass serves a whole update, because each new iterator over a set must skip its deleted entries. */
  *#dequeue(): Generator<UpdateItem> {
    for (const queue of [this.#pendingGrants, this.#pending]) {
      for (const item of queue) {
        if (!this.hasSendable) return;
        queue.delete(item);
        this.#pending.delete(item);
        yield item;
      }
    }
  }
}
