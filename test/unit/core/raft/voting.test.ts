/** How priorities and IDs order otherwise equal candidates. Election safety is tested in test/paper. */
import { describe, expect, it } from "vitest";
import { Cluster } from "../../../support/cluster.ts";
import { hardStateOf, logOf } from "../../../support/entries.ts";
import { appendRequest, preVoteRequest, voteRequest } from "../../../support/messages.ts";
import { only, sent, CoreFixture, type CoreFixtureOptions } from "../../../support/core-fixture.ts";
import { H } from "../../../support/timing.ts";

/** Returns m1 of three voters, with two entries of term 1 and no contact with a leader yet. */
function voter(options: CoreFixtureOptions = {}): CoreFixture {
  return new CoreFixture({ self: 1, hardState: hardStateOf(1), entries: logOf(1, 1), ...options });
}

function grants(node: CoreFixture, from: number, lastIndex: number, priority: number): boolean {
  return only(node.receive(from, preVoteRequest(2, lastIndex, 1, priority)), "preVoteReply").granted;
}

describe("a PreVote request with a lower priority", () => {
  it("makes a node with an equal log campaign immediately instead", () => {
    const node = voter({ priority: 5 });
    const effects = node.receive(0, preVoteRequest(2, 2, 1, 4));
    expect(only(effects, "preVoteReply").granted).toBe(false);
    expect(sent(effects, "preVoteRequest").map(({ priority }) => priority)).toEqual([5, 5]);
    expect(node.view).toMatchObject({ role: "preCandidate", term: 1 });
  });

  it("is granted by a node with a shorter log", () => {
    expect(grants(voter({ priority: 5 }), 0, 3, 4)).toBe(true);
  });

  it("is granted by a node whose priority is not higher", () => {
    expect(grants(voter({ priority: 4 }), 0, 2, 4)).toBe(true);
    expect(grants(voter({ priority: 3 }), 0, 2, 4)).toBe(true);
  });

  it("is granted by an ineligible node and by a non-voter", () => {
    const ineligible = voter({ priority: 5 });
    ineligible.step({ kind: "setEligible", eligible: false });
    expect(grants(ineligible, 0, 2, 4)).toBe(true);
    const learner = voter({ priority: 5, self: 7 });
    expect(grants(learner, 0, 2, 4)).toBe(true);
  });

  it("is rejected during the node's first attempt, without restarting that attempt", () => {
    const node = voter({ priority: 5 });
    node.wake();
    for (const from of [0, 2, 0]) {
      const effects = node.receive(from, preVoteRequest(2, 2, 1, 4));
      expect(only(effects, "preVoteReply").granted).toBe(false);
      expect(sent(effects, "preVoteRequest")).toEqual([]);
    }
  });

  it("is granted from the second attempt on, so that no node can block an election", () => {
    const node = voter({ priority: 5 });
    node.wake();
    expect(grants(node, 0, 2, 4)).toBe(false);
    node.wake();
    expect(grants(node, 0, 2, 4)).toBe(true);
    expect(node.view.role).toBe("follower");
  });

  it("is rejected again after the next loss of a leader, which resets the attempt count", () => {
    const node = voter({ priority: 5 });
    node.wake();
    node.wake();
    node.receive(0, appendRequest(1, { prevIndex: 2, prevTerm: 1 }));
    node.wake();
    expect(grants(node, 0, 2, 4)).toBe(false);
  });
});

describe("an ineligible node", () => {
  it("skips five attempts and then campaigns, because it may be the only node with all committed entries", () => {
    const node = voter();
    node.step({ kind: "setEligible", eligible: false });
    for (let attempt = 0; attempt < 5; attempt += 1) expect(node.wake().send).toEqual([]);
    expect(node.view.role).toBe("follower");
    expect(sent(node.wake(), "preVoteRequest")).toHaveLength(2);
  });

  it("still votes for other nodes", () => {
    const node = voter();
    node.step({ kind: "setEligible", eligible: false });
    expect(grants(node, 0, 2, 0)).toBe(true);
    expect(only(node.receive(0, voteRequest(2, 2, 1)), "voteReply").granted).toBe(true);
  });
});

describe("two simultaneous PreVotes", () => {
  it.each([
    [0, true],
    [2, false],
  ])("m1 rejects m%d during its own first attempt: %s", (from, isRejected) => {
    const node = voter();
    node.wake();
    expect(grants(node, from, 2, 0)).toBe(!isRejected);
    expect(node.view.role).toBe(isRejected ? "preCandidate" : "follower");
  });

  it("a voter that grants the PreVote skips one attempt", () => {
    const node = voter();
    node.wake();
    const requestedAt = node.nowMs;
    grants(node, 2, 2, 0);
    node.wake();
    expect(node.nowMs - requestedAt).toBeGreaterThanOrEqual(H);
    expect(node.view.role).toBe("preCandidate");
  });

  it("granting a vote resets the election timer", () => {
    const node = voter();
    node.wake();
    const before = node.nowMs;
    node.receive(2, voteRequest(2, 2, 1));
    node.wake();
    expect(node.nowMs - before).toBeGreaterThanOrEqual(H);
  });
});

describe("a group", () => {
  it("elects a leader in one term for any priorities, even if all timers expire together", () => {
    const priorities = [
      [0, 0, 0],
      [9, 0, 0],
      [0, 9, 0],
      [0, 0, 9],
      [1, 2, 3],
      [3, 2, 1],
      [100, 100, 0],
    ];
    for (const [seed, given] of priorities.entries()) {
      const cluster = new Cluster({ size: 3, seed: seed + 1, priorities: given });
      cluster.run(2_000);
      cluster.crash(cluster.leader());
      cluster.nowMs += 3_000;
      for (const position of cluster.members.keys()) {
        if (cluster.isRunning(position)) cluster.step(position, { kind: "tick" });
      }
      cluster.run(2_500);
      expect(cluster.holders()).toHaveLength(1);
      expect(cluster.core(cluster.leader()).view(cluster.now).term).toBe(2);
    }
  });

  it("of ineligible members has a leader, but no holder until a member becomes eligible", () => {
    const cluster = new Cluster({ size: 3 });
    for (const position of cluster.members.keys()) cluster.step(position, { kind: "setEligible", eligible: false });
    cluster.run(6_000);
    expect(cluster.holders()).toEqual([]);
    expect(cluster.core(cluster.leader()).view(cluster.now).role).toBe("leader");
    cluster.step((cluster.leader() + 1) % 3, { kind: "setEligible", eligible: true });
    cluster.run(1_000);
    expect(cluster.holders()).toHaveLength(1);
  });
});
