/**
 * A member's state of one lock (LocalLock), of one client's share of a set (LocalShare) and of one request for a
 * permit (LocalPermit): the local holder and waiters, and the leader's latest response. LockMember drives the
 * transitions.
 *
 * A hold expires on the holder clock (N1). Every deadline that is issued to a client is recorded, because the client
 * may act until then even if the hold ends earlier.
 */
import { assert } from "../../../../base/assert.ts";
import { type FencingToken, type HolderMs, holderMs, type MonotonicMs, type Now } from "../../../../base/types.ts";
import { deadlineOf, type Extension, extensionOf, IssuedDeadline } from "../../../../core/lease/issued-deadline.ts";
import type { LocalHold, LocalLockReason, LockOutbox, LockStatus, ShareStatus } from "../effect.ts";
import {
  type LockInterest,
  type LockRights,
  mayAcquire,
  type PermitInterest,
  type Purpose,
  type ShareId,
  shareTopic,
  type Topic,
} from "../interest.ts";
import {
  encodeRowRecipient,
  type LockReportRow,
  type LockUpdateRow,
  type PermitUpdateRow,
  type ShareReportRow,
  type ShareUpdateRow,
} from "../message.ts";
import type { LeaderSession } from "./leader-session.ts";
import { dropFromGroup, issuedDeadlineOf, type RenewedHold } from "./renewal-group.ts";

/** The subject of one row in a report. */
export type ReportItem = LocalLock | LocalShare | LocalPermit;

export interface Hold extends RenewedHold {
  /** Null during the keep time, when the client has released the lock but the pod retains it. */
  client: string | null;
  purpose: Purpose;
  readonly since: MonotonicMs;
  /** The session that last confirmed the hold by name. Only its later renewals extend the hold (N6). */
  confirmedBy: LeaderSession<ReportItem>;
  /** The number of renewals that the session had received before the confirmation. */
  confirmedAfter: number;
  /** The expiry that the hold had reached when it was last confirmed. */
  until: HolderMs;
  keptUntil: MonotonicMs | null;
  /** The share to which the lock belongs, or null if it was requested by name. */
  readonly share: LocalShare | null;
  /** The leader has requested the release of the lock, to rebalance its set. */
  isWanted: boolean;
  /**
   * The hold was revoked or the pod became ineligible during it, so its client may already have sent a release. The
   * hold is never renewed again, even if the pod becomes eligible. Only an extension moves its deadline (L10).
   */
  isDraining: boolean;
  /** The earliest timeout of the drains that have applied to the hold, on CLOCK_MONOTONIC. */
  drainUntil: number;
}

/** When the hold expires unless it is renewed first (N1). */
export function expiryOf({ until, confirmedBy, confirmedAfter }: Hold): HolderMs {
  return holderMs(Math.max(until, confirmedBy.renewals.after(confirmedAfter) ?? until));
}

/** The client to which a grant is passed. */
export interface LocalGrantee {
  readonly client: string;
  readonly purpose: Purpose;
  /** When the client began to wait. */
  readonly since: MonotonicMs;
  /** The share to which the lock will belong, or null if it was requested by name. */
  readonly share: LocalShare | null;
}

/** A client that waits for the lock or watches it. */
interface Subscriber {
  /** The send time of the first report that contained the request, or null if none has been sent. */
  reportedAt: HolderMs | null;
}

interface Waiter extends Subscriber, LocalGrantee {
  isFifo: boolean;
  purpose: Purpose;
  /** A suspended waiter keeps its place in the queue but is passed over. */
  isSuspended: boolean;
}

export class LocalLock {
  readonly name: string;
  /** The latest token that this pod has received. A grant with this or a lower token is a duplicate (N7). */
  token: FencingToken | null = null;
  hold: Hold | null = null;
  /** The session that confirmed the last grant that has ended or was declined. */
  endedIn: LeaderSession<ReportItem> | null = null;
  /** Whether any report has contained the lock. If none has, no leader needs to learn of a cancellation. */
  wasReported = false;
  /** When this pod last received the acknowledgement of a report that contained the lock. */
  acknowledgedAt: HolderMs | null = null;
  /** The client of an expired hold may act until its issued deadline. The pod does not request the lock before then. */
  blockedUntil: MonotonicMs | null = null;
  /** The end of a keep time that the leader must enforce, because this sidecar is shutting down. */
  keepUntil: MonotonicMs | null = null;
  /** The pod that holds the lock according to the leader, or null if the lock is free or its holder is unknown. */
  holder: string | null = null;
  isKnown = false;
  isRefused = false;
  /** The send time of the latest report that the leader had processed when it sent a row for this lock. */
  answeredAt: HolderMs | null = null;
  /** The wait queue, in order of arrival. Both maps are null instead of empty, which keeps a tombstone small. */
  #waiters: Map<string, Waiter> | null = null;
  #watchers: Map<string, Subscriber> | null = null;

  constructor(name: string) {
    this.name = name;
  }

  /** Returns false if nothing has changed that the leader needs to know. */
  subscribe({ kind, client, isFifo = false, purpose = "worker" }: LockInterest, rights: LockRights, now: Now): boolean {
    if (kind === "watch") {
      this.#watchers ??= new Map();
      if (this.#watchers.has(client)) return false;
      this.#watchers.set(client, { reportedAt: null });
      return true;
    }

    this.#waiters ??= new Map();
    const waiter = this.#waiters.get(client);
    if (waiter === undefined) {
      const since = now.monotonicMs;
      this.#waiters.set(client, { client, since, share: null, isFifo, purpose, reportedAt: null, isSuspended: false });
      return true;
    }

    const isSameRight = mayAcquire(rights, waiter.purpose) === mayAcquire(rights, purpose);
    waiter.purpose = purpose;
    if (!waiter.isSuspended && waiter.isFifo === isFifo && isSameRight) return false;

    waiter.isFifo = isFifo;
    waiter.isSuspended = false;
    if (this.firstWaiter(rights)?.client !== client) return !isSameRight;
    waiter.reportedAt = null;
    return true;
  }

  /** Returns true if the client was first in the queue, which is the only one that the leader knows of. */
  suspend(client: string, rights: LockRights): boolean {
    const wasFirst = this.firstWaiter(rights)?.client === client;
    const waiter = this.#waiters?.get(client);
    if (waiter !== undefined) waiter.isSuspended = true;
    return wasFirst;
  }

  /** Returns false if the client had no such request. */
  unsubscribe({ kind, client }: Pick<LockInterest, "kind" | "client">): boolean {
    const wasSubscribed = this.#subscribersOf(kind)?.delete(client) ?? false;
    if (this.#waiters?.size === 0) this.#waiters = null;
    if (this.#watchers?.size === 0) this.#watchers = null;
    return wasSubscribed;
  }

  get hasSubscribers(): boolean {
    return this.#waiters !== null || this.#watchers !== null;
  }

  /** The longest-waiting client that is not suspended and may acquire the lock, if any. */
  firstWaiter(rights: LockRights): (LocalGrantee & { readonly isFifo: boolean }) | null {
    if (this.#waiters === null) return null;
    for (const waiter of this.#waiters.values())
      if (!waiter.isSuspended && mayAcquire(rights, waiter.purpose)) return waiter;
    return null;
  }

  /** Null unless a client in this pod holds the lock. */
  get held(): LocalHold | null {
    const { name, token, hold } = this;
    if (token === null || hold === null || hold.client === null) return null;
    const { client, purpose, since, isDraining, isWanted } = hold;
    return {
      name,
      share: hold.share?.id ?? null,
      token,
      client,
      purpose,
      since,
      issuedDeadline: issuedDeadlineOf(hold),
      isDraining,
      isWanted,
    };
  }

  isBlocked(now: Now): boolean {
    return this.blockedUntil !== null && now.monotonicMs < this.blockedUntil;
  }

  /** Records the holder that the leader has reported. Returns true if this is the first response to some request. */
  applyUpdate({ holder, refused }: LockUpdateRow, ackedReportAt: HolderMs | null): boolean {
    this.holder = holder;
    this.isKnown = !refused;
    this.isRefused = refused;
    const before = this.answeredAt ?? -Infinity;
    if (ackedReportAt === null || ackedReportAt <= before) return false;
    this.answeredAt = ackedReportAt;
    if (!this.hasSubscribers) return false;
    return this.#subscribers.some(
      ({ reportedAt }) => reportedAt !== null && reportedAt > before && reportedAt <= ackedReportAt,
    );
  }

  /** Builds the row for a report that is being sent now. */
  toReportRow(session: LeaderSession<ReportItem>, rights: LockRights, now: Now): LockReportRow {
    this.wasReported = true;
    if (this.hasSubscribers) for (const subscriber of this.#subscribers) subscriber.reportedAt ??= now.holderMs;
    const { name, token, hold, endedIn, keepUntil } = this;
    const waiter = this.isBlocked(now) ? null : this.firstWaiter(rights);
    return {
      name,
      token,
      held: hold !== null,
      renewed: (hold?.confirmedBy ?? endedIn) === session,
      keepMs: keepUntil === null ? 0 : Math.max(0, keepUntil - now.monotonicMs),
      waitedMs: waiter === null ? null : now.monotonicMs - waiter.since,
      isSubscribed: this.hasSubscribers,
      ...(hold !== null && hold.share !== null && encodeRowRecipient({ kind: "share", ...hold.share.id })),
      ...(hold?.client === null && { retained: true }),
      ...(waiter?.isFifo === true && { fifo: true }),
    };
  }

  /** Returns the client's status, and records the deadline in it. A holder gets a deadline even if it only watches. */
  issueStatus({ kind, client }: LockInterest, isEligible: boolean, maxTtlMs: number, now: Now): LockStatus {
    const hold = this.hold !== null && now.holderMs < expiryOf(this.hold) ? this.hold : null;
    const reportedAt = this.#subscribersOf(kind)?.get(client)?.reportedAt ?? null;
    const isAnswered =
      hold !== null || (reportedAt !== null && this.answeredAt !== null && this.answeredAt >= reportedAt);

    const { holder, token } = this;
    if (hold === null || hold.client !== client || hold.isDraining) {
      const fallback = isEligible ? this.#reason(hold, isAnswered) : "ineligible";
      const reason = hold?.client === client ? "draining" : fallback;
      return {
        isLeader: false,
        token: null,
        remainingMs: 0,
        deadline: null,
        reason,
        holder,
        client: hold?.client ?? null,
        isAnswered,
      };
    }

    const { deadline, remainingMs } = deadlineOf(expiryOf(hold), now, maxTtlMs);
    hold.issued.record(deadline);
    return { isLeader: true, token, remainingMs, deadline, reason: "holder", holder, client, isAnswered };
  }

  /** Records and returns a new deadline, if the client holds the lock under this token and the hold is not draining. */
  issueDeadline(client: string, token: FencingToken, maxTtlMs: number, now: Now): MonotonicMs | null {
    const { hold } = this;
    if (hold?.client !== client || this.token !== token || hold.isDraining) return null;
    const expiresAt = expiryOf(hold);
    if (now.holderMs >= expiresAt) return null;
    const { deadline } = deadlineOf(expiresAt, now, maxTtlMs);
    hold.issued.record(deadline);
    return deadline;
  }

  /** Records and returns a new deadline for a draining hold whose last deadline has not passed (L10). */
  extend(token: FencingToken, maxTtlMs: number, now: Now): Extension | null {
    const { hold } = this;
    if (hold === null || hold.client === null || this.token !== token || !hold.isDraining) return null;
    if (!hold.issued.isOutstanding(now) || now.holderMs >= expiryOf(hold)) return null;
    const extension = extensionOf(expiryOf(hold), hold.drainUntil, now, maxTtlMs);
    if (extension !== null) hold.issued.record(extension.deadline);
    return extension;
  }

  /** Starts a hold. It has no validity until the caller adds the renewal of the update that carried the grant. */
  acquire(
    { client, purpose, share }: LocalGrantee,
    isWanted: boolean,
    confirmedBy: LeaderSession<ReportItem>,
    now: Now,
  ): void {
    assert(this.hold === null, "a pod must not hold a lock twice");
    assert(this.token !== null, "a hold must have a token");
    assert(!this.isBlocked(now), "a lock must not be accepted before the deadline of its expired hold");

    this.unsubscribe({ kind: "lock", client });
    this.hold = {
      client,
      purpose,
      since: now.monotonicMs,
      until: now.holderMs,
      confirmedBy,
      confirmedAfter: confirmedBy.renewals.count,
      share,
      keptUntil: null,
      issued: new IssuedDeadline(),
      renewal: null,
      isWanted,
      isDraining: false,
      drainUntil: Infinity,
    };
    share?.holds.add(this);
  }

  /** A leader has named the existing hold, so its later renewals extend it (N6). */
  confirm(hold: Hold, isWanted: boolean, confirmedBy: LeaderSession<ReportItem>): void {
    const { renewal } = hold;
    renewal?.group.remove(renewal.grant);
    hold.until = expiryOf(hold);
    hold.confirmedBy = confirmedBy;
    hold.confirmedAfter = confirmedBy.renewals.count;
    hold.isWanted = isWanted;
    renewal?.group.add(renewal.grant, hold);
  }

  /** The hold, if there is one, is no longer renewed. Its client may extend its deadline up to `until`. */
  drain(until: number): void {
    if (this.hold === null) return;
    this.hold.isDraining = true;
    this.hold.drainUntil = Math.min(this.hold.drainUntil, until);
    dropFromGroup(this.hold);
  }

  end(hold: Hold): void {
    const { share, confirmedBy } = hold;
    dropFromGroup(hold);
    share?.holds.delete(this);
    this.endedIn = confirmedBy;
    this.hold = null;
    this.holder = null;
    this.isKnown = false;
  }

  get #subscribers(): readonly Subscriber[] {
    const waiters = this.#waiters === null ? [] : [...this.#waiters.values()];
    return this.#watchers === null ? waiters : [...waiters, ...this.#watchers.values()];
  }

  #subscribersOf(kind: LockInterest["kind"]): Map<string, Subscriber> | null {
    return kind === "lock" ? this.#waiters : this.#watchers;
  }

  #reason(hold: Hold | null, isAnswered: boolean): LocalLockReason {
    if (hold !== null) return hold.client === null ? "kept" : "other-process";
    // The refusal of an earlier request does not apply to this one: the table may have capacity now.
    if (this.isRefused && isAnswered) return "too-many-locks";
    if (!this.isKnown) return "unknown";
    return this.holder === null ? "free" : "follower";
  }
}

export class LocalShare {
  readonly id: ShareId;
  readonly topic: Topic;
  readonly holds = new Set<LocalLock>();
  /** When the client requested the share, or null if it accepts no further partitions. */
  since: MonotonicMs | null = null;
  /** See `LocalLock.wasReported`. */
  wasReported = false;
  /** The send time of the first report that contained the request. */
  #reportedAt: HolderMs | null = null;
  /** The send time of the latest report that the leader had processed when it sent a row for this set. */
  #answeredAt: HolderMs | null = null;
  /** The leader's latest row for the set, if any. */
  #row: ShareUpdateRow | null = null;
  /** The count that the leader named last. It outlasts `#row`, so that a new leader causes no second warning. */
  #knownSize: number | null = null;

  constructor(id: ShareId) {
    this.id = id;
    this.topic = shareTopic(id);
  }

  /** Returns false if the request is already active. */
  request(now: Now): boolean {
    if (this.since !== null) return false;
    this.since = now.monotonicMs;
    this.#reportedAt = null;
    this.#row = null;
    return true;
  }

  /**
   * @param ackedReportAt the send time of the latest report that the leader has processed.
   * @returns the notification that the client needs, if any.
   */
  applyUpdate(row: ShareUpdateRow, ackedReportAt: HolderMs | null): "change" | "answer" | null {
    const reason = this.#reason;
    const wasAnswered = this.#isAnswered;
    this.#row = row;
    if (ackedReportAt !== null) this.#answeredAt = holderMs(Math.max(this.#answeredAt ?? ackedReportAt, ackedReportAt));
    if (this.#reason !== reason) return "change";
    return this.#isAnswered && !wasAnswered ? "answer" : null;
  }

  /** Emits an event when the client begins to wait for another partition count to fall out of use. */
  reportOtherSize({ size: inUse }: ShareUpdateRow, outbox: LockOutbox): void {
    if (inUse === null || inUse === this.#knownSize || this.since === null) return;
    this.#knownSize = inUse;
    const { set, client, size: of } = this.id;
    if (inUse !== of) outbox.emit({ kind: "partitionCountDiffers", set: set.slice(0, -1), client, of, inUse });
  }

  /** Discards the leader's response, because there is no leader to keep it current. */
  clearResponse(): void {
    this.#row = null;
  }

  /** Builds the row for a report that is being sent now. */
  toReportRow(isAcquiring: boolean, now: Now): ShareReportRow {
    this.wasReported = true;
    this.#reportedAt ??= now.holderMs;
    const waitedMs = this.since === null || !isAcquiring ? null : now.monotonicMs - this.since;
    const { set, client, size } = this.id;
    return { set, client, size, waitedMs };
  }

  /** Returns the client's status. Its deadline is the earliest expiry among the locks, and is recorded for each. */
  issueStatus(isEligible: boolean, maxTtlMs: number, now: Now): ShareStatus {
    const held = [...this.holds].flatMap(({ name, token, hold }) =>
      token !== null && hold?.isDraining === false && now.holderMs < expiryOf(hold) ? [{ name, token, hold }] : [],
    );
    if (held.length === 0) return this.statusWithoutLocks(isEligible);
    const expiresAt = held.reduce((earliest, { hold }) => Math.min(earliest, expiryOf(hold)), Infinity);
    const { deadline, remainingMs } = deadlineOf(holderMs(expiresAt), now, maxTtlMs);
    for (const { hold } of held) hold.issued.record(deadline);
    const locks = held.map(({ name, token, hold }) => ({ name, token, wanted: hold.isWanted }));
    return { locks, remainingMs, deadline, reason: "holder", isAnswered: true };
  }

  /** The state of the request itself. Issues no deadline. */
  statusWithoutLocks(isEligible: boolean): ShareStatus {
    const fallback = isEligible ? this.#reason : "ineligible";
    const reason = [...this.holds].some(({ hold }) => hold?.isDraining === true) ? "draining" : fallback;
    return { locks: [], remainingMs: 0, deadline: null, reason, isAnswered: this.#isAnswered };
  }

  get #isAnswered(): boolean {
    return this.#row !== null && this.#reportedAt !== null && (this.#answeredAt ?? -Infinity) >= this.#reportedAt;
  }

  get #reason(): ShareStatus["reason"] {
    if (this.#row === null) return "unknown";
    if (this.#row.refused) return "too-many-locks";
    return this.#row.size === null || this.#row.size === this.id.size ? "waiting" : "other-size";
  }
}

export class LocalPermit {
  /** Identifies the request to the leader. This sidecar process never uses it again. */
  readonly id: number;
  /** Null once the request has been granted or cancelled. */
  interest: PermitInterest | null;
  grant: { readonly name: string; readonly token: FencingToken } | null = null;
  /** The current leader's response, if it has not granted a permit at once. */
  response: PermitUpdateRow | null = null;
  wasReported = false;

  constructor(id: number, interest: PermitInterest | null) {
    this.id = id;
    this.interest = interest;
  }
}
