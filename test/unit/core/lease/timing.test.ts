/** Checks the lease arithmetic against real time, which the test knows but no node can read. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { AssertionError } from "../../../../src/base/assert.ts";
import { MAX_OPEN_ROUNDS } from "../../../../src/base/limits.ts";
import { holderMs, monotonicMs } from "../../../../src/base/types.ts";
import { HolderLease } from "../../../../src/core/lease/holder-lease.ts";
import { VoterPromise } from "../../../../src/core/lease/promise.ts";
import { usableLeaseMs } from "../../../../src/core/lease/timing.ts";
import { memberAt } from "../../../support/cluster.ts";

const duration = fc.double({ min: 300, max: 3_600_000, noNaN: true });
const drift = fc.double({ min: 0.000_001, max: 0.499_999, noNaN: true });
const fraction = fc.double({ min: 0, max: 1, noNaN: true });

/** Interpolates a clock rate between 1 - drift (at 0) and 1 + drift (at 1). */
function rateAt(clockDrift: number, point: number): number {
  return 1 - clockDrift + 2 * clockDrift * point;
}

/** The relative tolerance for floating-point error. */
const ROUNDING = 1e-9;

describe("usableLeaseMs", () => {
  it("is 2 s x 0.9 / 1.1 with the defaults", () => {
    expect(usableLeaseMs(2_000, 0.1)).toBeCloseTo(1_636.363_636, 5);
  });

  it("never outlasts the promise, for any two clock rates within the drift bound", async () => {
    await fc.assert(
      fc.property(duration, drift, fraction, fraction, (leaseDurationMs, clockDrift, holderPoint, voterPoint) => {
        const holderTrueMs = usableLeaseMs(leaseDurationMs, clockDrift) / rateAt(clockDrift, holderPoint);
        const voterTrueMs = leaseDurationMs / rateAt(clockDrift, voterPoint);
        expect(holderTrueMs).toBeLessThanOrEqual(voterTrueMs * (1 + ROUNDING));
      }),
      { numRuns: 1_000 },
    );
  });

  it("is tight: it ends together with the promise for the slowest holder and the fastest voter", async () => {
    await fc.assert(
      fc.property(duration, drift, (leaseDurationMs, clockDrift) => {
        const holderTrueMs = usableLeaseMs(leaseDurationMs, clockDrift) / rateAt(clockDrift, 0);
        const voterTrueMs = leaseDurationMs / rateAt(clockDrift, 1);
        expect(holderTrueMs / voterTrueMs).toBeCloseTo(1, 9);
      }),
    );
  });

  it.each([0, -0.1, 0.5, 1, Number.NaN])("rejects a drift bound of %d", (clockDrift) => {
    expect(() => usableLeaseMs(1_000, clockDrift)).toThrow(AssertionError);
  });

  it.each([0, -1, Number.NaN])("rejects a lease duration of %d ms", (leaseDurationMs) => {
    expect(() => usableLeaseMs(leaseDurationMs, 0.1)).toThrow(AssertionError);
  });
});

/** The parameters of one failover (L1 to L6) across the clocks of a holder, a voter and a candidate. */
interface Run {
  readonly leaseDurationMs: number;
  readonly clockDrift: number;
  readonly points: readonly [number, number, number];
  readonly offsets: readonly [number, number, number];
  /** The delays from send to receipt, receipt to vote, and vote to its receipt, as fractions of the lease duration. */
  readonly delays: readonly [number, number, number];
  readonly restart: boolean;
}

const run: fc.Arbitrary<Run> = fc.record({
  leaseDurationMs: duration,
  clockDrift: drift,
  points: fc.tuple(fraction, fraction, fraction),
  offsets: fc.tuple(fc.integer({ max: 1e6 }), fc.integer({ max: 1e6 }), fc.integer({ max: 1e6 })),
  delays: fc.tuple(fraction, fraction, fraction),
  restart: fc.boolean(),
});

/** Plays a round, its promise, a vote and the wait. Returns the old lease's expiry and the new claim in real time. */
function claimAndEnd({ leaseDurationMs, clockDrift, points, offsets, delays, restart }: Run) {
  const [holder, voter, candidate] = [0, 1, 2].map((at) => {
    const rate = rateAt(clockDrift, points[at] ?? 0);
    const offset = offsets[at] ?? 0;
    return { at: (trueMs: number) => trueMs * rate + offset, trueAt: (ms: number) => (ms - offset) / rate };
  });
  if (holder === undefined || voter === undefined || candidate === undefined) throw new Error("expected three clocks");
  const sentAt = 1_000;
  const receivedAt = sentAt + delays[0] * leaseDurationMs;
  const votedAt = receivedAt + delays[1] * leaseDurationMs;
  const countedAt = votedAt + delays[2] * leaseDurationMs;

  const lease = new HolderLease(
    memberAt(0).id,
    usableLeaseMs(leaseDurationMs, clockDrift),
    { round: 0, end: null },
    MAX_OPEN_ROUNDS,
  );
  const round = lease.openRound(holderMs(holder.at(sentAt)));
  lease.acknowledge(memberAt(1).id, round);
  const end = lease.end([memberAt(0).id, memberAt(1).id]);

  const made = new VoterPromise(monotonicMs(voter.at(0)), 0);
  made.make(monotonicMs(voter.at(receivedAt)), leaseDurationMs);
  // After a restart between the promise and the vote, only the longest duration is known (L4).
  const promise = restart ? new VoterPromise(monotonicMs(voter.at(receivedAt)), leaseDurationMs) : made;
  const remainingMs = promise.remainingMs(monotonicMs(voter.at(votedAt)));
  const waitUntil = candidate.at(countedAt) + remainingMs;
  const endTrueMs = holder.trueAt(end ?? Number.NaN);
  return { endTrueMs, claimTrueMs: candidate.trueAt(waitUntil), durationMs: leaseDurationMs };
}

describe("mutual exclusion across three clocks", () => {
  it("holds for any rates and offsets if the winner waits for the reported promise", async () => {
    await fc.assert(
      fc.property(run, (given) => {
        const { endTrueMs, claimTrueMs, durationMs } = claimAndEnd(given);
        expect(claimTrueMs).toBeGreaterThanOrEqual(endTrueMs - ROUNDING * (durationMs + 1e6));
      }),
      { numRuns: 1_000 },
    );
  });

  it("needs no extra wait: with extreme rates and no delay, the claim coincides with the expiry", () => {
    const extreme = { leaseDurationMs: 2_000, clockDrift: 0.1, points: [0, 1, 1], offsets: [5, -7, 11] } as const;
    const { endTrueMs, claimTrueMs } = claimAndEnd({ ...extreme, delays: [0, 0, 0], restart: false });
    expect(claimTrueMs - endTrueMs).toBeCloseTo(0, 6);
  });
});
