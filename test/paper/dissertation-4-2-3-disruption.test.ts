/**
 * Ongaro's dissertation, section 4.2.3: disruptive servers, and the PreVote of section 9.6 as the remedy. Each test
 * checks one statement.
 *
 * In the dissertation, servers drop vote requests while they have an active leader. tenure rejects only PreVotes. It
 * responds to any vote request that arrives regardless, because safety does not depend on rejecting votes.
 */
import { describe, expect, it } from "vitest";
import { Cluster } from "../support/cluster.ts";
import { appendRequest, preVoteRequest, voteRequest } from "../support/messages.ts";
import { only, CoreFixture } from "../support/core-fixture.ts";
import { D, U } from "../support/timing.ts";

describe("4.2.3 a server with an active leader", () => {
  it("4.2.3: rejects PreVotes within the minimum election timeout", () => {
    const node = new CoreFixture();
    node.receive(1, appendRequest(4));
    node.at(U - 0.001);
    expect(only(node.receive(2, preVoteRequest(5, 9, 9)), "preVoteReply")).toMatchObject({ granted: false, term: 4 });
    node.at(U);
    expect(only(node.receive(2, preVoteRequest(5, 9, 9)), "preVoteReply")).toMatchObject({ granted: true, term: 5 });
  });

  it("4.2.3: derives that timeout from the leader's lease duration, not from its own", () => {
    const node = new CoreFixture();
    node.receive(1, appendRequest(4, { leaseDurationMs: 5 * D }));
    node.at(5 * U - 0.001).tick();
    expect(only(node.receive(2, preVoteRequest(5, 9, 9)), "preVoteReply").granted).toBe(false);
    expect(node.view.role).toBe("follower");
  });

  it("4.2.3: as the leader, rejects PreVotes only while its lease is valid", () => {
    const node = new CoreFixture().hold();
    node.at(node.nowMs + U - 0.001);
    expect(only(node.receive(2, preVoteRequest(5, 99, 4)), "preVoteReply").granted).toBe(false);
    node.after(0.001);
    expect(only(node.receive(2, preVoteRequest(5, 99, 4)), "preVoteReply").granted).toBe(true);
  });

  it("3.10 in 4.2.3: still grants a vote request, because some disruptions are intended", () => {
    const node = new CoreFixture();
    node.receive(1, appendRequest(4));
    expect(only(node.receive(2, voteRequest(5)), "voteReply").granted).toBe(true);
  });
});

describe("4.2.3 a group with a disruptive server", () => {
  it("4.2.3: keeps its leader and term when a server can send but not receive", () => {
    for (let seed = 1; seed <= 10; seed += 1) {
      const cluster = new Cluster({ size: 3, seed });
      cluster.run(2_000);
      const [leader = -1] = cluster.holders();
      const sendOnly = (leader + 1) % 3;
      for (const from of [0, 1, 2]) if (from !== sendOnly) cluster.cut(from, sendOnly);
      const before = cluster.core(leader).view(cluster.now).term;
      for (let check = 0; check < 50; check += 1) {
        cluster.run(100);
        expect(cluster.holders()).toEqual([leader]);
      }
      expect(cluster.core(leader).view(cluster.now).term).toBe(before);
      expect(cluster.core(sendOnly).view(cluster.now).term).toBe(before);
    }
  });

  it("4.2.3: keeps its term when a partitioned server returns", () => {
    for (let seed = 1; seed <= 10; seed += 1) {
      const cluster = new Cluster({ size: 5, seed });
      cluster.run(2_000);
      const [leader = -1] = cluster.holders();
      cluster.isolate((leader + 1) % 5);
      cluster.run(10_000);
      cluster.heal();
      cluster.run(5_000);
      expect(cluster.holders()).toEqual([leader]);
      expect(cluster.core(leader).view(cluster.now)).toMatchObject({ term: 1, history: { length: 1 } });
    }
  });
});
