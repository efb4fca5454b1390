/**
 * The invariants of the leader's table. They are checked in production too, after each change of an entry, so every
 * check takes constant time. They concern this node's own state: no message from a peer can violate them.
 */
import { assert } from "../../../../base/assert.ts";
import type { LogIndex } from "../../../../base/types.ts";
import type { LeadingView } from "../../../../core/raft/leadership-view.ts";
import type { Grantee, LockEntry } from "./lock-set.ts";

export function checkEntry(lock: LockEntry): void {
  const { holder, token, kept, set, subscribers, waiters, isRetained } = lock;
  assert(set.locks.has(lock), "an entry that has been evicted must not be used");
  assert(waiters.size <= subscribers.length, "every waiter must be a subscriber");
  if (holder === null) return assert(!isRetained, "only a held lock can be retained");
  assert(token !== null, "a held lock must have a token");
  assert(kept === null, "a held lock must not have a keep time");
  assert(holder.holds.has(lock), "a held lock must count towards its holder's allocation");
  assert(holder.session.holds.has(lock), "a held lock must expire with its holder's lease (N4)");
  assert(holder.revoking.size <= holder.holds.size, "only held locks can be revoked");
}

/** Checks a grant before it is made. */
export function checkGrant(
  lock: LockEntry,
  { session, recipient, permit }: Grantee,
  index: LogIndex,
  leading: LeadingView,
): void {
  assert(index >= leading.firstIndex, "a token must come from an entry of this leadership (N9)");
  assert(index <= leading.commitIndex, "a token must come from a committed entry (N9)");
  assert(index <= leading.lastTokenIndex, "a token must not exceed the ceiling (G8)");
  if (permit !== undefined)
    return assert(lock.partition < permit.size, "a permit must be one of its semaphore's slots");
  if (recipient.kind !== "share") return assert(lock.waiters.has(session), "a lock must be granted to a waiter");
  assert(recipient.size === lock.set.size, "a partition must be assigned under the set's partition count");
  assert(lock.partition < recipient.size, "a share must receive only its own partitions");
}
