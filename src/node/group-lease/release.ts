/** The record with which a group is released (G7), and its guard against versions that would grant too early (N13). */
import { namedLockTtlMs } from "../../core/lease/timing.ts";
import { type GroupRecord, GUARD_GROUP_ID, type ReleaseTerms } from "../../ports/group-lease.ts";

export function releaseOf(
  record: GroupRecord,
  { inheritance, leaseDurationMs, overhangMs }: ReleaseTerms,
): GroupRecord {
  const { tickets: _, ...withoutTickets } = record;
  const released = { ...withoutTickets, ...inheritance, isReleased: true, leader: null, holder: null };
  if (overhangMs <= 0) return released;
  const durationMs = Math.ceil((namedLockTtlMs(leaseDurationMs) + overhangMs) / 1_000) * 1_000;
  // The higher token base ends the group for its members of any version (G5).
  return { ...released, groupId: GUARD_GROUP_ID, tokenBase: record.tokenBase + 1, durationMs };
}
