/**
 * Raft paper (extended version, 2014): the follower's side of log replication (section 5.3, figures 6 and 7), and
 * crashes and repeated requests (section 5.5). Each test checks one statement.
 */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { Effects } from "../../src/core/raft/effect.ts";
import { Cluster } from "../support/cluster.ts";
import { hardStateOf, logOf, noop, termsOf } from "../support/entries.ts";
import { appendRequest, voteRequest } from "../support/messages.ts";
import { only, raftNode, type CoreFixture } from "../support/core-fixture.ts";

function followerWith(terms: readonly number[], atTerm = terms.at(-1) ?? 0): CoreFixture {
  return raftNode({ hardState: hardStateOf(atTerm, null, 1), entries: logOf(...terms) });
}

function replyTo(effects: Effects) {
  return only(effects, "appendReply");
}

describe("5.3 the consistency check", () => {
  it("5.3: a follower rejects entries if its log has no entry at prevIndex", () => {
    const node = followerWith([1, 1], 4);
    const effects = node.receive(1, appendRequest(4, { prevIndex: 3, prevTerm: 1, entries: [noop(4, 4)] }));
    expect(replyTo(effects)).toMatchObject({ accepted: false, matchIndex: 2 });
    expect(effects.persist).toBeNull();
  });

  it("5.3: a follower rejects entries if its entry at prevIndex has a different term", () => {
    const node = followerWith([1, 1, 2], 4);
    const effects = node.receive(1, appendRequest(4, { prevIndex: 3, prevTerm: 3, entries: [noop(4, 4)] }));
    expect(replyTo(effects)).toMatchObject({ accepted: false });
    expect(node.view.lastIndex).toBe(3);
  });

  it("5.3: a rejection points to the start of the conflicting term, so that the leader skips the whole term", () => {
    const node = followerWith([1, 1, 2, 2, 2], 4);
    const effects = node.receive(1, appendRequest(4, { prevIndex: 5, prevTerm: 3 }));
    expect(replyTo(effects).matchIndex).toBe(2);
  });

  it("5.3: an append at the start of the log always passes", () => {
    const node = followerWith([], 4);
    const effects = node.receive(1, appendRequest(4, { entries: [noop(1, 4)] }));
    expect(replyTo(effects)).toMatchObject({ accepted: true, matchIndex: 1 });
  });

  it("5.3: an accepted append or heartbeat confirms that the logs match up to its last entry", () => {
    const node = followerWith([1, 1, 2], 4);
    expect(replyTo(node.receive(1, appendRequest(4, { prevIndex: 2, prevTerm: 1 }))).matchIndex).toBe(2);
    const more = appendRequest(4, { prevIndex: 3, prevTerm: 2, entries: [noop(4, 4), noop(5, 4)] });
    expect(replyTo(node.receive(1, more)).matchIndex).toBe(5);
  });
});

describe("5.3 conflicts", () => {
  it("5.3: a conflicting entry and all that follow it are replaced by the leader's entries", () => {
    const node = followerWith([1, 2, 2, 3], 4);
    const { persist } = node.receive(1, appendRequest(4, { prevIndex: 1, prevTerm: 1, entries: [noop(2, 4)] }));
    expect(persist).toMatchObject({ truncateAfter: 1, entries: [noop(2, 4)] });
    expect(termsOf(node.entries)).toEqual([1, 4]);
  });

  it("5.3: matching entries are neither deleted nor rewritten", () => {
    const node = followerWith([1, 1, 2], 4);
    const stale = appendRequest(4, { prevIndex: 0, entries: logOf(1, 1) });
    const effects = node.receive(1, stale);
    expect(effects.persist?.truncateAfter).toBeUndefined();
    expect(effects.persist?.entries ?? []).toEqual([]);
    expect(replyTo(effects)).toMatchObject({ accepted: true, matchIndex: 2 });
    expect(node.view.lastIndex).toBe(3);
  });

  it("5.3: only the new entries of an overlapping append are appended", () => {
    const node = followerWith([1, 1], 4);
    const { persist } = node.receive(1, appendRequest(4, { prevIndex: 0, entries: logOf(1, 1, 3, 4) }));
    expect(persist?.truncateAfter).toBeUndefined();
    expect(persist?.entries).toEqual(logOf(1, 1, 3, 4).slice(2));
  });

  it("5.3: matching entries before the conflict are kept", () => {
    const node = followerWith([1, 1, 2, 2], 4);
    const entries = logOf(1, 1, 3, 4).slice(1);
    const { persist } = node.receive(1, appendRequest(4, { prevIndex: 1, prevTerm: 1, entries }));
    expect(persist).toMatchObject({ truncateAfter: 2 });
    expect(termsOf(node.entries)).toEqual([1, 1, 3, 4]);
  });

  it("5.3: entries are durable before they are acknowledged", () => {
    const node = followerWith([], 4);
    const effects = node.receive(1, appendRequest(4, { entries: [noop(1, 4)] }));
    expect(effects.persist?.entries).toEqual([noop(1, 4)]);
    expect(replyTo(effects).accepted).toBe(true);
  });
});

describe("5.3 commitment on followers", () => {
  it("5.3: a follower applies entries in log order up to the leader's commit index", () => {
    const node = followerWith([], 4);
    node.receive(1, appendRequest(4, { entries: logOf(1, 1, 4) }));
    expect(node.view.commitIndex).toBe(0);
    const { apply } = node.receive(1, appendRequest(4, { prevIndex: 3, prevTerm: 4, commitIndex: 2 }));
    expect(apply.map(({ index }) => index)).toEqual([1, 2]);
  });

  it("figure 2, AppendEntries 5: the commit index never passes the last entry that the append verified", () => {
    const node = followerWith([1, 1, 2, 2], 4);
    node.receive(1, appendRequest(4, { prevIndex: 2, prevTerm: 1, commitIndex: 9 }));
    expect(node.view.commitIndex).toBe(2);
  });

  it("5.3: a rejected append commits nothing", () => {
    const node = followerWith([1, 1, 2, 2], 4);
    node.receive(1, appendRequest(4, { prevIndex: 4, prevTerm: 3, commitIndex: 4 }));
    expect(node.view.commitIndex).toBe(0);
  });

  it("5.3: a reordered append does not lower the commit index", () => {
    const node = followerWith([1, 1, 2], 4);
    node.receive(1, appendRequest(4, { prevIndex: 3, prevTerm: 2, commitIndex: 3 }));
    const { apply } = node.receive(1, appendRequest(4, { prevIndex: 2, prevTerm: 1, commitIndex: 1 }));
    expect(apply).toEqual([]);
    expect(node.view.commitIndex).toBe(3);
  });
});

/** Figure 7: the log of the leader of term 8, and six possible follower logs. */
const FIGURE_7_LEADER = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
const FIGURE_7 = {
  a: [1, 1, 1, 4, 4, 5, 5, 6, 6],
  b: [1, 1, 1, 4],
  c: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
  d: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
  e: [1, 1, 1, 4, 4, 4, 4],
  f: [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
} as const;

describe("figure 7", () => {
  it.each(Object.entries(FIGURE_7))("5.3, figure 7 (%s): the follower's log converges to the leader's", (_, terms) => {
    const stored = [FIGURE_7_LEADER, terms, FIGURE_7_LEADER].map((log) => ({
      hardState: hardStateOf(7, null, 1),
      entries: logOf(...log),
    }));
    const cluster = new Cluster({ size: 3, stored });
    // m2 has the leader's log and provides the vote. m1 is the follower from the figure.
    cluster.cut(1, 2);
    cluster.cut(1, 0);
    cluster.runUntil(1_500);
    cluster.heal();
    cluster.run(3_000);
    const leader = cluster.leader();
    expect(leader).not.toBe(1);
    const expected = termsOf(cluster.disk(leader).entries);
    expect(expected.slice(0, 10)).toEqual(FIGURE_7_LEADER);
    expect(termsOf(cluster.disk(1).entries)).toEqual(expected);
    expect(cluster.core(1).view(cluster.now).commitIndex).toBe(expected.length);
  });
});

describe("5.3 backtracking", () => {
  it("5.3: a leader finds the last matching entry with at most one rejection per term of the follower", async () => {
    const terms = fc.array(fc.integer({ min: 1, max: 6 }), { maxLength: 12 });
    const sortedTerms = terms.map((all) => all.toSorted((a, b) => a - b));
    await fc.assert(
      fc.property(sortedTerms, sortedTerms, (ours, theirs) => {
        // Make the logs satisfy log matching: entries with equal index and term have equal prefixes.
        const shared = ours.findIndex((entryTerm, at) => entryTerm !== theirs[at]);
        const from = shared === -1 ? ours.length : shared;
        const conflicting = theirs.map((entryTerm, at) => (at < from ? entryTerm : entryTerm + 6));
        const leader = raftNode({ hardState: hardStateOf(20), entries: logOf(...ours) });
        const follower = raftNode({ self: 1, hardState: hardStateOf(20), entries: logOf(...conflicting) });
        leader.elect();
        let rejections = 0;
        for (;;) {
          const reply = replyTo(follower.receive(0, leader.lastAppendTo(1)));
          leader.receive(1, reply);
          if (reply.accepted) break;
          rejections += 1;
          expect(rejections).toBeLessThanOrEqual(new Set(conflicting).size + 1);
        }
        expect(follower.entries).toEqual(leader.entries.slice(0, follower.entries.length));
        expect(follower.view.lastIndex).toBe(ours.length + 1);
      }),
      { numRuns: 200 },
    );
  });
});

describe("5.3 log matching (figure 3)", () => {
  it("figure 3: logs that share an entry's index and term are identical up to that entry", () => {
    let conflicts = 0;
    for (let seed = 1; seed <= 20; seed += 1) {
      const cluster = new Cluster({ size: 5, seed });
      cluster.run(1_500);
      for (let turn = 0; turn < 4; turn += 1) {
        const old = cluster.leader();
        cluster.isolate(old);
        // The old leader appends entries that no other server receives, while the others elect a leader and append too.
        cluster.step(old, { kind: "reserve", entries: 1 });
        cluster.run(1_400);
        conflicts += checkLogMatching(cluster);
        cluster.heal();
        cluster.run(150 * turn);
        checkLogMatching(cluster);
      }
    }
    expect(conflicts).toBeGreaterThan(20);
  });
});

/** Checks log matching for every pair of logs, and returns the number of positions whose terms differ. */
function checkLogMatching(cluster: Cluster): number {
  const logs = cluster.members.map((_, position) => cluster.disk(position).entries);
  let differing = 0;
  for (const [at, a] of logs.entries()) {
    for (const b of logs.slice(at + 1)) {
      const last = a.findLastIndex((entry, position) => entry.term === b[position]?.term);
      expect(a.slice(0, last + 1)).toEqual(b.slice(0, last + 1));
      const shared = Math.min(a.length, b.length);
      differing += a.slice(0, shared).filter((entry, position) => entry.term !== b[position]?.term).length;
    }
  }
  return differing;
}

describe("5.5 crashes and repetition", () => {
  it("5.5: appends and vote requests are idempotent", () => {
    const node = followerWith([1], 4);
    const append = appendRequest(4, { prevIndex: 1, prevTerm: 1, entries: [noop(2, 4)], commitIndex: 2 });
    const first = node.receive(1, append);
    const again = node.receive(1, append);
    expect(again).toMatchObject({ persist: null, apply: [] });
    expect(replyTo(again)).toEqual(replyTo(first));
    const vote = node.receive(2, voteRequest(5, 9, 9));
    const voteAgain = node.receive(2, voteRequest(5, 9, 9));
    expect(voteAgain.persist).toBeNull();
    expect(only(voteAgain, "voteReply")).toEqual(only(vote, "voteReply"));
  });

  it("5.5: a restarted follower catches up", () => {
    const cluster = new Cluster({ size: 3 });
    cluster.run(1_500);
    const down = (cluster.leader() + 1) % 3;
    cluster.crash(down);
    cluster.step(cluster.leader(), { kind: "resign", to: null, stopped: true });
    cluster.run(2_500);
    expect(cluster.disk(down).entries.length).toBeLessThan(cluster.disk(cluster.leader()).entries.length);
    cluster.start(down);
    cluster.run(1_000);
    expect(cluster.disk(down).entries).toEqual(cluster.disk(cluster.leader()).entries);
    expect(cluster.core(down).view(cluster.now).commitIndex).toBe(cluster.disk(down).entries.length);
  });

  it("3.8: the commit index is volatile, so a restarted server relearns it and reapplies the log", () => {
    const node = followerWith([], 4);
    node.receive(1, appendRequest(4, { entries: logOf(1, 4), commitIndex: 2 }));
    const again = raftNode({ hardState: node.hardState, entries: node.entries });
    expect(again.view.commitIndex).toBe(0);
    const { apply } = again.receive(1, appendRequest(4, { prevIndex: 2, prevTerm: 4, commitIndex: 2 }));
    expect(apply.map(({ index }) => index)).toEqual([1, 2]);
  });
});
