/** Until when a pod may rely on its group, and for how long the object has been as it is (G2, G6). */
import { describe, expect, it } from "vitest";
import { holderMs, monotonicMs, type Now } from "../../../../src/base/types.ts";
import { GroupLeaseTracker } from "../../../../src/node/group-lease/tracker.ts";
import type { GroupObject, GroupRecord } from "../../../../src/ports/group-lease.ts";

/** U is 9 s at a drift of 10 %. */
const T = 11_000;
const GAP = 2_000;
const RECORD: GroupRecord = {
  groupId: "a".repeat(32),
  tokenBase: 5_000,
  isReleased: false,
  durationMs: T,
  leader: null,
  holder: null,
};

/** The two clocks differ, so that none is taken for the other. */
function at(ms: number): Now {
  return { monotonicMs: monotonicMs(ms), holderMs: holderMs(ms + 100_000) };
}

function object(version: string, record: GroupRecord | null = RECORD): GroupObject {
  return { version, record };
}

function endOf(lease: GroupLeaseTracker, groupId = RECORD.groupId): number | null {
  const end = lease.endOf(groupId);
  return end === null ? null : end - 100_000;
}

describe("the end", () => {
  it("is U after the sending of a write that succeeded", () => {
    const lease = new GroupLeaseTracker(0.1);
    lease.onWrite("1", RECORD, at(1_000), at(1_900));
    expect(endOf(lease)).toBeCloseTo(10_000);
    expect(endOf(lease, "b".repeat(32))).toBeNull();
  });

  it("is unknown after one look, and U after the sending of the last look that showed an older version", () => {
    const lease = new GroupLeaseTracker(0.1);
    lease.onRead(object("1"), at(0), at(100), GAP);
    expect(endOf(lease)).toBeNull();
    lease.onRead(object("1"), at(1_000), at(1_100), GAP);
    lease.onRead(object("2"), at(2_000), at(2_100), GAP);
    expect(endOf(lease)).toBeCloseTo(10_000);
    lease.onRead(object("2"), at(3_000), at(3_100), GAP);
    expect(endOf(lease)).toBeCloseTo(10_000);
  });

  it("goes by the T that the object names, and never back", () => {
    const lease = new GroupLeaseTracker(0.1);
    lease.onWrite("1", RECORD, at(0), at(1));
    lease.onWrite("2", { ...RECORD, durationMs: 1_100 }, at(1_000), at(1_001));
    expect(endOf(lease)).toBeCloseTo(9_000);
  });

  it("comes from no release", () => {
    const lease = new GroupLeaseTracker(0.1);
    lease.onRead(object("1"), at(0), at(1), GAP);
    lease.onRead(object("2", { ...RECORD, isReleased: true }), at(2), at(3), GAP);
    expect(endOf(lease)).toBeNull();
  });
});

describe("the wait", () => {
  it("begins with the arrival of the first answer that shows a version, or that there is none", () => {
    const lease = new GroupLeaseTracker(0.1);
    lease.onRead(null, at(0), at(100), GAP);
    lease.onRead(null, at(1_000), at(1_100), GAP);
    expect(lease.observed?.since).toBe(100);
    lease.onRead(object("1"), at(2_000), at(2_100), GAP);
    expect(lease.observed?.since).toBe(2_100);
    lease.onRead(null, at(3_000), at(3_100), GAP);
    expect(lease.observed?.since).toBe(3_100);
  });

  it("begins again after a gap between answers: the group may have been unable to renew", () => {
    const lease = new GroupLeaseTracker(0.1);
    lease.onRead(object("1"), at(0), at(100), GAP);
    lease.onRead(object("1"), at(2_000), at(2_100), GAP);
    expect(lease.observed?.since).toBe(100);
    lease.onRead(object("1"), at(4_101), at(4_200), GAP);
    expect(lease.observed?.since).toBe(4_200);
  });

  it("does not say how old the version is: a renewal is due by when it was first seen, also after a gap", () => {
    const lease = new GroupLeaseTracker(0.1);
    lease.onRead(object("1"), at(0), at(100), GAP);
    lease.onRead(object("1"), at(50_000), at(50_100), GAP);
    expect(lease.observed?.firstSeenAt).toBe(at(100).holderMs);
  });
});

describe("what the newest group wrote", () => {
  it("is remembered when the object is gone, empty, or an older one again", () => {
    const lease = new GroupLeaseTracker(0.1);
    lease.onRead(object("1"), at(0), at(1), GAP);
    for (const now of [null, object("2", null), object("3", { ...RECORD, tokenBase: 1 })]) {
      lease.onRead(now, at(2), at(3), GAP);
      expect(lease.observed?.newest).toEqual(RECORD);
    }
  });
});
