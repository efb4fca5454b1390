/**
 * The member's side of the named-lock protocol: the locks that this pod's clients hold, wait for and watch. It reports
 * them to the leader, and passes each grant to one local client.
 *
 * Holds do not depend on the session. When the leader changes, the member reports its held locks first, and they remain
 * valid if the new leader confirms and renews them before they expire.
 *
 * Invariants:
 * - A TTL counts from the origin timestamp that the update echoes, on the holder clock. An expired hold is never
 *   resumed (N1).
 * - An update renews only the holds that its leadership has confirmed by name (N6), unless it renews all (N12).
 * - Each grant is accepted at most once, and a release names its token (N7).
 * - Updates that are addressed to an earlier process of this sidecar are ignored (N8).
 */
import { assert } from "../../../../base/assert.ts";
import { DeadlineQueue } from "../../../../base/deadline-queue.ts";
import {
  type FencingToken,
  type HolderMs,
  holderMs,
  type Member,
  monotonicMs,
  type MonotonicMs,
  type Now,
} from "../../../../base/types.ts";
import type { Extension } from "../../../../core/lease/issued-deadline.ts";
import type { LeadershipView } from "../../../../core/raft/leadership-view.ts";
import type { LocalHold, LockOutbox, LockStatus, PermitStatus } from "../effect.ts";
import { PriorGrantBound } from "../grace-period.ts";
import {
  type Interest,
  type LockInterest,
  type LockRights,
  lockTopic,
  mayAcquire,
  mayKeep,
  type PermitInterest,
  type Purpose,
  purposeOf,
} from "../interest.ts";
import type { LockLimits } from "../limits.ts";
import { decodeRowRecipient, type LockUpdate, type LockUpdateRow } from "../message.ts";
import type { LockTiming } from "../timing.ts";
import { Inventory } from "./inventory.ts";
import { LeaderSession } from "./leader-session.ts";
import { expiryOf, type LocalGrantee, LocalLock, type ReportItem } from "./local-lock.ts";
import { LocalPermits } from "./local-permits.ts";
import { LocalShares } from "./local-shares.ts";
import { dropFromGroup, issuedDeadlineOf, type RenewalGroup, type RenewedGrant } from "./renewal-group.ts";
import { Tombstones } from "./tombstones.ts";

export class LockMember {
  readonly shares = new LocalShares();
  readonly #permits = new LocalPermits();
  readonly #timing: LockTiming;
  readonly #maxRows: number;
  #priorGrants: PriorGrantBound;
  readonly #locks = new Map<string, LocalLock>();
  readonly #held = new Set<LocalLock>();
  readonly #tombstones: Tombstones;
  /** The locks whose hold has expired before the deadline that was issued for it. See `LocalLock.blockedUntil`. */
  readonly #blocked = new DeadlineQueue<LocalLock>();
  /** The locks that were released with a keep time, by the end of that time. */
  readonly #kept = new DeadlineQueue<LocalLock>();
  /** While no leader is known: the locks with a change that no leader has acknowledged. */
  readonly #unreported = new Set<LocalLock>();
  /** The session with the current leader, or null if no leader is known. */
  #session: LeaderSession<ReportItem> | null = null;
  #inventory = new Inventory([]);
  #rights: LockRights = { mayWork: true, mayServe: true };
  /** A lower bound on the expiry of all holds. */
  #nextExpiry: HolderMs | null = null;

  constructor(timing: LockTiming, { maxLockRows, maxTombstoneMs }: LockLimits, startedAt: Now) {
    this.#maxRows = maxLockRows;
    this.#timing = timing;
    this.#tombstones = new Tombstones(Math.min(timing.ttlMs, maxTombstoneMs));
    this.#priorGrants = new PriorGrantBound(startedAt, timing.leaseDurationMs);
  }

  /**
   * Continues in a group that this pod has bootstrapped with its recovery ticket (N11). The holds stay valid, and are
   * reported to the new leader as after a failover. Terms start again, so the bounds of the old group do not apply.
   */
  enterRecoveredGroup(startedAt: Now): void {
    this.#priorGrants = new PriorGrantBound(startedAt, this.#timing.leaseDurationMs);
  }

  /** The locks that this pod's clients hold, excluding released locks within their keep time. */
  get holds(): readonly LocalHold[] {
    return [...this.#held].map(({ held }) => held).filter((held) => held !== null);
  }

  holdOf(name: string): LocalHold | null {
    return this.#locks.get(name)?.held ?? null;
  }

  /** The locks that the client holds because it requested this lock or share. */
  holdsOf(interest: Interest): readonly LocalHold[] {
    if (interest.kind === "share") return [...this.shares.locksOf(interest)].flatMap(({ held }) => held ?? []);
    if (interest.kind === "permit") {
      // Once a deadline has been issued, the hold belongs to a request for the lock by name.
      const grant = this.#permits.grantOf(interest);
      const granted = grant === null ? null : this.holdOf(grant.name);
      return granted !== null && granted.token === grant?.token && granted.issuedDeadline === null ? [granted] : [];
    }
    const hold = interest.kind === "lock" ? this.holdOf(interest.name) : null;
    return hold?.client === interest.client && hold.share === null ? [hold] : [];
  }

  permitStatus(interest: PermitInterest): PermitStatus {
    return this.#permits.status(interest, this.#rights.mayServe);
  }

  /** Whether the leader's latest response about this lock was that the table is full. */
  isRefused(name: string): boolean {
    return this.#locks.get(name)?.isRefused ?? false;
  }

  /** Whether no lock is held or kept here and the leader has acknowledged that. After `stop`, the sidecar may exit. */
  get isIdle(): boolean {
    // Without locks there is no release to acknowledge, so a stopping pod need not wait for the leader's response.
    return this.#held.size === 0 && (this.#locks.size === 0 || this.#session === null || this.#session.isIdle);
  }

  get footprint(): number {
    const indexes =
      this.#held.size + this.#blocked.size + this.#kept.size + this.#unreported.size + this.#inventory.size;
    const parts = this.#tombstones.size + this.shares.size + this.#permits.size + (this.#session?.backlog ?? 0);
    return this.#locks.size + indexes + parts;
  }

  request(interest: Interest, now: Now): void {
    if (interest.kind === "share") return this.shares.request(interest, this.#session, now);
    if (interest.kind === "permit") return this.#permits.request(interest, this.#session);
    const lock = this.#getOrCreate(interest.name);
    if (interest.kind === "lock" && lock.hold?.client === interest.client) return;
    // Repeating a request changes nothing, not even a refusal: otherwise the client would never receive that.
    if (!lock.subscribe(interest, this.#rights, now)) return;
    this.#tombstones.delete(lock);
    if (lock.hold === null) this.#session?.enqueue(lock);
    else this.#session?.enqueueDeferred(lock);
  }

  suspend(interest: Interest): void {
    if (interest.kind === "share") return this.shares.cancel(interest, this.#session);
    if (interest.kind === "permit") return this.#permits.suspend(interest, this.#session);
    if (interest.kind === "watch") return;
    const lock = this.#locks.get(interest.name);
    if (lock?.suspend(interest.client, this.#rights) === true && lock.hold === null) this.#session?.enqueue(lock);
  }

  cancel(interest: Interest): void {
    if (interest.kind === "share") return this.shares.cancel(interest, this.#session);
    // The request of a hold that has no deadline yet is still needed, because only it leads to the hold's release.
    if (interest.kind === "permit" && this.holdsOf(interest).length > 0) return;
    if (interest.kind === "permit") return this.#permits.cancel(interest, this.#session);
    const lock = this.#locks.get(interest.name);
    if (lock?.unsubscribe(interest) !== true) return;
    if (lock.hold === null) this.#session?.enqueue(lock);
    else this.#session?.enqueueDeferred(lock);
    this.#retireIfUnused(lock);
  }

  /** Releases the lock if `token` is that of the current hold (N7). The pod retains the lock during a keep time. */
  release(name: string, token: FencingToken, keepMs: number, now: Now, outbox: LockOutbox): void {
    const lock = this.#locks.get(name);
    if (lock === undefined || lock.hold === null || lock.hold.client === null || lock.token !== token) return;
    outbox.emit({ kind: "lockGivenBack", name, token, heldMs: now.monotonicMs - lock.hold.since });
    if (keepMs <= 0) return this.#end(lock, outbox);
    lock.hold.share?.holds.delete(lock);
    dropFromGroup(lock.hold);
    lock.hold.client = null;
    lock.hold.keptUntil = monotonicMs(now.monotonicMs + keepMs);
    this.#kept.add(lock, lock.hold.keptUntil);
    this.#session?.enqueueDeferred(lock);
    this.#markChanged(lock, outbox);
  }

  endKeep(name: string, token: FencingToken, outbox: LockOutbox): void {
    const lock = this.#locks.get(name);
    if (lock?.hold?.client === null && lock.token === token) this.#end(lock, outbox);
  }

  revoke(name: string, drainUntil: number, outbox: LockOutbox): void {
    const lock = this.#locks.get(name);
    if (lock === undefined || lock.hold === null) return;
    lock.drain(drainUntil);
    this.#markChanged(lock, outbox);
  }

  /**
   * A session waits once for all its requests, so a hold's purpose is known only when one of them receives it.
   */
  dedicate(name: string, purpose: Purpose): void {
    const hold = this.#locks.get(name)?.hold;
    if (hold) hold.purpose = purpose;
  }

  setRights(rights: LockRights, drainUntil: number, outbox: LockOutbox): void {
    for (const lock of this.#held) if (lock.hold && !mayKeep(rights, lock.hold.purpose)) lock.drain(drainUntil);
    if (this.#rights.mayWork === rights.mayWork && this.#rights.mayServe === rights.mayServe) return;

    this.#rights = rights;
    for (const lock of this.#locks.values()) {
      if (lock.hasSubscribers) this.#session?.enqueue(lock);
      this.#markChanged(lock, outbox);
    }
    this.shares.setEligible(rights.mayWork, this.#session, outbox);
    this.#permits.requeue(this.#session);
  }

  /** No current hold is renewed again. */
  drainAll(drainUntil: number): void {
    for (const lock of this.#held) lock.drain(drainUntil);
  }

  /** Hands the remaining keep times over to the leader. */
  stop(outbox: LockOutbox): void {
    for (const lock of this.#kept.items) {
      lock.keepUntil = lock.hold?.keptUntil ?? null;
      this.#end(lock, outbox);
    }
  }

  /** Returns the client's status, and records the deadline in it. An issued deadline is binding until it has passed. */
  issueStatus(interest: LockInterest, now: Now): LockStatus {
    const lock = this.#locks.get(interest.name) ?? new LocalLock(interest.name);
    const isEligible =
      interest.kind === "watch" ? this.#rights.mayServe : mayAcquire(this.#rights, purposeOf(interest));
    return lock.issueStatus(interest, isEligible, this.#timing.usableTtlMs, now);
  }

  extend(name: string, token: FencingToken, now: Now): Extension | null {
    return this.#locks.get(name)?.extend(token, this.#timing.usableTtlMs, now) ?? null;
  }

  /** Adds a hold to the group, and issues its first deadline. Null if the hold has ended or is draining. */
  joinRenewal<Grant extends RenewedGrant>(
    group: RenewalGroup<Grant>,
    grant: Grant,
    client: string,
    now: Now,
  ): MonotonicMs | null {
    const lock = this.#locks.get(grant.name);
    const deadline = lock?.issueDeadline(client, grant.token, this.#timing.usableTtlMs, now) ?? null;
    if (deadline === null || !lock?.hold) return null;
    dropFromGroup(lock.hold);
    group.add(grant, lock.hold);
    return deadline;
  }

  /** Handles expiries and leader changes. It runs first in each step, so that an expired hold is not renewed (N1). */
  tick(view: LeadershipView, now: Now, outbox: LockOutbox): void {
    if (this.#nextExpiry !== null && now.holderMs >= this.#nextExpiry) this.#expire(now, outbox);
    if (this.#kept.size > 0) for (const lock of this.#kept.takeDue(now.monotonicMs)) this.#end(lock, outbox);
    if (this.#blocked.size > 0) this.#unblock(now);
    if (this.#tombstones.mayHaveExpired(now)) {
      for (const lock of this.#tombstones.evictExpired(this.#session, now)) this.#forget(lock);
    }
    this.#syncSession(view, outbox);
  }

  /** Visits every cancelled share, so it is not called for each step of a batch. */
  pruneShares(): void {
    this.shares.prune(this.#session);
  }

  onUpdate(from: Member, update: LockUpdate, view: LeadershipView, now: Now, outbox: LockOutbox): void {
    const { origin, ttlMs, firstRound, graceMs } = update;
    // Ignore updates from another leader, and those that echo the boot ID of an earlier process (N8).
    if (update.term !== view.term || from.id !== this.#session?.leader.id || origin.bootId !== view.bootId) return;
    const until = holderMs(origin.at + ttlMs);
    if (until <= now.holderMs || this.#tombstones.predatesEviction(origin.at)) return;
    const session = this.#sessionFor(firstRound);
    const acknowledged = session?.onUpdate(update) ?? null;
    if (session === null || acknowledged === null) return;
    for (const item of acknowledged) if (item instanceof LocalLock) item.acknowledgedAt = now.holderMs;
    if (graceMs !== null) this.#priorGrants.recordAnnouncement(update.term, monotonicMs(now.monotonicMs + graceMs));
    for (const row of update.rows) this.#applyRow(row, update, session, now, outbox);
    this.shares.applyUpdate(update, outbox);
    this.#permits.applyUpdate(update.permits ?? [], outbox);
    session.renewals.add(until);
    if (update.renewsAll === true) this.#inventory.renewAll(until);
    assert(this.#held.size <= this.#locks.size, "every held lock must be known by its name");
    if (this.#held.size > 0) this.#nextExpiry = holderMs(Math.min(this.#nextExpiry ?? until, until));
  }

  /** Sends a report if one is due. */
  sendReport(view: LeadershipView, now: Now, outbox: LockOutbox): void {
    const session = this.#session;
    const items = session?.nextBatch(now, this.#timing.heartbeatMs) ?? null;
    if (session === null || items === null) return;

    const locks = items.filter((item) => item instanceof LocalLock);
    // The row of a forgotten lock could contradict that of a new lock with the same name.
    for (const lock of locks) assert(this.#locks.get(lock.name) === lock, "a forgotten lock must not be reported");
    const shares = this.shares.toReportRows(items, this.#blocked.items, now);
    const permits = this.#permits.toReportRows(items, this.#rights.mayServe, this.#blocked.items, now);

    outbox.send(session.leader, {
      kind: "lockReport",
      term: session.term,
      round: view.round,
      ackedSeq: session.receivedSeq,
      origin: { bootId: view.bootId, at: now.holderMs },
      promisedMs: Math.max(0, this.#priorGrants.end(view) - now.monotonicMs),
      rows: locks.map((lock) => lock.toReportRow(session, this.#rights, now)),
      ...(shares.length > 0 && { shares }),
      ...(permits.length > 0 && { permits }),
      ...(this.#inventory.isPartialWith(locks) && { isPartial: true }),
      ...(session.firstRound !== null && { firstRound: session.firstRound }),
    });
  }

  /** The next time at which a hold, a keep time or a block may expire, if any. */
  wakeAt(now: Now): MonotonicMs | null {
    let next = this.#nextExpiry === null ? Infinity : now.monotonicMs + (this.#nextExpiry - now.holderMs);
    next = Math.min(next, this.#kept.next ?? Infinity, this.#blocked.next ?? Infinity);
    return next === Infinity ? null : monotonicMs(next);
  }

  #getOrCreate(name: string): LocalLock {
    const known = this.#locks.get(name);
    if (known !== undefined) return known;
    const lock = new LocalLock(name);
    this.#locks.set(name, lock);
    return lock;
  }

  #unblock(now: Now): void {
    const unblocked = this.#blocked.takeDue(now.monotonicMs);
    for (const lock of unblocked) this.#session?.enqueue(lock);
    this.#requeueSetsOf(unblocked);
  }

  /** The pod cannot accept a lock of these sets while one is blocked, so their requests are withdrawn for that time. */
  #requeueSetsOf(locks: readonly LocalLock[]): void {
    this.shares.requeueSetsOf(locks, this.#session);
    this.#permits.requeueSetsOf(locks, this.#session);
  }

  #markChanged(lock: LocalLock, outbox: LockOutbox): void {
    outbox.markChanged(lockTopic(lock.name));
    if (lock.hold?.share) outbox.markChanged(lock.hold.share.topic);
  }

  /** Keeps the session in step with the leader that the Raft core knows. */
  #syncSession({ leader, term, handedOverTo }: LeadershipView, outbox: LockOutbox): void {
    const isSameLeader = leader !== null && this.#session?.leader.id === leader.id && this.#session.term === term;
    if (isSameLeader || handedOverTo !== null) return;
    if (leader !== null) {
      const link = { maxRows: this.#maxRows, isLoopback: outbox.isLocal(leader) };
      return this.#openSession(new LeaderSession(leader, term, link));
    }
    if (this.#session === null) return;
    this.#saveUnreported();
    this.#session = null;
    this.shares.clearResponses(outbox);
    this.#permits.requeue(null);
    for (const lock of this.#locks.values()) {
      if (!lock.isKnown || lock.hold !== null) continue;
      lock.isKnown = false;
      lock.holder = null;
      this.#markChanged(lock, outbox);
    }
  }

  /**
   * Held locks are reported first, because they expire unless the new leader renews them in time, and those that a
   * client is using precede the retained ones. A release that a leader has acknowledged is in no later table, so it is
   * not repeated. Unacknowledged changes precede other requests, so that successive leaders that acknowledge nothing
   * all receive the same batch.
   */
  #openSession(session: LeaderSession<ReportItem>): void {
    this.#saveUnreported();
    this.#session = session;
    this.#inventory = new Inventory(this.#held);
    for (const lock of this.#held) if (lock.hold?.client !== null) session.enqueue(lock);
    for (const lock of this.#held) session.enqueue(lock);
    for (const lock of this.#unreported) session.enqueue(lock);
    this.#unreported.clear();
    for (const lock of this.#locks.values()) if (lock.hasSubscribers) session.enqueue(lock);
    this.shares.requeue(session);
    this.#permits.requeue(session);
  }

  #saveUnreported(): void {
    for (const item of this.#session?.unacknowledged ?? []) if (item instanceof LocalLock) this.#unreported.add(item);
  }

  /** Returns the session with the leadership that began in the given round, or null if that leadership has ended. */
  #sessionFor(firstRound: number): LeaderSession<ReportItem> | null {
    const session = this.#session;
    if (session === null || (session.firstRound !== null && firstRound < session.firstRound)) return null;
    // The same node leads again in the same term, after handovers to another node and back.
    if (session.firstRound !== null && firstRound > session.firstRound)
      this.#openSession(new LeaderSession(session.leader, session.term, session.link));
    if (this.#session !== null) this.#session.firstRound = firstRound;
    return this.#session;
  }

  #applyRow(
    row: LockUpdateRow,
    update: LockUpdate,
    session: LeaderSession<ReportItem>,
    now: Now,
    outbox: LockOutbox,
  ): void {
    const lock = this.#getOrCreate(row.name);
    const { holder, isKnown, isRefused, token } = lock;
    const wasWanted = lock.hold?.isWanted;
    this.#applyGrant(lock, row, session, now, outbox);
    if (lock.applyUpdate(row, update.ackedReportAt)) outbox.markAnswered(lockTopic(lock.name));
    const isSameResponse = lock.holder === holder && lock.isKnown === isKnown && lock.isRefused === isRefused;
    if (!isSameResponse || lock.token !== token || lock.hold?.isWanted !== wasWanted) this.#markChanged(lock, outbox);
    this.#retireIfUnused(lock);
  }

  /** Applies a row that names this pod as the holder: it confirms an existing hold, or grants the lock. */
  #applyGrant(
    lock: LocalLock,
    row: LockUpdateRow,
    session: LeaderSession<ReportItem>,
    now: Now,
    outbox: LockOutbox,
  ): void {
    const { token, wanted, permit } = row;
    if (token === null) return;
    if (lock.hold !== null) {
      if (lock.token !== token) return;
      this.#inventory.delete(lock);
      return lock.confirm(lock.hold, wanted === true, session);
    }

    const grantee = this.#granteeOf(lock, row, session);
    // A grant is accepted once (N7). If it is a duplicate, or no client can use it, the lock is reported as released.
    const isNew = lock.token === null || token > lock.token;
    if (isNew) lock.token = token;
    if (!isNew || grantee === null || !mayAcquire(this.#rights, grantee.purpose) || lock.isBlocked(now)) {
      if (isNew) lock.endedIn = session;
      if (permit !== undefined) this.#permits.onDeclined(permit, session);
      return session.enqueue(lock);
    }

    lock.acquire(grantee, wanted === true, session, now);
    this.#tombstones.delete(lock);
    this.#held.add(lock);
    session.enqueueDeferred(lock);
    if (permit !== undefined) this.#permits.onAccepted(permit, { name: lock.name, token }, session, outbox);
    outbox.emit({ kind: "lockHeld", name: lock.name, token, waitedMs: now.monotonicMs - grantee.since });
  }

  /** Returns the client for which the leader has granted the lock, or null if it no longer waits. */
  #granteeOf(lock: LocalLock, row: LockUpdateRow, session: LeaderSession<ReportItem>): LocalGrantee | null {
    if (row.permit !== undefined) return this.#permits.granteeOf(row.permit);
    const recipient = decodeRowRecipient(row);
    return recipient.kind === "lock"
      ? lock.firstWaiter(this.#rights)
      : this.shares.granteeOf(lock.name, recipient, session);
  }

  /** Ends the holds that have expired (N1). Their clients may still act until the deadlines that were issued. */
  #expire(now: Now, outbox: LockOutbox): void {
    let next = Infinity;
    const blocked: LocalLock[] = [];
    for (const lock of this.#held) {
      const { hold, token, name } = lock;
      if (hold === null || token === null) continue;
      const end = expiryOf(hold);
      if (now.holderMs < end) {
        next = Math.min(next, end);
        continue;
      }

      const issuedDeadline = issuedDeadlineOf(hold);
      if (issuedDeadline !== null && now.monotonicMs < issuedDeadline) {
        lock.blockedUntil = issuedDeadline;
        this.#blocked.add(lock, lock.blockedUntil);
        blocked.push(lock);
      }

      this.#end(lock, outbox);
      outbox.emit({ kind: "lockLapsed", name, token });
    }

    this.#requeueSetsOf(blocked);
    this.#nextExpiry = next === Infinity ? null : holderMs(next);
  }

  #end(lock: LocalLock, outbox: LockOutbox): void {
    if (lock.hold === null) return;
    if (lock.hold.share !== null) outbox.markChanged(lock.hold.share.topic);
    lock.end(lock.hold);
    this.#held.delete(lock);
    this.#inventory.delete(lock);
    this.#kept.delete(lock);
    this.#session?.enqueue(lock);
    this.#markChanged(lock, outbox);
    this.#retireIfUnused(lock);
  }

  /** A lock without a holder or a subscriber becomes a tombstone, unless it was never reported or granted. */
  #retireIfUnused(lock: LocalLock): void {
    if (lock.hold !== null || lock.hasSubscribers) return;
    if (!lock.wasReported && lock.token === null) return this.#forget(lock);
    this.#tombstones.add(lock);
    if (this.#session === null) this.#unreported.add(lock);
  }

  #forget(lock: LocalLock): void {
    assert(lock.hold === null && !lock.hasSubscribers, "a lock that is in use must not be forgotten");
    assert(this.#locks.get(lock.name) === lock, "a lock must be forgotten only once");
    this.#locks.delete(lock.name);
    this.#unreported.delete(lock);
    this.#session?.withdraw(lock);
  }
}
