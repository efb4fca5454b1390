import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { present } from "../../../../src/base/assert.ts";
import { MAX_LEASE_DURATION_MS } from "../../../../src/base/limits.ts";
import { monotonicMs } from "../../../../src/base/types.ts";
import { LeaseStretch, maxStretchOf } from "../../../../src/core/lease/stretch.ts";
import { namedLockTtlMs } from "../../../../src/core/lease/timing.ts";

const D = 2_000;
const TIMING = { leaseDurationMs: D, clockDrift: 0.1, heartbeatIntervalMs: 400, maxLeaseStretch: 4 };

describe("LeaseStretch", () => {
  it.each([
    [-400, 1],
    [333, 1],
    [334, 2],
    [1_000, 3],
    [8_000, 4],
    [8_001, 1],
  ])("responds to a delay of %i ms with the factor %i", (delayMs, factor) => {
    const stretch = new LeaseStretch(TIMING);
    stretch.observeDelay(delayMs, monotonicMs(0));
    expect(stretch.factorAt(monotonicMs(0))).toBe(factor);
  });

  it("keeps the factor for a minute after the last stall of that size, and then shrinks", () => {
    const stretch = new LeaseStretch(TIMING);
    stretch.observeDelay(1_500, monotonicMs(0));
    stretch.observeDelay(1_500, monotonicMs(10_000));
    stretch.observeDelay(400, monotonicMs(20_000));
    const factors = [70_000, 75_000, 85_000, 90_000].map((atMs) => stretch.factorAt(monotonicMs(atMs)));
    expect(factors).toEqual([4, 3, 1, 1]);
  });

  it("keeps the factor of a shorter stall after the stretch of a longer one has ended", () => {
    const stretch = new LeaseStretch(TIMING);
    for (const second of [0, 120]) stretch.observeDelay(1_500, monotonicMs(1_000 * second));
    stretch.observeDelay(900, monotonicMs(1_000_000));
    const factors = [1_020, 1_100, 1_900, 1_910].map((second) => stretch.factorAt(monotonicMs(1_000 * second)));
    expect(factors).toEqual([4, 3, 3, 1]);
  });

  it.each([
    { stalls: [0, 59], shrinksAt: 119 },
    { stalls: [0, 120], shrinksAt: 1_020 },
    { stalls: [0, 40, 80], shrinksAt: 980 },
    { stalls: [0, 120, 130], shrinksAt: 1_030 },
    { stalls: [0, 120, 1_020], shrinksAt: 1_080 },
    { stalls: [0, 300], shrinksAt: 1_200, leaseDurationMs: 5_000 },
  ])("shrinks at $shrinksAt s after stalls at $stalls s", ({ stalls, shrinksAt, leaseDurationMs = D }) => {
    const stretch = new LeaseStretch({ ...TIMING, leaseDurationMs });
    for (const second of stalls) stretch.observeDelay(leaseDurationMs, monotonicMs(1_000 * second));
    expect(stretch.factorAt(monotonicMs(1_000 * shrinksAt))).toBe(4);
    expect(stretch.factorAt(monotonicMs(1_000 * shrinksAt + 1))).toBeLessThan(4);
  });

  it.each([
    [1_000, 1],
    [D, 1],
    [D + 1, 2],
    [5_000, 3],
    [60_000, 4],
  ])("covers a member's lease of %i ms with the factor %i (L12)", (leaseMs, factor) => {
    const stretch = new LeaseStretch(TIMING);
    stretch.coverMember(leaseMs, monotonicMs(0));
    expect(stretch.factorAt(monotonicMs(0))).toBe(factor);
  });

  it("begins to shrink two leases after a member's last reply (L12)", () => {
    const stretch = new LeaseStretch(TIMING);
    for (const atMs of [0, 1_000]) stretch.coverMember(5_000, monotonicMs(atMs));
    expect([5_000, 10_000, 15_000].map((atMs) => stretch.factorAt(monotonicMs(atMs)))).toEqual([3, 2, 1]);
  });

  it.each([
    [D, [1, 1, 1]],
    [5_000, [2.5, 1.5, 1]],
    [15_000, [4, 3, 2]],
  ])("starts from a promise of %i ms to its predecessor, and shrinks at once (L13)", (promisedMs, factors) => {
    const stretch = new LeaseStretch(TIMING);
    stretch.inherit(promisedMs, monotonicMs(0));
    expect([0, 5_000, 10_000].map((atMs) => stretch.factorAt(monotonicMs(atMs)))).toEqual(factors);
  });

  it("stretches for the stall of a previous leader only if it recurs", () => {
    const [first, second, third] = [new LeaseStretch(TIMING), new LeaseStretch(TIMING), new LeaseStretch(TIMING)];
    const replace = (leader: LeaseStretch, successor: LeaseStretch, atMs: number): number => {
      const now = monotonicMs(atMs);
      leader.observeDelay(1_500, now, true);
      successor.observeReport(present(leader.reportAt(now), "the leader reports its stall"), now);
      return successor.factorAt(now);
    };
    expect([replace(first, second, 0), replace(second, third, 300_000)]).toEqual([1, 4]);
    expect(third.factorAt(monotonicMs(1_200_000))).toBe(4);
    expect(second.reportAt(monotonicMs(300_000 + 5 * D))).toBeNull();
  });

  it("sends a valid report after it has received the largest one that the protocol allows", () => {
    const stretch = new LeaseStretch(TIMING);
    stretch.observeReport({ delayMs: 1_500, recurringMs: Number.MAX_SAFE_INTEGER }, monotonicMs(0));
    stretch.observeDelay(1_500, monotonicMs(10_000), true);
    expect(stretch.reportAt(monotonicMs(10_000))?.recurringMs).toSatisfy(Number.isSafeInteger);
  });

  it("does not count the cover of an early handover as a stall", () => {
    const stretch = new LeaseStretch(TIMING);
    stretch.cover(4 * D, monotonicMs(0));
    stretch.observeDelay(1_500, monotonicMs(120_000));
    expect(stretch.factorAt(monotonicMs(200_000))).toBe(1);
  });

  it("shrinks no faster when it is limited on its way down", () => {
    const [limited, unlimited] = [new LeaseStretch(TIMING), new LeaseStretch(TIMING)];
    for (const stretch of [limited, unlimited]) stretch.observeDelay(1_500, monotonicMs(0));
    limited.limit(5_000);
    expect(limited.factorAt(monotonicMs(65_000))).toBe(2.5);
    expect(limited.factorAt(monotonicMs(70_000))).toBe(2);
    expect(unlimited.factorAt(monotonicMs(70_000))).toBe(2);
  });

  it("never lets a later named lock expire before an earlier one (L9)", async () => {
    const steps = fc.array(fc.record({ afterMs: fc.oneof(fc.nat(40_000), fc.nat(1_000_000)), delayMs: fc.nat(2_000) }));
    await fc.assert(
      fc.property(steps, (observations) => {
        const stretch = new LeaseStretch(TIMING);
        let [nowMs, expiresAtMs] = [0, 0];
        for (const { afterMs, delayMs } of observations) {
          nowMs += afterMs;
          stretch.observeDelay(delayMs, monotonicMs(nowMs));
          const next = nowMs + namedLockTtlMs(D) * stretch.factorAt(monotonicMs(nowMs));
          expect(next).toBeGreaterThanOrEqual(expiresAtMs - 1e-6);
          expiresAtMs = next;
        }
      }),
    );
  });

  it("stays within the longest duration that peers accept", () => {
    expect(maxStretchOf({ ...TIMING, leaseDurationMs: 0.4 * MAX_LEASE_DURATION_MS })).toBe(2);
  });
});
