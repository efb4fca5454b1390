/** Handovers (L7), tested on a single core. */
import { describe, expect, it } from "vitest";
import { logIndex } from "../../../../src/base/types.ts";
import type { Handover } from "../../../../src/core/raft/message.ts";
import { memberAt } from "../../../support/cluster.ts";
import { claim, hardStateOf, noop, nowOf, release } from "../../../support/entries.ts";
import {
  appendReply,
  appendRequest,
  handover,
  preVoteRequest,
  voteRequest,
  originAt,
} from "../../../support/messages.ts";
import { eventsOf, only, sent, CoreFixture, type CoreFixtureOptions } from "../../../support/core-fixture.ts";
import { D, H, U } from "../../../support/timing.ts";

describe("a leader that hands over (L7)", () => {
  it("revokes its claim, sends the handover and steps down in one step, without a disk write", () => {
    const node = new CoreFixture().hold();
    node.after(10).ack(1, { origin: originAt(77, 3) });
    const effects = node.after(20).resign(1);
    expect(eventsOf(effects, "released")).toEqual([{ kind: "released", claim: 2, term: 1 }]);
    expect(effects.persist).toBeNull();
    const fields = { round: node.lastAppendTo(1).round, lastIndex: logIndex(2), origin: originAt(77, 3) };
    expect(only(effects, "handover")).toEqual(
      handover(1, { ...fields, leaseLeftMs: expect.closeTo(U - 10, 6) as number }),
    );
    expect(node.view).toMatchObject({ role: "follower", term: 1, held: null, leader: null });
    expect(node.resign(2)).toMatchObject({ persist: null, send: [], events: [] });
  });

  it("waits until previous leases have expired", () => {
    const node = new CoreFixture();
    node.elect(300);
    node.persisted();
    node.ack(1);
    expect(sent(node.after(299).resign(1), "handover")).toEqual([]);
    expect(node.view.revoked).toBe(true);
    expect(sent(node.after(1).tick(), "handover")).toHaveLength(1);
  });

  it("waits for the last issued deadline, unless the application has stopped", () => {
    const node = new CoreFixture().hold();
    const end = node.view.held?.end ?? 0;
    expect(sent(node.step({ kind: "resign", to: null, stopped: false }), "handover")).toEqual([]);
    while (node.nowMs < end - H) {
      node.after(H).tick();
      expect(sent(node.ack(1), "handover")).toEqual([]);
    }
    expect(node.core.wakeAt(nowOf(node.nowMs))).toBeLessThanOrEqual(end);
    expect(sent(node.at(end).tick(), "handover")).toHaveLength(1);
  });

  it("measures that deadline on CLOCK_MONOTONIC like the application, even after a suspend", () => {
    const node = new CoreFixture().hold();
    const end = node.view.held?.end ?? 0;
    node.suspendedMs = 100;
    node.step({ kind: "resign", to: null, stopped: false });
    expect(sent(node.at(end - 1).tick(), "handover")).toEqual([]);
    expect(sent(node.at(end).tick(), "handover")).toHaveLength(1);
  });

  it("waits until the whole log is committed and stored by the successor", () => {
    const node = new CoreFixture();
    node.elect();
    node.ack(2, { matchIndex: 0 });
    node.ack(1);
    expect(sent(node.resign(2), "handover")).toEqual([]);
    expect(sent(node.persisted(), "handover"), "committed, but m2 lacks it").toEqual([]);
    expect(sent(node.ack(2), "handover")).toHaveLength(1);
  });

  it("makes no membership change while a voter can take over, since that would delay the handover", () => {
    const node = new CoreFixture();
    node.elect();
    node.persisted();
    node.ack(2, { matchIndex: 0 });
    node.ack(1);
    expect(node.core.mayChange(nowOf(node.nowMs))).toBe(true);
    node.resign(2);
    expect([node.view.role, node.core.mayChange(nowOf(node.nowMs))]).toEqual(["leader", false]);
  });

  it("appends a release and steps down if there is no successor", () => {
    const node = new CoreFixture().hold();
    node.ack(1, { eligible: false });
    node.ack(2, { eligible: false });
    const effects = node.resign();
    expect(effects.persist?.entries).toEqual([release(3, 1, 2)]);
    expect(sent(effects, "handover")).toEqual([]);
    node.after(H).tick();
    expect(node.view.role).toBe("follower");
  });

  it("remains the Raft leader for one lease without a successor, so that it can remove a leaving member (G7)", () => {
    const node = new CoreFixture().hold();
    const reply = (): void => {
      node.ack(1, { eligible: false });
      node.ack(2, { eligible: false, leaving: true });
    };
    reply();
    node.resign();
    for (let passedMs = H; passedMs < D; passedMs += H) {
      node.after(H).tick();
      expect(node.view.role, `after ${passedMs} ms`).toBe("leader");
      reply();
    }
    node.after(H).tick();
    expect(node.view.role).toBe("follower");
  });

  it("waits for the first replies if it has only just taken over itself", () => {
    const node = new CoreFixture().hold();
    node.resign(1);
    node.receive(1, appendRequest(1, { round: 9, prevIndex: 2, prevTerm: 1, commitIndex: 2 }));
    node.receive(1, handoverFor(node, { round: 9 }));
    expect(node.view.held).not.toBeNull();
    expect(node.resign()).toMatchObject({ send: [], persist: null });
    node.persisted();
    expect(sent(node.ack(2), "handover")).toHaveLength(1);
  });

  it("reports a failed transfer if it starts an election, but not if it receives an append", () => {
    const node = new CoreFixture().hold();
    node.resign(1);
    expect(node.core.wakeAt(nowOf(node.nowMs)), "the next leader has its time").toBeGreaterThanOrEqual(node.nowMs + U);
    expect(eventsOf(node.wake(), "transferFailed")).toHaveLength(1);
    const other = new CoreFixture().hold();
    other.resign(1);
    other.receive(1, appendRequest(1, { round: 9, prevIndex: 2, prevTerm: 1 }));
    expect(eventsOf(other.wake(), "transferFailed")).toEqual([]);
  });

  it("grants PreVotes after revoking its claim, even though its lease is valid", () => {
    const node = new CoreFixture();
    node.elect(300);
    node.persisted();
    node.ack(1);
    const requestPreVote = () => only(node.receive(2, preVoteRequest(2, 9, 1)), "preVoteReply").granted;
    expect(requestPreVote()).toBe(false);
    node.resign(1);
    expect(node.view).toMatchObject({ role: "leader", isLeaseValid: true });
    expect(requestPreVote()).toBe(true);
  });
});

describe("the chosen successor", () => {
  it.each([
    ["a short", 300, U - 1, true],
    ["a long", 60_000, U + 1, false],
  ])(
    "has replied within this leader's U, even if the previous leader had %s lease",
    (_, before, agoMs, isCandidate) => {
      const node = new CoreFixture();
      node.receive(1, appendRequest(1, { leaseDurationMs: before }));
      node.elect();
      node.ack(1);
      node.after(agoMs);
      expect(node.core.transferTarget("m1", nowOf(node.nowMs)) !== null).toBe(isCandidate);
    },
  );

  it("has a polling application, regardless of its priority and log", () => {
    const node = new CoreFixture().hold();
    node.ack(1, { priority: 9 });
    node.ack(2, { matchIndex: 0 });
    expect(node.core.transferTarget(null, nowOf(node.nowMs))?.name).toBe("m1");
    node.ack(2, { matchIndex: 0, wantsLock: true });
    expect(node.core.transferTarget(null, nowOf(node.nowMs))?.name).toBe("m2");
    node.ack(1, { wantsLock: true, hasClientId: true });
    expect(
      node.core.transferTarget(null, nowOf(node.nowMs))?.name,
      "an anonymous poller may be only a health check",
    ).toBe("m1");
  });
});

/** Returns m0 as a follower of m1, which holds the lock under the claim at index 2. */
function follower(options: CoreFixtureOptions = {}): CoreFixture {
  const node = new CoreFixture({ hardState: hardStateOf(1, 1, D), entries: [noop(1, 1), claim(2, 1, 1)], ...options });
  node.after(100).receive(1, appendRequest(1, { round: 5, prevIndex: 2, prevTerm: 1, commitIndex: 1, holding: 2 }));
  return node;
}

function handoverFor(node: CoreFixture, fields: Parameters<typeof handover>[1] = {}): Handover {
  const lastIndex = logIndex(node.entries.length);
  return handover(node.view.term, { round: 5, lastIndex, leaseLeftMs: 700, origin: originAt(node.nowMs), ...fields });
}

describe("the successor (L7)", () => {
  it("appends a no-op for the named locks if it is ineligible and has no tenure to end (N2)", () => {
    const node = new CoreFixture({ hardState: hardStateOf(1, 1, D), entries: [noop(1, 1)] });
    node.step({ kind: "setEligible", eligible: false });
    node.receive(1, appendRequest(1, { round: 5, prevIndex: 1, prevTerm: 1, commitIndex: 1 }));
    node.receive(1, handoverFor(node));
    expect(node.lastAppendTo(2).entries).toEqual([noop(2, 1)]);
  });

  it("holds the lock in the step that receives the handover, under its first entry", () => {
    const node = follower();
    const message = handoverFor(node);
    const effects = node.after(20).receive(1, message);
    expect(effects.persist).toEqual({ entries: [claim(3, 1, 0), release(4, 1, 2)] });
    expect(node.view).toMatchObject({ role: "leader", term: 1, commitIndex: 2 });
    expect(node.view.held?.tenure).toMatchObject({ claim: 3, holder: memberAt(0) });
    expect(node.view.held?.end, "the remainder is measured from the origin timestamp").toBe(100 + 700);
    const appends = sent(effects, "appendRequest");
    expect(appends.map(({ round, holding, entries }) => [round, holding, entries.length])).toEqual([
      [6, 3, 2],
      [6, 3, 2],
    ]);
    node.persisted();
    node.ack(2);
    expect(node.view.history).toMatchObject([{ claim: 3 }, { claim: 2, released: true }]);
    expect(node.view.held?.end).toBeCloseTo(120 + U, 6);
  });

  it.each<[string, Partial<Omit<Handover, "kind">>]>([
    ["with another boot ID", { origin: originAt(100, 2) }],
    ["with an older round", { round: 4 }],
    ["for a shorter log", { lastIndex: logIndex(1) }],
    ["for a longer log", { lastIndex: logIndex(3) }],
  ])("ignores a handover %s", (_, fields) => {
    const node = follower();
    expect(node.receive(1, handoverFor(node, fields))).toMatchObject({ persist: null, send: [], events: [] });
    expect(node.view.role).toBe("follower");
  });

  it("tells the named locks how far its predecessor had stretched the lease", () => {
    const node = new CoreFixture({ hardState: hardStateOf(1) });
    node.receive(1, appendRequest(1, { leaseDurationMs: 3 * D }));
    node.receive(1, handoverFor(node));
    expect(node.core.leadershipView().leading).toMatchObject({ tookOver: true, previousLeaseMs: 3 * D });
  });

  it("accepts a handover only from its leader and in its current term", () => {
    const node = follower();
    node.receive(2, handoverFor(node));
    node.receive(1, { ...handoverFor(node), term: hardStateOf(2).term });
    expect(node.view).toMatchObject({ role: "follower", term: 1 });
  });

  it("does not hold the lock on an expired transferred lease until a majority has acknowledged it", () => {
    const node = follower();
    const message = handoverFor(node, { leaseLeftMs: 0 });
    node.receive(1, message);
    expect(node.view).toMatchObject({ role: "leader", held: null });
    node.ack(2);
    expect(node.view.held?.tenure.claim, "a majority has acknowledged the round").toBe(3);
  });

  it("caps a longer transferred lease at its own usable lease", () => {
    const node = follower();
    node.receive(1, handoverFor(node, { leaseLeftMs: 60_000 }));
    expect(node.view.held?.end).toBeCloseTo(100 + U, 6);
  });

  it("holds a later claim only once it is committed", () => {
    const node = follower();
    node.receive(1, handoverFor(node, { leaseLeftMs: 50 }));
    node.after(50).tick();
    expect(node.view.held).toBeNull();
    node.ack(2, { matchIndex: 2 });
    expect(node.view, "the second claim is not durable anywhere").toMatchObject({ isLeaseValid: true, held: null });
    node.persisted();
    node.ack(2);
    expect(node.view.held?.tenure.claim).toBe(5);
  });

  it("changes the membership only after a majority has acknowledged one of its rounds", () => {
    const node = follower();
    node.receive(1, handoverFor(node));
    expect(node.core.mayChange(nowOf(node.nowMs))).toBe(false);
    node.ack(2, { matchIndex: 2 });
    expect(node.core.mayChange(nowOf(node.nowMs))).toBe(true);
  });

  it("grants no vote in the term that it leads, and ignores appends from the previous leader", () => {
    const node = follower({ hardState: hardStateOf(1, null, D) });
    node.receive(1, handoverFor(node));
    expect(only(node.receive(2, voteRequest(1, 9, 1)), "voteReply").granted).toBe(false);
    expect(node.receive(1, appendRequest(1, { round: 5, prevIndex: 2, prevTerm: 1 })).send).toEqual([]);
    expect(node.view.role).toBe("leader");
  });

  it("ignores replies to rounds of its own previous leadership", () => {
    const node = new CoreFixture().hold();
    const old = appendReply(1, { round: node.lastAppendTo(2).round, matchIndex: 2 });
    node.resign(1);
    node.receive(1, appendRequest(1, { round: 9, prevIndex: 2, prevTerm: 1, commitIndex: 2 }));
    node.receive(1, handoverFor(node, { round: 9 }));
    const end = node.view.held?.end;
    node.receive(2, old);
    expect(node.view.held?.end).toBe(end);
  });
});
