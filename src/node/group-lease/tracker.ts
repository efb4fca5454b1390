/**
 * Tracks the Lease as last observed, how long it has been unchanged, and until when its group may rely on it
 * (docs/internals/group-lease.md#g2). As in client-go's leader election, all times are local observations; timestamps
 * in the Lease are not used.
 *
 * Invariants: an expiry is measured from a time that precedes the write that it is based on, and nothing is persisted.
 */
import { type HolderMs, holderMs, type MonotonicMs, monotonicMs, type Now } from "../../base/types.ts";
import { usableLeaseMs } from "../../core/lease/timing.ts";
import { ceilingOf } from "../../core/lease/token.ts";
import type { VersionedGroupRecord, GroupRecord } from "../../ports/group-lease.ts";

/** How long the API server caches a verified token. A force-deleted pod's token works only until then (G1). */
const TOKEN_CACHE_MS = 10_000;
/** A group whose renewal is overdue gets this long to reach an API server that has returned (G6). */
const RECONNECT_MS = 20_000;
/**
 * The longest time between two writes of a group whose Raft leader reaches the API server, as a fraction of the
 * duration. The leader may take a tenth to see a follower's write (G1), and then renews within a quarter (G3).
 */
export const MAX_RENEWAL_GAP = 1 / 10 + 1 / 4;

export interface ObservedLease {
  /** Null if the Lease does not exist. */
  readonly object: VersionedGroupRecord | null;
  /** The record of `object`, or null if the Lease is missing or empty. */
  readonly record: GroupRecord | null;
  /** The last record of the newest group ever observed, even if the Lease has since been deleted or emptied. */
  readonly newest: GroupRecord | null;
  /** When a response first showed this version. */
  readonly firstSeenAt: HolderMs;
  /**
   * The start of the bootstrap wait (G6). Unlike `firstSeenAt`, a long gap between responses can postpone it,
   * because the group may have been unable to write.
   */
  readonly unchangedSince: MonotonicMs;
  /** Since when this pod has read this version without such a gap. */
  readonly watchedSince: MonotonicMs;
  readonly lastResponseAt: MonotonicMs;
  /** When the latest request that returned this version was sent. */
  readonly lastRequestAt: HolderMs;
  /** By when the API server's cache entry for this pod's token expires. Requests before then do not extend it. */
  readonly tokenCachedUntil: MonotonicMs;
}

/** What the Lease allows a group: to have holders until `end`, and to issue tokens up to `tokenCeiling`. */
export interface Validity {
  readonly end: HolderMs;
  readonly tokenCeiling: number;
}

export class GroupLeaseTracker {
  readonly #clockDrift: number;
  #observed: ObservedLease | null = null;
  /** For how long this pod has read the current version in total, without the gaps. */
  #watchedMs = 0;
  #validity: (Validity & { readonly groupId: string }) | null = null;

  constructor(clockDrift: number) {
    this.#clockDrift = clockDrift;
  }

  /** Null before the first response. */
  get observed(): ObservedLease | null {
    return this.#observed;
  }

  /**
   * Records the response to a read.
   *
   * @param sent When the request was sent.
   * @param longestGapMs The longest time from one response to the next request that does not count as a gap.
   */
  onRead(object: VersionedGroupRecord | null, sent: Now, now: Now, longestGapMs: number): void {
    const previous = this.#observed;
    const isSame = previous !== null && previous.object?.version === object?.version;
    const record = object?.record ?? null;
    // The new version was written after the previous read was sent, because that read did not return it.
    if (previous !== null && !isSame && record !== null) this.#extendValidity(record, previous.lastRequestAt);

    const observed = this.#observationOf(object, sent, now);
    if (!isSame) {
      this.#watchedMs = 0;
      this.#observed = observed;
      return;
    }

    const { firstSeenAt, unchangedSince, watchedSince, lastResponseAt } = previous;
    if (sent.monotonicMs - lastResponseAt > longestGapMs) {
      this.#observed = { ...observed, firstSeenAt, unchangedSince: this.#resumeWait(previous, now) };
      return;
    }

    this.#watchedMs += now.monotonicMs - lastResponseAt;
    this.#observed = { ...observed, firstSeenAt, unchangedSince, watchedSince };
  }

  /** Returns the start of the bootstrap wait after a gap. The gap counts, but a live group gets time to renew (G6). */
  #resumeWait({ record, unchangedSince }: ObservedLease, now: Now): MonotonicMs {
    // A missing Lease has no version to show that it was not created and deleted again.
    if (record === null) return now.monotonicMs;

    // A restore of etcd can bring back a version that a live group has replaced. That group would have shown it for
    // at most one renewal before the restore, and one after.
    const renewalMs = record.durationMs * MAX_RENEWAL_GAP;
    const leftMs = Math.max(RECONNECT_MS, Math.min(renewalMs, 2 * renewalMs - this.#watchedMs));
    return monotonicMs(Math.max(unchangedSince, now.monotonicMs - Math.max(0, record.durationMs - leftMs)));
  }

  /** Records a successful write by this process. `sent` was read from the clocks before the request was sent. */
  onWrite(version: string, record: GroupRecord, sent: Now, now: Now): void {
    this.#extendValidity(record, sent.holderMs);
    this.#watchedMs = 0;
    this.#observed = this.#observationOf({ version, record }, sent, now);
  }

  /** Until when the group may have holders, or null if this process has no evidence. */
  expiryOf(groupId: string): HolderMs | null {
    return this.validityOf(groupId)?.end ?? null;
  }

  validityOf(groupId: string): Validity | null {
    if (this.#validity?.groupId !== groupId) return null;
    const { end, tokenCeiling } = this.#validity;
    return { end, tokenCeiling };
  }

  #observationOf(object: VersionedGroupRecord | null, sent: Now, now: Now): ObservedLease {
    const record = object?.record ?? null;
    const previous = this.#observed?.newest ?? null;
    const newest = record !== null && record.tokenBase >= (previous?.tokenBase ?? 0) ? record : previous;

    const lastResponseAt = now.monotonicMs;
    const cachedUntil = this.#observed?.tokenCachedUntil ?? -Infinity;
    // A request that overlaps the expiry may have been the one to fill the cache, and then the next refresh comes late
    // by its duration. That is better than an early refresh, which would have no effect.
    const tokenCachedUntil = monotonicMs(
      sent.monotonicMs < cachedUntil ? cachedUntil : lastResponseAt + TOKEN_CACHE_MS,
    );

    return {
      object,
      record,
      newest,
      firstSeenAt: now.holderMs,
      unchangedSince: now.monotonicMs,
      watchedSince: now.monotonicMs,
      lastResponseAt,
      lastRequestAt: sent.holderMs,
      tokenCachedUntil,
    };
  }

  #extendValidity(record: GroupRecord, from: HolderMs): void {
    const { groupId, durationMs, isReleased } = record;
    if (isReleased) return;
    const end = holderMs(from + usableLeaseMs(durationMs, this.#clockDrift));
    const known = this.expiryOf(groupId);
    this.#validity = { groupId, end: known === null || end > known ? end : known, tokenCeiling: ceilingOf(record) };
  }
}
