import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { AssertionError } from "../../../../src/base/assert.ts";
import { monotonicMs } from "../../../../src/base/types.ts";
import { VoterPromise } from "../../../../src/core/lease/promise.ts";

function promiseAt(bootedAtMs: number, largestPromiseMs: number): VoterPromise {
  return new VoterPromise(monotonicMs(bootedAtMs), largestPromiseMs);
}

describe("VoterPromise", () => {
  it("assumes at startup that the longest persisted duration was just promised (L4)", () => {
    const promise = promiseAt(5_000, 2_000);
    expect(promise.remainingMs(monotonicMs(5_000))).toBe(2_000);
    expect(promise.remainingMs(monotonicMs(6_500))).toBe(500);
  });

  it("reports no remaining time if the node has never promised (L4)", () => {
    expect(promiseAt(5_000, 0).remainingMs(monotonicMs(5_000))).toBe(0);
  });

  it("lasts for the lease duration from the receipt of an append (L2)", () => {
    const promise = promiseAt(0, 0);
    promise.make(monotonicMs(100), 1_000);
    expect(promise.deadline).toBe(1_100);
    promise.make(monotonicMs(200), 1_000);
    expect(promise.deadline).toBe(1_200);
  });

  it("is not shortened by a shorter lease duration (L2, kubernetes#114872)", () => {
    const promise = promiseAt(0, 0);
    promise.make(monotonicMs(100), 5_000);
    promise.make(monotonicMs(200), 300);
    expect(promise.deadline).toBe(5_100);
  });

  it("keeps the promise assumed at startup after a shorter append (L4)", () => {
    const promise = promiseAt(0, 5_000);
    promise.make(monotonicMs(10), 300);
    expect(promise.remainingMs(monotonicMs(10))).toBe(4_990);
  });

  it("reports 0 from the deadline on, never a negative time", () => {
    const promise = promiseAt(0, 1_000);
    expect(promise.remainingMs(monotonicMs(999))).toBe(1);
    expect(promise.remainingMs(monotonicMs(1_000))).toBe(0);
    expect(promise.remainingMs(monotonicMs(9_000))).toBe(0);
  });

  it("never moves its deadline backwards", async () => {
    const leaseDurationMs = fc.integer({ min: 1, max: 5_000 });
    const step = fc.record({ afterMs: fc.nat(2_000), leaseDurationMs });
    await fc.assert(
      fc.property(fc.nat(5_000), fc.array(step), (largestPromiseMs, steps) => {
        const promise = promiseAt(0, largestPromiseMs);
        let nowMs = 0;
        for (const { afterMs, leaseDurationMs: durationMs } of steps) {
          const before = promise.deadline;
          nowMs += afterMs;
          promise.make(monotonicMs(nowMs), durationMs);
          expect(promise.deadline).toBeGreaterThanOrEqual(before);
          expect(promise.remainingMs(monotonicMs(nowMs))).toBeGreaterThanOrEqual(durationMs);
        }
      }),
    );
  });

  it("lowers the longest duration in steps as the named locks of a longer lease expire (L4)", () => {
    const promise = promiseAt(0, 0);
    promise.make(monotonicMs(0), 15_000);
    const persisted = new Set<number>();
    for (let nowMs = 500; nowMs <= 500 + 2.5 * 15_000; nowMs += 500) {
      promise.make(monotonicMs(nowMs), 2_000);
      persisted.add(promise.longestMs);
    }
    expect([...persisted]).toEqual([15_000, 13_000, 11_000, 9_000, 7_000, 5_000, 3_000, 2_000]);
  });

  it("persists a duration that covers every outstanding promise and named lock at all times (L4)", async () => {
    const leaseDurationMs = fc.constantFrom(300, 500, 2_000, 5_000);
    const step = fc.record({ afterMs: fc.constantFrom(100, 1_000, 5_000, 12_500), leaseDurationMs });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
        const promise = promiseAt(0, 0);
        const made: { readonly atMs: number; readonly durationMs: number }[] = [];
        let nowMs = 0;
        for (const { afterMs, leaseDurationMs: durationMs } of steps) {
          nowMs += afterMs;
          promise.make(monotonicMs(nowMs), durationMs);
          made.push({ atMs: nowMs, durationMs });
          for (const each of made) {
            expect(nowMs + promise.longestMs).toBeGreaterThanOrEqual(each.atMs + each.durationMs);
            expect(nowMs + 2.5 * promise.longestMs).toBeGreaterThanOrEqual(each.atMs + 2.5 * each.durationMs);
          }
        }
      }),
    );
  });

  it("bounds the grants of a longer lease from the first shorter promise on (N10)", () => {
    const promise = promiseAt(0, 0);
    promise.make(monotonicMs(100), 10_000);
    expect(promise.longGrantsEnd).toBe(0);
    promise.make(monotonicMs(4_000), 2_000);
    promise.make(monotonicMs(4_400), 2_000);
    expect(promise.longGrantsEnd).toBe(4_000 + 25_000);
  });

  it("keeps a bound that the leader reported, also across a restart (N10)", () => {
    const promise = promiseAt(0, 0);
    promise.make(monotonicMs(100), 2_000);
    promise.learnLongGrants(monotonicMs(100), 20_000);
    const persistedMs = promise.longestMs;
    promise.make(monotonicMs(500), 2_000);
    expect(promise.longGrantsEnd).toBe(20_100);

    const restarted = promiseAt(600, persistedMs);
    restarted.make(monotonicMs(600), 2_000);
    expect(restarted.longGrantsEnd).toBeGreaterThanOrEqual(20_100);
  });

  it("fails an assertion on a zero duration or a negative persisted duration", () => {
    const promise = promiseAt(0, 0);
    expect(() => promise.make(monotonicMs(2), 0)).toThrow(AssertionError);
    expect(() => promiseAt(0, -1)).toThrow(AssertionError);
  });
});
