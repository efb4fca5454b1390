/** The group-lease policy for two voters (docs/internals/group-lease.md#two-voters). */
import { describe, expect, it } from "vitest";
import { holderMs, memberId, monotonicMs } from "../../../../src/base/types.ts";
import {
  decide,
  type LocalGroup,
  type GroupLeaseAction,
  type LocalPair,
} from "../../../../src/node/group-lease/policy.ts";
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
const PAIR: LocalPair = {
  voters: [A, B],
  other: B,
  self: A,
  isCommitted: true,
  isMutual: true,
  leadership: null,
  holdsTiebreaker: false,
  wantsTiebreaker: false,
  lastContactAt: monotonicMs(8_000),
  lostAt: monotonicMs(9_700),
};
const either: Pair = { voters: [B, A], only: null };
const only = (id: string): Pair => ({ voters: [A, B], only: id });

function action(role: LocalGroup["role"], pair: Partial<LocalPair>, recorded: Pair | null): GroupLeaseAction {
  const { groupId, tokenBase, leader, holder } = RECORD;
  const base = { groupId, tokenBase, leader, holder, isVacant: false, expiresAt: holderMs(90_000) };
  const group: LocalGroup = {
    ...base,
    wantedTokenCeiling: 0,
    isShortOfTokens: false,
    role,
    pair: { ...PAIR, ...pair },
  };
  const record = { ...RECORD, pair: recorded };
  const seen = {
    object: { version: "1", record },
    newest: record,
    firstSeenAt: NOW.holderMs,
    unchangedSince: NOW.monotonicMs,
  };
  const observed = { ...seen, lastResponseAt: NOW.monotonicMs, lastRequestAt: NOW.holderMs };
  const defaults = {
    foundNoGroup: false,
    incompatiblePeerMayHold: false,
    isLeaving: false,
    isBusy: false,
    durationMs: 110_000,
  };
  return decide({ ...defaults, group, observed, retryAt: null, random: 0, observedExpiry: null, clockDrift: 0.1 }, NOW)
    .action;
}

describe("decide on a voter that has lost contact with the other (P1)", () => {
  it.each([
    { condition: "either voter may continue", recorded: either, pair: {}, kind: "bootstrap" },
    { condition: "it holds the tiebreaker", recorded: only(A), pair: {}, kind: "bootstrap" },
    {
      condition: "it holds the tiebreaker, but the configuration is uncommitted",
      recorded: only(A),
      pair: { isCommitted: false },
      kind: "wait",
    },
    { condition: "the other voter holds the tiebreaker", recorded: only(B), pair: {}, kind: "wait" },
    { condition: "the Lease names other voters", recorded: { voters: [A, C], only: null }, pair: {}, kind: "wait" },
    { condition: "the Lease names no voters", recorded: null, pair: {}, kind: "wait" },
    {
      condition: "the other voter has not timed out yet",
      recorded: either,
      pair: { lostAt: monotonicMs(10_001) },
      kind: "wait",
    },
    {
      condition: "the other voter may not implement the rules",
      recorded: either,
      pair: { isMutual: false },
      kind: "wait",
    },
  ])("returns $kind if $condition", ({ recorded, pair, kind }) => {
    expect(action("leaderless", pair, recorded).kind).toBe(kind);
  });

  it("stops relying on the tiebreaker before it bootstraps", () => {
    expect(action("leaderless", { holdsTiebreaker: true }, only(A)).kind).toBe("releaseTiebreaker");
  });
});

describe("decide on the Raft leader of two voters", () => {
  const leading = { leadership: 3, lostAt: null };

  it("records both voters once the configuration is committed and both implement the rules (P4)", () => {
    expect(action("leader", leading, null)).toMatchObject({
      kind: "renew",
      record: { pair: { only: null } },
      tiebreaker: null,
    });
    expect(action("leader", { ...leading, isCommitted: false }, null).kind).toBe("wait");
    expect(action("leader", { ...leading, isMutual: false }, null).kind).toBe("wait");
    expect(action("leader", leading, either).kind).toBe("wait");
  });

  it("takes the tiebreaker with a write of its own, whatever the Lease shows (P3)", () => {
    const wants = { ...leading, wantsTiebreaker: true };
    for (const recorded of [either, only(A), only(B)]) {
      expect(action("leader", wants, recorded)).toMatchObject({
        kind: "renew",
        record: { pair: { only: A } },
        tiebreaker: 3,
      });
    }
    expect(action("leader", { ...wants, holdsTiebreaker: true }, only(A)).kind).toBe("wait");
  });

  it("stops relying on the tiebreaker before it shares it again (P3)", () => {
    expect(action("leader", { ...leading, holdsTiebreaker: true }, only(A)).kind).toBe("releaseTiebreaker");
  });
});
