/**
 * Allocates the fencing tokens of named locks (N9).
 *
 * A token is the token base plus the index of a log entry that this leadership has appended and committed, and that is
 * higher than any index that the lock has used. No earlier leader can have used that index, and every later leader
 * appends after it. Tokens need to rise only per lock, so one entry serves all locks.
 *
 * The allocator keeps a reserve of entries, so that a grant does not have to wait for the log.
 */
import { type LogIndex, logIndex, type MonotonicMs, type Now } from "../../../../base/types.ts";
import type { LeadingView } from "../../../../core/raft/leadership-view.ts";

/** An overloaded core may drop a request for entries, so the request is repeated after this long. */
const RESERVE_RETRY_MS = 1_000;

export class TokenAllocator {
  readonly #reserve: number;
  /**
   * The highest index used by any lock that the table has evicted. A lock that enters the table may have been evicted
   * before, so its first token must have a higher index.
   */
  #highestEvicted: LogIndex;
  #highestUsed: LogIndex;
  /** The last request for entries. It is still outstanding as long as the log ends at `lastIndex`. */
  #pendingReserve: { readonly lastIndex: LogIndex; readonly at: MonotonicMs } | null = null;

  constructor({ firstIndex }: LeadingView, reserve: number) {
    this.#reserve = reserve;
    this.#highestEvicted = logIndex(firstIndex - 1);
    this.#highestUsed = this.#highestEvicted;
  }

  /**
   * @param floor the index that the token must exceed: see `LockSet.floorOf`.
   * @returns null if the next index is not committed yet, or lies above the group's token ceiling (G8).
   */
  allocate(floor: LogIndex, { commitIndex, lastTokenIndex }: LeadingView): LogIndex | null {
    const next = logIndex(Math.max(floor, this.#highestEvicted) + 1);
    if (next > commitIndex || next > lastTokenIndex) return null;
    this.#highestUsed = logIndex(Math.max(this.#highestUsed, next));
    return next;
  }

  /** Records the last index of a lock that the table has evicted. */
  onEvicted(last: LogIndex): void {
    this.#highestEvicted = logIndex(Math.max(this.#highestEvicted, last));
  }

  /**
   * Returns how many entries to append now: 0 while the reserve suffices, or a handover waits for the log to commit.
   */
  entriesToAppend({ lastIndex, firstIndex, isResigning }: LeadingView, now: Now): number {
    const unused = lastIndex - this.#highestUsed;
    const hasAllocated = this.#highestUsed >= firstIndex;
    if (!hasAllocated || isResigning || unused > this.#reserve / 2) return 0;
    if (this.#pendingReserve?.lastIndex === lastIndex && now.monotonicMs < this.#pendingReserve.at + RESERVE_RETRY_MS)
      return 0;
    this.#pendingReserve = { lastIndex, at: now.monotonicMs };
    return this.#reserve - unused;
  }
}
