import { expect, it } from "vitest";
import { ArrivalOrder } from "../../../../../src/features/locks/protocol/leader/arrival-order.ts";

it("keeps the order of a stable sort through additions and deletions", () => {
  const order = new ArrivalOrder<{ id: number; since: number }>();
  const items: { id: number; since: number }[] = [];
  for (let id = 0; id < 300; id += 1) {
    const item = { id, since: (id * 37) % 23 };
    items.push(item);
    order.add(item);
    if (id % 3 !== 1) for (const deleted of items.splice((id * 7) % items.length, 1)) order.delete(deleted);
    const listed: unknown[] = [];
    order.find((each) => listed.push(each) === 0);
    expect([order.size, listed]).toEqual([items.length, items.toSorted((a, b) => a.since - b.since)]);
  }
});

it("merges the queues of two pods in linear time", () => {
  const count = 1_000;
  const order = new ArrivalOrder();
  let reads = 0;
  const waiter = (since: number) => ({
    get since() {
      reads += 1;
      return since;
    },
  });
  for (const offset of [1, 0]) for (let at = 0; at < count; at += 1) order.add(waiter(2 * at + offset));
  expect(reads).toBeLessThan(20 * count);
});
