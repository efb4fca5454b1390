/**
 * Quorum arithmetic, checked against a table of per-voter values and expected results. Each row is tested in every
 * permutation, and against a brute-force implementation.
 */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { majoritySize, largestOfMajority, smallestOfMajority } from "../../../../src/core/lease/majority.ts";

/** `.` is a voter without a value, and `-` means that there is no majority. */
const TABLE = `
                    | -
  .                 | -
  12                | 12
  . .               | -
  12 .              | -
  12 12             | 12
  12 5              | 5
  . . .             | -
  12 . .            | -
  12 5 .            | 5
  12 5 5            | 5
  12 12 5           | 12
  100 101 103       | 101
  0 0 7             | 0
  . . . .           | -
  8 9 . .           | -
  8 9 10 .          | 8
  8 9 10 11         | 9
  7 7 9 9           | 7
  . . . . .         | -
  1 2 . . .         | -
  1 2 3 . .         | 1
  1 2 3 4 .         | 2
  1 2 3 4 5         | 3
  5 5 5 1 1         | 5
  1 2 3 . . .       | -
  1 2 3 4 . .       | 1
  1 2 3 4 5 6       | 3
  1 2 3 4 5 6 7     | 4
  9 9 9 . . . .     | -
  9 9 9 8 . . .     | 8
`;

interface Row {
  readonly title: string;
  readonly values: readonly (number | null)[];
  readonly expected: number | null;
}

const ROWS: readonly Row[] = TABLE.split("\n")
  .filter((line) => line.includes("|"))
  .map((line) => {
    const [left = "", right = ""] = line.split("|").map((part) => part.trim());
    const values = left.split(/\s+/).filter((cell) => cell !== "");
    return {
      title: `${values.length} voters: ${left === "" ? "none" : left} -> ${right}`,
      values: values.map((cell) => (cell === "." ? null : Number(cell))),
      expected: right === "-" ? null : Number(right),
    };
  });

function* permutationsOf<T>(values: readonly T[]): Generator<readonly T[], void> {
  if (values.length === 0) {
    yield [];
    return;
  }
  for (const [at, value] of values.entries()) {
    for (const rest of permutationsOf(values.toSpliced(at, 1))) yield [value, ...rest];
  }
}

/** The definition: the largest value that more than half of all voters have reached. */
function bruteForce(values: readonly (number | null)[]): number | null {
  const reached = values.filter((value) => value !== null);
  const agreed = reached.filter((value) => 2 * reached.filter((other) => other >= value).length > values.length);
  return agreed.length === 0 ? null : Math.max(...agreed);
}

describe("largestOfMajority", () => {
  it.each(ROWS)("$title", ({ values, expected }) => {
    for (const order of permutationsOf(values)) expect(largestOfMajority(order)).toBe(expected);
    expect(bruteForce(values)).toBe(expected);
  });

  it("matches the brute-force implementation for any values", async () => {
    await fc.assert(
      fc.property(fc.array(fc.option(fc.nat(20)), { maxLength: 12 }), (values) => {
        expect(largestOfMajority(values)).toBe(bruteForce(values));
      }),
    );
  });

  it("does not modify its input", () => {
    const values = [1, 3, 2];
    largestOfMajority(values);
    expect(values).toEqual([1, 3, 2]);
  });
});

describe("the smallest value of a majority", () => {
  it("is the smallest value that more than half of all voters do not exceed, for any values", async () => {
    await fc.assert(
      fc.property(fc.array(fc.option(fc.nat(20)), { maxLength: 12 }), (values) => {
        const known = values.filter((value) => value !== null);
        const free = known.filter((value) => 2 * known.filter((other) => other <= value).length > values.length);
        expect(smallestOfMajority(values)).toBe(free.length === 0 ? null : Math.min(...free));
      }),
    );
  });
});

describe("majoritySize", () => {
  it.each([
    [1, 1],
    [2, 2],
    [3, 2],
    [4, 3],
    [5, 3],
    [6, 4],
    [7, 4],
  ])("of %d is %d", (voters, size) => {
    expect(majoritySize(voters)).toBe(size);
  });

  it("is the smallest size for which any two majorities intersect", () => {
    for (let voters = 1; voters <= 128; voters += 1) {
      expect(2 * majoritySize(voters)).toBeGreaterThan(voters);
      expect(2 * (majoritySize(voters) - 1)).toBeLessThanOrEqual(voters);
    }
  });

  it("cannot be reached by an empty set of voters", () => {
    expect(majoritySize(0)).toBe(1);
    expect(largestOfMajority([])).toBeNull();
  });
});
