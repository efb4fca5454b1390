/** When a node first and last observed each tenure. */
import { describe, expect, it } from "vitest";
import { MAX_HISTORY } from "../../../src/base/limits.ts";
import { fencingToken, logIndex, memberId, monotonicMs, term } from "../../../src/base/types.ts";
import type { Tenure } from "../../../src/core/lease/register.ts";
import { HolderWatch } from "../../../src/node/holder-watch.ts";

function tenure(ordinal: number, claim: number): Tenure {
  const holder = { id: memberId(String(ordinal).repeat(32)), name: `app-${ordinal}` };
  return { holder, claim: logIndex(claim), term: term(1), token: fencingToken(100 + claim), released: false };
}

describe("HolderWatch", () => {
  const first = tenure(0, 2);
  const second = tenure(1, 5);

  it("records the first and last observation of a tenure, across a gap in contact", () => {
    const watch = new HolderWatch(monotonicMs(0), MAX_HISTORY);
    watch.update(first, monotonicMs(1_000));
    watch.update(null, monotonicMs(1_500));
    watch.update(first, monotonicMs(1_600));
    watch.update(null, monotonicMs(2_000));
    watch.update(second, monotonicMs(2_500));
    expect(watch.seenAgo(first.claim, monotonicMs(3_000.4))).toEqual({ firstSeenMs: 2_000, lastSeenMs: 1_400 });
    expect(watch.seenAgo(second.claim, monotonicMs(3_000.4))).toEqual({ firstSeenMs: 500, lastSeenMs: 500 });
  });

  it("has no times for an unobserved tenure, or for the oldest of more than 128", () => {
    const never = { firstSeenMs: null, lastSeenMs: null };
    const watch = new HolderWatch(monotonicMs(0), MAX_HISTORY);
    expect(watch.seenAgo(first.claim, monotonicMs(900))).toEqual(never);
    for (let claim = 1; claim <= 129; claim += 1) watch.update(tenure(0, claim), monotonicMs(claim));
    expect(watch.seenAgo(logIndex(1), monotonicMs(200))).toEqual(never);
    expect(watch.seenAgo(logIndex(2), monotonicMs(200))).toEqual({ firstSeenMs: 198, lastSeenMs: 198 });
  });
});
