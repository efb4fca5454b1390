import { describe, expect, it } from "vitest";
import { AssertionError } from "../../../src/base/assert.ts";
import { logIndex } from "../../../src/base/types.ts";
import { ClaimState } from "../../../src/lease/claim-state.ts";

function held(claim: number): ClaimState {
  const tenancy = new ClaimState();
  tenancy.appended(logIndex(claim));
  tenancy.secured(logIndex(claim));
  tenancy.hold();
  return tenancy;
}

describe("the leader's own claim", () => {
  it("is none, then appended, then committed, then held", () => {
    const tenancy = new ClaimState();
    expect([tenancy.claim, tenancy.held, tenancy.revoked]).toEqual([null, false, false]);
    tenancy.appended(logIndex(3));
    expect([tenancy.claim, tenancy.held]).toEqual([3, false]);
    expect(() => tenancy.hold()).toThrow(AssertionError);
    tenancy.secured(logIndex(3));
    expect([tenancy.isSecured, tenancy.held]).toEqual([true, false]);
    tenancy.hold();
    expect([tenancy.claim, tenancy.held]).toEqual([3, true]);
  });

  it("L6: what lapsed is gone; holding again takes a new claim", () => {
    const tenancy = held(3);
    tenancy.lapse();
    expect([tenancy.claim, tenancy.held, tenancy.revoked]).toEqual([null, false, false]);
    expect(() => tenancy.hold()).toThrow(AssertionError);
    tenancy.appended(logIndex(5));
    expect([tenancy.isSecured, tenancy.held]).toEqual([false, false]);
  });

  it("L6: a claim that lapsed before its commit cannot be committed any more", () => {
    const tenancy = new ClaimState();
    tenancy.appended(logIndex(3));
    tenancy.lapse();
    expect(() => tenancy.secured(logIndex(3))).toThrow(AssertionError);
  });

  it("L7: a revocation ends what is held, and allows no further claim", () => {
    const tenancy = held(3);
    tenancy.revoke();
    expect([tenancy.claim, tenancy.held, tenancy.revoked]).toEqual([null, false, true]);
    expect(() => tenancy.appended(logIndex(5))).toThrow(AssertionError);
    tenancy.lapse();
    expect(tenancy.revoked).toBe(true);
  });

  it("takes one claim at a time, and commits that one only", () => {
    const tenancy = new ClaimState();
    tenancy.appended(logIndex(3));
    expect(() => tenancy.appended(logIndex(4))).toThrow(AssertionError);
    expect(() => tenancy.secured(logIndex(4))).toThrow(AssertionError);
    expect(() => new ClaimState().secured(logIndex(1))).toThrow(AssertionError);
  });
});
