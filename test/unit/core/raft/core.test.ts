import { describe, expect, it } from "vitest";
import { AssertionError } from "../../../../src/base/assert.ts";
import { Cluster, memberAt } from "../../../support/cluster.ts";
import {
  baseOf,
  claim,
  config,
  configurationOf,
  hardStateOf,
  logOf,
  noop,
  nowOf,
  release,
} from "../../../support/entries.ts";
import { appendRequest, preVoteRequest, voteRequest } from "../../../support/messages.ts";
import { only, CoreFixture } from "../../../support/core-fixture.ts";
import { D, H, U } from "../../../support/timing.ts";

function wakeAt(node: CoreFixture): number {
  return node.core.wakeAt(nowOf(node.nowMs, node.nowMs + node.suspendedMs));
}

describe("determinism", () => {
  it("the same options and steps produce identical effects", () => {
    const runs = [1, 2].map(() => {
      const cluster = new Cluster({ size: 3, seed: 7, priorities: [0, 3, 0] });
      const steps: string[] = [];
      cluster.onStep = ({ name }, input, effects) => steps.push(JSON.stringify([name, cluster.nowMs, input, effects]));
      cluster.run(1_500);
      cluster.isolate(cluster.leader());
      cluster.run(2_500);
      cluster.heal();
      cluster.step(cluster.leader(), { kind: "resign", to: null, stopped: true });
      cluster.run(1_500);
      return steps;
    });
    expect(runs[0]?.length).toBeGreaterThan(200);
    expect(runs[0]).toEqual(runs[1]);
  });

  it("different seeds produce different election deadlines", () => {
    const wakes = [1, 2, 3].map((seed) => wakeAt(new CoreFixture({ seed })));
    expect(new Set(wakes).size).toBe(3);
  });

  it("a step does not modify its input", () => {
    const node = new CoreFixture();
    const request = appendRequest(1, { entries: logOf(1, 1) });
    const before = structuredClone(request);
    node.receive(1, request);
    node.receive(1, appendRequest(2, { entries: logOf(2, 2) }));
    expect(request).toEqual(before);
  });
});

describe("a step fails an assertion", () => {
  it("if a clock goes backwards", () => {
    const node = new CoreFixture();
    node.at(100).tick();
    expect(() => node.at(99).tick()).toThrow(AssertionError);
    const suspended = new CoreFixture();
    suspended.suspendedMs = 50;
    suspended.tick();
    suspended.suspendedMs = 49;
    expect(() => suspended.tick()).toThrow(AssertionError);
  });

  it("on a message from itself, a persisted index beyond the log, or a log from a future term", () => {
    const node = new CoreFixture();
    expect(() => node.receive(0, preVoteRequest(1))).toThrow(AssertionError);
    const leader = new CoreFixture();
    leader.elect();
    const beyond = { kind: "persisted", index: noop(9, 1).index, term: noop(9, 1).term } as const;
    expect(() => leader.step(beyond)).toThrow(AssertionError);
    expect(() => new CoreFixture({ hardState: hardStateOf(2), entries: logOf(1, 3) })).toThrow(AssertionError);
  });
});

describe("Core.wakeAt", () => {
  it("is a follower's election deadline, before which a tick does nothing", () => {
    const node = new CoreFixture();
    node.receive(1, appendRequest(1));
    const at = wakeAt(node);
    expect(node.at(at - 0.001).tick()).toEqual({ persist: null, snapshot: null, send: [], apply: [], events: [] });
    expect(wakeAt(node)).toBe(at);
    expect(node.at(at).tick().send).not.toEqual([]);
    expect(wakeAt(node)).toBeGreaterThan(at);
  });

  it("is within the election window, without waiting for U, for a node that has never promised", () => {
    expect(wakeAt(new CoreFixture())).toBeLessThan(D - U);
    expect(wakeAt(new CoreFixture({ hardState: hardStateOf(1, null, 1) }))).toBeGreaterThanOrEqual(U);
  });

  it("is a leader's next round", () => {
    const node = new CoreFixture().hold();
    expect(wakeAt(node)).toBe(node.nowMs + H);
  });

  it("is when the other of two voters has missed two heartbeats, even if the rounds have shifted", () => {
    const node = new CoreFixture({ voters: 2 }).hold();
    const ackedAt = node.nowMs;
    node.after(1.75 * H).tick();
    expect(wakeAt(node)).toBe(ackedAt + 2 * H);
    node.wake();
    expect(wakeAt(node)).toBe(ackedAt + 2.75 * H);
  });

  it("is the end of a new leader's wait if that precedes the next round", () => {
    const node = new CoreFixture();
    node.elect(40);
    expect(wakeAt(node)).toBeCloseTo(node.nowMs + 40, 9);
  });

  it("stays due when it is overdue, so that the claim does not wait for the next round", () => {
    const node = new CoreFixture();
    node.elect(40);
    node.persisted();
    node.ack(1);
    node.after(41);
    expect(wakeAt(node)).toBeLessThanOrEqual(node.nowMs);
    node.receive(2, preVoteRequest(2));
    const overdue = wakeAt(node) <= node.nowMs;
    if (overdue) node.tick();
    expect(node.entries.at(-1)?.kind).toBe("claim");
  });

  it("is the lease expiry or the quorum deadline if either precedes the next round", () => {
    const node = new CoreFixture({ timing: { heartbeatIntervalMs: 400 } }).hold();
    const held = node.nowMs;
    node.wake();
    node.wake();
    expect(wakeAt(node)).toBeCloseTo(held + U, 6);
    node.wake();
    expect(node.view.isLeaseValid).toBe(false);
    expect(wakeAt(node)).toBeCloseTo(held + D, 6);
    node.wake();
    expect(node.view.role).toBe("follower");
  });

  it("is earlier by the time for which the holder's machine was suspended", () => {
    const node = new CoreFixture({ timing: { heartbeatIntervalMs: 400 } }).hold();
    node.suspendedMs = 600;
    expect(wakeAt(node)).toBeCloseTo(node.nowMs + U - 600, 6);
  });

  it("is the step-down time of a resigning leader without a successor", () => {
    const node = new CoreFixture({ voters: 1 }).hold();
    node.resign();
    expect(wakeAt(node)).toBe(node.nowMs + H);
  });

  it("always advances when the node ticks on time, in every role", () => {
    for (const node of [
      new CoreFixture(),
      new CoreFixture({ voters: 1 }),
      new CoreFixture().hold(),
      new CoreFixture({ voters: 1 }).hold(),
    ]) {
      for (let step = 0; step < 200; step += 1) {
        const before = node.nowMs;
        node.wake();
        if (node.entries.length > 0) node.persisted();
        if (step % 10 === 0) expect(wakeAt(node)).toBeGreaterThan(before);
      }
      expect(node.nowMs).toBeGreaterThan(10 * H);
    }
  });
});

describe("events and views", () => {
  it("report that the leader is unknown when a new term starts", () => {
    const node = new CoreFixture();
    node.receive(1, appendRequest(1));
    const { events } = node.receive(2, voteRequest(2, 9, 9));
    expect(node.view.leader).toBeNull();
    expect(events).toContainEqual({ kind: "leaderChanged", leader: null, term: 2 });
  });

  it("report the expired claim of a deposed holder with the claim's own term", () => {
    const node = new CoreFixture().hold();
    expect(node.receive(2, voteRequest(9, 9, 9)).events).toContainEqual({ kind: "lapsed", claim: 2, term: 1 });
  });

  it("report a campaign that another leader ends as lost, or as refused during the PreVote", () => {
    const candidate = new CoreFixture();
    candidate.campaign();
    const ended = candidate.receive(1, appendRequest(1)).events;
    expect(ended).toContainEqual({ kind: "electionEnded", outcome: "lost", term: 1 });
    const preCandidate = new CoreFixture();
    preCandidate.wake();
    const refused = preCandidate.receive(1, appendRequest(1)).events;
    expect(refused).toContainEqual({ kind: "electionEnded", outcome: "refused", term: 0 });
  });

  it("report a configuration when it is appended or truncated, but not when it is unchanged", () => {
    const four = configurationOf([0, 1, 2, 3]);
    const node = new CoreFixture();
    const appended = node.receive(1, appendRequest(1, { entries: [noop(1, 1), config(2, 1, four)] }));
    expect(appended.events).toContainEqual({ kind: "configurationChanged", configuration: four });
    const same = node.receive(1, appendRequest(1, { prevIndex: 1, prevTerm: 1, entries: [config(2, 1, four)] }));
    expect(same.events).toEqual([]);
    const cut = node.receive(2, appendRequest(2, { prevIndex: 1, prevTerm: 1, entries: [noop(2, 2)] }));
    expect(cut.events).toContainEqual({ kind: "configurationChanged", configuration: node.configuration });
  });

  it("list all members of the latest configuration, including this node", () => {
    const node = new CoreFixture({ base: baseOf(configurationOf([0, 1], [2])) });
    expect(node.core.members).toEqual([memberAt(0), memberAt(1), memberAt(2)]);
  });

  it("show the holder only while the leader's report is fresh", () => {
    const node = new CoreFixture({ self: 1 });
    const leader = new CoreFixture();
    leader.elect();
    leader.persisted();
    for (let step = 0; step < 3; step += 1) {
      leader.receive(1, only(node.at(leader.nowMs).receive(0, leader.lastAppendTo(1)), "appendReply"));
      leader.persisted();
    }
    expect(leader.view.held).not.toBeNull();
    expect(node.view.current).toMatchObject({ holder: memberAt(0), claim: 2 });
    expect(node.after(U - 0.001).view.current).not.toBeNull();
    expect(node.after(0.001).view.current).toBeNull();
    leader.at(node.nowMs).tick();
    node.receive(0, leader.lastAppendTo(1));
    expect(node.view.current).toBeNull();
  });

  it("show no holder once the leader reports that it no longer holds the lock", () => {
    const node = new CoreFixture();
    node.receive(1, appendRequest(1, { entries: [noop(1, 1), claim(2, 1, 1)], commitIndex: 2, holding: 2 }));
    expect(node.view.current?.holder).toEqual(memberAt(1));
    node.receive(1, appendRequest(1, { prevIndex: 2, prevTerm: 1, commitIndex: 2 }));
    expect(node.view.current).toBeNull();
  });

  it("do not show a released holder again after a reordered append", () => {
    const node = new CoreFixture();
    const early = appendRequest(1, { prevIndex: 2, prevTerm: 1, commitIndex: 2, holding: 2 });
    node.receive(1, appendRequest(1, { entries: [noop(1, 1), claim(2, 1, 1)], commitIndex: 2, holding: 2 }));
    expect(node.view.current?.holder).toEqual(memberAt(1));
    const entries = [release(3, 1, 2)];
    node.receive(1, appendRequest(1, { prevIndex: 2, prevTerm: 1, entries, commitIndex: 3 }));
    expect(node.view.current).toBeNull();
    node.receive(1, early);
    expect(node.view.current).toBeNull();
  });

  it("give a former leader's last quorum contact as the time at which it last saw a leader", () => {
    const node = new CoreFixture().hold();
    const followedAt = node.nowMs;
    while (node.view.role === "leader") node.wake();
    expect(node.view.leaderSeenAt).toBeCloseTo(followedAt, 6);
  });

  it("provide the token of any claim, and whether it was released", () => {
    const node = new CoreFixture({ voters: 1 }).hold();
    expect(node.core.tokenOf(noop(7, 1).index)).toBe(1_000_007);
    expect(node.core.wasReleased(noop(2, 1).index)).toBe(false);
    node.resign();
    node.persisted();
    expect(node.core.wasReleased(noop(2, 1).index)).toBe(true);
    expect(node.core.wasReleased(noop(3, 1).index)).toBe(false);
  });
});
