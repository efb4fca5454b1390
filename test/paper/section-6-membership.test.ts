/**
 * Raft paper (extended version, 2014), section 6, and Ongaro's dissertation, chapter 4: how a server uses the
 * configuration entries in its log. dissertation-4-1-changes.test.ts covers when a leader appends them.
 *
 * tenure does not use the paper's joint consensus. It adds or removes one server at a time (dissertation, 4.1).
 */
import { describe, expect, it } from "vitest";
import { majoritySize } from "../../src/core/lease/majority.ts";
import { baseOf, config, configurationOf, hardStateOf, logOf, noop, nowOf, votersOf } from "../support/entries.ts";
import {
  appendReply,
  appendRequest,
  preVoteReply,
  preVoteRequest,
  voteReply,
  voteRequest,
} from "../support/messages.ts";
import { eventsOf, only, positionOf, raftNode, CoreFixture } from "../support/core-fixture.ts";

const FOUR = configurationOf([0, 1, 2, 3]);

/** Returns m0 of a three-voter group, with an uncommitted four-voter configuration at the end of its log. */
function withEntry(): CoreFixture {
  return new CoreFixture({ hardState: hardStateOf(1), entries: [noop(1, 1), config(2, 1, FOUR)] });
}

function preVoteRecipients(node: CoreFixture): readonly number[] {
  return node.wake().send.map(({ to }) => positionOf(to));
}

describe("6 and 4.1 configurations", () => {
  it("6: a server uses the latest configuration in its log, committed or not", () => {
    const node = withEntry();
    expect(node.view).toMatchObject({ commitIndex: 0, configuration: FOUR });
    expect(preVoteRecipients(node)).toEqual([1, 2, 3]);
  });

  it("6: a follower campaigns among the new voters as soon as it has appended the configuration", () => {
    const node = new CoreFixture();
    node.receive(1, appendRequest(1, { entries: [noop(1, 1), config(2, 1, FOUR)] }));
    expect(node.view.commitIndex).toBe(0);
    expect(preVoteRecipients(node)).toEqual([1, 2, 3]);
  });

  it("4.1: truncating a configuration restores the previous one", () => {
    const node = withEntry();
    node.receive(1, appendRequest(2, { prevIndex: 1, prevTerm: 1, entries: [noop(2, 2)] }));
    expect(node.view.configuration).toEqual(votersOf(3));
    expect(preVoteRecipients(node)).toEqual([1, 2]);
  });

  it("4.1: elections need a majority of the new configuration", () => {
    const node = withEntry();
    node.wake();
    node.receive(1, preVoteReply(2, true));
    expect(node.view.role).toBe("preCandidate");
    node.receive(3, preVoteReply(2, true));
    expect(node.view.role).toBe("candidate");
    node.receive(1, voteReply(2, true));
    expect(node.view.role).toBe("candidate");
    node.receive(3, voteReply(2, true));
    expect(node.view.role).toBe("leader");
  });

  it("4.1: commits and the lease need a majority of the new configuration", () => {
    const node = withEntry();
    node.wake();
    for (const from of [1, 3]) node.receive(from, preVoteReply(2, true));
    for (const from of [1, 3]) node.receive(from, voteReply(2, true));
    node.persisted();
    node.ack(1);
    expect(node.view).toMatchObject({ commitIndex: 0, isLeaseValid: false });
    node.ack(3);
    expect(node.view).toMatchObject({ commitIndex: 4, isLeaseValid: true });
  });

  it("4.1: majorities of two configurations that differ by one server always intersect", () => {
    for (let size = 1; size < 128; size += 1) {
      expect(majoritySize(size) + majoritySize(size + 1)).toBeGreaterThan(size + 1);
    }
  });

  it("4.1: a server that is not in the latest configuration does not campaign", () => {
    const node = new CoreFixture({
      hardState: hardStateOf(1),
      entries: [noop(1, 1), config(2, 1, configurationOf([1, 2]))],
    });
    expect(preVoteRecipients(node)).toEqual([]);
    expect(node.view.role).toBe("follower");
  });

  it("4.1: a server handles requests from servers outside its configuration", () => {
    const node = new CoreFixture({ hardState: hardStateOf(1) });
    expect(only(node.receive(4, voteRequest(2, 5, 1)), "voteReply").granted).toBe(true);
    expect(only(node.receive(4, appendRequest(2)), "appendReply").accepted).toBe(true);
    expect(node.view.leader).not.toBeNull();
  });
});

describe("6 and 4.2.1 learners", () => {
  const learner = baseOf(configurationOf([0, 1, 2], [3]));

  it("6: a new server joins as a learner, which receives all entries but counts toward no majority", () => {
    const node = raftNode({ base: learner, voters: 3 });
    node.elect();
    node.persisted();
    expect(node.lastAppendTo(3).entries).toEqual([noop(1, 1)]);
    node.ack(3);
    expect(node.view).toMatchObject({ commitIndex: 0, isLeaseValid: false });
    node.ack(1);
    expect(node.view.commitIndex).toBe(1);
  });

  it("4.2.1: a candidate requests no vote from a learner and ignores its replies", () => {
    const node = new CoreFixture({ base: learner });
    expect(preVoteRecipients(node)).toEqual([1, 2]);
    node.receive(3, preVoteReply(1, true));
    expect(node.view.role).toBe("preCandidate");
    node.receive(1, preVoteReply(1, true));
    node.receive(3, voteReply(1, true));
    expect(node.view.role).toBe("candidate");
  });

  it("4.2.1: a learner's promise causes no wait, and its vote does not affect the outcome", () => {
    const node = new CoreFixture({ base: learner });
    node.campaign();
    node.receive(3, voteReply(1, true, 9_000));
    expect(eventsOf(node.receive(1, voteReply(1, true)), "waiting")).toEqual([]);
    const loser = new CoreFixture({ base: baseOf(configurationOf([0, 1, 2], [3, 4])) });
    loser.campaign();
    loser.receive(1, voteReply(1, false));
    loser.receive(3, voteReply(1, true));
    expect(loser.view.role).toBe("candidate");
    loser.receive(2, voteReply(1, false));
    expect(loser.view.role).toBe("follower");
  });

  it("4.2.1: a learner never campaigns, however long it has no leader", () => {
    const node = new CoreFixture({ self: 3, base: learner });
    for (let attempt = 0; attempt < 20; attempt += 1) expect(node.wake().send).toEqual([]);
    expect(node.view).toMatchObject({ role: "follower", term: 0 });
  });

  it("4.2.1: a learner stores, acknowledges and applies like any follower", () => {
    const node = new CoreFixture({ self: 3, base: learner });
    const effects = node.receive(0, appendRequest(1, { entries: logOf(1, 1), commitIndex: 2 }));
    expect(only(effects, "appendReply")).toMatchObject({ accepted: true, matchIndex: 2 });
    expect(effects.apply).toHaveLength(2);
  });

  it("4.2.1: a promoted learner campaigns as a voter", () => {
    const promoted = [noop(1, 1), config(2, 1, FOUR)];
    const node = new CoreFixture({ self: 3, base: learner, hardState: hardStateOf(1), entries: promoted });
    expect(preVoteRecipients(node)).toEqual([0, 1, 2]);
  });

  it("4.2.2: votes and acknowledgements from a removed server are ignored", () => {
    const node = new CoreFixture({ hardState: hardStateOf(1), entries: [config(1, 1, configurationOf([0, 1]))] });
    node.wake();
    node.receive(2, preVoteReply(2, true));
    expect(node.view.role).toBe("preCandidate");
    node.receive(1, preVoteReply(2, true));
    node.receive(2, voteReply(2, true));
    expect(node.view.role).toBe("candidate");
    node.receive(1, voteReply(2, true));
    node.persisted();
    node.receive(2, appendReply(2, { round: 1, matchIndex: 2 }));
    expect(node.view).toMatchObject({ role: "leader", commitIndex: 0, isLeaseValid: false });
  });
});

describe("6 and 4.2.3 disruptive servers", () => {
  it("6: a removed server's PreVote is rejected while a leader is active, and the term is unchanged", () => {
    const node = new CoreFixture({ hardState: hardStateOf(1), entries: [config(1, 1, configurationOf([0, 1, 2]))] });
    node.receive(1, appendRequest(1, { prevIndex: 1, prevTerm: 1 }));
    const effects = node.receive(4, preVoteRequest(9, 9, 1));
    expect(only(effects, "preVoteReply").granted).toBe(false);
    expect(node.view.term).toBe(1);
    expect(node.core.wakeAt(nowOf(0))).toBeGreaterThan(0);
  });
});
