/**
 * What this process knows of the group lease: the object as last seen, for how long it has been so, and until when its
 * group may rely on it (docs/internals/group-lease.md#g2). Nothing of it is ever on a disk.
 */
import { type HolderMs, holderMs, type MonotonicMs, type Now } from "../../base/types.ts";
import { usableLeaseMs } from "../../lease/timing.ts";
import { ceilingOf } from "../../lease/token.ts";
import type { GroupObject, GroupRecord } from "../../ports/group-lease.ts";

export interface ObservedLease {
  /** Null: there is no object. */
  readonly object: GroupObject | null;
  /** What the newest group wrote last, also where the object is missing or empty by now; null: never seen. */
  readonly newest: GroupRecord | null;
  /** When an answer first showed it so. */
  readonly firstSeenAt: HolderMs;
  /** The same, but with no long gap between answers since: others may have been unable to write. */
  readonly since: MonotonicMs;
  readonly answeredAt: MonotonicMs;
  /** When the last question was sent that was answered so. */
  readonly askedAt: HolderMs;
}

/** What the Lease allows a group: to have holders until `end`, and to issue tokens up to `tokenCeiling`. */
export interface Validity {
  readonly end: HolderMs;
  readonly tokenCeiling: number;
}

export class GroupLeaseTracker {
  readonly #clockDrift: number;
  #sight: ObservedLease | null = null;
  #validity: (Validity & { readonly groupId: string }) | null = null;

  constructor(clockDrift: number) {
    this.#clockDrift = clockDrift;
  }

  /** The object as last seen; null: never yet. */
  get observed(): ObservedLease | null {
    return this.#sight;
  }

  /**
   * A read was answered.
   *
   * @param asked when it was sent
   * @param longestGapMs from an answer to the next question, for what they show to count as unchanged
   */
  onRead(object: GroupObject | null, asked: Now, now: Now, longestGapMs: number): void {
    const before = this.#sight;
    const isSame = before !== null && before.object?.version === object?.version;
    const record = object?.record ?? null;
    // A newer version was written after the last read that did not show it had been sent.
    if (before !== null && !isSame && record !== null) this.#extendValidity(record, before.askedAt);
    const isUnchanged = isSame && asked.monotonicMs - before.answeredAt <= longestGapMs;
    this.#sight = {
      ...this.#sightOf(object, asked, now),
      firstSeenAt: isSame ? before.firstSeenAt : now.holderMs,
      since: isUnchanged ? before.since : now.monotonicMs,
    };
  }

  /** A write of this process has succeeded; `sent`: noted before it was sent. */
  onWrite(version: string, record: GroupRecord, sent: Now, now: Now): void {
    this.#extendValidity(record, sent.holderMs);
    this.#sight = this.#sightOf({ version, record }, sent, now);
  }

  /** Until when that group may have a holder, as far as this process can tell; null: it cannot. */
  endOf(groupId: string): HolderMs | null {
    return this.validityOf(groupId)?.end ?? null;
  }

  validityOf(groupId: string): Validity | null {
    if (this.#validity?.groupId !== groupId) return null;
    const { end, tokenCeiling } = this.#validity;
    return { end, tokenCeiling };
  }

  #sightOf(object: GroupObject | null, asked: Now, { monotonicMs, holderMs: firstSeenAt }: Now): ObservedLease {
    const record = object?.record ?? null;
    const before = this.#sight?.newest ?? null;
    const newest = record !== null && record.tokenBase >= (before?.tokenBase ?? 0) ? record : before;
    const [since, answeredAt, askedAt] = [monotonicMs, monotonicMs, asked.holderMs];
    return { object, newest, firstSeenAt, since, answeredAt, askedAt };
  }

  #extendValidity(record: GroupRecord, from: HolderMs): void {
    const { groupId, durationMs, isReleased } = record;
    if (isReleased) return;
    const end = holderMs(from + usableLeaseMs(durationMs, this.#clockDrift));
    const known = this.endOf(groupId);
    this.#validity = { groupId, end: known === null || end > known ? end : known, tokenCeiling: ceilingOf(record) };
  }
}
