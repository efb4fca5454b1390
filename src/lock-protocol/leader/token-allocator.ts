/**
 * Tokens of named locks (N9): token base + index of an entry that this leadership has appended and committed, and that
 * this lock has not had. No earlier leader could have used it, and one entry serves all locks.
 *
 * Some entries are held in reserve, so that no lock has to wait for the log.
 */
import { LOCK_TOKEN_RESERVE } from "../../base/limits.ts";
import { type LogIndex, logIndex, type MonotonicMs, type Now } from "../../base/types.ts";
import type { LeadingView } from "../../raft/leadership-view.ts";

/** A core that has too much to do may drop the request. */
const ASKED_AGAIN_MS = 1_000;

export class TokenAllocator {
  /** No lock that was forgotten has had a later one. */
  #forgotten: LogIndex;
  /** The latest that any lock has had. */
  #top: LogIndex;
  /** The end of the log when entries were asked for, and when that was: they are not in it yet. */
  #asked: { readonly lastIndex: LogIndex; readonly at: MonotonicMs } | null = null;

  constructor({ firstIndex }: LeadingView) {
    this.#forgotten = logIndex(firstIndex - 1);
    this.#top = this.#forgotten;
  }

  /**
   * @param last what the lock has had in this leadership; null: nothing
   * @returns null if the next index is not committed yet, or lies above the group's token ceiling (G8)
   */
  next(last: LogIndex | null, { commitIndex, lastTokenIndex }: LeadingView): LogIndex | null {
    const next = logIndex(Math.max(last ?? 0, this.#forgotten) + 1);
    if (next > commitIndex || next > lastTokenIndex) return null;
    this.#top = logIndex(Math.max(this.#top, next));
    return next;
  }

  /** The table forgets a lock that has had this. */
  forget(last: LogIndex): void {
    this.#forgotten = logIndex(Math.max(this.#forgotten, last));
  }

  /** How many entries to append now; 0 while there are enough, or a handover waits for the log. */
  missing({ lastIndex, firstIndex, isResigning }: LeadingView, now: Now): number {
    const left = lastIndex - this.#top;
    const isUsed = this.#top >= firstIndex;
    if (!isUsed || isResigning || left > LOCK_TOKEN_RESERVE / 2) return 0;
    if (this.#asked?.lastIndex === lastIndex && now.monotonicMs < this.#asked.at + ASKED_AGAIN_MS) return 0;
    this.#asked = { lastIndex, at: now.monotonicMs };
    return LOCK_TOKEN_RESERVE - left;
  }
}
