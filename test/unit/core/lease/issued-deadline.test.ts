/** The record of the deadlines that were issued to an application. */
import { describe, expect, it } from "vitest";
import { holderMs, monotonicMs } from "../../../../src/base/types.ts";
import { deadlineOf, IssuedDeadline } from "../../../../src/core/lease/issued-deadline.ts";
import { nowOf } from "../../../support/entries.ts";

it("deadlineOf converts between the clocks, and rounds the remaining time down", () => {
  const now = { monotonicMs: monotonicMs(100), holderMs: holderMs(5_000) };
  expect(deadlineOf(holderMs(5_250.75), now)).toEqual({ deadline: 350.75, remainingMs: 250 });
});

describe("IssuedDeadline", () => {
  const issued = (...deadlines: readonly number[]): IssuedDeadline => {
    const record = new IssuedDeadline();
    for (const ms of deadlines) record.record(monotonicMs(ms));
    return record;
  };

  it("is extended by a later deadline, and not shortened by an earlier one", () => {
    expect([100, 300].map((ms) => issued(200, ms).until)).toEqual([200, 300]);
  });

  it("is outstanding until the deadline, and never if none was issued", () => {
    expect([199, 200].map((ms) => issued(200).isOutstanding(nowOf(ms)))).toEqual([true, false]);
    expect([issued().isOutstanding(nowOf(0)), issued().until]).toEqual([false, null]);
  });
});
