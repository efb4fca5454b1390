/**
 * The summary of named locks in `status`. Locks that have waiters but no holder come first, then contended locks. All
 * others with a common prefix such as `orders/` share one row, and so do the slots of a full semaphore.
 */
import { present } from "../base/assert.ts";
import type { GroupLock, LockListResponse } from "../features/locks/api.ts";
import { formatElapsed } from "./format.ts";

export const LOCK_HEADERS = ["LOCK", "HELD BY", "WAITING"];

/** `tenure locks` and `--json` show all locks. */
const SHOWN_ROWS = 20;
/** The number of waiting pods shown per row. */
const SHOWN_PODS = 3;

/** On the Raft leader, lists all locks of the group. On any other pod, lists the locks that the pod holds. */
export function lockRows({ locks, held, self }: LockListResponse): readonly (readonly string[])[] {
  const all =
    locks ?? held.map(({ name, token }) => ({ name, holder: self, token, keptMs: 0, waiting: [] }) satisfies GroupLock);
  const rows = [...Map.groupBy(all, rowKeyOf).values()].map((members) => ({
    urgency: members.some(isUnserved) ? 2 : Number(members.some(isContended)),
    cells: cellsOf(members),
  }));
  const sorted = rows.toSorted((a, b) => b.urgency - a.urgency);
  const more = sorted.length - SHOWN_ROWS;
  return [
    ...sorted.slice(0, SHOWN_ROWS).map(({ cells }) => cells),
    ...(more > 0 ? [[`and ${more} more`, "", ""]] : []),
  ];
}

/** The slots of a semaphore are numbered, and have the same waiters with the same waiting times. */
function rowKeyOf(lock: GroupLock): string {
  const { name, waiting } = lock;
  if (!isContended(lock)) return prefixOf(name);
  return `${/\/\d+$/u.test(name) ? prefixOf(name) : name}\n${JSON.stringify(waiting)}`;
}

function prefixOf(name: string): string {
  return name.slice(0, name.lastIndexOf("/") + 1) || name;
}

function cellsOf(members: readonly GroupLock[]): readonly string[] {
  const first = present(members[0], "a row must have a lock");
  if (members.length === 1) return rowOf(first);
  const waiters = isContended(first) ? waitsOf(first) : waitersOf(members);
  return [`${prefixOf(first.name)} (${members.length})`, holdersOf(members), waiters];
}

function isContended({ holder, waiting }: GroupLock): boolean {
  return holder !== null && waiting.length > 0;
}

/** Whether the lock has waiters, but neither a holder nor a lock-delay. */
function isUnserved({ holder, keptMs, waiting }: GroupLock): boolean {
  return holder === null && keptMs === 0 && waiting.length > 0;
}

function rowOf(lock: GroupLock): readonly string[] {
  const { name, holder, keptMs } = lock;
  return [name, holder ?? (keptMs > 0 ? `none (kept for ${formatElapsed(keptMs)})` : "none"), waitsOf(lock)];
}

function waitsOf({ waiting }: GroupLock): string {
  const pods = waiting.slice(0, SHOWN_PODS).map((pod) => `${pod.name} (${formatElapsed(pod.waitedMs)})`);
  const more = waiting.length > SHOWN_PODS ? [`and ${waiting.length - SHOWN_PODS} more`] : [];
  return [...pods, ...more].join(", ") || "-";
}

/** The number of locks per pod, such as `app-0 22, app-1 21`. */
function holdersOf(locks: readonly GroupLock[]): string {
  const pods = Map.groupBy(locks, ({ holder }) => holder ?? "none");
  const sorted = [...pods].toSorted(([one], [other]) => one.localeCompare(other, "en", { numeric: true }));
  return sorted.map(([pod, { length }]) => `${pod} ${length}`).join(", ");
}

function waitersOf(locks: readonly GroupLock[]): string {
  const pods = new Set(locks.flatMap(({ waiting }) => waiting.map(({ name }) => name)));
  return [...pods].slice(0, SHOWN_PODS).join(", ") || "-";
}
