import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { AssertionError } from "../../../../src/base/assert.ts";
import { MAX_OPEN_ROUNDS } from "../../../../src/base/limits.ts";
import { holderMs, type MemberId } from "../../../../src/base/types.ts";
import { HolderLease, type TransferredLease } from "../../../../src/core/lease/holder-lease.ts";
import { memberAt } from "../../../support/cluster.ts";

const USABLE_MS = 900;
const ids = (...positions: readonly number[]): readonly MemberId[] => positions.map((at) => memberAt(at).id);
const id = (position: number): MemberId => memberAt(position).id;

const ELECTED: TransferredLease = { round: 0, end: null };

/** Returns the lease of m0, with one round opened at each of the given times. */
function leaseWith(...sendTimes: readonly number[]): HolderLease {
  const lease = new HolderLease(id(0), USABLE_MS, ELECTED, MAX_OPEN_ROUNDS);
  for (const sentAt of sendTimes) lease.openRound(holderMs(sentAt));
  return lease;
}

describe("HolderLease", () => {
  it("is measured from the send time of the round, however late the ack arrives (L1, hashicorp/raft#108)", () => {
    const lease = leaseWith(1_000, 1_100, 1_200);
    lease.acknowledge(id(1), 1);
    expect(lease.start(ids(0, 1, 2))).toBe(1_000);
    expect(lease.end(ids(0, 1, 2))).toBe(1_000 + USABLE_MS);
  });

  it("has no expiry until a majority has acknowledged a round", () => {
    const lease = leaseWith(1_000);
    expect(lease.end(ids(0, 1, 2))).toBeNull();
    expect(lease.end(ids(0, 1))).toBeNull();
    lease.acknowledge(id(1), 1);
    expect(lease.end(ids(0, 1, 2, 3, 4))).toBeNull();
    lease.acknowledge(id(2), 1);
    expect(lease.end(ids(0, 1, 2, 3, 4))).toBe(1_900);
  });

  it("counts the leader's own acknowledgement immediately, which suffices for a sole voter (L3)", () => {
    const lease = leaseWith(1_000);
    expect(lease.end(ids(0))).toBe(1_900);
    lease.openRound(holderMs(1_500));
    expect(lease.end(ids(0))).toBe(2_400);
  });

  it("starts at the newest round that a majority acknowledged, not the newest that any voter did", () => {
    const lease = leaseWith(1_000, 1_100, 1_200);
    lease.acknowledge(id(1), 1);
    lease.acknowledge(id(2), 2);
    expect(lease.start(ids(0, 1, 2, 3, 4))).toBe(1_000);
    lease.acknowledge(id(3), 3);
    expect(lease.start(ids(0, 1, 2, 3, 4))).toBe(1_100);
  });

  it("ignores duplicate and reordered acks", () => {
    const lease = leaseWith(1_000, 1_100);
    lease.acknowledge(id(1), 2);
    lease.acknowledge(id(1), 1);
    lease.acknowledge(id(1), 2);
    expect(lease.start(ids(0, 1, 2))).toBe(1_100);
  });

  it("counts several acks from one member once", () => {
    const lease = leaseWith(1_000, 1_100, 1_200);
    for (const round of [1, 2, 3, 3]) lease.acknowledge(id(1), round);
    expect(lease.end(ids(0, 1, 2, 3, 4))).toBeNull();
  });

  it("ignores an ack of a round that was never opened", () => {
    const lease = leaseWith(1_000);
    for (const round of [0, 2, 99, -1, 1.5]) lease.acknowledge(id(1), round);
    expect(lease.end(ids(0, 1, 2))).toBeNull();
  });

  it("ignores an ack of a discarded round, and never discards the newest round", () => {
    const lease = leaseWith(1_000, 1_100, 1_200);
    lease.discardRoundsBefore(holderMs(1_150));
    lease.acknowledge(id(1), 2);
    expect(lease.end(ids(0, 1, 2))).toBeNull();
    lease.discardRoundsBefore(holderMs(9_000));
    lease.acknowledge(id(1), 3);
    expect(lease.start(ids(0, 1, 2))).toBe(1_200);
  });

  it("keeps a round that was opened exactly at the cutoff", () => {
    const lease = leaseWith(1_000, 1_100);
    lease.discardRoundsBefore(holderMs(1_000));
    lease.acknowledge(id(1), 1);
    expect(lease.start(ids(0, 1, 2))).toBe(1_000);
  });

  it("keeps no more than MAX_OPEN_ROUNDS rounds", () => {
    const lease = leaseWith(...Array.from({ length: MAX_OPEN_ROUNDS + 1 }, (_, at) => 1_000 + at));
    lease.acknowledge(id(1), 1);
    expect(lease.end(ids(0, 1, 2))).toBeNull();
    lease.acknowledge(id(1), 2);
    expect(lease.start(ids(0, 1, 2))).toBe(1_001);
  });

  it("counts only the given voters, not learners or removed members", () => {
    const lease = leaseWith(1_000);
    lease.acknowledge(id(3), 1);
    lease.acknowledge(id(4), 1);
    expect(lease.end(ids(0, 1, 2))).toBeNull();
    expect(lease.end(ids(0, 3, 4))).toBe(1_900);
  });

  it("needs a majority of the new configuration after a voter is added", () => {
    const lease = leaseWith(1_000);
    lease.acknowledge(id(1), 1);
    expect(lease.end(ids(0, 1, 2))).toBe(1_900);
    expect(lease.end(ids(0, 1, 2, 3))).toBeNull();
  });

  it("counts the leader only if it is a voter", () => {
    const lease = leaseWith(1_000);
    expect(lease.end(ids(1))).toBeNull();
    lease.acknowledge(id(1), 1);
    expect(lease.end(ids(1, 2, 3))).toBeNull();
  });

  it("discards the acks of removed members, so that they do not count if the members return", () => {
    const lease = leaseWith(1_000);
    for (const voter of [1, 2]) lease.acknowledge(id(voter), 1);
    const three = ids(0, 1, 2);
    expect(lease.end(three)).toBe(1_900);
    lease.retainMembers(ids(0, 2));
    expect(lease.end(ids(0, 2)), "remaining members keep their acks").toBe(1_900);
    expect(lease.end(ids(0, 1))).toBeNull();
    expect(lease.end(three)).toBe(1_900);
    lease.retainMembers(ids(0));
    expect(lease.end(three), "the cached result is invalidated").toBeNull();
    lease.acknowledge(id(1), 1);
    expect(lease.end(three)).toBe(1_900);
  });

  it("invalidates its cached result on every ack and every round", () => {
    const lease = leaseWith(1_000);
    const [three, lone, five] = [ids(0, 1, 2), ids(0), ids(0, 1, 2, 3, 4)];
    const starts = () => [lease.start(three), lease.start(lone), lease.start(five), lease.start(three)];
    expect(starts()).toEqual([null, 1_000, null, null]);
    lease.acknowledge(id(1), 1);
    expect(starts()).toEqual([1_000, 1_000, null, 1_000]);
    expect(lease.start(lone)).toBe(1_000);
    lease.openRound(holderMs(1_100));
    expect(lease.start(lone)).toBe(1_100);
    expect(starts()).toEqual([1_000, 1_100, null, 1_000]);
    lease.acknowledge(id(2), 2);
    lease.acknowledge(id(3), 2);
    expect(lease.start(three)).toBe(1_100);
    expect(starts()).toEqual([1_100, 1_100, 1_100, 1_100]);
  });

  it("uses the transferred expiry only until a majority acknowledges one of its own rounds (L7)", () => {
    const lease = new HolderLease(id(0), USABLE_MS, { round: 7, end: holderMs(1_500) }, MAX_OPEN_ROUNDS);
    expect(lease.openRound(holderMs(1_000)), "round numbers continue").toBe(8);
    expect(lease.end(ids(0, 1, 2))).toBe(1_500);
    lease.acknowledge(id(1), 7);
    expect(lease.end(ids(0, 1, 2)), "a round of the previous leader").toBe(1_500);
    lease.acknowledge(id(1), 8);
    expect(lease.end(ids(0, 1, 2))).toBe(1_000 + USABLE_MS);
    expect(lease.end(ids(0, 2, 3)), "other voters").toBeNull();
  });

  it("numbers rounds consecutively, and rejects a clock that goes backwards", () => {
    const lease = leaseWith(1_000, 1_000);
    expect(lease.openRound(holderMs(1_001))).toBe(3);
    expect(() => lease.openRound(holderMs(1_000))).toThrow(AssertionError);
    expect(() => new HolderLease(id(0), 0, ELECTED, MAX_OPEN_ROUNDS)).toThrow(AssertionError);
  });

  it("matches a literal implementation of L1 for any acks in any order", async () => {
    const ack = fc.record({ member: fc.integer({ min: 1, max: 4 }), round: fc.integer({ min: 0, max: 9 }) });
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 5 }), fc.array(ack, { maxLength: 30 }), (size, acks) => {
        const sendTimes = [1_000, 1_100, 1_200, 1_300, 1_400, 1_500, 1_600];
        const lease = leaseWith(...sendTimes);
        for (const { member, round } of acks) lease.acknowledge(id(member), round);
        const voters = [...Array(size).keys()];
        // L1: the newest send time such that a majority acknowledged a round sent at or after it.
        const expected = sendTimes.findLast((_, at) => {
          const acked = voters.filter(
            (voter) => voter === 0 || acks.some(({ member, round }) => member === voter && round > at && round <= 7),
          );
          return 2 * acked.length > size;
        });
        expect(lease.start(ids(...voters))).toBe(expected ?? null);
      }),
      { numRuns: 300 },
    );
  });
});

describe("a stretched round", () => {
  const voters = [id(0), id(1), id(2)];

  it("counts with its stretch only for members that have the longer duration on disk", () => {
    const lease = new HolderLease(id(0), 1_000, { round: 0, end: null }, 8);
    lease.openRound(holderMs(0), 4);
    lease.confirmStretch(id(1));
    for (const voter of [1, 2]) lease.acknowledge(id(voter), 1);
    expect([lease.end(voters), lease.stretch(voters)]).toEqual([1_000, 1]);
    lease.confirmStretch(id(2));
    lease.acknowledge(id(2), 1);
    expect([lease.end(voters), lease.stretch(voters)]).toEqual([4_000, 4]);
  });

  it("does not count a duration that the members may have lowered since", () => {
    const lease = new HolderLease(id(0), 1_000, { round: 0, end: null }, 8);
    lease.openRound(holderMs(0), 4);
    for (const voter of voters) lease.confirmStretch(voter);
    lease.openRound(holderMs(10_000), 2);
    lease.openRound(holderMs(20_000), 4);
    lease.acknowledge(id(1), 3);
    expect(lease.end(voters)).toBe(22_000);
  });
});
