/**
 * Builds the list of `/cluster/locks`. Only a lock's own pod knows the process and the age of a hold, and only the Raft
 * leader knows the keep times and the holders in pods that do not respond, so the list merges both sources.
 */
import type { Now } from "../../base/types.ts";
import type { LocalLocks } from "../locks/pod/local-locks.ts";
import type { LockDetails } from "./api.ts";

/** Builds a row without a spread, which would take several times as long for a full table. */
function detailsOf(name: string, known: Partial<LockDetails>): LockDetails {
  const { pod = null, client = null, token = null, heldMs = null, draining = false } = known;
  const { keptMs = 0, waiters = 0, longestWaitMs = null } = known;
  return { name, pod, client, token, heldMs, draining, keptMs, waiters, longestWaitMs };
}

/** The locks that this pod's processes hold or wait for. */
export function locksOfPod(local: LocalLocks, pod: string, { monotonicMs }: Now): readonly LockDetails[] {
  const locks = new Map<string, LockDetails>();
  for (const { name, client, token, since, isDraining } of local.holds) {
    const heldMs = Math.round(monotonicMs - since);
    locks.set(name, detailsOf(name, { pod, client: client || null, token, heldMs, draining: isDraining }));
  }
  for (const { name, since } of local.waiters)
    addLock(locks, detailsOf(name, { waiters: 1, longestWaitMs: Math.round(monotonicMs - since) }));
  return [...locks.values()];
}

/**
 * The Raft leader's table, in which each waiting pod counts as one waiter. Empty on any other pod. It omits the waiters
 * for a permit, which their own pods report under the name of the set.
 */
export function locksOfTable(local: LocalLocks, now: Now): readonly LockDetails[] {
  const locks: LockDetails[] = [];
  for (const { name, holder, keptMs, waiting } of local.table(now) ?? []) {
    const forLock = waiting.filter(({ isForPermit }) => isForPermit !== true);
    if (holder === null && keptMs === 0 && forLock.length === 0) continue;
    const longestWaitMs = forLock[0] === undefined ? null : Math.max(0, Math.round(forLock[0].waitedMs));
    const pod = holder?.name ?? null;
    const token = holder?.token ?? null;
    locks.push(detailsOf(name, { pod, token, keptMs: Math.round(keptMs), waiters: forLock.length, longestWaitMs }));
  }
  return locks;
}

/** Adds one pod's view of a lock. The waiters of different pods add up. */
export function addLock(locks: Map<string, LockDetails>, lock: LockDetails): void {
  const known = locks.get(lock.name);
  locks.set(lock.name, known === undefined ? lock : merge(known, lock, known.waiters + lock.waiters));
}

/** Adds a row of the leader's table, after all pods. Its waiters are those that the pods have reported already. */
export function addTableRow(locks: Map<string, LockDetails>, row: LockDetails): void {
  const known = locks.get(row.name);
  locks.set(row.name, known === undefined ? row : merge(known, row, Math.max(known.waiters, row.waiters)));
}

/** The sources respond at different times, so they may name different holders. The higher token is the later one. */
function merge(known: LockDetails, added: LockDetails, waiters: number): LockDetails {
  return {
    ...((added.token ?? 0) > (known.token ?? 0) ? added : known),
    keptMs: Math.max(known.keptMs, added.keptMs),
    waiters,
    longestWaitMs: waiters === 0 ? null : Math.max(known.longestWaitMs ?? 0, added.longestWaitMs ?? 0),
  };
}

/** Orders by UTF-16 code units, as the `after` field of a list command does. */
export function byName(a: LockDetails, b: LockDetails): number {
  return a.name < b.name ? -1 : Number(a.name > b.name);
}
