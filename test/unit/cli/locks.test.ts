/** The table of named locks. */
import { expect, it } from "vitest";
import { fencingToken } from "../../../src/base/types.ts";
import { lockRows } from "../../../src/cli/locks.ts";
import type { GroupLock, LockListResponse } from "../../../src/features/locks/api.ts";

const TOKEN = fencingToken(251_301_442_093_057);

const rowsOf = (response: Partial<LockListResponse>) =>
  lockRows({ group: "app", self: "app-1", leader: "app-1", held: [], waiting: [], locks: null, ...response });

const lock = (name: string, holder: string | null, ...waiting: GroupLock["waiting"]): GroupLock => {
  return { name, holder, token: holder === null ? null : TOKEN, keptMs: 0, waiting };
};

it("lists locks with waiters but no holder first, and groups locks by prefix", () => {
  const orders = Array.from({ length: 64 }, (_, at) => lock(`orders/${at}`, `app-${(at + 2) % 3}`));
  const report = lock("report", "app-1", { name: "app-0", waitedMs: 240_000 }, { name: "app-2", waitedMs: 3_000 });
  const kept = { ...lock("cron", null), keptMs: 12_000 };
  const lost = lock("gc", null, { name: "app-0", waitedMs: 7_000 });
  expect(rowsOf({ locks: [...orders, report, kept, lost] })).toEqual([
    ["gc", "none", "app-0 (7 s)"],
    ["report", "app-1", "app-0 (4 min), app-2 (3 s)"],
    ["orders/ (64)", "app-0 21, app-1 21, app-2 22", "-"],
    ["cron", "none (kept for 12 s)", "-"],
  ]);
});

it("names a contended lock instead of grouping it", () => {
  const contended = lock("orders/3", "app-0", { name: "app-1", waitedMs: 3_000 });
  expect(rowsOf({ locks: [lock("orders/1", "app-0"), lock("orders/2", "app-1"), contended] })).toEqual([
    ["orders/3", "app-0", "app-1 (3 s)"],
    ["orders/ (2)", "app-0 1, app-1 1", "-"],
  ]);
});

it("lists only this pod's locks if it is not the Raft leader", () => {
  expect(rowsOf({ held: [{ name: "report", token: TOKEN, client: "a" }] })).toEqual([["report", "app-1", "-"]]);
});

it("shows at most 20 rows and a count of the rest", () => {
  const many = rowsOf({ locks: Array.from({ length: 4_096 }, (_, at) => lock(`lock-${at}`, "app-0")) });
  expect([many.length, many.at(-1)]).toEqual([21, ["and 4076 more", "", ""]]);
});
