/** A time series in which each value applies from its timestamp until the next entry. */

export interface Entry<T> {
  readonly atMs: number;
  readonly value: T;
}

export class Track<T extends object> {
  readonly entries: Entry<T>[];

  constructor(entries: readonly Entry<T>[] = []) {
    this.entries = [...entries];
  }

  /** Records a value, and returns false if it equals the current one. */
  put(atMs: number, value: T): boolean {
    const last = this.entries.at(-1);
    if (last !== undefined && isSame(last.value, value)) return false;
    if (last?.atMs === atMs) this.entries.pop();
    this.entries.push({ atMs, value });
    return true;
  }

  at(atMs: number): T | null {
    return this.entries[firstAfter(this.entries, atMs) - 1]?.value ?? null;
  }

  /** Yields the values that applied between two instants, oldest first, each with its interval. */
  *between(fromMs: number, toMs: number): Generator<{ fromMs: number; toMs: number; value: T }> {
    for (let next = Math.max(1, firstAfter(this.entries, fromMs)); next <= this.entries.length; next += 1) {
      const entry = this.entries[next - 1];
      if (entry === undefined || entry.atMs > toMs) return;
      yield { fromMs: entry.atMs, toMs: Math.min(toMs, this.entries[next]?.atMs ?? toMs), value: entry.value };
    }
  }
}

/** Binary search for the index of the first entry after `atMs`. The entries must be sorted by time. */
export function firstAfter(entries: readonly { readonly atMs: number }[], atMs: number): number {
  let [low, high] = [0, entries.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((entries[middle]?.atMs ?? 0) <= atMs) low = middle + 1;
    else high = middle;
  }
  return low;
}

function isSame<T extends object>(one: T, other: T): boolean {
  return (Object.keys(one) as (keyof T)[]).every((key) => one[key] === other[key]);
}
