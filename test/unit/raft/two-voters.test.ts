/**
 * The core's part of the two-voter rules, which use the Lease as a tiebreaker
 * (docs/internals/group-lease.md#two-voters).
 */
import { describe, expect, it } from "vitest";
import { logIndex, type Member, term } from "../../../src/base/types.ts";
import type { Message } from "../../../src/raft/message.ts";
import { memberAt } from "../../support/cluster.ts";
import { baseOf, configurationOf } from "../../support/entries.ts";
import { appendReply, appendRequest, voteRequest } from "../../support/messages.ts";
import { CoreFixture } from "../../support/core-fixture.ts";
import { D } from "../../support/timing.ts";

const PAIR = { base: baseOf(configurationOf([0, 1])) };
const OTHER = memberAt(1);
const DEMOTE = { kind: "change", change: { kind: "demote", id: OTHER.id } } as const;

const votersOf = ({ core }: CoreFixture): readonly Member[] => core.configuration.voters;

/** Delivers a message from a version that predates the two-voter rules. */
function receiveLegacy(node: CoreFixture, message: Message): void {
  node.step({ kind: "message", from: OTHER, message, isLegacy: true });
}

describe("a leader of two voters (two-voter rule P3)", () => {
  it("changes the voters only while it holds the tiebreaker from a write of this leadership", () => {
    const node = new CoreFixture(PAIR).hold();
    node.step(DEMOTE);
    expect(votersOf(node)).toHaveLength(2);
    const { leadership } = node.core.pair ?? {};
    node.step({ kind: "tiebreaker", leadership: (leadership ?? 0) - 1 });
    node.step(DEMOTE);
    expect(votersOf(node), "the write was from a previous leadership").toHaveLength(2);
    node.step({ kind: "tiebreaker", leadership: leadership ?? null });
    node.step({ kind: "tiebreaker", leadership: null });
    node.step(DEMOTE);
    expect(votersOf(node), "the tiebreaker was given up").toHaveLength(2);
    node.step({ kind: "tiebreaker", leadership: leadership ?? null });
    node.step(DEMOTE);
    expect(votersOf(node)).toHaveLength(1);
  });

  it("must acquire the tiebreaker again after each election", () => {
    const node = new CoreFixture(PAIR).hold();
    node.step({ kind: "tiebreaker", leadership: node.core.pair?.leadership ?? null });
    expect(node.core.pair).toMatchObject({ holdsTiebreaker: true });
    node.receive(1, appendRequest(2));
    expect(node.core.pair).toMatchObject({ holdsTiebreaker: false, leadership: null });
    node.after(2 * D).hold();
    expect(node.core.pair).toMatchObject({ holdsTiebreaker: false });
  });

  it("adds a learner without the tiebreaker", () => {
    const node = new CoreFixture(PAIR).hold();
    node.step({ kind: "change", change: { kind: "addLearner", member: memberAt(2) } });
    expect(node.core.configuration.learners).toHaveLength(1);
  });
});

describe("the other voter (two-voter rule P5)", () => {
  it("is known to follow the rules from its replies, or as a leader whose term is in the log", () => {
    const leader = new CoreFixture(PAIR).hold();
    expect(leader.core.pair).toMatchObject({ isMutual: true, isCommitted: true });
    const follower = new CoreFixture({ ...PAIR, self: 1 });
    follower.receive(0, appendRequest(1));
    expect(follower.core.pair).toMatchObject({ isMutual: false });
    follower.receive(0, appendRequest(1, { entries: [{ kind: "noop", index: logIndex(1), term: term(1) }] }));
    expect(follower.core.pair).toMatchObject({ isMutual: true });
  });

  it("is no longer the partner once it leads with a legacy version, and is marked by a legacy reply", () => {
    const node = new CoreFixture(PAIR).hold();
    receiveLegacy(node, appendRequest(9));
    expect(node.core.pair).toMatchObject({ isMutual: false });
    const other = new CoreFixture(PAIR);
    receiveLegacy(other.hold(), appendReply(1, { round: 0 }));
    expect(other.view.peers).toMatchObject([{ isLegacy: true }]);
  });

  it("gets no vote after an in-place rollback to a legacy version, unless it was never the partner", () => {
    const node = new CoreFixture(PAIR).hold();
    const sent = node.step({ kind: "message", from: OTHER, message: voteRequest(9, 99, 8), isLegacy: true }).send;
    expect(sent.filter(({ message }) => message.kind === "voteReply")).toEqual([]);
    const unpaired = new CoreFixture(PAIR);
    const { send } = unpaired.step({ kind: "message", from: OTHER, message: voteRequest(9, 99, 8), isLegacy: true });
    expect(send).toMatchObject([{ message: { kind: "voteReply", granted: true } }]);
  });
});
