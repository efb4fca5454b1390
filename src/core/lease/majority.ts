/**
 * Quorum arithmetic, shared by log commitment and leases.
 *
 * Any two majorities of the same voters intersect. An empty set of voters has no majority.
 */

export function majoritySize(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/** Returns the largest value that a majority has reached, or null. `values` has one item per voter, null if unknown. */
export function largestOfMajority<T extends number>(values: readonly (T | null)[]): T | null {
  const reached = values.filter((value) => value !== null).toSorted((a, b) => b - a);
  return reached[majoritySize(values.length) - 1] ?? null;
}

/** Returns the smallest value that a majority does not exceed, or null. `values` has one item per voter, as above. */
export function smallestOfMajority<T extends number>(values: readonly (T | null)[]): T | null {
  const known = values.filter((value) => value !== null).toSorted((a, b) => a - b);
  return known[majoritySize(values.length) - 1] ?? null;
}
