import { describe, expect, it } from "vitest";
import { type Claim, claimsOf, violationsByLock, violationsOf } from "./oracle.ts";

function claim(name: string, token: number, fromMs: number, untilMs: number): Claim {
  return { name, token, fromMs, untilMs };
}

describe("violationsOf", () => {
  it("accepts consecutive claims, even if they touch", () => {
    expect(violationsOf([claim("a", 1, 0, 10), claim("b", 2, 10, 20), claim("a", 3, 25, 30)])).toEqual([]);
  });

  it("reports an overlap of one microsecond as two holders", () => {
    const [violation, ...others] = violationsOf([claim("a", 1, 0, 10.001), claim("b", 2, 10, 20)]);
    expect(violation).toBe("two holders for 0.001 ms: a with token 1 up to 10.001, b with token 2 from 10.000");
    expect(others).toEqual([]);
  });

  it("detects an overlap regardless of the order of the claims", () => {
    const claims = [claim("b", 2, 5, 8), claim("c", 3, 20, 30), claim("a", 1, 0, 10)];
    expect(violationsOf(claims)).toEqual([expect.stringContaining("two holders for 3.000 ms")]);
  });

  it("compares each claim with the latest-ending earlier claim, not only the previous one", () => {
    const claims = [claim("a", 1, 0, 100), claim("b", 2, 10, 20), claim("c", 3, 50, 60)];
    expect(violationsOf(claims).filter((text) => text.startsWith("two holders"))).toHaveLength(2);
  });

  it("reports overlapping claims of one pod with different tokens", () => {
    expect(violationsOf([claim("a", 1, 0, 10), claim("a", 2, 9, 20)])).toHaveLength(1);
  });

  it.each([
    ["falls below", 1],
    ["repeats", 2],
  ])("reports a token that %s an earlier one", (verb, token) => {
    const violations = violationsOf([claim("a", 2, 0, 10), claim("b", token, 20, 30)]);
    expect(violations).toEqual([expect.stringContaining(`a token ${verb} an earlier one`)]);
  });
});

describe("violationsByLock", () => {
  it("reports an overlap only within one lock", () => {
    const claims = ["x", "y", "x"].map((lock, index) => ({ lock, ...claim("a", index, index, 10) }));
    expect(violationsByLock(claims)).toEqual([expect.stringContaining('lock "x": two holders for 8.000 ms')]);
  });
});

describe("a history of actions", () => {
  /** The actions are one millisecond apart. */
  const judge = (...actions: readonly (readonly [name: string, token: number])[]): readonly string[] =>
    violationsOf(claimsOf(actions.map(([name, token], atMs) => ({ name, token, atMs }))));

  it("is valid if the holders take turns with rising tokens", () => {
    expect(judge(["a", 1], ["a", 1], ["b", 2], ["b", 2], ["a", 3])).toEqual([]);
  });

  it("is invalid if two holders work at once with the same token", () => {
    expect(judge(["a", 7], ["b", 7], ["a", 7], ["b", 7])).toEqual([
      "two holders for 1.000 ms: a with token 7 up to 2.000, b with token 7 from 1.000",
      "a token repeats an earlier one: first a with token 7, later b with token 7",
    ]);
  });

  it("is invalid if a successor has a lower token", () => {
    expect(judge(["a", 8], ["b", 7])).toEqual([expect.stringContaining("a token falls below")]);
  });

  it("is invalid if a holder acts again after a single action of its successor", () => {
    expect(judge(["a", 7], ["b", 8], ["a", 7])).toEqual([expect.stringContaining("two holders")]);
  });
});
