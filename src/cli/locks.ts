/**
 * Named locks, as people look at them: one row for each, and one for all of a set, such as `orders/`. A lock that is
 * waited for and that nobody has comes first.
 */
import type { GroupLock, LockListResponse } from "../ports/named-locks.ts";
import { formatElapsed } from "./format.ts";

export const LOCK_TITLES = ["LOCK", "HELD BY", "WAITING"];

/** All of them are in --json. */
const SHOWN_ROWS = 20;
/** Of the pods that wait for a lock. */
const SHOWN_PODS = 3;

/** In the leader's pod all locks of the group, in others what this pod has. */
export function lockRows({ locks, held, self }: LockListResponse): readonly (readonly string[])[] {
  const all =
    locks ?? held.map(({ name, token }) => ({ name, holder: self, token, keptMs: 0, waiting: [] }) satisfies GroupLock);
  const sets = Map.groupBy(all, ({ name }) => name.slice(0, name.lastIndexOf("/") + 1) || name);
  const rows = [...sets].map(([name, members]) => {
    const [first] = members;
    const isOne = members.length === 1 && first !== undefined;
    return {
      isMissing: members.some(isMissing),
      cells: isOne ? rowOf(first) : [`${name} (${members.length})`, holdersOf(members), waitersOf(members)],
    };
  });
  const sorted = rows.toSorted((a, b) => Number(b.isMissing) - Number(a.isMissing));
  const more = sorted.length - SHOWN_ROWS;
  return [
    ...sorted.slice(0, SHOWN_ROWS).map(({ cells }) => cells),
    ...(more > 0 ? [[`and ${more} more`, "", ""]] : []),
  ];
}

/** Somebody wants it, and nobody has it or has asked to keep it. */
export function isMissing({ holder, keptMs, waiting }: GroupLock): boolean {
  return holder === null && keptMs === 0 && waiting.length > 0;
}

function rowOf({ name, holder, keptMs, waiting }: GroupLock): readonly string[] {
  const pods = waiting.slice(0, SHOWN_PODS).map((pod) => `${pod.name} (${formatElapsed(pod.waitedMs)})`);
  const more = waiting.length > SHOWN_PODS ? [`and ${waiting.length - SHOWN_PODS} more`] : [];
  return [
    name,
    holder ?? (keptMs > 0 ? `nobody for ${formatElapsed(keptMs)}` : "nobody"),
    [...pods, ...more].join(", ") || "-",
  ];
}

/** `app-0 22, app-1 21` */
function holdersOf(locks: readonly GroupLock[]): string {
  const pods = Map.groupBy(locks, ({ holder }) => holder ?? "nobody");
  const inOrder = [...pods].toSorted(([one], [other]) => one.localeCompare(other, "en", { numeric: true }));
  return inOrder.map(([pod, { length }]) => `${pod} ${length}`).join(", ");
}

function waitersOf(locks: readonly GroupLock[]): string {
  const pods = new Set(locks.flatMap(({ waiting }) => waiting.map(({ name }) => name)));
  return [...pods].slice(0, SHOWN_PODS).join(", ") || "-";
}
