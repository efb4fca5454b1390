/**
 * Ongaro's dissertation, section 3.10: leadership transfer. Each test checks one statement of the section.
 *
 * tenure differs in two ways, and the titles mark them. In the dissertation the target campaigns in a new term; here it
 * leads the same term immediately, because the prior leader hands over only when its whole log is committed (L7). In
 * the dissertation the prior leader resumes after a failed transfer; here it never does, because the target may already
 * be the leader.
 */
import { describe, expect, it } from "vitest";
import { logIndex } from "../../src/base/types.ts";
import { Cluster, memberAt } from "../support/cluster.ts";
import { baseOf, configurationOf, nowOf } from "../support/entries.ts";
import { appendRequest, handover } from "../support/messages.ts";
import { eventsOf, only, positionOf, sent, sentTo, CoreFixture } from "../support/core-fixture.ts";
import { D, H } from "../support/timing.ts";

/** A follower of m1 in term 4, with an empty log. */
function followerOf1(): CoreFixture {
  const node = new CoreFixture();
  node.receive(1, appendRequest(4));
  return node;
}

describe("3.10 the prior leader", () => {
  it("3.10: (1) stops accepting requests: it neither holds nor claims the lock after resigning", () => {
    const node = new CoreFixture().hold();
    node.ack(2, { matchIndex: 1 });
    const { lastIndex } = node.view;
    node.resign(2);
    expect(node.view).toMatchObject({ role: "leader", held: null, revoked: true, lastIndex });
    node.after(H).tick();
    node.ack(1);
    expect(node.view).toMatchObject({ role: "leader", held: null, revoked: true, lastIndex });
  });

  it("3.10: (2) sends the target its missing entries before it hands over", () => {
    const node = new CoreFixture().hold();
    node.ack(2, { matchIndex: 1 });
    expect(sent(node.resign(2), "handover")).toEqual([]);
    node.after(H).tick();
    expect(node.lastAppendTo(2).entries).toMatchObject([{ kind: "claim" }]);
    expect(sentTo(node.ack(2), 2)).toMatchObject([{ kind: "handover", lastIndex: 2 }]);
  });

  it("3.10: (2) hands over immediately to a target that has the whole log", () => {
    const node = new CoreFixture().hold();
    expect(node.resign(1).send.map(({ to, message }) => [positionOf(to), message.kind])).toEqual([[1, "handover"]]);
  });

  it("3.10, stricter than the section: (2) also waits until the whole log is committed", () => {
    const node = new CoreFixture({ voters: 5 });
    node.elect();
    node.persisted();
    node.ack(1);
    expect(sent(node.resign(1), "handover")).toEqual([]);
    expect(sentTo(node.ack(2), 1).map(({ kind }) => kind)).toContain("handover");
  });

  it("3.10: (3) sends the handover message only to the target", () => {
    const node = new CoreFixture({ voters: 5 }).hold();
    node.ack(3);
    const handovers = node.resign(3).send.filter(({ message }) => message.kind === "handover");
    expect(handovers.map(({ to }) => positionOf(to))).toEqual([3]);
  });

  it("3.10, unlike the section: steps down when it sends the handover, without a new term", () => {
    const node = new CoreFixture().hold();
    node.resign(1);
    expect(node.view).toMatchObject({ role: "follower", term: 1, leader: null });
  });

  it("3.10: reports a failed transfer if the target does not take over within about an election timeout", () => {
    const node = new CoreFixture().hold();
    node.resign(1);
    const startedMs = node.nowMs;
    expect(eventsOf(node.wake(), "transferFailed")).toEqual([{ kind: "transferFailed", term: 1 }]);
    expect(node.nowMs - startedMs).toBeLessThanOrEqual(D);
    expect(node.view.role).toBe("preCandidate");
  });

  it("3.10, unlike the section: does not resume leadership after a failed transfer (etcd-io/raft#99)", () => {
    const node = new CoreFixture().hold();
    node.resign(1);
    for (const peer of [1, 2]) node.ack(peer);
    expect(node.view).toMatchObject({ role: "follower", held: null });
    node.elect();
    expect(node.view.term).toBe(2);
  });

  it("3.10: falls back to another voter if the target does not catch up in time", () => {
    const node = new CoreFixture().hold();
    node.ack(2, { matchIndex: 1 });
    node.resign(2);
    const startedMs = node.nowMs;
    let effects = node.wake();
    while (node.view.role === "leader") effects = node.wake();
    expect(sentTo(effects, 1).map(({ kind }) => kind)).toContain("handover");
    expect(node.nowMs - startedMs).toBeLessThan(D);
  });

  it("3.10: steps down to force an election if no voter is ready in time", () => {
    const node = new CoreFixture().hold();
    node.after(H).tick();
    for (const peer of [1, 2]) node.ack(peer, { matchIndex: 1 });
    node.resign();
    const startedMs = node.nowMs;
    while (node.view.role === "leader") node.wake();
    expect(node.nowMs - startedMs).toBeLessThanOrEqual(D + H);
  });

  it("3.10: chooses an eligible, responsive target by priority and log length if none is named", () => {
    const node = new CoreFixture({ voters: 5 }).hold();
    node.ack(1, { eligible: false, priority: 9 });
    node.ack(2, { priority: 1 });
    node.ack(3, { priority: 3, matchIndex: 1 });
    node.ack(4, { priority: 3 });
    expect(eventsOf(node.resign(), "transferStarted")).toMatchObject([{ target: { name: "m4" } }]);
  });

  it("3.10: rejects a target that is not a voter, is ineligible, or has not replied within U", () => {
    const unresponsive = new CoreFixture({ voters: 5 }).hold();
    expect(eventsOf(unresponsive.resign(4), "transferStarted")).toEqual([]);
    const ineligible = new CoreFixture().hold();
    ineligible.ack(1, { eligible: false });
    expect(eventsOf(ineligible.resign(1), "transferStarted")).toEqual([]);
    const unknown = new CoreFixture().hold();
    expect(eventsOf(unknown.resign(7), "transferStarted")).toEqual([]);
    const learner = new CoreFixture({ base: baseOf(configurationOf([0, 1, 2], [3])) }).hold();
    learner.ack(3, { priority: 100 });
    expect(learner.core.transferTarget("m3", nowOf(learner.nowMs))).toBeNull();
    expect(eventsOf(learner.resign(), "transferStarted")).toMatchObject([{ target: { name: "m1" } }]);
  });
});

describe("3.10 the target", () => {
  it("3.10, unlike the section: leads immediately, in the same term, without requesting votes", () => {
    const node = followerOf1();
    const effects = node.receive(1, handover(4));
    expect(node.view).toMatchObject({ role: "leader", term: 4 });
    expect(sent(effects, "appendRequest")).toHaveLength(2);
    expect(effects.send).toHaveLength(2);
  });

  it.each([
    ["from an older term", 1, handover(3)],
    ["from a future term", 1, handover(5)],
    ["from a node that is not its leader", 2, handover(4)],
    ["from a leader with a longer log", 1, handover(4, { lastIndex: logIndex(1) })],
  ])("3.10: ignores a handover %s (raft-rs#234)", (_, from, message) => {
    const node = followerOf1();
    expect(node.receive(from, message)).toMatchObject({ persist: null, send: [] });
    expect(node.view).toMatchObject({ role: "follower", term: 4 });
  });

  it("3.10: acts only once on a duplicated handover", () => {
    const node = followerOf1();
    node.receive(1, handover(4));
    const { lastIndex } = node.view;
    expect(node.receive(1, handover(4))).toMatchObject({ persist: null, send: [] });
    expect(node.view).toMatchObject({ role: "leader", lastIndex });
  });

  it("3.10: takes over when ineligible, but does not claim the lock and hands over as soon as it can", () => {
    const node = followerOf1();
    node.step({ kind: "setEligible", eligible: false });
    node.receive(1, handover(4));
    expect(node.view).toMatchObject({ role: "leader", held: null, lastIndex: 1 });
    node.persisted();
    expect(sentTo(node.ack(2), 2)).toMatchObject([{ kind: "handover", term: 4 }]);
  });

  it("3.10: ignores a handover if it has been elected in the meantime", () => {
    const leader = new CoreFixture().hold();
    expect(leader.receive(1, handover(1, { lastIndex: leader.view.lastIndex })).send).toEqual([]);
    expect(leader.view).toMatchObject({ role: "leader", lastIndex: 2 });
  });
});

describe("3.10 the group", () => {
  it("3.10: follows the target despite a recent append from the prior leader", () => {
    const node = followerOf1();
    expect(only(node.receive(2, appendRequest(4, { round: 2 })), "appendReply").accepted).toBe(true);
    expect(node.view.leader).toBe(memberAt(2).id);
  });

  it("3.10: a delayed append from the prior leader does not depose the target (canonical/raft#203)", () => {
    const node = followerOf1();
    node.receive(1, handover(4));
    expect(node.receive(1, appendRequest(4)).send).toEqual([]);
    expect(node.view.role).toBe("leader");
  });

  it("3.10: transfers between any two voters without an election", () => {
    for (let size = 2; size <= 5; size += 1) {
      for (let step = 1; step < size; step += 1) {
        const cluster = new Cluster({ size });
        cluster.run(2_000);
        const [from = -1] = cluster.holders();
        const { term } = cluster.core(from).view(cluster.now);
        const to = (from + step) % size;
        cluster.step(from, { kind: "resign", to: `m${to}`, stopped: true });
        cluster.settle();
        expect(cluster.holders()).toEqual([to]);
        expect(cluster.core(to).view(cluster.now).term).toBe(term);
      }
    }
  });

  it("3.10: elects a new holder within two lease durations if the target has crashed", () => {
    for (let seed = 1; seed <= 20; seed += 1) {
      const cluster = new Cluster({ size: 3, seed });
      cluster.run(2_000);
      const [from = -1] = cluster.holders();
      const to = (from + 1) % 3;
      cluster.step(from, { kind: "resign", to: `m${to}`, stopped: true });
      cluster.crash(to);
      cluster.run(2 * cluster.options.leaseDurationMs);
      expect(cluster.holders()).toHaveLength(1);
      expect(cluster.holders()).not.toContain(to);
    }
  });
});
