/**
 * The locks that no local client holds or requests. They are retained for their tokens, so that a grant is not accepted
 * twice (N7).
 *
 * A leader that has missed a release keeps repeating the grant, so a token is retained until a leader has acknowledged
 * the release. From then on, only a delayed update can contain the grant, and such an update echoes an origin timestamp
 * from before the acknowledgement. Evicting a token therefore raises a watermark below which all updates are ignored.
 *
 * Invariant: an update that repeats a grant either finds the grant's token, or is below the watermark. This does not
 * depend on the retention time, which only keeps the watermark from rejecting updates that are still useful.
 */
import { assert } from "../../../../base/assert.ts";
import type { HolderMs, Now } from "../../../../base/types.ts";
import type { LeaderSession } from "./leader-session.ts";
import type { LocalLock, ReportItem } from "./local-lock.ts";

export class Tombstones {
  readonly #retentionMs: number;
  /** The locks that were granted to this pod, oldest first. */
  readonly #granted = new Set<LocalLock>();
  /** The other locks. They have no token, and are retained only until a leader has acknowledged the cancellation. */
  readonly #neverGranted = new Set<LocalLock>();
  /** The latest time at which the release of an evicted token was acknowledged. */
  #watermark = -Infinity;
  /** The first of `#granted`, if it is known. Finding it is slow, because an iterator has to skip deleted entries. */
  #oldest: LocalLock | null = null;

  constructor(retentionMs: number) {
    this.#retentionMs = retentionMs;
  }

  get size(): number {
    return this.#granted.size + this.#neverGranted.size;
  }

  add(lock: LocalLock): void {
    if (lock.token === null) return void this.#neverGranted.add(lock);
    this.#neverGranted.delete(lock);
    this.#granted.add(lock);
  }

  delete(lock: LocalLock): void {
    if (lock === this.#oldest) this.#oldest = null;
    this.#granted.delete(lock);
    this.#neverGranted.delete(lock);
  }

  /** Whether an update that echoes this origin timestamp may repeat a grant whose token has been evicted. */
  predatesEviction(originAt: HolderMs): boolean {
    return originAt <= this.#watermark;
  }

  /** A cheap test for whether `evictExpired` can return anything. */
  mayHaveExpired(now: Now): boolean {
    if (this.#neverGranted.size > 0) return true;
    this.#oldest ??= this.#granted.values().next().value ?? null;
    return now.holderMs - (this.#oldest?.acknowledgedAt ?? Infinity) >= this.#retentionMs;
  }

  /** Removes and returns the tombstones that are no longer needed. */
  evictExpired(session: LeaderSession<ReportItem> | null, now: Now): readonly LocalLock[] {
    const evicted: LocalLock[] = [];
    for (const lock of this.#neverGranted) {
      if (session?.isSynced(lock) !== true) break;
      evicted.push(lock);
    }
    // The search stops at the first tombstone that is still needed, because the remaining ones are newer.
    for (const lock of this.#granted) {
      const { acknowledgedAt } = lock;
      if (acknowledgedAt === null || now.holderMs - acknowledgedAt < this.#retentionMs || lock.isBlocked(now)) break;
      if (session?.isSynced(lock) !== true) break;
      assert(lock.hold === null, "the token of a held lock must not be evicted (N7)");
      this.#watermark = Math.max(this.#watermark, acknowledgedAt);
      evicted.push(lock);
    }
    for (const lock of evicted) this.delete(lock);
    return evicted;
  }
}
