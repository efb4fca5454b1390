/** Tests which overlaps of programs a stall of the machine can explain. */
import { expect, it } from "vitest";
import { type Action, claimsOf, violationsOf } from "./oracle.ts";
import { withoutLateActions } from "./singletons.ts";

const actions = (token: number, fromMs: number, count: number): readonly Action[] =>
  Array.from({ length: count }, (_, index) => ({ name: `program ${token}`, token, atMs: fromMs + index }));
const lasting = (...all: readonly Action[]): string => violationsOf(claimsOf(withoutLateActions(all))).join();

it("excuses a few actions after a stall of any length, but not a program that keeps running", () => {
  const handover = [...actions(1, 0, 10), ...actions(2, 60_000, 1_000)];
  expect(lasting(...handover, ...actions(1, 60_001, 200))).toBe("");
  expect(lasting(...handover, ...actions(1, 60_001, 201))).toContain("two holders");
});

it("does not excuse a successor that keeps acting with a lower token", () => {
  expect(lasting(...actions(2, 0, 10), ...actions(1, 100, 201))).toContain("a token falls");
});
