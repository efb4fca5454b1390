/**
 * Ongaro's dissertation, section 9.6: preventing disruptions when a server rejoins the cluster (PreVote). Each test
 * checks one statement.
 */
import { describe, expect, it } from "vitest";
import { Cluster } from "../support/cluster.ts";
import { hardStateOf, logOf, nowOf } from "../support/entries.ts";
import { appendRequest, preVoteReply, preVoteRequest, voteRequest } from "../support/messages.ts";
import { eventsOf, only, sent, CoreFixture } from "../support/core-fixture.ts";
import { H, U, WINDOW } from "../support/timing.ts";

describe("9.6 the candidate", () => {
  it("9.6: requests PreVotes for the next term without changing its term or vote", () => {
    const node = new CoreFixture({ hardState: hardStateOf(4, 2), entries: logOf(1, 3) });
    const effects = node.wake();
    expect(effects.persist).toBeNull();
    for (const request of sent(effects, "preVoteRequest")) {
      expect(request).toMatchObject({ term: 5, lastIndex: 2, lastTerm: 3 });
    }
    expect(node.view).toMatchObject({ role: "preCandidate", term: 4 });
  });

  it("9.6: increments its term only after a majority has granted the PreVote", () => {
    const node = new CoreFixture({ voters: 5, hardState: hardStateOf(4) });
    node.wake();
    node.receive(1, preVoteReply(5, true));
    node.receive(1, preVoteReply(5, true));
    expect(node.view).toMatchObject({ role: "preCandidate", term: 4 });
    expect(node.receive(2, preVoteReply(5, true)).persist?.hardState).toMatchObject({ term: 5 });
    expect(node.view).toMatchObject({ role: "candidate", term: 5 });
  });

  it("9.6: keeps its term and retries later if a majority rejects the PreVote", () => {
    const node = new CoreFixture({ hardState: hardStateOf(4) });
    node.wake();
    node.receive(1, preVoteReply(4, false));
    const refused = node.receive(2, preVoteReply(4, false));
    expect(eventsOf(refused, "electionEnded")).toEqual([{ kind: "electionEnded", outcome: "refused", term: 4 }]);
    expect(node.view).toMatchObject({ role: "follower", term: 4 });
    const before = node.nowMs;
    node.wake();
    expect(node.nowMs - before).toBeLessThanOrEqual(WINDOW);
    expect(node.view.role).toBe("preCandidate");
  });

  it("9.6: backs off after repeated rejections, so that it does not flood a healthy group", () => {
    const node = new CoreFixture({ hardState: hardStateOf(4) });
    const waits = Array.from({ length: 8 }, () => {
      node.wake();
      const startedAt = node.nowMs;
      for (const from of [1, 2]) node.receive(from, preVoteReply(4, false));
      return node.core.wakeAt(nowOf(startedAt)) - startedAt;
    });
    for (const waitMs of waits.slice(0, 3)) expect(waitMs).toBeLessThanOrEqual(WINDOW);
    for (const waitMs of waits.slice(3)) expect(waitMs).toBeGreaterThanOrEqual(H);
  });

  it("9.6: does not increase its term during a long partition", () => {
    const node = new CoreFixture({ hardState: hardStateOf(4) });
    for (let attempt = 0; attempt < 100; attempt += 1) node.wake();
    expect(node.view.term).toBe(4);
    expect(node.hardState.term).toBe(4);
  });

  it("9.6: ignores PreVotes granted for another term", () => {
    const node = new CoreFixture({ hardState: hardStateOf(4) });
    node.wake();
    for (const from of [1, 2]) node.receive(from, preVoteReply(4, true));
    for (const from of [1, 2]) node.receive(from, preVoteReply(6, true));
    expect(node.view).toMatchObject({ role: "preCandidate", term: 4 });
  });

  it("9.6: abandons the PreVote when it receives an append from a leader", () => {
    const node = new CoreFixture({ hardState: hardStateOf(4) });
    node.wake();
    node.receive(1, appendRequest(4));
    for (const from of [1, 2]) node.receive(from, preVoteReply(5, true));
    expect(node.view).toMatchObject({ role: "follower", term: 4 });
  });

  it("9.6: ignores PreVotes that arrive after it has voted for another candidate", () => {
    const node = new CoreFixture({ hardState: hardStateOf(4) });
    node.wake();
    node.receive(2, voteRequest(4));
    node.receive(1, preVoteReply(5, true));
    expect(node.view).toMatchObject({ role: "follower", term: 4 });
  });
});

describe("9.6 the voter", () => {
  it.each([
    ["an equal log", 5, 2, 3, true],
    ["a longer log", 5, 3, 3, true],
    ["a shorter log", 5, 1, 3, false],
    ["an older last term", 5, 9, 2, false],
    ["the voter's current term", 4, 2, 3, false],
    ["an older term", 3, 2, 3, false],
  ])(
    "9.6: for a request with %s (term %d, last index %d of term %d), grants: %s",
    (_, atTerm, lastIndex, lastTerm, granted) => {
      const node = new CoreFixture({ hardState: hardStateOf(4), entries: logOf(1, 3) });
      const reply = only(node.receive(1, preVoteRequest(atTerm, lastIndex, lastTerm)), "preVoteReply");
      expect(reply).toEqual(preVoteReply(granted ? atTerm : 4, granted));
    },
  );

  it("9.6: grants only after the minimum election timeout has passed without a leader", () => {
    const node = new CoreFixture({ hardState: hardStateOf(4, null, 1) });
    node.receive(1, appendRequest(4));
    expect(only(node.at(U - 1).receive(2, preVoteRequest(5)), "preVoteReply").granted).toBe(false);
    expect(only(node.at(U).receive(2, preVoteRequest(5)), "preVoteReply").granted).toBe(true);
  });

  it("9.6: assumes after a restart that it has just had contact with a leader", () => {
    const node = new CoreFixture({ hardState: hardStateOf(4, null, 1), bootedAtMs: 5_000 });
    expect(only(node.at(5_000 + U - 1).receive(2, preVoteRequest(5)), "preVoteReply").granted).toBe(false);
    expect(only(node.at(5_000 + U).receive(2, preVoteRequest(5)), "preVoteReply").granted).toBe(true);
    const newcomer = new CoreFixture({ hardState: hardStateOf(4) });
    expect(only(newcomer.receive(2, preVoteRequest(5)), "preVoteReply").granted).toBe(true);
  });

  it("9.6: responds without changing its term, vote or election timer, and without a disk write", () => {
    const node = new CoreFixture({ hardState: hardStateOf(4, 2) });
    const wakeAt = node.core.wakeAt(nowOf(0));
    const effects = node.receive(1, preVoteRequest(9));
    expect(only(effects, "preVoteReply").granted).toBe(true);
    expect(effects.persist).toBeNull();
    expect(node.view.term).toBe(4);
    expect(node.core.wakeAt(nowOf(0))).toBe(wakeAt);
  });

  it("9.6: may grant PreVotes to several candidates", () => {
    const node = new CoreFixture({ hardState: hardStateOf(4) });
    for (const from of [1, 2, 1]) {
      expect(only(node.receive(from, preVoteRequest(5)), "preVoteReply").granted).toBe(true);
    }
  });

  it("9.6: includes its newer term in a rejection, so that a stale candidate catches up without disruption", () => {
    const node = new CoreFixture({ hardState: hardStateOf(9, null, 1) });
    const rejection = only(node.receive(1, preVoteRequest(5, 9, 9)), "preVoteReply");
    expect(rejection).toEqual(preVoteReply(9, false));
    const behind = new CoreFixture({ hardState: hardStateOf(4) });
    behind.wake();
    behind.receive(1, rejection);
    expect(behind.view).toMatchObject({ role: "follower", term: 9 });
  });
});

describe("9.6 the group", () => {
  it("9.6: keeps its leader when a server with a long but outdated log rejoins", () => {
    const behind = { hardState: hardStateOf(3, 2, 1), entries: logOf(1) };
    const outdated = { hardState: hardStateOf(3, 2, 1), entries: logOf(1, 3, 3, 3, 3, 3, 3, 3) };
    const cluster = new Cluster({ size: 3, stored: [behind, behind, outdated] });
    cluster.isolate(2);
    cluster.run(2_000);
    const [leader = -1] = cluster.holders();
    const before = cluster.core(leader).view(cluster.now).term;
    cluster.run(5_000);
    cluster.heal();
    cluster.run(5_000);
    expect(cluster.holders()).toEqual([leader]);
    expect(cluster.core(leader).view(cluster.now).term).toBe(before);
    expect(cluster.core(2).view(cluster.now).leader).toBe(cluster.members[leader]?.id);
    expect(cluster.disk(2).entries).toEqual(cluster.disk(leader).entries);
  });

  it("9.6: elects a new leader in the next term after the leader crashes", () => {
    for (let seed = 1; seed <= 20; seed += 1) {
      const cluster = new Cluster({ size: 5, seed });
      cluster.run(2_000);
      const old = cluster.leader();
      cluster.crash(old);
      cluster.run(2_500);
      expect(cluster.holders()).toHaveLength(1);
      expect(cluster.core(cluster.leader()).view(cluster.now).term).toBe(2);
    }
  });
});
