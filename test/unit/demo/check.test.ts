/** Tests which histories the demo's safety check accepts and rejects. */
import { describe, expect, it } from "vitest";
import { findViolations } from "../../../demo/check.ts";
import { type Entry, TenureHistory, type Stop } from "../../../demo/history.ts";

interface Write {
  readonly worker?: string;
  readonly token?: number;
  readonly from?: number;
  readonly until?: number;
  readonly decided?: number;
  readonly at?: number;
  readonly rejection?: Entry["rejection"];
}

/** By default, a write is decided in the middle of its claim and reaches the ledger 1 ms later. */
function write({ worker = "a", token = 10, from = 0, until = 100, ...rest }: Write): Entry {
  const { decided = (from + until) / 2, at = decided + 1, rejection = null } = rest;
  return { worker, token, fromMs: from, untilMs: until, decidedAtMs: decided, atMs: at, rejection };
}

function check(...events: readonly (Entry | Stop)[]): readonly string[] {
  const history = new TenureHistory();
  for (const event of events) {
    if ("fromMs" in event) history.add(event);
    else history.stop(event);
  }
  return findViolations(history.tenures);
}

const second = { worker: "b", token: 11, from: 100, until: 200 } as const;

describe("demo safety check", () => {
  it("accepts a tenure that starts at the instant when the previous one ends", () => {
    expect(check(write({}), write({ from: 20, until: 100 }), write(second))).toEqual([]);
  });

  it("reports a history without accepted writes", () => {
    expect(check()).toEqual(["no write was accepted, so the run verified nothing"]);
    expect(check(write({ rejection: "stale token", at: 500 }))).toContain(
      "no write was accepted, so the run verified nothing",
    );
  });

  it("reports an overlap of one microsecond even if no write falls within it", () => {
    const violations = check(write({ decided: 1 }), write({ ...second, from: 99.999, decided: 150 }));
    expect(violations).toEqual([
      "two holders for 0.001 ms: a with token 10 up to 100.000, b with token 11 from 99.999",
    ]);
  });

  it("reports an overlap with any claim of a tenure, not only with its last claim", () => {
    const renewed = [write({ until: 100 }), write({ from: 20, until: 90 })];
    expect(check(...renewed, write({ ...second, from: 95 }))).toEqual([expect.stringContaining("two holders for")]);
  });

  it("reports an overlap between tenures that are not adjacent", () => {
    const long = write({ until: 300 });
    const inside = write({ worker: "b", token: 11, from: 50, until: 60 });
    const later = write({ worker: "c", token: 12, from: 200, until: 250 });
    expect(check(long, inside, later)).toHaveLength(2);
  });

  it("reports overlapping tenures of the same worker", () => {
    expect(check(write({}), write({ token: 11, from: 99, until: 150 }))).toHaveLength(1);
  });

  it("ends a claim at the stop notice, and reports a write decided after it", () => {
    const stop = { worker: "a", token: 10, atMs: 60 };
    const next = write({ ...second, from: 60 });
    expect(check(write({}), stop, next)).toEqual([]);
    expect(check(write({}), stop, write({ decided: 61 }))).toEqual([
      "a with token 10: 1 write(s) started after the deadline or after the worker stopped",
    ]);
    expect(check(write({}), { ...stop, worker: "b" }, next)).toHaveLength(1);
  });

  it("reports a token that decreases or that another worker reuses", () => {
    expect(check(write({}), write({ ...second, token: 9 }))).toEqual([
      "a token falls below an earlier one: first a with token 10, later b with token 9",
      "b with token 9: 1 write(s) accepted with a lower token than an earlier write",
    ]);
    expect(check(write({}), write({ ...second, token: 10 }))).toEqual([
      "a token repeats an earlier one: first a with token 10, later b with token 10",
    ]);
  });

  it("compares each token with the highest earlier token", () => {
    const fallen = write({ worker: "c", token: 12, from: 200, until: 300 });
    const still = write({ worker: "d", token: 15, from: 300, until: 400 });
    const violations = check(write({ token: 10 }), write({ ...second, token: 20 }), fallen, still);
    expect(violations.slice(0, 2)).toEqual([
      "a token falls below an earlier one: first b with token 20, later c with token 12",
      "a token falls below an earlier one: first b with token 20, later d with token 15",
    ]);
  });

  it("reports a rejected write of a valid holder", () => {
    const rejected = write({ ...second, token: 9, rejection: "stale token", at: 199 });
    const violation = "b with token 9: 1 write(s) rejected as stale while the lease was still valid";
    expect(check(write({}), rejected)).toContain(violation);
  });

  it("accepts the rejection of a write that was delayed past its deadline", () => {
    const late = write({ decided: 99, at: 150, rejection: "stale token" });
    expect(check(write({}), write(second), late)).toEqual([]);
  });

  it("reports a write decided exactly at the deadline", () => {
    expect(check(write({ decided: 100 }))).toEqual([
      "a with token 10: 1 write(s) started after the deadline or after the worker stopped",
    ]);
    expect(check(write({ decided: 99.999 }))).toEqual([]);
  });
});
