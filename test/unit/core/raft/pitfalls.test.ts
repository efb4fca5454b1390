/** Regression tests for bugs that other Raft and lease implementations have had. */
import { describe, expect, it } from "vitest";
import { Cluster, memberAt } from "../../../support/cluster.ts";
import { hardStateOf, logOf, nowOf } from "../../../support/entries.ts";
import { appendRequest, preVoteRequest, voteReply, voteRequest } from "../../../support/messages.ts";
import { only, CoreFixture } from "../../../support/core-fixture.ts";
import { D, H, U } from "../../../support/timing.ts";

describe("lease", () => {
  it("expires exactly on time without a tick (sofa-jraft#34)", () => {
    const node = new CoreFixture().hold();
    const end = Number(node.view.held?.end);
    expect(node.core.view(nowOf(end - 0.001)).held).not.toBeNull();
    expect(node.core.view(nowOf(end)).held).toBeNull();
    expect(node.core.lockView(nowOf(end)).held).toBeNull();
    // An append that is sent at that instant does not report a holder either.
    node.at(end).tick();
    expect(node.lastAppendTo(1).holding).toBeNull();
  });

  it("is evaluated against the time of each call, never from a cached result", () => {
    const node = new CoreFixture().hold();
    const early = nowOf(node.nowMs);
    const late = nowOf(node.nowMs + U);
    for (const [now, holds] of [
      [early, true],
      [late, false],
      [early, true],
    ] as const) {
      expect(node.core.lockView(now).held !== null).toBe(holds);
    }
  });

  it("ends a partitioned leadership after D, not after 1.5 to 2 timeouts (etcd-io/raft#166)", () => {
    const cluster = new Cluster({ size: 3 });
    cluster.run(1_500);
    const leader = cluster.leader();
    cluster.isolate(leader);
    const end = Number(cluster.core(leader).view(cluster.now).held?.end);
    const usableMs = (cluster.options.leaseDurationMs * 0.9) / 1.1;
    cluster.runUntil(end - usableMs + cluster.options.leaseDurationMs + 0.001);
    expect(cluster.core(leader).view(cluster.now).role).toBe("follower");
  });

  it.each([
    ["that can send but not receive", true],
    ["that is fully partitioned (jgroups-raft#79)", false],
  ])("of a leader %s does not block elections (openraft#2080)", (_, canSend) => {
    for (let seed = 1; seed <= 10; seed += 1) {
      const cluster = new Cluster({ size: 3, seed });
      cluster.run(1_500);
      const leader = cluster.leader();
      if (canSend) for (const other of [0, 1, 2].filter((at) => at !== leader)) cluster.cut(other, leader);
      else cluster.isolate(leader);
      cluster.run(4 * cluster.options.leaseDurationMs);
      expect(cluster.holders()).toHaveLength(1);
      expect(cluster.holders()).not.toContain(leader);
    }
  });

  it("does not restore the lock when acks arrive after a transfer has started (tikv#1593)", () => {
    const node = new CoreFixture({ voters: 5 }).hold();
    node.wake();
    node.resign(7);
    for (const peer of [1, 2, 3, 4]) node.ack(peer);
    expect(node.view).toMatchObject({ held: null, isLeaseValid: true, revoked: true });
    expect(node.core.lockView(nowOf(node.nowMs)).current).toBeNull();
  });

  it("is reset by a step-down, so that a re-elected leader needs new acks (yugabyte-db#18121)", () => {
    const node = new CoreFixture().hold();
    node.receive(2, voteRequest(2, 1, 1));
    expect(node.view).toMatchObject({ role: "follower", isLeaseValid: false, held: null });
    node.elect();
    node.persisted();
    expect(node.view).toMatchObject({ role: "leader", term: 3, isLeaseValid: false, held: null });
  });
});

describe("elections", () => {
  it("a step-down in the same term keeps the vote (redpanda#14, #19; CCF#8094)", () => {
    const leader = new CoreFixture().hold();
    leader.resign(1);
    expect(leader.view).toMatchObject({ role: "follower", term: 1 });
    expect(only(leader.receive(2, voteRequest(1, 9, 1)), "voteReply").granted).toBe(false);
    const candidate = new CoreFixture();
    candidate.campaign();
    candidate.receive(1, appendRequest(1));
    expect(only(candidate.receive(2, voteRequest(1, 9, 1)), "voteReply").granted).toBe(false);
    const loser = new CoreFixture();
    loser.campaign();
    for (const from of [1, 2]) loser.receive(from, voteReply(1, false));
    expect(only(loser.receive(2, voteRequest(1, 9, 1)), "voteReply").granted).toBe(false);
    for (const node of [leader, candidate, loser]) expect(node.hardState.votedFor).toBe(memberAt(0).id);
  });

  it("a member with a higher term rejoins despite PreVote and CheckQuorum (raft-rs#84)", () => {
    for (let seed = 1; seed <= 10; seed += 1) {
      const ahead = { hardState: hardStateOf(7, 2, 1), entries: [] };
      const others = { hardState: hardStateOf(1, null, 1), entries: logOf(1) };
      const cluster = new Cluster({ size: 3, seed, stored: [others, others, ahead] });
      cluster.isolate(2);
      cluster.run(2_500);
      expect(cluster.holders()).toHaveLength(1);
      cluster.heal();
      cluster.run(4_000);
      expect(cluster.holders()).toHaveLength(1);
      const leader = memberAt(cluster.leader()).id;
      for (const position of cluster.members.keys()) {
        expect(cluster.core(position).view(cluster.now)).toMatchObject({ term: 8, leader });
      }
    }
  });

  it("a former leader's PreVote is rejected only within U of its last append (hashicorp/raft#605)", () => {
    const node = new CoreFixture();
    node.receive(1, appendRequest(4));
    expect(only(node.at(U - 1).receive(1, preVoteRequest(5)), "preVoteReply").granted).toBe(false);
    expect(only(node.at(U).receive(1, preVoteRequest(5)), "preVoteReply").granted).toBe(true);
  });

  it("a rejected append resets the election timer (redpanda#30817)", () => {
    const node = new CoreFixture();
    node.receive(1, appendRequest(1));
    for (let round = 1; round < 40; round += 1) {
      node.at(round * H * 5);
      const rejected = node.receive(1, appendRequest(1, { prevIndex: 9, prevTerm: 1 }));
      expect(only(rejected, "appendReply").accepted).toBe(false);
      expect(node.tick().send).toEqual([]);
      expect(node.core.wakeAt(nowOf(node.nowMs))).toBeGreaterThanOrEqual(node.nowMs + U);
    }
    expect(node.view).toMatchObject({ role: "follower", term: 1 });
  });

  it("a heartbeat from an old term does not reset the timer, make a promise or set the leader", () => {
    const node = new CoreFixture({ hardState: hardStateOf(4, null, 1) });
    const before = node.core.wakeAt(nowOf(0));
    node.at(before - 1).receive(1, appendRequest(3));
    expect(node.core.wakeAt(nowOf(node.nowMs))).toBe(before);
    expect(node.view).toMatchObject({ leader: null, leaderSeenAt: null });
    expect(node.promisedMs).toBe(0);
  });
});

describe("log", () => {
  it("persists entries and the promise in the same step that acknowledges them", () => {
    const node = new CoreFixture();
    const effects = node.receive(1, appendRequest(3, { entries: logOf(1, 3) }));
    expect(only(effects, "appendReply")).toMatchObject({ accepted: true, matchIndex: 2 });
    expect(effects.persist).toMatchObject({ hardState: { term: 3, largestPromiseMs: D }, entries: logOf(1, 3) });
  });
});

describe("token", () => {
  it("is never reused after a release or a restart, by any holder", () => {
    const cluster = new Cluster({ size: 3 });
    const tokens: number[] = [];
    cluster.onStep = (_, __, { events }) => {
      for (const event of events) if (event.kind === "holding") tokens.push(event.tenure.token);
    };
    cluster.run(1_500);
    for (let turn = 0; turn < 12; turn += 1) {
      const [holder = -1] = cluster.holders();
      if (turn % 3 === 0) {
        cluster.crash(holder);
        cluster.start(holder);
      } else cluster.step(holder, { kind: "resign", to: turn % 3 === 1 ? null : `m${holder}`, stopped: true });
      cluster.run(3_500);
    }
    expect(tokens.length).toBeGreaterThanOrEqual(13);
    expect(tokens).toEqual([...new Set(tokens)].toSorted((a, b) => a - b));
  });
});
