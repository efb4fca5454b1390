/** Visits a large collection over several turns of the event loop, so that heartbeats are not delayed. */
import type { Clock } from "../../ports/clock.ts";
import { Debouncer } from "./debouncer.ts";

/** A slice of waiters takes a few milliseconds of CPU time. */
export const SLICE_SIZE = 256;

export class SlicedPass<Item> {
  readonly #visit: (slice: readonly Item[]) => void;
  readonly #nextTurn: Debouncer;
  #remaining: Iterator<Item> | null = null;

  constructor(clock: Clock, visit: (slice: readonly Item[]) => void) {
    this.#visit = visit;
    this.#nextTurn = new Debouncer(clock, 1, () => this.#continue());
  }

  get isRunning(): boolean {
    return this.#remaining !== null;
  }

  /**
   * Visits the first slice at once, and abandons any earlier pass. A set or a map may change meanwhile: the pass skips
   * the items that were deleted, and includes those that were added before it took its last slice.
   */
  start(items: Iterable<Item>): void {
    this.#remaining = items[Symbol.iterator]();
    this.#continue();
  }

  #continue(): void {
    const slice: Item[] = [];
    while (this.#remaining !== null && slice.length < SLICE_SIZE) {
      const next = this.#remaining.next();
      if (next.done === true) this.#remaining = null;
      else slice.push(next.value);
    }

    if (this.isRunning) this.#nextTurn.trigger();
    this.#visit(slice);
  }
}
