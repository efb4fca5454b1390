/**
 * Remembers the group that the Lease named before the current one, so that a recovery does not look like a first
 * installation. Only a pod that has seen that group end knows it. The protocol does not depend on this module.
 */
import type { Predecessor } from "../ports/application.ts";
import { GUARD_GROUP_ID, NOTICE_GROUP_ID } from "../ports/group-lease.ts";
import type { ObservedLease } from "./group-lease/tracker.ts";

export class PredecessorWatch {
  #observed: ObservedLease | null = null;
  #latest: Predecessor | null = null;
  /** A group can be released and replaced between two reads, so one that last seemed healthy need not be lost. */
  #isEndKnown = false;
  #earlier: Predecessor | null = null;

  /** @param seemsLost whether the group had stopped without a plan to release it, as far as this pod can tell */
  update(observed: ObservedLease | null, seemsLost: () => boolean): void {
    const record = observed?.newest ?? null;
    if (record === null || observed === this.#observed) return;
    this.#observed = observed;

    // A group that shuts down may replace its ID with one of these reserved IDs.
    const isReserved = record.groupId === NOTICE_GROUP_ID || record.groupId === GUARD_GROUP_ID;
    const groupId = isReserved ? (this.#latest?.groupId ?? null) : record.groupId;
    const isSame = groupId === this.#latest?.groupId;
    if (!isSame) this.#earlier = this.#isEndKnown ? this.#latest : null;
    const holder = record.holder?.name ?? (isSame ? this.#latest?.holder : null) ?? null;
    this.#latest = { groupId, holder, released: isReserved || record.isReleased };
    this.#isEndKnown = this.#latest.released || seemsLost();
  }

  /** A bootstrap replaces exactly the record that this pod has seen last. */
  onBootstrapWrite(): void {
    this.#isEndKnown = true;
  }

  predecessorOf(groupId: string | null): Predecessor | null {
    return groupId !== null && groupId === this.#latest?.groupId ? this.#earlier : null;
  }
}

/** A predicate for "the group". */
export function describePredecessor({ groupId, holder, released }: Predecessor): string {
  const group = groupId === null ? "an earlier group" : `group ${groupId}`;
  const leader = holder === null ? "" : `; its last known leader was ${holder}`;
  return `replaces ${group}, which ${released ? "was released" : "was lost"}${leader}`;
}
