/**
 * How the locks of a set are spread over the processes that ask for them. The rules P1 and P2 of
 * docs/internals/named-locks.md, as plain functions of numbers.
 */

/** Somebody who may get a lock. */
export interface Contender {
  /** Locks of its set that it has, but for those that it was asked to give back. */
  readonly has: number;
  /** When it began to wait. */
  readonly since: number;
}

/** P1: who has the fewest is next; of equal ones, who waits longest. */
export function isBefore(one: Contender, other: Contender): boolean {
  return one.has === other.has ? one.since < other.since : one.has < other.has;
}

/**
 * P2: how many locks each process has too many. These are the fewest moves after which no two shares differ by more
 * than one. Where it does not come out even, some of those who have too many keep one more.
 *
 * @param has the first of them do
 * @param free locks that nobody has, or that are about to be free: they go to who has the fewest
 */
export function surplusOf(has: readonly number[], free: number): readonly number[] {
  const total = has.reduce((sum, count) => sum + count, free);
  const [share, more] = [Math.floor(total / has.length), total % has.length];
  let left = more;
  return has.map((count) => {
    if (count <= share) return 0;
    left -= 1;
    return count - (left >= 0 ? share + 1 : share);
  });
}
