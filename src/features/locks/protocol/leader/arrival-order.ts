/**
 * Waiters in order of arrival, as a linked list. A pod can withdraw or repeat tens of thousands of requests in one
 * step, which would take quadratic time in an array.
 */

interface Link<Item> {
  readonly item: Item;
  previous: Link<Item> | null;
  next: Link<Item> | null;
}

export class ArrivalOrder<Item extends { readonly since: number }> {
  readonly #links = new Map<Item, Link<Item>>();
  #first: Link<Item> | null = null;
  /** The search for a place starts at the latest addition, because a pod reports its requests in order of arrival. */
  #cursor: Link<Item> | null = null;

  get size(): number {
    return this.#links.size;
  }

  /** Inserts the item behind those that have waited at least as long. */
  add(item: Item): void {
    let previous = this.#cursor;
    while (previous !== null && previous.item.since > item.since) previous = previous.previous;
    let next = previous === null ? this.#first : previous.next;
    while (next !== null && next.item.since <= item.since) {
      previous = next;
      next = next.next;
    }
    const link = { item, previous, next };
    this.#connect(previous, link);
    this.#connect(link, next);
    this.#links.set(item, link);
    this.#cursor = link;
  }

  delete(item: Item): void {
    const link = this.#links.get(item);
    if (link === undefined) return;
    this.#links.delete(item);
    this.#connect(link.previous, link.next);
    if (this.#cursor === link) this.#cursor = link.previous;
  }

  *[Symbol.iterator](): Iterator<Item> {
    for (let link = this.#first; link !== null; link = link.next) yield link.item;
  }

  /** Returns the longest waiter that matches. */
  find(matches: (item: Item) => boolean): Item | undefined {
    for (let link = this.#first; link !== null; link = link.next) if (matches(link.item)) return link.item;
    return undefined;
  }

  #connect(previous: Link<Item> | null, next: Link<Item> | null): void {
    if (previous === null) this.#first = next;
    else previous.next = next;
    if (next !== null) next.previous = previous;
  }
}
