/**
 * Holds that share one issued deadline, so that a renewal costs the same however many there are. Each session of a
 * client has one group.
 *
 * Invariants:
 * - The group's deadline is not later than the expiry of any hold that was in the group when it was issued.
 * - A hold that leaves the group takes that deadline with it, because its client may act until then.
 */
import { assert } from "../../../../base/assert.ts";
import { type FencingToken, type HolderMs, holderMs, type MonotonicMs, type Now } from "../../../../base/types.ts";
import { deadlineOf, IssuedDeadline } from "../../../../core/lease/issued-deadline.ts";
import type { RenewalExpiries } from "./leader-session.ts";

/** Identifies a hold to the group's owner. Objects are compared by identity. */
export interface RenewedGrant {
  readonly name: string;
  readonly token: FencingToken;
}

/** The part of a hold that a group needs. */
export interface RenewedHold {
  readonly confirmedBy: { readonly renewals: RenewalExpiries };
  readonly confirmedAfter: number;
  readonly until: HolderMs;
  readonly issued: IssuedDeadline;
  /** Null unless the hold is in a group. */
  renewal: Membership | null;
}

export interface Membership {
  readonly group: RenewalGroup<RenewedGrant>;
  readonly grant: RenewedGrant;
}

/** The holds that one session with a leader has confirmed. Each has the renewals of the one that it confirmed last. */
interface Cohort {
  size: number;
  lastConfirmedAfter: number;
  /** The earliest expiry that a hold had when it was confirmed. A new leader's first grants can end before that. */
  until: number;
}

export class RenewalGroup<Grant extends RenewedGrant> {
  readonly issued = new IssuedDeadline();
  readonly #holds = new Map<Grant, RenewedHold>();
  readonly #cohorts = new Map<RenewalExpiries, Cohort>();
  readonly #dropped = new Set<Grant>();

  /** The grants whose holds have ended or begun to drain, until the owner removes them. */
  get dropped(): ReadonlySet<Grant> {
    return this.#dropped;
  }

  add(grant: Grant, hold: RenewedHold): void {
    assert(hold.renewal === null && !this.#holds.has(grant), "a hold must be in at most one group");
    const { renewals } = hold.confirmedBy;
    const cohort = this.#cohorts.get(renewals) ?? { size: 0, lastConfirmedAfter: 0, until: Infinity };
    cohort.size += 1;
    cohort.lastConfirmedAfter = Math.max(cohort.lastConfirmedAfter, hold.confirmedAfter);
    cohort.until = Math.min(cohort.until, hold.until);
    this.#cohorts.set(renewals, cohort);
    this.#holds.set(grant, hold);
    hold.renewal = { group: this, grant };
  }

  /** Later deadlines of the group do not apply to the grant. */
  remove(grant: Grant): void {
    this.#dropped.delete(grant);
    const hold = this.#holds.get(grant);
    if (hold === undefined) return;
    this.#holds.delete(grant);
    hold.renewal = null;
    if (this.issued.until !== null) hold.issued.record(this.issued.until);
    const cohort = this.#cohorts.get(hold.confirmedBy.renewals);
    assert(cohort !== undefined, "a hold must leave its group before it is confirmed again");
    cohort.size -= 1;
    if (cohort.size === 0) this.#cohorts.delete(hold.confirmedBy.renewals);
  }

  /** The hold can no longer be renewed, and the owner has yet to notify the client. */
  drop(grant: Grant): void {
    this.remove(grant);
    this.#dropped.add(grant);
  }

  /** Records and returns a new deadline for all holds, or null if there are none. It may have passed already. */
  issueDeadline(maxTtlMs: number, now: Now): MonotonicMs | null {
    assert(this.#dropped.size === 0, "a client must be notified of its lost locks before the others are renewed");
    if (this.#cohorts.size === 0) return null;
    let expiresAt = Infinity;
    for (const [renewals, { lastConfirmedAfter, until }] of this.#cohorts) {
      expiresAt = Math.min(expiresAt, Math.max(until, renewals.after(lastConfirmedAfter) ?? until));
    }
    const { deadline } = deadlineOf(holderMs(expiresAt), now, maxTtlMs);
    this.issued.record(deadline);
    return deadline;
  }
}

/** The latest deadline that was issued for the hold, by itself or through its group. */
export function issuedDeadlineOf({ issued, renewal }: RenewedHold): MonotonicMs | null {
  const own = issued.until;
  const shared = renewal?.group.issued.until ?? null;
  return own === null || (shared !== null && shared > own) ? shared : own;
}

export function dropFromGroup({ renewal }: RenewedHold): void {
  renewal?.group.drop(renewal.grant);
}
