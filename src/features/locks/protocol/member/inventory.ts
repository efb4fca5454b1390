/**
 * The holds that a member has from earlier leaders, until the current leader has confirmed each by name (N12).
 *
 * Reporting thousands of holds takes many round trips, which could outlast their TTL. The leader therefore renews them
 * all, without knowing their names, for as long as the member's reports are partial.
 */
import type { HolderMs } from "../../../../base/types.ts";
import type { RenewalExpiries } from "./leader-session.ts";
import type { LocalLock } from "./local-lock.ts";

export class Inventory {
  readonly #unconfirmed: Set<LocalLock>;
  /** The renewals of the sessions that last confirmed those holds. Such a session confirms no further hold. */
  readonly #earlierRenewals = new Set<RenewalExpiries>();

  /** @param held all holds of the member when it opens a session. */
  constructor(held: Iterable<LocalLock>) {
    this.#unconfirmed = new Set(held);
    for (const { hold } of this.#unconfirmed) if (hold !== null) this.#earlierRenewals.add(hold.confirmedBy.renewals);
  }

  get size(): number {
    return this.#unconfirmed.size;
  }

  /** The hold has been confirmed or has ended. */
  delete(lock: LocalLock): void {
    this.#unconfirmed.delete(lock);
  }

  /** Whether the leader may still be unaware of a hold after it has applied a report of these locks. */
  isPartialWith(reported: readonly LocalLock[]): boolean {
    const { size } = this.#unconfirmed;
    return size > 0 && size > reported.filter((lock) => this.#unconfirmed.has(lock)).length;
  }

  /** Extends every unconfirmed hold. The caller has ended those that have expired (N1). */
  renewAll(until: HolderMs): void {
    for (const renewals of this.#earlierRenewals) renewals.add(until);
  }
}
