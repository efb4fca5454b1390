/**
 * The records with which a group ends: the notice (G9), the release (G7), and the release's guard against versions that
 * would grant too early (N13).
 */
import { namedLockTtlMs, usableLeaseMs } from "../../core/lease/timing.ts";
import {
  type FinalTerms,
  type GroupRecord,
  GUARD_GROUP_ID,
  NOTICE_GROUP_ID,
  type ReleaseTerms,
  type StoredRelease,
} from "../../ports/group-lease.ts";
import { hasPublishedTicket } from "./policy.ts";

/** States that a group will never have a holder again. That remains true, so a restart can still write it. */
export interface Release extends FinalTerms {
  readonly kind: "release";
  /** If not null, the statement holds only while the Lease has this recovery ticket (R6). */
  readonly ticket: string | null;
}

/** States that a group is closed. A restart may release the group once the earlier process's deadlines have passed. */
export interface Notice extends FinalTerms {
  readonly kind: "notice";
}

export type Ending = Release | Notice;

/** A notice has to outlast either the locks or the group lease. After stalls, the group lease can be the shorter. */
export interface NoticeBounds {
  /** See `noticeDurationMs`. */
  readonly locksMs: number;
  /** What remains of this pod's group lease now. Only a restored or edited Lease can have a shorter duration. */
  readonly groupLeaseMs: () => number;
}

/**
 * Marks a notice on the disk. Version 0.9.0 takes it for a recovery ticket that the Lease does not have, and so does
 * not release the group too early.
 */
const NOTICE_TICKET = "notice";

export function toStored(ending: Ending): StoredRelease {
  const { groupId, tokenBase, inheritance, leaseDurationMs, overhangMs } = ending;
  const ticket = ending.kind === "notice" ? NOTICE_TICKET : ending.ticket;
  return { groupId, tokenBase, ticket, inheritance, leaseDurationMs, overhangMs };
}

export function fromStored({ ticket, ...terms }: StoredRelease): Ending {
  return ticket === NOTICE_TICKET ? { kind: "notice", ...terms } : { kind: "release", ticket, ...terms };
}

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
export function releaseOver(record: GroupRecord, ending: Ending): GroupRecord | null {
  const { groupId, tokenBase } = ending;
  const ticket = ending.kind === "release" ? ending.ticket : null;
  if (record.isReleased) return null;
  if (record.groupId === NOTICE_GROUP_ID && record.tokenBase === tokenBase + 1 && ticket === null)
    // The token base must not fall, because waiting pods remember the record with the highest.
    return { ...releaseOf({ ...record, groupId }, ending), tokenBase: record.tokenBase };
  const isAllowed = ticket === null || hasPublishedTicket({ groupId, ticket }, record);
  return isAllowed && record.groupId === groupId ? releaseOf(record, ending) : null;
}

/** Returns the notice of the group, or null if `record` no longer names that group. */
export function noticeOver(record: GroupRecord, notice: Notice, bounds: NoticeBounds): GroupRecord | null {
  if (record.isReleased || record.groupId !== notice.groupId) return null;
  const { tickets: _, ...withoutTickets } = record;
  const { jobs } = notice.inheritance;
  const durationMs = Math.min(bounds.locksMs, Math.max(record.durationMs, wholeSecondsMs(bounds.groupLeaseMs())));
  const ended = { groupId: NOTICE_GROUP_ID, tokenBase: record.tokenBase + 1, leader: null, holder: null, pair: null };
  return { ...withoutTickets, ...ended, ...(jobs !== undefined && { jobs }), durationMs };
}

/** A notice outlasts every lock that has been granted, and lets a drain that starts now run to its timeout. */
export function noticeDurationMs(longestLeaseMs: number, drainTimeoutMs: number, clockDrift: number): number {
  return wholeSecondsMs(Math.max(namedLockTtlMs(longestLeaseMs), drainTimeoutMs / usableLeaseMs(1, clockDrift)));
}

/** A closed group can still grant named locks under its longest lease, so the terms of its notice cover that. */
export function noticeOf(terms: FinalTerms, longestMs: number): Notice {
  const inheritance = { ...terms.inheritance, longestLeaseMs: Math.ceil(longestMs) };
  const overhangMs = Math.max(terms.overhangMs, namedLockTtlMs(longestMs - terms.leaseDurationMs));
  return { ...terms, kind: "notice", inheritance, overhangMs };
}

function wholeSecondsMs(durationMs: number): number {
  return Math.ceil(durationMs / 1_000) * 1_000;
}
