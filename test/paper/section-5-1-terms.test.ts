/**
 * Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm (Extended Version)", 2014, section 5.1:
 * terms. Each test checks one statement.
 */
import { describe, expect, it } from "vitest";
import type { Message } from "../../src/core/raft/message.ts";
import { hardStateOf } from "../support/entries.ts";
import { appendReply, appendRequest, preVoteReply, voteReply, voteRequest } from "../support/messages.ts";
import { eventsOf, only, CoreFixture } from "../support/core-fixture.ts";

/** Returns every kind of message from which a node can learn of a newer term. */
function messagesWithTerm(atTerm: number): readonly (readonly [string, Message])[] {
  return [
    ["an append request", appendRequest(atTerm)],
    ["a rejected append reply", appendReply(atTerm, { accepted: false })],
    ["an accepted append reply", appendReply(atTerm)],
    ["a vote request", voteRequest(atTerm, 9, 9)],
    ["a vote request with an outdated log", voteRequest(atTerm, 0, 0)],
    ["a rejected vote", voteReply(atTerm, false)],
    ["a granted vote", voteReply(atTerm, true)],
    ["a rejected PreVote", preVoteReply(atTerm, false)],
  ];
}

function inTerm(atTerm: number, votedFor: number | null = null): CoreFixture {
  return new CoreFixture({ hardState: hardStateOf(atTerm, votedFor) });
}

describe("5.1 terms", () => {
  it("5.1: a candidate starts an election by incrementing its term", () => {
    const node = inTerm(4);
    node.campaign();
    expect(node.view.term).toBe(5);
  });

  it.each(messagesWithTerm(9))("5.1: a follower adopts a higher term from %s", (_, message) => {
    const node = inTerm(4, 1);
    node.receive(2, message);
    expect(node.view.term).toBe(9);
    expect(node.hardState).toMatchObject({ term: 9 });
  });

  it.each(messagesWithTerm(9))("5.1: a candidate becomes a follower on a higher term in %s", (_, message) => {
    const node = inTerm(4);
    node.campaign();
    const effects = node.receive(2, message);
    expect(node.view).toMatchObject({ role: "follower", term: 9 });
    expect(eventsOf(effects, "roleChanged")).toEqual([{ kind: "roleChanged", role: "follower", term: 9 }]);
  });

  it.each(messagesWithTerm(9))("5.1: a leader becomes a follower on a higher term in %s", (_, message) => {
    const node = inTerm(4).hold();
    node.receive(2, message);
    expect(node.view).toMatchObject({ role: "follower", term: 9, held: null });
  });

  it.each(messagesWithTerm(9))("5.1: a higher term from %s is persisted before anything is sent", (_, message) => {
    const node = inTerm(4);
    const { persist } = node.receive(2, message);
    expect(persist?.hardState).toMatchObject({ term: 9 });
  });

  it("5.1: an append from a stale term is rejected with the current term and changes nothing", () => {
    const node = inTerm(4);
    const effects = node.receive(1, appendRequest(3));
    expect(only(effects, "appendReply")).toMatchObject({ accepted: false, term: 4 });
    expect(effects.persist).toBeNull();
    expect(node.view).toMatchObject({ term: 4, leader: null });
  });

  it("5.1: a vote request from a stale term is rejected with the current term and changes nothing", () => {
    const node = inTerm(4);
    const effects = node.receive(1, voteRequest(3, 9, 9));
    expect(only(effects, "voteReply")).toMatchObject({ granted: false, term: 4 });
    expect(effects.persist).toBeNull();
  });

  it("5.1: a vote from a stale term is ignored", () => {
    const node = inTerm(4);
    node.campaign();
    for (const from of [1, 2]) node.receive(from, voteReply(4, true));
    expect(node.view.role).toBe("candidate");
  });

  it("5.1: an append reply from a stale term is ignored", () => {
    const node = inTerm(4);
    node.elect();
    node.persisted();
    for (const from of [1, 2]) node.receive(from, appendReply(4, { round: 1, matchIndex: 1 }));
    expect(node.view).toMatchObject({ role: "leader", term: 5, commitIndex: 0, isLeaseValid: false });
  });

  it("5.1: the term never decreases", () => {
    const node = inTerm(9);
    for (const atTerm of [0, 3, 8]) {
      for (const [, message] of messagesWithTerm(atTerm)) node.receive(1, message);
      expect(node.view.term).toBe(9);
    }
  });

  it("5.1: the current term and the vote survive a restart", () => {
    const node = inTerm(4);
    node.receive(2, voteRequest(6));
    const restarted = new CoreFixture({ hardState: node.hardState });
    expect(restarted.view.term).toBe(6);
    expect(only(restarted.receive(1, voteRequest(6)), "voteReply").granted).toBe(false);
    expect(only(restarted.receive(2, voteRequest(6)), "voteReply").granted).toBe(true);
  });
});
