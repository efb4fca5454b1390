/** Items ordered by deadline, so that finding the due ones does not require a scan of all of them. */
import type { MonotonicMs } from "./types.ts";

interface Entry<Item> {
  readonly item: Item;
  readonly at: MonotonicMs;
}

export class DeadlineQueue<Item> {
  /** The current entry of each item. Any other entry in the heap is stale, and is dropped when it reaches the top. */
  readonly #entries = new Map<Item, Entry<Item>>();
  /** A binary min-heap. */
  readonly #heap: Entry<Item>[] = [];

  get items(): Iterable<Item> {
    return this.#entries.keys();
  }

  get size(): number {
    return this.#entries.size;
  }

  /** The earliest deadline, or null if the queue is empty. */
  get next(): MonotonicMs | null {
    return this.#top()?.at ?? null;
  }

  /** If the item is already queued, the earlier of the two deadlines applies. */
  add(item: Item, at: MonotonicMs): void {
    if ((this.#entries.get(item)?.at ?? Infinity) <= at) return;
    const entry = { item, at };
    this.#entries.set(item, entry);
    let hole = this.#heap.length;
    while (hole > 0) {
      const above = (hole - 1) >> 1;
      const parent = this.#heap[above];
      if (parent === undefined || parent.at <= at) break;
      this.#heap[hole] = parent;
      hole = above;
    }
    this.#heap[hole] = entry;
  }

  delete(item: Item): void {
    this.#entries.delete(item);
  }

  /** Removes and returns up to `limit` items whose deadline is at or before `now`, earliest first. */
  takeDue(now: MonotonicMs, limit = Infinity): readonly Item[] {
    const due: Item[] = [];
    for (let top = this.#top(); top !== undefined && top.at <= now && due.length < limit; top = this.#top()) {
      this.#entries.delete(top.item);
      due.push(top.item);
    }
    return due;
  }

  #top(): Entry<Item> | undefined {
    let top = this.#heap[0];
    while (top !== undefined && this.#entries.get(top.item) !== top) {
      this.#removeTop();
      top = this.#heap[0];
    }
    return top;
  }

  #removeTop(): void {
    const heap = this.#heap;
    const last = heap.pop();
    if (last === undefined || heap.length === 0) return;
    let hole = 0;
    for (;;) {
      const left = 2 * hole + 1;
      const below = (heap[left + 1]?.at ?? Infinity) < (heap[left]?.at ?? Infinity) ? left + 1 : left;
      const child = heap[below];
      if (child === undefined || last.at <= child.at) break;
      heap[hole] = child;
      hole = below;
    }
    heap[hole] = last;
  }
}
