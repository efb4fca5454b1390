/**
 * Remembers the group that the Lease named before the current one, so that a recovery does not look like a first
 * installation. Only a pod that has read the Lease by then knows it. The protocol does not depend on this module.
 */
import type { Predecessor } from "../ports/application.ts";
import { type GroupRecord, GUARD_GROUP_ID, NOTICE_GROUP_ID } from "../ports/group-lease.ts";

export class PredecessorWatch {
  #record: GroupRecord | null = null;
  #latest: Predecessor | null = null;
  #earlier: Predecessor | null = null;

  update(record: GroupRecord | null): void {
    if (record === null || record === this.#record) return;
    this.#record = record;

    // A group that shuts down may replace its ID with one of these reserved IDs.
    const isReserved = record.groupId === NOTICE_GROUP_ID || record.groupId === GUARD_GROUP_ID;
    const groupId = isReserved ? (this.#latest?.groupId ?? null) : record.groupId;
    const isSame = groupId === this.#latest?.groupId;
    if (!isSame) this.#earlier = this.#latest;
    const holder = record.holder?.name ?? (isSame ? this.#latest?.holder : null) ?? null;
    this.#latest = { groupId, holder, released: isReserved || record.isReleased };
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
