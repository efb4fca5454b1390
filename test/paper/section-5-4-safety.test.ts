/**
 * Raft paper (extended version, 2014), section 5.4: safety. Each test checks one statement. test/transcript/scripts
 * also walks through figures 8 and 9 step by step.
 */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { Cluster } from "../support/cluster.ts";
import { hardStateOf, logOf, noop, release, termsOf } from "../support/entries.ts";
import { appendReply, appendRequest, voteReply, voteRequest } from "../support/messages.ts";
import { only, raftNode, sent, type CoreFixture } from "../support/core-fixture.ts";

describe("5.4.1 election restriction", () => {
  it("5.4.1: a vote request carries the index and term of the candidate's last entry", () => {
    const node = raftNode({ hardState: hardStateOf(5), entries: logOf(1, 1, 3) });
    for (const request of sent(node.campaign(), "voteRequest")) {
      expect(request).toMatchObject({ lastIndex: 3, lastTerm: 3 });
    }
  });

  // Columns: the voter's log, the candidate's last index and term, and whether the vote is granted.
  it.each([
    [[], 0, 0, true],
    [[1], 0, 0, false],
    [[1, 1], 2, 1, true],
    [[1, 1], 3, 1, true],
    [[1, 1], 1, 1, false],
    [[1, 1, 1], 1, 2, true],
    [[1, 1, 2], 9, 1, false],
    [[1, 3], 2, 3, true],
    [[1, 3], 5, 2, false],
    [[2], 1, 3, true],
  ] as const)("5.4.1: a voter with log %j grants a vote for last index %d, term %d: %s", (own, last, at, granted) => {
    const node = raftNode({ hardState: hardStateOf(3), entries: logOf(...own) });
    const effects = node.receive(1, voteRequest(7, last, at));
    expect(only(effects, "voteReply")).toMatchObject({ granted, term: 7 });
    expect(node.hardState.votedFor === null).toBe(!granted);
  });

  it("5.4.1: rejecting a candidate leaves the vote of that term available for another", () => {
    const node = raftNode({ hardState: hardStateOf(3), entries: logOf(1, 3) });
    node.receive(1, voteRequest(7, 1, 1));
    expect(only(node.receive(2, voteRequest(7, 2, 3)), "voteReply").granted).toBe(true);
  });

  it("5.4.1: any two logs are compared by last term first and by length second", async () => {
    const terms = fc.array(fc.integer({ min: 1, max: 4 }), { maxLength: 6 });
    const sortedTerms = terms.map((all) => all.toSorted((a, b) => a - b));
    await fc.assert(
      fc.property(sortedTerms, sortedTerms, (own, candidate) => {
        const node = raftNode({ hardState: hardStateOf(4), entries: logOf(...own) });
        const [ownTerm, candidateTerm] = [own.at(-1) ?? 0, candidate.at(-1) ?? 0];
        const isUpToDate = candidateTerm > ownTerm || (candidateTerm === ownTerm && candidate.length >= own.length);
        const effects = node.receive(1, voteRequest(5, candidate.length, candidateTerm));
        expect(only(effects, "voteReply").granted).toBe(isUpToDate);
      }),
    );
  });

  it("5.4.1: entries flow only from leaders to followers, so a leader accepts none in its term", () => {
    const node = raftNode({ hardState: hardStateOf(5), entries: logOf(1, 1, 3) });
    node.elect();
    expect(() => node.receive(1, appendRequest(6, { entries: [noop(9, 6)] }))).toThrow("one leader at a time");
  });
});

describe("5.4.2 entries from previous terms", () => {
  it("5.4.2: an entry of an earlier term is not committed by counting replicas", () => {
    const node = raftNode({ hardState: hardStateOf(3), entries: logOf(1, 2) });
    node.elect();
    node.persisted();
    for (const from of [1, 2]) node.receive(from, appendReply(4, { round: 1, matchIndex: 2 }));
    expect(node.view).toMatchObject({ commitIndex: 0, lastIndex: 3 });
  });

  it("5.4.2: committing an entry of the current term commits all prior entries indirectly", () => {
    const node = raftNode({ hardState: hardStateOf(3), entries: logOf(1, 2) });
    node.elect();
    node.persisted();
    const { apply } = node.receive(1, appendReply(4, { round: 1, matchIndex: 3 }));
    expect(termsOf(apply)).toEqual([1, 2, 4]);
    expect(node.view.commitIndex).toBe(3);
  });

  it("5.4.2: entries keep their original term when a later leader replicates them", () => {
    const node = raftNode({ hardState: hardStateOf(3), entries: logOf(1, 2) });
    node.elect();
    node.receive(1, appendReply(4, { round: 1, accepted: false, matchIndex: 0 }));
    expect(termsOf(node.lastAppendTo(1).entries)).toEqual([1, 2, 4]);
  });
});

/** Figure 8: S1 to S5 are m0 to m4. At index 2, S5 has an entry of term 3, and S1 and S2 have one of term 2. */
describe("figure 8", () => {
  /** (c): S1 is the leader again in term 4, and has replicated its entry of term 2 to S2 and S3. */
  function s1InTermFour(): CoreFixture {
    const s1 = raftNode({ voters: 5, hardState: hardStateOf(3), entries: logOf(1, 2) });
    s1.elect();
    s1.persisted();
    return s1;
  }

  it("5.4.2, figure 8 (c): an entry of term 2 on a majority is not committed by the leader of term 4", () => {
    const s1 = s1InTermFour();
    for (const from of [1, 2]) s1.receive(from, appendReply(4, { round: 1, matchIndex: 2 }));
    expect(s1.view.commitIndex).toBe(0);
  });

  it("5.4.2, figure 8 (d): S5 can still be elected by S2, S3 and S4, and overwrites the entry", () => {
    const s3 = raftNode({ self: 2, voters: 5, hardState: hardStateOf(4, 0, 1), entries: logOf(1, 2) });
    expect(only(s3.receive(4, voteRequest(5, 2, 3)), "voteReply").granted).toBe(true);
    const entries = [noop(2, 3), noop(3, 5)];
    const { persist } = s3.receive(4, appendRequest(5, { prevIndex: 1, prevTerm: 1, entries, commitIndex: 1 }));
    expect(persist).toMatchObject({ truncateAfter: 1, entries });
    expect(termsOf(s3.entries)).toEqual([1, 3, 5]);
  });

  it("5.4.2, figure 8 (e): with an entry of term 4 on a majority both are committed, and S5 cannot win", () => {
    const s1 = s1InTermFour();
    for (const from of [1, 2]) s1.receive(from, appendReply(4, { round: 1, matchIndex: 3 }));
    expect(s1.view.commitIndex).toBe(3);
    const s3 = raftNode({ self: 2, voters: 5, hardState: hardStateOf(4, 0, 1), entries: logOf(1, 2, 4) });
    expect(only(s3.receive(4, voteRequest(5, 2, 3)), "voteReply").granted).toBe(false);
    const s5 = raftNode({ self: 4, voters: 5, hardState: hardStateOf(4, null, 1), entries: logOf(1, 3) });
    s5.campaign();
    s5.receive(3, voteReply(5, true));
    for (const from of [0, 1, 2]) s5.receive(from, voteReply(5, false));
    expect(s5.view.role).toBe("follower");
  });
});

describe("5.4.3 leader completeness and state machine safety", () => {
  it("figure 9: the server in both the commit majority and the election majority decides the vote", () => {
    const stored = [
      { hardState: hardStateOf(2, 0, 1), entries: logOf(1, 2) },
      { hardState: hardStateOf(2, 0, 1), entries: logOf(1, 2) },
      { hardState: hardStateOf(2, 0, 1), entries: logOf(1, 2) },
      { hardState: hardStateOf(2, null, 1), entries: logOf(1) },
      { hardState: hardStateOf(2, null, 1), entries: logOf(1) },
    ];
    for (let seed = 1; seed <= 20; seed += 1) {
      const cluster = new Cluster({ size: 5, seed, stored });
      // With S1 and S2 down, a majority needs S3, the only remaining server with the committed entry.
      cluster.crash(0);
      cluster.crash(1);
      cluster.run(6_000);
      expect(cluster.leader()).toBe(2);
      expect(cluster.disk(2).entries.slice(0, 2)).toEqual(logOf(1, 2));
    }
  });

  it("5.4.3: a committed entry is in the logs of the leaders of all later terms", () => {
    for (let seed = 1; seed <= 15; seed += 1) {
      const cluster = new Cluster({ size: 5, seed });
      cluster.run(1_500);
      for (let turn = 0; turn < 4; turn += 1) {
        const committed = committedBy(cluster, cluster.leader());
        expect(committed.length).toBeGreaterThan(0);
        cluster.crash(cluster.leader());
        cluster.run(2_500);
        expect(cluster.disk(cluster.leader()).entries.slice(0, committed.length)).toEqual(committed);
        for (const position of cluster.members.keys()) if (!cluster.isRunning(position)) cluster.start(position);
        cluster.run(200);
      }
    }
  });

  it("5.4.3: no two servers apply different entries at the same index", () => {
    for (let seed = 1; seed <= 15; seed += 1) {
      const cluster = new Cluster({ size: 3, seed });
      const applied = new Map<number, string>();
      let compared = 0;
      cluster.onStep = (_, __, { apply }) => {
        for (const entry of apply) {
          const text = JSON.stringify(entry);
          compared += applied.has(entry.index) ? 1 : 0;
          expect(applied.get(entry.index) ?? text).toBe(text);
          applied.set(entry.index, text);
        }
      };
      for (let turn = 0; turn < 6; turn += 1) {
        cluster.isolate((seed + turn) % 3);
        cluster.run(1_300);
        cluster.heal();
      }
      cluster.run(2_000);
      expect(compared).toBeGreaterThan(2);
    }
  });

  it("5.4.3: a follower fails an assertion if a leader contradicts a committed entry", () => {
    const node = raftNode({ hardState: hardStateOf(4, null, 1), entries: logOf(1, 2) });
    node.receive(1, appendRequest(4, { prevIndex: 2, prevTerm: 2, commitIndex: 2 }));
    const contradiction = appendRequest(5, { prevIndex: 1, prevTerm: 1, entries: [release(2, 5, 1)] });
    expect(() => node.receive(2, contradiction)).toThrow("a committed entry never conflicts");
  });
});

function committedBy(cluster: Cluster, position: number) {
  const { commitIndex } = cluster.core(position).view(cluster.now);
  return cluster.disk(position).entries.slice(0, commitIndex);
}
