/** The deadline queue, compared with a plain map. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { DeadlineQueue } from "../../../src/base/deadline-queue.ts";
import { monotonicMs } from "../../../src/base/types.ts";

const operation = fc.tuple(fc.constantFrom("add", "add", "add", "delete", "take"), fc.nat(30), fc.nat(100));

it("returns each due item once, in the order of the deadlines", async () => {
  const property = fc.property(fc.array(operation, { size: "large", maxLength: 200 }), (operations) => {
    const queue = new DeadlineQueue<number>();
    const model = new Map<number, number>();
    for (const [kind, item, at] of operations) {
      if (kind === "add") {
        queue.add(item, monotonicMs(at));
        model.set(item, Math.min(at, model.get(item) ?? at));
      } else if (kind === "delete") {
        queue.delete(item);
        model.delete(item);
      } else {
        const due = queue.takeDue(monotonicMs(at));
        const expected = [...model.values()].filter((each) => each <= at).toSorted((a, b) => a - b);
        expect(due.map((each) => model.get(each))).toEqual(expected);
        for (const each of due) model.delete(each);
      }
      expect(queue.next ?? Infinity).toBe(Math.min(...model.values()));
    }
    expect(new Set(queue.items)).toEqual(new Set(model.keys()));
  });
  await fc.assert(property);
});
