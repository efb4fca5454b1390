import { describe, expect, it } from "vitest";
import { AssertionError } from "../../../../src/base/assert.ts";
import { logIndex } from "../../../../src/base/types.ts";
import { ClaimState } from "../../../../src/core/lease/claim-state.ts";

function held(claim: number): ClaimState {
  const claimState = new ClaimState();
  claimState.appended(logIndex(claim));
  claimState.secured(logIndex(claim));
  claimState.hold();
  return claimState;
}

describe("ClaimState", () => {
  it("moves from none to appended, secured and held", () => {
    const claimState = new ClaimState();
    expect([claimState.claim, claimState.held, claimState.revoked]).toEqual([null, false, false]);
    claimState.appended(logIndex(3));
    expect([claimState.claim, claimState.held]).toEqual([3, false]);
    expect(() => claimState.hold()).toThrow(AssertionError);
    claimState.secured(logIndex(3));
    expect([claimState.isSecured, claimState.held]).toEqual([true, false]);
    claimState.hold();
    expect([claimState.claim, claimState.held]).toEqual([3, true]);
  });

  it("requires a new claim after an expiry (L6)", () => {
    const claimState = held(3);
    claimState.expire();
    expect([claimState.claim, claimState.held, claimState.revoked]).toEqual([null, false, false]);
    expect(() => claimState.hold()).toThrow(AssertionError);
    claimState.appended(logIndex(5));
    expect([claimState.isSecured, claimState.held]).toEqual([false, false]);
  });

  it("does not secure a claim that expired before its commit (L6)", () => {
    const claimState = new ClaimState();
    claimState.appended(logIndex(3));
    claimState.expire();
    expect(() => claimState.secured(logIndex(3))).toThrow(AssertionError);
  });

  it("ends the claim and forbids new ones after a revocation (L7)", () => {
    const claimState = held(3);
    claimState.revoke();
    expect([claimState.claim, claimState.held, claimState.revoked]).toEqual([null, false, true]);
    expect(() => claimState.appended(logIndex(5))).toThrow(AssertionError);
    claimState.expire();
    expect(claimState.revoked).toBe(true);
  });

  it("accepts one claim at a time, and secures only that claim", () => {
    const claimState = new ClaimState();
    claimState.appended(logIndex(3));
    expect(() => claimState.appended(logIndex(4))).toThrow(AssertionError);
    expect(() => claimState.secured(logIndex(4))).toThrow(AssertionError);
    expect(() => new ClaimState().secured(logIndex(1))).toThrow(AssertionError);
  });
});
