/**
 * A discrete-event scheduler that owns true time. Events at the same instant run in the order in which they were
 * scheduled, and each event runs to completion before the next.
 */
import { assert } from "../../../src/base/assert.ts";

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
    this.#insert({ atMs, order: this.#order, action });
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

  #insert(event: ScheduledEvent): void {
    const heap = this.#heap;
    let position = heap.length;
    while (position > 0) {
      const above = (position - 1) >> 1;
      const parent = heap[above];
      if (parent === undefined || isBefore(parent, event)) break;
      heap[position] = parent;
      position = above;
    }
    heap[position] = event;
  }

  #removeFirst(): void {
    const heap = this.#heap;
    const last = heap.pop();
    if (last === undefined || heap.length === 0) return;
    let position = 0;
    for (let below = 1; below < heap.length; below = 2 * position + 1) {
      if (below + 1 < heap.length && isBefore(heap[below + 1] ?? last, heap[below] ?? last)) below += 1;
      const child = heap[below];
      if (child === undefined || isBefore(last, child)) break;
      heap[position] = child;
      position = below;
    }
    heap[position] = last;
  }
}

function isBefore(one: ScheduledEvent, other: ScheduledEvent): boolean {
  return one.atMs < other.atMs || (one.atMs === other.atMs && one.order < other.order);
}
