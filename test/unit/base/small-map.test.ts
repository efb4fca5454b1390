/** The small map, compared with a plain map. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { SmallMap } from "../../../src/base/small-map.ts";

const KEYS = [0, 1, 2];
const operation = fc.tuple(fc.constantFrom("set", "delete", "delete", "next", "iterate"), fc.constantFrom(...KEYS));

it("behaves like a map, also if it changes during an iteration", async () => {
  const property = fc.property(fc.array(operation, { size: "large", maxLength: 30 }), (operations) => {
    const map = new SmallMap<number, object>();
    const model = new Map<number, object>();
    let iterators = [map.values(), model.values()];

    for (const [step, [kind, key]] of operations.entries()) {
      if (kind === "set") for (const each of [map, model]) each.set(key, { step });
      if (kind === "delete") for (const each of [map, model]) each.delete(key);
      if (kind === "iterate") iterators = [map.values(), model.values()];
      const [actual, expected] = kind === "next" ? iterators.map((iterator) => iterator.next()) : [];
      expect(actual).toEqual(expected);

      expect([map.size, ...map.values()]).toEqual([model.size, ...model.values()]);
      for (const each of KEYS) expect([map.has(each), map.get(each)]).toEqual([model.has(each), model.get(each)]);
    }
  });
  await fc.assert(property, { numRuns: 2_000 });
});
