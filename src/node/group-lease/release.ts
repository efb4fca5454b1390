/**
 * The records with which a group ends: the notice (G9), the release (G7), and the release's guard against versions that
 * would grant too early (N13).
 */
import { namedLockTtlMs, usableLeaseMs } from "../../core/lease/timing.ts";
import {
  type GroupRecord,
  GUARD_GROUP_ID,
  NOTICE_GROUP_ID,
  type Release,
  type ReleaseTerms,
} from "../../ports/group-lease.ts";
import { hasPublishedTicket } from "./policy.ts";

/**
 * Marks a stored release that becomes true only one lease duration after a restart. Version 0.9.0 takes it for a
 * recovery ticket that the Lease does not have, and so does not write that release too early.
 */
const NOTICE_TICKET = "notice";

export function releaseOf(
  record: GroupRecord,
  { inheritance, leaseDurationMs, overhangMs }: ReleaseTerms,
): GroupRecord {
  const { tickets: _, ...withoutTickets } = record;
  const released = { ...withoutTickets, ...inheritance, isReleased: true, leader: null, holder: null };
  if (overhangMs <= 0) return released;
  const durationMs = wholeSecondsMs(namedLockTtlMs(leaseDurationMs) + overhangMs);
  // The higher token base ends the group for its members of any version (G5).
  return { ...released, groupId: GUARD_GROUP_ID, tokenBase: record.tokenBase + 1, durationMs };
}

/** Returns the record that releases the group, or null if `record` needs or allows no release. */
export function releaseOver(record: GroupRecord, release: Release): GroupRecord | null {
  const { groupId, tokenBase, ticket } = release;
  if (record.isReleased) return null;
  if (record.groupId === NOTICE_GROUP_ID && record.tokenBase === tokenBase + 1 && !needsTicket(release))
    // The token base must not fall, because waiting pods remember the record with the highest.
    return { ...releaseOf({ ...record, groupId }, release), tokenBase: record.tokenBase };
  const isAllowed = ticket === null || !needsTicket(release) || hasPublishedTicket({ groupId, ticket }, record);
  return isAllowed && record.groupId === groupId ? releaseOf(record, release) : null;
}

function needsTicket({ ticket }: Release): boolean {
  return ticket !== null && ticket !== NOTICE_TICKET;
}

/** Returns the notice of the group, or null if `record` no longer names that group. */
export function noticeOver(record: GroupRecord, release: Release, durationMs: number): GroupRecord | null {
  if (record.isReleased || record.groupId !== release.groupId) return null;
  const { tickets: _, ...withoutTickets } = record;
  const { jobs } = release.inheritance;
  const ended = { groupId: NOTICE_GROUP_ID, tokenBase: record.tokenBase + 1, leader: null, holder: null, pair: null };
  return { ...withoutTickets, ...ended, ...(jobs !== undefined && { jobs }), durationMs };
}

/** A notice outlasts every lock that has been granted, and lets a drain that starts now run to its timeout. */
export function noticeDurationMs(longestLeaseMs: number, drainTimeoutMs: number, clockDrift: number): number {
  return wholeSecondsMs(Math.max(namedLockTtlMs(longestLeaseMs), drainTimeoutMs / usableLeaseMs(1, clockDrift)));
}

/** The release that is stored with a notice. Its group can still grant named locks under its longest lease. */
export function asNotice(release: Release, longestMs: number): Release {
  const inheritance = { ...release.inheritance, longestLeaseMs: Math.ceil(longestMs) };
  const overhangMs = Math.max(release.overhangMs, namedLockTtlMs(longestMs - release.leaseDurationMs));
  return { ...release, ticket: NOTICE_TICKET, inheritance, overhangMs };
}

/** For how long a restarted pod's application may still act on a deadline from the process that stored the release. */
export function restartWaitMs({ ticket, inheritance }: Release): number {
  return ticket === NOTICE_TICKET ? (inheritance.longestLeaseMs ?? 0) : 0;
}

function wholeSecondsMs(durationMs: number): number {
  return Math.ceil(durationMs / 1_000) * 1_000;
}
