/**
 * Locks of this pod that no process has or asks for. They are remembered for a while, so that a token counts once (N7).
 *
 * A leader that was not told of the end takes this pod for the holder until S after its last answer, and that one may
 * come D after it has heard this pod. With the drift of both clocks, that is less than 2 S.
 */
import type { HolderMs, Now } from "../base/types.ts";
import type { LocalLock } from "./local-lock.ts";
import type { LeaderSession } from "./talk.ts";

export class Tombstones {
  readonly #spanMs: number;
  /** In the order in which they came. */
  readonly #locks = new Set<LocalLock>();
  /** When the last leader was lost that had no successor yet; null: none was. */
  #leaderLostAt: HolderMs | null = null;

  /** @param spanMs S */
  constructor(spanMs: number) {
    this.#spanMs = spanMs;
  }

  add(lock: LocalLock): void {
    this.#locks.add(lock);
  }

  delete(lock: LocalLock): void {
    this.#locks.delete(lock);
  }

  leaderLost(now: Now): void {
    this.#leaderLostAt = now.holderMs;
  }

  /** Takes out those that may be forgotten. */
  evictExpired(talk: LeaderSession | null, now: Now): readonly LocalLock[] {
    const old: LocalLock[] = [];
    for (const lock of this.#locks) {
      // Those behind it have not rested for as long.
      if (this.#isRetained(lock, now) || lock.isBlocked(now) || talk?.isSynced(lock) === false) break;
      this.#locks.delete(lock);
      old.push(lock);
    }
    return old;
  }

  #isRetained({ ended }: LocalLock, now: Now): boolean {
    if (ended === null) return false;
    return now.holderMs - Math.max(ended.at, this.#leaderLostAt ?? ended.at) < 2 * this.#spanMs;
  }
}
