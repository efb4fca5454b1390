/** Membership changes: when a leader may append one, its effects, and which members are notified (ADR 8). */
import { describe, expect, it } from "vitest";
import { AssertionError } from "../../../../src/base/assert.ts";
import { MAX_MEMBERS, MAX_REMOVED } from "../../../../src/base/limits.ts";
import { memberId } from "../../../../src/base/types.ts";
import type { MemberChange } from "../../../../src/core/raft/effect.ts";
import type { ConfigEntry } from "../../../../src/core/raft/entry.ts";
import { memberAt } from "../../../support/cluster.ts";
import {
  add,
  baseOf,
  config,
  configurationOf,
  demote,
  hardStateOf,
  noop,
  nowOf,
  promote,
  remove,
  votersOf,
} from "../../../support/entries.ts";
import { appendReply, appendRequest, voteRequest } from "../../../support/messages.ts";
import { eventsOf, sent, sentTo, CoreFixture } from "../../../support/core-fixture.ts";
import { D, U } from "../../../support/timing.ts";

/** Returns m0 as the holder, with voters m0 to m2 and learner m3. The whole log is committed. */
function holder(): CoreFixture {
  return new CoreFixture({ base: baseOf(configurationOf([0, 1, 2], [3])) }).hold();
}

/** Proposes the change, and returns the configuration that was appended, if any. */
function appended(node: CoreFixture, change: MemberChange): ConfigEntry["configuration"] | null {
  const entry = node.change(change).persist?.entries[0];
  return entry?.kind === "config" ? entry.configuration : null;
}

function commit(node: CoreFixture): void {
  node.persisted();
  node.ackAll();
}

describe("a membership change", () => {
  it.each([
    { change: add(4), voters: [0, 1, 2], learners: [3, 4] },
    { change: promote(3), voters: [0, 1, 2, 3], learners: [] },
    { change: demote(1), voters: [0, 2], learners: [1, 3] },
    { change: remove(1), voters: [0, 2], learners: [3] },
    { change: remove(3), voters: [0, 1, 2], learners: [] },
  ])("is a single entry that takes effect immediately: $change.kind", ({ change, voters, learners }) => {
    const node = holder();
    const effects = node.change(change);
    const configuration = configurationOf(voters, learners);
    expect(effects.persist?.entries).toEqual([config(3, 1, configuration)]);
    expect(node.view.configuration).toEqual(configuration);
    expect(node.core.committedConfiguration).toEqual(configurationOf([0, 1, 2], [3]));
    expect(eventsOf(effects, "configurationChanged")).toEqual([{ kind: "configurationChanged", configuration }]);
    const recipients = [...voters, ...learners].filter((position) => position !== 0);
    expect(effects.send.map(({ to }) => to)).toEqual(recipients.map(memberAt));
  });

  it.each([
    ["adds an existing voter", add(1)],
    ["adds an existing learner", add(3)],
    ["adds the leader", add(0)],
    ["promotes a voter", promote(1)],
    ["promotes a non-member", promote(9)],
    ["demotes a learner", demote(3)],
    ["demotes a non-member", demote(9)],
    ["demotes the leader", demote(0)],
    ["removes a non-member", remove(9)],
    ["removes the leader", remove(0)],
  ])("is ignored if it %s", (_, change) => {
    const node = holder();
    expect(node.change(change)).toMatchObject({ persist: null, send: [], events: [] });
  });

  it("cannot add a member to a full group", () => {
    const positions = [...Array(MAX_MEMBERS).keys()];
    const full = new CoreFixture({ base: baseOf(configurationOf([0, 1, 2], positions.slice(3))) }).hold();
    expect(appended(full, add(MAX_MEMBERS))).toBeNull();
    const almostFull = new CoreFixture({ base: baseOf(configurationOf([0, 1, 2], positions.slice(3, -1))) }).hold();
    expect(appended(almostFull, add(MAX_MEMBERS))).not.toBeNull();
  });

  it("cannot swap two members: the second change waits for the first to commit", () => {
    const node = holder();
    expect(appended(node, remove(1))).toEqual(configurationOf([0, 2], [3]));
    expect(appended(node, promote(3))).toBeNull();
    commit(node);
    node.ack(2);
    expect(appended(node, promote(3))).toMatchObject(configurationOf([0, 2, 3]));
  });
});

describe("an uncommitted promotion", () => {
  function promoting(voters: readonly number[]): CoreFixture {
    const node = new CoreFixture({ base: baseOf(configurationOf(voters, [3, 4])) }).hold();
    node.ack(3);
    node.change(promote(3));
    node.persisted();
    return node;
  }

  it("can be retracted by a sole voter, whose next change waits for that to commit", () => {
    const node = promoting([0]);
    expect([promote(4), add(5), remove(4)].map((change) => appended(node, change))).toEqual([null, null, null]);
    expect(appended(node, demote(3))).toEqual(configurationOf([0], [3, 4]));
    expect(appended(node, promote(3))).toBeNull();
    node.persisted();
    expect(appended(node, promote(3))).toEqual(configurationOf([0, 3], [4]));
  });

  it("blocks a demotion if there are other voters", () => {
    expect(appended(promoting([0, 1]), demote(1))).toBeNull();
  });
});

describe("a node may change the membership only", () => {
  it("if it is the leader", () => {
    const node = new CoreFixture({ hardState: hardStateOf(1) });
    node.receive(1, appendRequest(1));
    expect(node.core.mayChange(nowOf(node.nowMs))).toBe(false);
    expect(node.change(add(4))).toMatchObject({ persist: null, send: [], events: [] });
  });

  it("once an entry of its own term is committed (copycat#23)", () => {
    const node = new CoreFixture();
    node.elect();
    expect(appended(node, add(4))).toBeNull();
    node.persisted();
    expect(appended(node, add(4))).toBeNull();
    node.ackAll();
    expect(appended(node, add(4))).toEqual(configurationOf([0, 1, 2], [4]));
  });

  it("once a majority of the new voters has committed the previous change", () => {
    const node = holder();
    expect(appended(node, promote(3))).not.toBeNull();
    node.persisted();
    node.ack(1);
    expect(appended(node, remove(2)), "two of four are not a majority").toBeNull();
    node.ack(3);
    expect(appended(node, remove(2))).toEqual(configurationOf([0, 1, 3]));
  });

  it("once its wait is over, because previous leases depend on the previous quorums", () => {
    const node = new CoreFixture();
    node.elect(500);
    const electedAt = node.nowMs;
    commit(node);
    node.at(electedAt + 499);
    node.ackAll();
    expect(node.core.mayChange(nowOf(node.nowMs))).toBe(false);
    expect(appended(node, add(4))).toBeNull();
    node.at(electedAt + 500);
    node.ackAll();
    expect(appended(node, add(4))).not.toBeNull();
  });

  it("while it has not resigned", () => {
    const node = holder();
    node.resign(1);
    expect(appended(node, add(4))).toBeNull();
  });
});

describe("the lease", () => {
  it("depends on the new voters as soon as the change is appended", () => {
    const node = holder();
    node.after(300).tick();
    node.ack(1);
    const before = node.view.held?.end ?? 0;
    node.change(promote(3));
    expect(node.view.held, "m3 has acknowledged nothing yet").toBeNull();
    node.ack(3);
    expect(node.view.held, "an expired claim is not resumed").toBeNull();
    expect(before).toBeGreaterThan(node.nowMs);
  });

  it("continues from one voter to two if the second is up to date", () => {
    const node = new CoreFixture({ base: baseOf(configurationOf([0], [1])) });
    node.elect();
    for (let entries = 0; entries < 2; entries += 1) node.persisted();
    node.ack(1);
    const { tenure } = node.view.held ?? {};
    node.after(100).tick();
    node.ack(1);
    node.change(promote(1));
    expect(node.view.held?.tenure).toEqual(tenure);
    expect(node.view.held?.end).toBeCloseTo(node.nowMs + U);
    node.after(50).persisted();
    expect(node.view.held?.end, "the leader can no longer renew alone").toBeCloseTo(node.nowMs - 50 + U);
    node.ack(1);
    expect(node.view.commitIndex).toBe(3);

    // The leader of two voters lists its recovery ticket in entry 4.
    node.persisted();
    node.ack(1);
    node.change(remove(1));
    expect(node.view).toMatchObject({ configuration: votersOf(1), held: { tenure } });
    node.persisted();
    expect(node.view.commitIndex).toBe(5);
  });

  /** Issues a deadline, then shortens the lease by promoting m3, which has acknowledged nothing. */
  function shortenedLease(): { readonly node: CoreFixture; readonly deadline: number } {
    const node = holder();
    node.after(100).tick();
    node.ack(1);
    const deadline = node.view.held?.end ?? 0;
    node.change(promote(3));
    expect(node.view.held).toBeNull();
    // A recent reply makes m1 a possible successor, without acknowledging a round.
    node.at(deadline - 10).receive(1, appendReply(1, { round: 0, matchIndex: 2 }));
    return { node, deadline };
  }

  const handsOver = (node: CoreFixture, stopped: boolean): boolean => {
    node.step({ kind: "resign", to: "m1", stopped });
    node.persisted();
    node.ack(3);
    return sent(node.ack(1), "handover").length === 1;
  };

  it("is not handed over before a deadline that was issued before a change", () => {
    const { node, deadline } = shortenedLease();
    expect(handsOver(node.at(deadline - 1), false)).toBe(false);
    expect(sent(node.at(deadline).tick(), "handover")).toHaveLength(1);
  });

  it("is handed over once the latest deadline has passed or the application has stopped", () => {
    const passed = shortenedLease();
    expect(handsOver(passed.node.at(passed.deadline), false)).toBe(true);
    const stopped = shortenedLease();
    expect(handsOver(stopped.node.at(stopped.deadline - 1), true)).toBe(true);
  });
});

describe("a removed member", () => {
  it("receives the commit of its removal once, and no further messages", () => {
    const node = holder();
    const effects = node.change(remove(2));
    expect(sentTo(effects, 2)).toEqual([]);
    node.persisted();
    const committed = node.ack(1);
    const [finalAppend] = sentTo(committed, 2);
    expect(eventsOf(committed, "removed"), "the leader itself is not removed").toEqual([]);
    expect(finalAppend).toMatchObject({ kind: "appendRequest", commitIndex: 3 });
    expect(sentTo(node.after(100).tick(), 2)).toEqual([]);
    expect(node.view.peers.map(({ member }) => member)).toEqual([memberAt(1), memberAt(3)]);
  });

  it("is not notified until its own removal is committed, even if an earlier change commits", () => {
    const node = holder();
    node.change(add(4));
    const { round } = node.lastAppendTo(2);
    node.change(remove(1));
    node.persisted();
    const first = node.receive(2, appendReply(1, { round, matchIndex: 3 }));
    expect(node.core.committedConfiguration).toEqual(configurationOf([0, 1, 2], [3, 4]));
    expect(sentTo(first, 1)).toEqual([]);
    expect(sentTo(node.ack(2), 1)).toMatchObject([{ kind: "appendRequest", commitIndex: 4 }]);
  });

  it("reports its removal when the entry is committed, not when it is appended", () => {
    const node = new CoreFixture({ self: 2, hardState: hardStateOf(1) });
    const entries = [noop(1, 1), config(2, 1, configurationOf([0, 1]))];
    const received = node.receive(0, appendRequest(1, { entries, commitIndex: 1 }));
    expect(node.core.isMember).toBe(false);
    expect(eventsOf(received, "removed")).toEqual([]);
    const committed = node.receive(0, appendRequest(1, { prevIndex: 2, prevTerm: 1, commitIndex: 2 }));
    expect(eventsOf(committed, "removed")).toHaveLength(1);
    expect(node.core.isRemoved(memberAt(2).id)).toBe(true);
  });

  it("is never readmitted, whether the leader learned of the removal from the log or from a snapshot", () => {
    const node = holder();
    node.change(remove(2));
    commit(node);
    expect(node.core.removed).toEqual([memberAt(2).id]);
    expect(appended(node, add(2))).toBeNull();
    const successor = new CoreFixture({ base: baseOf(configurationOf([0, 1])), removed: [memberAt(2).id] }).hold();
    expect(appended(successor, add(2))).toBeNull();
  });

  it("has its late replies ignored", () => {
    const node = holder();
    node.change(remove(2));
    commit(node);
    const before = node.view;
    expect(node.receive(2, appendReply(1, { round: 3, matchIndex: 99 }))).toMatchObject({ persist: null, send: [] });
    expect(node.view).toEqual(before);
  });

  it("is forgotten after MAX_REMOVED others", () => {
    const ids = Array.from({ length: MAX_REMOVED }, (_, at) => memberId(String(1_000 + at).padStart(32, "0")));
    const node = new CoreFixture({ base: baseOf(configurationOf([0, 1, 2])), removed: ids }).hold();
    node.change(remove(2));
    commit(node);
    expect(node.core.removed).toEqual([memberAt(2).id, ...ids.slice(0, -1)]);
  });
});

describe("a leader of term 1 that returns", () => {
  it("replaces its uncommitted change with that of the new leader", () => {
    const node = holder();
    node.change(remove(1));
    node.persisted();
    const mine = node.view.configuration;
    const theirs = config(3, 2, configurationOf([0, 1, 2], [3, 4]));
    node.receive(1, appendRequest(2, { prevIndex: 2, prevTerm: 1, entries: [theirs] }));
    expect(mine).toEqual(configurationOf([0, 2], [3]));
    expect(node.view.configuration).toEqual(theirs.configuration);
    expect(node.core.removed).toEqual([]);
  });

  it("tolerates votes, appends and acks from unknown members", () => {
    const node = holder();
    expect(() => {
      node.receive(7, appendReply(1, { matchIndex: 2 }));
      node.receive(7, voteRequest(1));
      node.receive(7, appendRequest(0));
    }).not.toThrow(AssertionError);
    expect(node.at(node.nowMs + D).view.held).toBeNull();
  });
});
