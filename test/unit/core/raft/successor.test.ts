/** A leader that resigns waits for its log to commit, and for a promotion if only learners could take over (ADR 8). */
import { describe, expect, it } from "vitest";
import { memberAt } from "../../../support/cluster.ts";
import { baseOf, configurationOf, hardStateOf, nowOf, promote } from "../../../support/entries.ts";
import { appendReply, appendRequest } from "../../../support/messages.ts";
import { eventsOf, only, sent, CoreFixture } from "../../../support/core-fixture.ts";
import { D, H, U } from "../../../support/timing.ts";

/** Returns m0 as the holder and sole voter, with an up-to-date learner m1. */
function holder(): CoreFixture {
  const node = new CoreFixture({ base: baseOf(configurationOf([0], [1])) }).hold();
  node.after(100).tick();
  node.ack(1);
  return node;
}

describe("a resigning leader whose only successor is a learner", () => {
  it("releases the lock, remains the leader, and hands over once the promotion is committed", () => {
    const node = holder();
    const resigned = node.resign();
    expect(eventsOf(resigned, "released")).toHaveLength(1);
    expect(sent(resigned, "handover")).toEqual([]);
    expect(node.view).toMatchObject({ role: "leader", held: null, revoked: true });
    expect(sent(node.change(promote(1)), "handover")).toEqual([]);
    node.persisted();
    expect(only(node.ack(1), "handover").lastIndex).toBe(3);
    expect(node.core.mayChange(nowOf(node.nowMs)), "the node is no longer the leader").toBe(false);
  });

  it("does not hold the lock again while it waits", () => {
    const node = holder();
    node.resign();
    for (let ms = 0; ms < D - 100; ms += 50) {
      node.after(50).tick();
      node.ack(1);
      expect(node.view).toMatchObject({ role: "leader", held: null });
    }
  });

  it("steps down after D, or as soon as the learner becomes unresponsive", () => {
    const waited = holder();
    waited.resign();
    const until = waited.nowMs + D;
    while (waited.nowMs < until - 50) {
      waited.after(50).tick();
      waited.ack(1);
    }
    expect(waited.entries.at(-1)?.kind).toBe("claim");
    waited.at(until).tick();
    expect(waited.entries.at(-1)).toMatchObject({ kind: "release" });
    waited.after(100).tick();
    expect(waited.view.role).toBe("follower");
    const alone = holder();
    alone.resign();
    alone.after(U + 1).tick();
    expect(alone.entries.at(-1)).toMatchObject({ kind: "release" });
  });

  it("waits longer under a stretched lease", () => {
    const node = new CoreFixture({ base: baseOf(configurationOf([0], [1])), timing: { maxLeaseStretch: 4 } }).hold();
    node.after(H + 0.6 * D).tick();
    node.persisted();
    node.ack(1);
    node.resign();
    for (let ms = 0; ms < 2 * D; ms += 50) {
      node.after(50).tick();
      node.ack(1);
      expect(node.view).toMatchObject({ role: "leader", revoked: true });
    }
  });

  it("hands over to a successor that appears while it is about to step down", () => {
    const node = new CoreFixture({ base: baseOf(configurationOf([0, 1])) }).hold();
    node.receive(1, appendReply(1, { round: 0, eligible: false }));
    node.resign();
    expect(node.entries.at(-1)).toMatchObject({ kind: "release" });
    node.persisted();
    expect(sent(node.ack(1), "handover")).toHaveLength(1);
  });

  it("does not wait for an ineligible learner", () => {
    const node = holder();
    node.receive(1, appendReply(1, { round: 0, eligible: false }));
    node.resign();
    expect(node.entries.at(-1)).toMatchObject({ kind: "release" });
  });

  it("accepts the learner as a named target, unless a voter is available", () => {
    const node = holder();
    const now = nowOf(node.nowMs);
    expect([node.core.transferTarget("m1", now), node.core.transferTarget("m2", now)]).toEqual([memberAt(1), null]);
    const three = new CoreFixture({ base: baseOf(configurationOf([0, 1, 2], [3])) }).hold();
    three.ack(3);
    expect(three.core.transferTarget("m3", nowOf(three.nowMs))).toBeNull();
  });
});

describe("a resigning leader whose log is not committed yet", () => {
  /** Resigns during a promotion. For two lease durations, the voters then reply without having synced it. */
  function waiting(): CoreFixture {
    const node = new CoreFixture({ base: baseOf(configurationOf([0, 1, 2], [3])) }).hold();
    const matchIndex = node.view.lastIndex;
    node.change(promote(3));
    node.resign();
    node.persisted();
    for (let ms = 0; ms < 2 * D; ms += 50) {
      node.after(50).tick();
      for (const voter of [1, 2, 3]) node.ack(voter, { matchIndex });
    }
    return node;
  }

  it("waits for slow disks and hands over, instead of forcing an election", () => {
    const node = waiting();
    expect(node.view).toMatchObject({ role: "leader", held: null });
    node.ack(1);
    expect(sent(node.ack(2), "handover")).toHaveLength(1);
  });

  it("steps down once the voters stop replying", () => {
    const node = waiting();
    expect(node.view.role).toBe("leader");
    node.after(D).tick();
    expect(node.view.role).toBe("follower");
  });
});

describe("a member that becomes ineligible", () => {
  it("notifies its leader immediately, without acknowledging a round", () => {
    const node = new CoreFixture({ self: 1, hardState: hardStateOf(1) });
    node.receive(0, appendRequest(1));
    const notice = only(node.step({ kind: "setEligible", eligible: false }), "appendReply");
    expect(notice).toMatchObject({ eligible: false, round: 0, matchIndex: 0 });
  });
});

it("an ineligible leader resigns although its successor trails a busy log, which lets it catch up", () => {
  const node = new CoreFixture();
  node.elect();
  node.step({ kind: "setEligible", eligible: false });
  // Each reply arrives after the next entry has been appended.
  for (let turn = 0; turn < 3 && !node.view.revoked; turn += 1) {
    const matchIndex = node.view.lastIndex;
    node.after(10).step({ kind: "reserve", entries: 1 });
    node.persisted();
    node.ack(1, { matchIndex });
  }
  expect(node.view.revoked).toBe(true);
  expect(only(node.ack(1), "handover").cause).toBe("ineligible");
});

it("a locks-only leader hands over to no other locks-only voter, which would have to hand over again", () => {
  const node = new CoreFixture({ locksOnly: true });
  const replyOf = (position: number, eligible: boolean) => {
    const fields = { round: node.lastAppendTo(position).round, matchIndex: node.view.lastIndex, eligible };
    return node.receive(position, { ...appendReply(1, fields), ...(position === 1 && { locksOnly: true }) });
  };
  // An ineligible voter skips its first attempts.
  for (let attempt = 0; attempt < 5; attempt += 1) node.wake();
  node.elect(100);
  node.persisted();

  // The leader resigns during its wait, and its successor then loses its promotion.
  replyOf(1, false);
  replyOf(2, true);
  expect(node.view.revoked).toBe(true);
  replyOf(2, false);

  const { send } = node.after(100).tick();
  expect(send.filter(({ message }) => message.kind === "handover").map(({ to }) => to.id)).toEqual([memberAt(2).id]);
});
