import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { AssertionError } from "../../../../src/base/assert.ts";
import { LEGACY_TOKEN_RANGE } from "../../../../src/base/limits.ts";
import { logIndex } from "../../../../src/base/types.ts";
import { tokenBaseAfter, tokenBaseOf, tokenOf } from "../../../../src/core/lease/token.ts";

const BASE_STEP = 2 ** 22;
/** 2025-01-01 to 2093-01-01. */
const SECONDS_TO_2093 = (Date.UTC(2093, 0, 1) - Date.UTC(2025, 0, 1)) / 1_000;

describe("fencing tokens", () => {
  it("are the base plus the index of the claim", () => {
    expect(tokenOf(1_000_000, logIndex(7))).toBe(1_000_007);
    expect(tokenOf(0, logIndex(1))).toBe(1);
  });

  it("have a base of 2^22 per second since 2025, rounded down", () => {
    expect(tokenBaseOf(0)).toBe(0);
    expect(tokenBaseOf(1)).toBe(BASE_STEP);
    expect(tokenBaseOf(1.5)).toBe(1.5 * BASE_STEP);
    expect(tokenBaseOf(0.001)).toBe(Math.floor(BASE_STEP / 1_000));
    expect(tokenBaseOf(59_875_200)).toBe(59_875_200 * BASE_STEP);
  });

  it("increase with the index within a group, and with time across groups", async () => {
    const seconds = fc.integer({ min: 0, max: SECONDS_TO_2093 });
    const index = fc.integer({ min: 1, max: BASE_STEP });
    await fc.assert(
      fc.property(seconds, index, index, (second, a, b) => {
        const base = tokenBaseOf(second);
        expect(Math.sign(tokenOf(base, logIndex(a)) - tokenOf(base, logIndex(b)))).toBe(Math.sign(a - b));
        expect(tokenOf(tokenBaseOf(second + 1), logIndex(a))).toBeGreaterThan(tokenOf(base, logIndex(b)));
      }),
    );
  });

  it("increase across groups even if the wall clock was reset", () => {
    const tokenBase = tokenBaseOf(59_875_200);
    const range = { tokenBase, tokenCeiling: tokenBase + 500 };
    expect(tokenBaseAfter([range], 59_875_201)).toBe(tokenBaseOf(59_875_201));
    expect(tokenBaseAfter([range, { tokenBase: 5 }], 0)).toBe(range.tokenCeiling);
  });

  it("start above the whole fixed range of a group that recorded no ceiling", () => {
    const tokenBase = tokenBaseOf(59_875_200);
    expect(tokenBaseAfter([{ tokenBase }], 59_875_201)).toBe(tokenBase + LEGACY_TOKEN_RANGE);
    expect(tokenBaseAfter([{ tokenBase, tokenCeiling: tokenBase - 1 }], 0)).toBe(tokenBase + LEGACY_TOKEN_RANGE);
  });

  it("continue beyond that fixed range", () => {
    expect(tokenOf(1_000, logIndex(LEGACY_TOKEN_RANGE))).toBe(1_000 + LEGACY_TOKEN_RANGE);
  });

  it("stay exact below 2^53 until 2093", () => {
    const last = tokenOf(tokenBaseOf(SECONDS_TO_2093 - 1), logIndex(BASE_STEP - 1));
    expect(Number.isSafeInteger(last)).toBe(true);
    expect(last).toBeLessThan(2 ** 53);
  });

  it("fail an assertion rather than round a base that would reach 2^53", () => {
    const lastSecond = 2 ** 31 - LEGACY_TOKEN_RANGE / BASE_STEP;
    expect(tokenBaseOf(lastSecond)).toBe(lastSecond * BASE_STEP);
    expect(() => tokenBaseOf(lastSecond + 1)).toThrow(AssertionError);
    expect(() => tokenBaseOf(2 ** 40)).toThrow(AssertionError);
  });

  it("fail an assertion rather than round a token that would reach 2^53", () => {
    const base = Number.MAX_SAFE_INTEGER - 5;
    expect(tokenOf(base, logIndex(5))).toBe(Number.MAX_SAFE_INTEGER);
    expect(() => tokenOf(base, logIndex(6))).toThrow(AssertionError);
    expect(() => tokenOf(base, logIndex(7))).toThrow(AssertionError);
  });

  it("have a higher base every millisecond", async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: SECONDS_TO_2093 * 1_000 }), (ms) => {
        const [base, next] = [tokenBaseOf(ms / 1_000), tokenBaseOf((ms + 1) / 1_000)];
        expect(Number.isSafeInteger(base)).toBe(true);
        expect(next - base, "more claims than any group commits in a millisecond").toBeGreaterThan(4_000);
      }),
    );
  });

  it("require a positive index and a finite, non-negative time", () => {
    expect(() => tokenOf(1_000, logIndex(0))).toThrow(AssertionError);
    expect(() => tokenBaseOf(-1)).toThrow(AssertionError);
    expect(() => tokenBaseOf(Number.NaN)).toThrow(AssertionError);
    expect(() => tokenBaseOf(Number.POSITIVE_INFINITY)).toThrow(AssertionError);
  });
});
