/** P1 and P2 on every small case: shares are even after one round, with the fewest moves that do it, and then rest. */
import { expect, it } from "vitest";
import { isBefore, surplusOf } from "../../../src/lock-protocol/leader/lock-set.ts";

/** Each gives back what it has too many, and P1 gives on what is free. */
function round(has: readonly number[], free: number): { readonly after: readonly number[]; readonly moves: number } {
  const surplus = surplusOf(has, free);
  const moves = surplus.reduce((sum, count) => sum + count, 0);
  const after = has.map((count, at) => count - (surplus[at] ?? 0));
  for (let each = 0; each < moves + free; each += 1) {
    const askers = after.map((count, since) => ({ at: since, has: count, since }));
    const next = askers.reduce((one, other) => (isBefore(other, one) ? other : one));
    after[next.at] = next.has + 1;
  }
  return { after, moves };
}

/** By trying all ways to say who keeps one more: the fewest that have to move until no two differ by more than one. */
function fewestMoves(has: readonly number[], free: number): number {
  const total = has.reduce((sum, count) => sum + count, free);
  const [share, more] = [Math.floor(total / has.length), total % has.length];
  let fewest = Infinity;
  for (let chosen = 0; chosen < 2 ** has.length; chosen += 1) {
    const extra = has.map((_, at) => Math.floor(chosen / 2 ** at) % 2);
    if (extra.filter((each) => each === 1).length !== more) continue;
    const moves = has.reduce((sum, count, at) => sum + Math.max(0, count - share - (extra[at] ?? 0)), 0);
    fewest = Math.min(fewest, moves);
  }
  return fewest;
}

function casesOf(processes: number, most: number): readonly (readonly number[])[] {
  if (processes === 0) return [[]];
  const counts = Array.from({ length: most + 1 }, (_, count) => count);
  return casesOf(processes - 1, most).flatMap((rest) => counts.map((count) => [...rest, count]));
}

it.each([
  [1, 20],
  [2, 20],
  [3, 9],
  [4, 6],
  [5, 3],
])("makes the shares of %i processes with up to %i locks each even, in one round", (processes, most) => {
  const wrong: unknown[] = [];
  for (const has of casesOf(processes, most)) {
    for (const free of [0, 1, processes]) {
      const { after, moves } = round(has, free);
      const isEven = Math.max(...after) - Math.min(...after) <= 1;
      const isAtRest = surplusOf(after, 0).every((count) => count === 0);
      if (!isEven || !isAtRest || moves !== fewestMoves(has, free)) wrong.push({ has, free, after, moves });
    }
  }
  expect(wrong).toEqual([]);
});
