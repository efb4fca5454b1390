import { describe, expect, it } from "vitest";
import { maxTransferredLocks } from "../../../../../src/features/locks/protocol/limits.ts";

describe("the largest table that a leader transfers", () => {
  it.each([300, 1_000, 2_000])("has 4,096 locks under a low CPU limit with a lease of %i ms", (leaseMs) => {
    expect(maxTransferredLocks(leaseMs, 249)).toBe(4_096);
  });

  it.each([
    [3_000, 6_144],
    [5_000, 10_240],
    [15_000, 30_720],
  ])("grows with a lease of %i ms to %i locks", (leaseMs, locks) => {
    expect(maxTransferredLocks(leaseMs, 200)).toBe(locks);
  });

  it.each([250, Infinity])("has any size with a CPU limit of %d millicores", (millicores) => {
    expect(maxTransferredLocks(2_000, millicores)).toBe(Infinity);
  });
});
