/**
 * Raft paper (extended version, 2014), section 5.2: leader election. Each test checks one statement.
 *
 * tenure adds a PreVote before the election and a wait after it. Those have their own test files; this one covers the
 * election itself.
 */
import { describe, expect, it } from "vitest";
import { Cluster } from "../support/cluster.ts";
import { hardStateOf, logOf, nowOf } from "../support/entries.ts";
import { appendRequest, voteReply, voteRequest } from "../support/messages.ts";
import { eventsOf, only, positionOf, sent, CoreFixture } from "../support/core-fixture.ts";
import { D, H, U, WINDOW } from "../support/timing.ts";

describe("5.2 followers", () => {
  it("5.2: a server starts as a follower, even if it was the leader of its current term", () => {
    expect(new CoreFixture().view.role).toBe("follower");
    expect(new CoreFixture({ hardState: hardStateOf(4, 0) }).view).toMatchObject({ role: "follower", leader: null });
  });

  it("5.2: a server remains a follower while it receives appends from a leader", () => {
    const node = new CoreFixture();
    for (let at = 0; at < 20 * U; at += U - 1) {
      node.at(at).receive(1, appendRequest(1, { round: at + 1 }));
      expect(node.core.wakeAt(nowOf(at))).toBeGreaterThanOrEqual(at + U);
      node.tick();
      expect(node.view).toMatchObject({ role: "follower", term: 1, leader: node.configuration.voters[1]?.id });
    }
  });

  it("5.2: a follower starts an election after an election timeout without appends", () => {
    const node = new CoreFixture();
    node.receive(1, appendRequest(1));
    const effects = node.wake();
    expect(node.nowMs).toBeGreaterThanOrEqual(U);
    expect(node.view.role).toBe("preCandidate");
    expect(sent(effects, "preVoteRequest")).toHaveLength(2);
  });

  it("5.2: a follower sends no unsolicited messages before its timeout", () => {
    const node = new CoreFixture();
    node.receive(1, appendRequest(1));
    expect(node.at(U - 1).tick().send).toEqual([]);
  });
});

describe("5.2 candidates", () => {
  it("5.2: a candidate increments its term, votes for itself, and requests votes from all other servers", () => {
    const node = new CoreFixture({ voters: 5, hardState: hardStateOf(3), entries: logOf(1, 1, 3) });
    const effects = node.campaign();
    expect(node.view).toMatchObject({ role: "candidate", term: 4, leader: null });
    expect(effects.persist?.hardState).toMatchObject({ term: 4, votedFor: node.configuration.voters[0]?.id });
    expect(effects.send.map(({ to }) => positionOf(to))).toEqual([1, 2, 3, 4]);
    for (const request of sent(effects, "voteRequest")) {
      expect(request).toMatchObject({ term: 4, lastIndex: 3, lastTerm: 3 });
    }
  });

  it.each([
    [1, 0],
    [2, 1],
    [3, 1],
    [4, 2],
    [5, 2],
    [6, 3],
    [7, 3],
  ])("5.2: among %d servers, a candidate needs its own vote and %d more", (voters, needed) => {
    const node = new CoreFixture({ voters });
    node.campaign();
    for (let from = 1; from <= needed; from += 1) {
      expect(node.view.role).toBe("candidate");
      node.receive(from, voteReply(node.view.term, true));
    }
    expect(node.view.role).toBe("leader");
  });

  it("5.2: a duplicated vote counts once", () => {
    const node = new CoreFixture({ voters: 5 });
    node.campaign();
    for (let times = 0; times < 4; times += 1) node.receive(1, voteReply(1, true));
    expect(node.view.role).toBe("candidate");
  });

  it("5.2: each server votes for at most one candidate in a term, first come, first served", () => {
    const node = new CoreFixture();
    expect(only(node.receive(1, voteRequest(1)), "voteReply").granted).toBe(true);
    expect(only(node.receive(2, voteRequest(1)), "voteReply").granted).toBe(false);
    expect(only(node.receive(1, voteRequest(1)), "voteReply").granted).toBe(true);
    expect(only(node.receive(2, voteRequest(2)), "voteReply").granted).toBe(true);
  });

  it("5.2: a vote is durable before it is sent", () => {
    const node = new CoreFixture();
    const effects = node.receive(2, voteRequest(1));
    expect(effects.persist?.hardState).toMatchObject({ term: 1, votedFor: node.configuration.voters[2]?.id });
    expect(only(effects, "voteReply").granted).toBe(true);
  });

  it("5.2: a vote is also persisted when the term does not change", () => {
    const node = new CoreFixture({ hardState: hardStateOf(4) });
    const effects = node.receive(2, voteRequest(4));
    expect(only(effects, "voteReply").granted).toBe(true);
    expect(effects.persist?.hardState).toMatchObject({ term: 4, votedFor: node.configuration.voters[2]?.id });
    expect(node.receive(2, voteRequest(4)).persist).toBeNull();
  });

  it("5.2: a candidate does not vote for another candidate in its term", () => {
    const node = new CoreFixture();
    node.campaign();
    expect(only(node.receive(1, voteRequest(1, 9, 1)), "voteReply").granted).toBe(false);
    expect(node.view.role).toBe("candidate");
  });

  it("5.2: a winner immediately sends heartbeats to all other servers", () => {
    const node = new CoreFixture({ voters: 5 });
    const effects = node.elect();
    expect(effects.send.map(({ to, message }) => [positionOf(to), message.kind, message.term])).toEqual(
      [1, 2, 3, 4].map((to) => [to, "appendRequest", 1]),
    );
  });

  it("5.2: a leader sends periodic heartbeats to prevent new elections", () => {
    const node = new CoreFixture();
    node.elect();
    const elected = node.nowMs;
    for (let round = 2; round < 6; round += 1) {
      const effects = node.wake();
      expect(node.nowMs).toBeCloseTo(elected + (round - 1) * H, 6);
      expect(sent(effects, "appendRequest").map((request) => request.round)).toEqual([round, round]);
      node.ackAll();
    }
  });

  it.each([5, 6])("5.2: a candidate in term 5 becomes a follower on an append of term %d", (leaderTerm) => {
    const node = new CoreFixture({ hardState: hardStateOf(4) });
    node.campaign();
    node.receive(1, appendRequest(leaderTerm));
    expect(node.view).toMatchObject({ role: "follower", term: leaderTerm, leader: node.configuration.voters[1]?.id });
  });

  it("5.2: a candidate rejects an append from a lower term and remains a candidate", () => {
    const node = new CoreFixture({ hardState: hardStateOf(4) });
    node.campaign();
    expect(only(node.receive(1, appendRequest(4)), "appendReply")).toMatchObject({ accepted: false, term: 5 });
    expect(node.view).toMatchObject({ role: "candidate", term: 5 });
  });

  it("5.2: a candidate that neither wins nor loses times out and starts an election in the next term", () => {
    const node = new CoreFixture({ voters: 4 });
    node.campaign();
    node.receive(1, voteReply(1, true));
    node.receive(2, voteReply(1, false));
    const started = node.nowMs;
    expect(eventsOf(node.wake(), "electionEnded")).toEqual([{ kind: "electionEnded", outcome: "lost", term: 1 }]);
    // Long enough for an election on a slow disk, and randomized so that the split vote does not repeat.
    expect(node.nowMs - started).toBeGreaterThanOrEqual(D / 2);
    expect(node.nowMs - started).toBeLessThanOrEqual(D / 2 + WINDOW);
    node.campaign();
    expect(node.view).toMatchObject({ role: "candidate", term: 2 });
  });

  it("5.2: votes from a split election do not count in the next term", () => {
    const node = new CoreFixture({ voters: 4 });
    node.campaign();
    node.receive(1, voteReply(1, true));
    node.campaign();
    for (const from of [2, 3]) node.receive(from, voteReply(1, true));
    node.receive(1, voteReply(2, true));
    expect(node.view).toMatchObject({ role: "candidate", term: 2 });
  });
});

describe("5.2 randomized timeouts", () => {
  const draws = Array.from({ length: 400 }, (_, seed) => {
    const node = new CoreFixture({ seed });
    node.receive(1, appendRequest(1));
    return node.core.wakeAt(nowOf(0));
  });

  it("5.2: are chosen from a fixed interval, between U and D after the last append", () => {
    expect(Math.min(...draws)).toBeGreaterThanOrEqual(U);
    expect(Math.max(...draws)).toBeLessThan(U + WINDOW);
  });

  it("5.2: cover the whole interval, so that usually a single server times out first", () => {
    const eighths = new Set(draws.map((at) => Math.floor(((at - U) / WINDOW) * 8)));
    expect(eighths).toEqual(new Set([0, 1, 2, 3, 4, 5, 6, 7]));
    expect(new Set(draws).size).toBeGreaterThan(390);
  });

  it("5.2: are chosen again at the start of each election", () => {
    const node = new CoreFixture();
    const waits = Array.from({ length: 30 }, () => {
      const before = node.nowMs;
      node.wake();
      return node.core.wakeAt(nowOf(node.nowMs)) - Math.max(before, node.nowMs);
    });
    expect(new Set(waits).size).toBe(30);
    for (const waitMs of waits) expect(waitMs).toBeGreaterThanOrEqual(H);
  });

  it("5.2: resolve split votes within a few terms, for every group size and seed", () => {
    for (let seed = 1; seed <= 40; seed += 1) {
      const cluster = new Cluster({ size: 2 + (seed % 4), seed });
      cluster.run(2_000);
      expect(cluster.core(cluster.leader()).view(cluster.now).term).toBeLessThanOrEqual(3);
    }
  });
});

describe("5.2 election safety (figure 3)", () => {
  it("figure 3: at most one leader can be elected in a term", () => {
    for (let seed = 1; seed <= 30; seed += 1) {
      const cluster = new Cluster({ size: 5, seed });
      for (let turn = 0; turn < 4; turn += 1) {
        cluster.isolate((seed + turn) % 5);
        cluster.run(1_500);
        cluster.heal();
        cluster.run(700);
      }
      const leaders = cluster.events.flatMap(({ member, event }) =>
        event.kind === "roleChanged" && event.role === "leader" ? [{ term: event.term, name: member.name }] : [],
      );
      expect(leaders.length).toBeGreaterThan(0);
      expect(new Set(leaders.map((leader) => leader.term)).size).toBe(leaders.length);
    }
  });

  it("figure 3: a leader fails an assertion on an append from another leader of its term", () => {
    const node = new CoreFixture();
    node.elect();
    expect(() => node.receive(1, appendRequest(1))).toThrow("one leader at a time");
  });
});
