/**
 * The table of named locks: one row per lock, or one row for all locks with a common prefix such as `orders/`. Locks
 * that have waiters but no holder come first.
 */
import type { GroupLock, LockListResponse } from "../ports/named-locks.ts";
import { formatElapsed } from "./format.ts";

export const LOCK_HEADERS = ["LOCK", "HELD BY", "WAITING"];

/** `--json` shows all locks. */
const SHOWN_ROWS = 20;
/** The number of waiting pods shown per row. */
const SHOWN_PODS = 3;

/** On the Raft leader, lists all locks of the group. On any other pod, lists the locks that the pod holds. */
export function lockRows({ locks, held, self }: LockListResponse): readonly (readonly string[])[] {
  const all =
    locks ?? held.map(({ name, token }) => ({ name, holder: self, token, keptMs: 0, waiting: [] }) satisfies GroupLock);
  const sets = Map.groupBy(all, ({ name }) => name.slice(0, name.lastIndexOf("/") + 1) || name);
  const rows = [...sets].map(([name, members]) => {
    const [first] = members;
    const isSingle = members.length === 1 && first !== undefined;
    return {
      isUnserved: members.some(isUnserved),
      cells: isSingle ? rowOf(first) : [`${name} (${members.length})`, holdersOf(members), waitersOf(members)],
    };
  });
  const sorted = rows.toSorted((a, b) => Number(b.isUnserved) - Number(a.isUnserved));
  const more = sorted.length - SHOWN_ROWS;
  return [
    ...sorted.slice(0, SHOWN_ROWS).map(({ cells }) => cells),
    ...(more > 0 ? [[`and ${more} more`, "", ""]] : []),
  ];
}

/** Whether the lock has waiters, but neither a holder nor a lock-delay. */
function isUnserved({ holder, keptMs, waiting }: GroupLock): boolean {
  return holder === null && keptMs === 0 && waiting.length > 0;
}

function rowOf({ name, holder, keptMs, waiting }: GroupLock): readonly string[] {
  const pods = waiting.slice(0, SHOWN_PODS).map((pod) => `${pod.name} (${formatElapsed(pod.waitedMs)})`);
  const more = waiting.length > SHOWN_PODS ? [`and ${waiting.length - SHOWN_PODS} more`] : [];
  return [
    name,
    holder ?? (keptMs > 0 ? `none (kept for ${formatElapsed(keptMs)})` : "none"),
    [...pods, ...more].join(", ") || "-",
  ];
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
