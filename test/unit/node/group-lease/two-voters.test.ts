/** What one of two voters does about the group's object (docs/internals/group-lease.md#two-voters). */
import { describe, expect, it } from "vitest";
import { holderMs, memberId, monotonicMs } from "../../../../src/base/types.ts";
import { decide, type OwnGroup, type GroupLeaseAction } from "../../../../src/node/group-lease/policy.ts";
import type { OwnPair } from "../../../../src/node/group-lease/policy.ts";
import type { GroupRecord, Pair } from "../../../../src/ports/group-lease.ts";

const [A, B, C] = [memberId("a".repeat(32)), memberId("b".repeat(32)), memberId("c".repeat(32))];
const NOW = { monotonicMs: monotonicMs(10_000), holderMs: holderMs(10_000) };
const RECORD: GroupRecord = {
  groupId: "f".repeat(32),
  tokenBase: 5_000,
  isReleased: false,
  durationMs: 110_000,
  leader: "10.0.0.1:7400",
  holder: null,
};
/** This node is A. */
const PAIR: OwnPair = {
  voters: [A, B],
  other: B,
  self: A,
  isCommitted: true,
  isMutual: true,
  leadership: null,
  isNamedAlone: false,
  wantsToBeAlone: false,
  heardAt: monotonicMs(8_000),
  lostAt: monotonicMs(9_700),
};
const either: Pair = { voters: [B, A], only: null };
const only = (id: string): Pair => ({ voters: [A, B], only: id });

function step(standing: OwnGroup["standing"], pair: Partial<OwnPair>, named: Pair | null): GroupLeaseAction {
  const { groupId, tokenBase, leader, holder } = RECORD;
  const about = { groupId, tokenBase, leader, holder, isVacant: false, end: holderMs(90_000) };
  const own: OwnGroup = {
    ...about,
    wantedTokenCeiling: 0,
    isShortOfTokens: false,
    standing,
    pair: { ...PAIR, ...pair },
  };
  const record = { ...RECORD, pair: named };
  const seen = { object: { version: "1", record }, newest: record, firstSeenAt: NOW.holderMs, since: NOW.monotonicMs };
  const sight = { ...seen, answeredAt: NOW.monotonicMs, askedAt: NOW.holderMs };
  const around = { isNobodyElse: false, othersMayHold: false, isLeaving: false, isBusy: false, durationMs: 110_000 };
  return decide({ ...around, own, sight, retryAt: null, random: 0, shownEnd: null, clockDrift: 0.1 }, NOW).step;
}

describe("P1: one of two voters that has lost the other one", () => {
  it.each([
    { what: "either may go on", named: either, pair: {}, kind: "found" },
    { what: "only it may", named: only(A), pair: {}, kind: "found" },
    { what: "only it may, by voters that may be lost", named: only(A), pair: { isCommitted: false }, kind: "nothing" },
    { what: "only the other one may", named: only(B), pair: {}, kind: "nothing" },
    { what: "the object names others", named: { voters: [A, C], only: null }, pair: {}, kind: "nothing" },
    { what: "the object names nobody", named: null, pair: {}, kind: "nothing" },
    {
      what: "the other one may be about to speak",
      named: either,
      pair: { lostAt: monotonicMs(10_001) },
      kind: "nothing",
    },
    { what: "the other one may not know the rules", named: either, pair: { isMutual: false }, kind: "nothing" },
  ])("$what: $kind", ({ named, pair, kind }) => {
    expect(step("alone", pair, named).kind).toBe(kind);
  });

  it("changes the voters no more before it founds", () => {
    expect(step("alone", { isNamedAlone: true }, only(A)).kind).toBe("giveBack");
  });
});

describe("a leader of two voters", () => {
  const leads = { leadership: 3, lostAt: null };

  it("P4: names both once the voters are committed, and the other one knows the rules", () => {
    expect(step("leads", leads, null)).toMatchObject({ kind: "renew", record: { pair: { only: null } }, alone: null });
    expect(step("leads", { ...leads, isCommitted: false }, null).kind).toBe("nothing");
    expect(step("leads", { ...leads, isMutual: false }, null).kind).toBe("nothing");
    expect(step("leads", leads, either).kind).toBe("nothing");
  });

  it("P3: has itself named alone, by a write of its own, whatever the object says", () => {
    const wants = { ...leads, wantsToBeAlone: true };
    for (const named of [either, only(A), only(B)]) {
      expect(step("leads", wants, named)).toMatchObject({ kind: "renew", record: { pair: { only: A } }, alone: 3 });
    }
    expect(step("leads", { ...wants, isNamedAlone: true }, only(A)).kind).toBe("nothing");
  });

  it("P3: gives that up before it names both", () => {
    expect(step("leads", { ...leads, isNamedAlone: true }, only(A)).kind).toBe("giveBack");
  });
});
