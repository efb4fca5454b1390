/**
 * The shares that this pod's clients have requested. A share is reported to the leader as one row, whatever the size of
 * its set. Its partitions are then granted, renewed and released as ordinary locks (member.ts).
 *
 * A cancelled share is retained until it holds no locks and the leader has acknowledged the cancellation.
 */
import type { Now } from "../../../../base/types.ts";
import type { LockOutbox, ShareStatus } from "../effect.ts";
import { keyOf, type ShareId, type ShareInterest } from "../interest.ts";
import type { LockUpdate, ShareRecipient, ShareReportRow } from "../message.ts";
import { setOf } from "../name.ts";
import type { LeaderSession } from "./leader-session.ts";
import { type LocalGrantee, type LocalLock, LocalShare, type ReportItem } from "./local-lock.ts";

export class LocalShares {
  readonly #shares = new Map<string, LocalShare>();
  /** The candidates for `prune`. */
  readonly #cancelled = new Set<LocalShare>();
  #isEligible = true;

  get size(): number {
    return this.#shares.size;
  }

  request({ set, size, client, more }: ShareInterest, session: LeaderSession<ReportItem> | null, now: Now): void {
    const share = this.#getOrCreate({ set, size, client });
    if (!more) this.cancel(share.id, session);
    else if (share.request(now)) session?.enqueue(share);
  }

  /** The client keeps the partitions that it holds, but is assigned no more. */
  cancel(id: ShareId, session: LeaderSession<ReportItem> | null): void {
    const share = this.#shares.get(shareKey(id));
    if (share === undefined) return;
    this.#cancelled.add(share);
    if (share.since === null) return;
    share.since = null;
    session?.enqueue(share);
  }

  /** Returns the client to which the leader has assigned a partition, or null if it has cancelled its request. */
  granteeOf(lock: string, { client, size }: ShareRecipient, session: LeaderSession<ReportItem>): LocalGrantee | null {
    const share = this.#getOrCreate({ set: setOf(lock), size, client });
    if (share.since !== null) return { client, purpose: "worker", since: share.since, share };
    // The leader may have missed the cancellation, and would then grant the lock to this client again and again.
    share.wasReported = true;
    this.#cancelled.add(share);
    session.enqueue(share);
    return null;
  }

  locksOf(id: ShareId): Iterable<LocalLock> {
    return this.#shares.get(shareKey(id))?.holds ?? [];
  }

  /** Returns null if the client has not requested the share. */
  issueStatus(id: ShareId, maxTtlMs: number, now: Now): ShareStatus | null {
    return this.#shares.get(shareKey(id))?.issueStatus(this.#isEligible, maxTtlMs, now) ?? null;
  }

  /** Like `issueStatus`, but lists no locks and issues no deadline. */
  status(id: ShareId): ShareStatus | null {
    return this.#shares.get(shareKey(id))?.statusWithoutLocks(this.#isEligible) ?? null;
  }

  applyUpdate({ shares = [], ackedReportAt }: LockUpdate, outbox: LockOutbox): void {
    if (shares.length === 0) return;
    const rows = new Map(shares.map((row) => [row.set, row]));
    for (const share of this.#shares.values()) {
      const row = rows.get(share.id.set);
      if (row === undefined) continue;
      share.reportOtherSize(row, outbox);
      const notification = share.applyUpdate(row, ackedReportAt);
      if (notification === "change") outbox.markChanged(share.topic);
      if (notification === "answer") outbox.markAnswered(share.topic);
    }
  }

  /** Queues all shares to be reported again. */
  requeue(session: LeaderSession<ReportItem> | null): void {
    for (const share of this.#shares.values()) session?.enqueue(share);
  }

  /** Queues the shares of the sets that contain these locks. */
  requeueSetsOf(locks: readonly LocalLock[], session: LeaderSession<ReportItem> | null): void {
    if (locks.length === 0) return;
    const sets = new Set(locks.map(({ name }) => setOf(name)));
    for (const share of this.#shares.values()) if (sets.has(share.id.set)) session?.enqueue(share);
  }

  setEligible(isEligible: boolean, session: LeaderSession<ReportItem> | null, outbox: LockOutbox): void {
    this.#isEligible = isEligible;
    this.requeue(session);
    for (const { topic } of this.#shares.values()) outbox.markChanged(topic);
  }

  /** Discards the leader's responses, because there is no leader to keep them current. */
  clearResponses(outbox: LockOutbox): void {
    for (const share of this.#shares.values()) {
      share.clearResponse();
      outbox.markChanged(share.topic);
    }
  }

  /**
   * @param blocked expired locks under which a local client may still act. The pod could not accept them again yet, so
   * it reports no active request for their sets.
   */
  toReportRows(items: readonly ReportItem[], blocked: Iterable<LocalLock>, now: Now): readonly ShareReportRow[] {
    const shares = items.filter((item) => item instanceof LocalShare);
    const blockedSets = new Set(shares.length === 0 ? [] : [...blocked].map(({ name }) => setOf(name)));
    return shares.map((share) => share.toReportRow(this.#isEligible && !blockedSets.has(share.id.set), now));
  }

  /** Removes the cancelled shares that hold no locks, unless a leader has yet to learn of the cancellation. */
  prune(session: LeaderSession<ReportItem> | null): void {
    for (const share of this.#cancelled) {
      const isActive = share.since !== null;
      if (!isActive && (share.holds.size > 0 || (share.wasReported && session?.isSynced(share) !== true))) continue;
      this.#cancelled.delete(share);
      if (isActive) continue;
      this.#shares.delete(shareKey(share.id));
      session?.withdraw(share);
    }
  }

  #getOrCreate(id: ShareId): LocalShare {
    const key = shareKey(id);
    const share = this.#shares.get(key) ?? new LocalShare(id);
    this.#shares.set(key, share);
    return share;
  }
}

function shareKey({ set, size, client }: ShareId): string {
  return keyOf({ kind: "share", set, size, client, more: true });
}
