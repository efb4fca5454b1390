/**
 * When the answers of one leadership end. Each counts for what was confirmed before or with it, and for nothing that is
 * confirmed later (N6). Kept once for all locks, because thousands may be held, and answers come all the time.
 */
import type { HolderMs } from "../base/types.ts";

export class RenewalExpiries {
  #count = 0;
  /** In the order in which they came, without those that a later one outlives: so the last one ends first. */
  readonly #ends: { readonly number: number; readonly end: HolderMs }[] = [];

  /** How many have come. */
  get count(): number {
    return this.#count;
  }

  add(end: HolderMs): void {
    while ((this.#ends.at(-1)?.end ?? Infinity) <= end) this.#ends.pop();
    this.#count += 1;
    this.#ends.push({ number: this.#count, end });
  }

  /** When the last one ends of those that came after the first `count`; null: none did. */
  after(count: number): HolderMs | null {
    const [first] = this.#ends;
    if (first === undefined || first.number > count) return first?.end ?? null;
    return this.#ends[this.#ends.findLastIndex(({ number }) => number <= count) + 1]?.end ?? null;
  }
}
