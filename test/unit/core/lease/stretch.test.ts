import fc from "fast-check";
import { describe, expect, it } from "vitest";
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

  it("never lets a later named lock expire before an earlier one (L9)", () => {
    const steps = fc.array(fc.record({ afterMs: fc.nat(40_000), delayMs: fc.nat(2_000) }));
    fc.assert(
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
