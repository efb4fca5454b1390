/** Exhaustive tests of placement on small sets: one round balances the shares with the fewest moves, and is stable. */
import { expect, it } from "vitest";
import { precedes, surplusOf } from "../../../../../src/features/locks/protocol/leader/lock-set.ts";

/** Each client releases its surplus, and the free locks are then assigned fewest first. */
function round(held: readonly number[], free: number): { readonly after: readonly number[]; readonly moves: number } {
  const surplus = surplusOf(held, free);
  const moves = surplus.reduce((sum, count) => sum + count, 0);
  const after = held.map((count, at) => count - (surplus[at] ?? 0));
  for (let each = 0; each < moves + free; each += 1) {
    const contenders = after.map((count, since) => ({ at: since, held: count, since }));
    const next = contenders.reduce((one, other) => (precedes(other, one) ? other : one));
    after[next.at] = next.held + 1;
  }
  return { after, moves };
}

/** The minimum number of moves to a balanced state, by trying every choice of the clients that keep one extra lock. */
function fewestMoves(held: readonly number[], free: number): number {
  const total = held.reduce((sum, count) => sum + count, free);
  const [share, more] = [Math.floor(total / held.length), total % held.length];
  let fewest = Infinity;
  for (let chosen = 0; chosen < 2 ** held.length; chosen += 1) {
    const extra = held.map((_, at) => Math.floor(chosen / 2 ** at) % 2);
    if (extra.filter((each) => each === 1).length !== more) continue;
    const moves = held.reduce((sum, count, at) => sum + Math.max(0, count - share - (extra[at] ?? 0)), 0);
    fewest = Math.min(fewest, moves);
  }
  return fewest;
}

function casesOf(clients: number, most: number): readonly (readonly number[])[] {
  if (clients === 0) return [[]];
  const counts = Array.from({ length: most + 1 }, (_, count) => count);
  return casesOf(clients - 1, most).flatMap((rest) => counts.map((count) => [...rest, count]));
}

it.each([
  [1, 20],
  [2, 20],
  [3, 9],
  [4, 6],
  [5, 3],
])("balances %i clients with up to %i locks each in one round", (clients, most) => {
  const wrong: unknown[] = [];
  for (const held of casesOf(clients, most)) {
    for (const free of [0, 1, clients]) {
      const { after, moves } = round(held, free);
      const isEven = Math.max(...after) - Math.min(...after) <= 1;
      const isStable = surplusOf(after, 0).every((count) => count === 0);
      if (!isEven || !isStable || moves !== fewestMoves(held, free)) wrong.push({ held, free, after, moves });
    }
  }
  expect(wrong).toEqual([]);
});
