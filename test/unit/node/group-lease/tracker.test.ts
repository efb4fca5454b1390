/** The expiry of the group lease (G2) and the start of the bootstrap wait (G6). */
import { describe, expect, it } from "vitest";
import { holderMs, monotonicMs, type Now } from "../../../../src/base/types.ts";
import { GroupLeaseTracker } from "../../../../src/node/group-lease/tracker.ts";
import type { VersionedGroupRecord, GroupRecord } from "../../../../src/ports/group-lease.ts";

/** The usable duration is 9 s with a drift bound of 10%. */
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

/** The two clocks are offset, so that confusing them fails a test. */
function at(ms: number): Now {
  return { monotonicMs: monotonicMs(ms), holderMs: holderMs(ms + 100_000) };
}

function object(version: string, record: GroupRecord | null = RECORD): VersionedGroupRecord {
  return { version, record };
}

function expiryOf(tracker: GroupLeaseTracker, groupId = RECORD.groupId): number | null {
  const expiry = tracker.expiryOf(groupId);
  return expiry === null ? null : expiry - 100_000;
}

describe("GroupLeaseTracker: expiry", () => {
  it("is the usable duration after a successful write was sent", () => {
    const tracker = new GroupLeaseTracker(0.1);
    tracker.onWrite("1", RECORD, at(1_000), at(1_900));
    expect(expiryOf(tracker)).toBeCloseTo(10_000);
    expect(expiryOf(tracker, "b".repeat(32))).toBeNull();
  });

  it("is unknown after one read, and then counts from the last read that returned an older version", () => {
    const tracker = new GroupLeaseTracker(0.1);
    tracker.onRead(object("1"), at(0), at(100), GAP);
    expect(expiryOf(tracker)).toBeNull();
    tracker.onRead(object("1"), at(1_000), at(1_100), GAP);
    tracker.onRead(object("2"), at(2_000), at(2_100), GAP);
    expect(expiryOf(tracker)).toBeCloseTo(10_000);
    tracker.onRead(object("2"), at(3_000), at(3_100), GAP);
    expect(expiryOf(tracker)).toBeCloseTo(10_000);
  });

  it("never moves backwards when the recorded duration shrinks", () => {
    const tracker = new GroupLeaseTracker(0.1);
    tracker.onWrite("1", RECORD, at(0), at(1));
    tracker.onWrite("2", { ...RECORD, durationMs: 1_100 }, at(1_000), at(1_001));
    expect(expiryOf(tracker)).toBeCloseTo(9_000);
  });

  it("is not derived from a released Lease", () => {
    const tracker = new GroupLeaseTracker(0.1);
    tracker.onRead(object("1"), at(0), at(1), GAP);
    tracker.onRead(object("2", { ...RECORD, isReleased: true }), at(2), at(3), GAP);
    expect(expiryOf(tracker)).toBeNull();
  });
});

describe("GroupLeaseTracker: bootstrap wait", () => {
  it("starts at the first response that shows a version or a missing Lease", () => {
    const tracker = new GroupLeaseTracker(0.1);
    tracker.onRead(null, at(0), at(100), GAP);
    tracker.onRead(null, at(1_000), at(1_100), GAP);
    expect(tracker.observed?.unchangedSince).toBe(100);
    tracker.onRead(object("1"), at(2_000), at(2_100), GAP);
    expect(tracker.observed?.unchangedSince).toBe(2_100);
    tracker.onRead(null, at(3_000), at(3_100), GAP);
    expect(tracker.observed?.unchangedSince).toBe(3_100);
  });

  const LONG = object("1", { ...RECORD, durationMs: 300_000 });
  it.for([
    ["continues through a gap", LONG, LONG, 50, 70, 180],
    ["leaves a live group time to reconnect", LONG, LONG, 290, 70, 20],
    ["leaves time for a renewal, in case the version was restored", LONG, LONG, 50, 900, 105],
    ["watches the version for two renewals in all", LONG, LONG, 150, 900, 60],
    ["restarts if the Lease was recreated in a gap", LONG, { ...LONG, version: "2" }, 290, 70, 300],
    ["restarts if the Lease was deleted in a gap", LONG, null, 290, 70, 300],
    ["restarts if the Lease is missing on both sides of a gap", null, null, 290, 70, 300],
  ] as const)("%s", ([, before, after, watchedSeconds, gapSeconds, leftSeconds]) => {
    const tracker = new GroupLeaseTracker(0.1);
    for (let ms = 0; ms <= 1_000 * watchedSeconds; ms += 1_000) tracker.onRead(before, at(ms), at(ms), GAP);
    const nowMs = 1_000 * (watchedSeconds + gapSeconds);
    tracker.onRead(after, at(nowMs), at(nowMs), GAP);
    expect(tracker.observed?.unchangedSince).toBeCloseTo(nowMs - 1_000 * (300 - leftSeconds));
    expect(tracker.observed?.watchedSince).toBe(nowMs);
  });

  it("restarts after a gap if the whole duration is no longer than a group may take to reconnect", () => {
    const tracker = new GroupLeaseTracker(0.1);
    tracker.onRead(object("1"), at(0), at(100), GAP);
    tracker.onRead(object("1"), at(2_000), at(2_100), GAP);
    expect(tracker.observed?.unchangedSince).toBe(100);
    tracker.onRead(object("1"), at(4_101), at(4_200), GAP);
    expect(tracker.observed?.unchangedSince).toBe(4_200);
  });

  it("continues after a slow response, which is not a gap", () => {
    const tracker = new GroupLeaseTracker(0.1);
    tracker.onRead(object("1"), at(0), at(100), GAP);
    tracker.onRead(object("1"), at(1_000), at(1_000 + 2 * GAP), GAP);
    expect(tracker.observed?.unchangedSince).toBe(100);
  });

  it("does not reset the first observation, which schedules renewals, when it restarts", () => {
    const tracker = new GroupLeaseTracker(0.1);
    tracker.onRead(object("1"), at(0), at(100), GAP);
    tracker.onRead(object("1"), at(50_000), at(50_100), GAP);
    expect(tracker.observed?.firstSeenAt).toBe(at(100).holderMs);
  });
});

describe("GroupLeaseTracker: newest record", () => {
  it("is retained when the Lease is deleted, emptied or restored to an older group", () => {
    const tracker = new GroupLeaseTracker(0.1);
    tracker.onRead(object("1"), at(0), at(1), GAP);
    for (const replacement of [null, object("2", null), object("3", { ...RECORD, tokenBase: 1 })]) {
      tracker.onRead(replacement, at(2), at(3), GAP);
      expect(tracker.observed?.newest).toEqual(RECORD);
    }
  });
});
