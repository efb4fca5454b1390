/**
 * A discrete-event scheduler that owns true time. Events at the same instant run in the order in which they were
 * scheduled, and each event runs to completion before the next.
 */
import { assert } from "../../src/base/assert.ts";

interface ScheduledEvent {
  readonly atMs: number;
  readonly order: number;
  readonly action: () => void;
}

export class Scheduler {
  /** True time, which no node can observe. */
  nowMs = 0;
  /** The number of events run so far. */
  events = 0;
  readonly #afterEach: () => void;
  #order = 0;
  /** A binary heap, earliest first. */
  readonly #heap: ScheduledEvent[] = [];

  /** @param afterEach called after every event */
  constructor(afterEach: () => void) {
    this.#afterEach = afterEach;
  }

  /** When the next event is due; Infinity if there is none. */
  get nextMs(): number {
    return this.#heap[0]?.atMs ?? Infinity;
  }

  at(atMs: number, action: () => void): void {
    assert(atMs >= this.nowMs, "an event must not be scheduled in the past");
    this.#order += 1;
    this.#heap.push({ atMs, order: this.#order, action });
    this.#siftUp(this.#heap.length - 1);
  }

  after(delayMs: number, action: () => void): void {
    this.at(this.nowMs + delayMs, action);
  }

  /** Runs all events up to `untilMs`, then advances time to it. */
  runUntil(untilMs: number): void {
    for (let first = this.#heap[0]; first !== undefined && first.atMs <= untilMs; first = this.#heap[0]) {
      this.#removeFirst();
      this.nowMs = first.atMs;
      this.events += 1;
      first.action();
      this.#afterEach();
    }
    this.nowMs = untilMs;
  }

  #removeFirst(): void {
    const last = this.#heap.pop();
    if (last === undefined || this.#heap.length === 0) return;
    this.#heap[0] = last;
    this.#siftDown(0);
  }

  #siftUp(from: number): void {
    let position = from;
    while (position > 0) {
      const parent = (position - 1) >> 1;
      if (!this.#swapIfBefore(position, parent)) return;
      position = parent;
    }
  }

  #siftDown(from: number): void {
    let position = from;
    for (;;) {
      const left = 2 * position + 1;
      const right = left + 1;
      const child = right < this.#heap.length && this.#isBefore(right, left) ? right : left;
      if (child >= this.#heap.length || !this.#swapIfBefore(child, position)) return;
      position = child;
    }
  }

  #swapIfBefore(lower: number, upper: number): boolean {
    if (!this.#isBefore(lower, upper)) return false;
    const [a, b] = [this.#heap[lower], this.#heap[upper]];
    assert(a !== undefined && b !== undefined, "both positions must be in the heap");
    this.#heap[lower] = b;
    this.#heap[upper] = a;
    return true;
  }

  #isBefore(one: number, other: number): boolean {
    const [a, b] = [this.#heap[one], this.#heap[other]];
    assert(a !== undefined && b !== undefined, "both positions must be in the heap");
    return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
  }
}
