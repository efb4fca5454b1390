/**
 * The requests of this pod's clients for one permit of a semaphore. Each is reported to the leader as one row, however
 * many permits there are. A permit is one of the semaphore's slots, and becomes an ordinary hold once it is granted.
 */
import type { Now } from "../../../../base/types.ts";
import type { LockOutbox, PermitStatus } from "../effect.ts";
import { keyOf, type PermitInterest, topicOf } from "../interest.ts";
import type { PermitReportRow, PermitUpdateRow } from "../message.ts";
import { setOf } from "../name.ts";
import type { LeaderSession } from "./leader-session.ts";
import { type LocalGrantee, type LocalLock, LocalPermit, type ReportItem } from "./local-lock.ts";

export class LocalPermits {
  /** By `keyOf`. A request that has been granted stays until its client cancels it. */
  readonly #requests = new Map<string, LocalPermit>();
  /** The requests that have not been granted, by ID. */
  readonly #waiting = new Map<number, LocalPermit>();
  #lastId = 0;

  get size(): number {
    return this.#requests.size;
  }

  request(interest: PermitInterest, session: LeaderSession<ReportItem> | null): void {
    const key = keyOf(interest);
    if (this.#requests.has(key)) return;
    this.#lastId += 1;
    const permit = new LocalPermit(this.#lastId, interest);
    this.#requests.set(key, permit);
    this.#waiting.set(permit.id, permit);
    session?.enqueue(permit);
  }

  /** A request that is repeated later regains its place, because it states when it was first made. */
  suspend(interest: PermitInterest, session: LeaderSession<ReportItem> | null): void {
    if (this.grantOf(interest) === null) this.cancel(interest, session);
  }

  /** A leader that misses the cancellation learns of it when it grants the request; see `onDeclined`. */
  cancel(interest: PermitInterest, session: LeaderSession<ReportItem> | null): void {
    const key = keyOf(interest);
    const permit = this.#requests.get(key);
    this.#requests.delete(key);
    if (permit === undefined || !this.#waiting.delete(permit.id)) return;
    permit.interest = null;
    if (permit.wasReported) session?.enqueue(permit);
    else session?.withdraw(permit);
  }

  /** Returns the request to which the leader has granted a slot, or null if it no longer waits. */
  granteeOf(id: number): LocalGrantee | null {
    const interest = this.#waiting.get(id)?.interest ?? null;
    return interest === null ? null : { client: interest.client, purpose: "mutex", since: interest.since, share: null };
  }

  /** The request has received the lock. The leader need not learn of that before the lock's release. */
  onAccepted(id: number, grant: LocalPermit["grant"], session: LeaderSession<ReportItem>, outbox: LockOutbox): void {
    const permit = this.#waiting.get(id);
    if (!permit?.interest) return;
    outbox.markChanged(topicOf(permit.interest));
    this.#waiting.delete(id);
    permit.interest = null;
    permit.grant = grant;
    session.enqueueDeferred(permit);
  }

  /** Reports the request again, or the leader would grant it the lock again and again. */
  onDeclined(id: number, session: LeaderSession<ReportItem>): void {
    session.enqueue(this.#waiting.get(id) ?? new LocalPermit(id, null));
  }

  /** The lock that was granted for the request, if any. Its hold may have ended since. */
  grantOf(interest: PermitInterest): LocalPermit["grant"] {
    return this.#requests.get(keyOf(interest))?.grant ?? null;
  }

  status(interest: PermitInterest, isEligible: boolean): PermitStatus {
    const { grant = null, response = null } = this.#requests.get(keyOf(interest)) ?? {};
    const holder = response?.holder ?? null;
    const known = response === null ? "unknown" : holder === null ? "too-many-locks" : "follower";
    return { isGranted: grant !== null, holder, reason: isEligible ? known : "ineligible" };
  }

  applyUpdate(rows: readonly PermitUpdateRow[], outbox: LockOutbox): void {
    for (const row of rows) {
      const permit = this.#waiting.get(row.id);
      if (!permit?.interest) continue;
      permit.response = row;
      outbox.markChanged(topicOf(permit.interest));
    }
  }

  /** Queues all requests to be reported again, and discards the responses to them. */
  requeue(session: LeaderSession<ReportItem> | null): void {
    for (const permit of this.#waiting.values()) {
      permit.response = null;
      session?.enqueue(permit);
    }
  }

  /** Queues the requests for the semaphores that contain these locks. */
  requeueSetsOf(locks: readonly LocalLock[], session: LeaderSession<ReportItem> | null): void {
    if (locks.length === 0) return;
    const sets = new Set(locks.map(({ name }) => setOf(name)));
    for (const permit of this.#waiting.values()) if (sets.has(permit.interest?.set ?? "")) session?.enqueue(permit);
  }

  /** @param blocked see `LocalShares.toReportRows`. */
  toReportRows(
    items: readonly ReportItem[],
    isEligible: boolean,
    blocked: Iterable<LocalLock>,
    now: Now,
  ): readonly PermitReportRow[] {
    const permits = items.filter((item) => item instanceof LocalPermit);
    const blockedSets = new Set(permits.length === 0 ? [] : [...blocked].map(({ name }) => setOf(name)));
    return permits.map((permit) => {
      const { id, interest } = permit;
      permit.wasReported = true;
      if (interest === null || !isEligible || blockedSets.has(interest.set)) return { id, request: null };
      const { set, size, since } = interest;
      return { id, request: { set, size, waitedMs: Math.max(0, now.monotonicMs - since) } };
    });
  }
}
