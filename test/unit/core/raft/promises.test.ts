/** Leases, promises and votes (L1 to L5), tested on a single core. */
import { describe, expect, it } from "vitest";
import { baseOf, config, configurationOf, demote, hardStateOf, logOf, noop } from "../../../support/entries.ts";
import { appendReply, appendRequest, voteReply, voteRequest } from "../../../support/messages.ts";
import { eventsOf, only, sent, CoreFixture } from "../../../support/core-fixture.ts";
import { D, H, U } from "../../../support/timing.ts";

describe("the holder's lease (L1)", () => {
  it("is extended from the send time of the acknowledged round, however late the ack arrives", () => {
    const node = new CoreFixture().hold();
    node.wake();
    const { round } = node.lastAppendTo(1);
    const sentAt = node.nowMs;
    node.at(sentAt + H * 0.9);
    node.receive(1, appendReply(1, { round, matchIndex: 2 }));
    expect(node.view.held?.end).toBeCloseTo(sentAt + U, 9);
  });

  it("is timed before sending: an append between rounds carries the previous round's number", () => {
    const node = new CoreFixture({ hardState: hardStateOf(1), entries: logOf(1, 1) });
    const effects = node.elect();
    const rounds = new Set(sent(effects, "appendRequest").map(({ round }) => round));
    expect(rounds.size).toBe(1);
    node.after(H / 2);
    // This append is sent between rounds, so its ack counts only for the earlier send time.
    const again = only(node.ack(1, { accepted: false, matchIndex: 0 }), "appendRequest");
    expect(rounds.has(again.round)).toBe(true);
  });

  it("is extended by an ack of an older round after newer rounds were sent", () => {
    const node = new CoreFixture().hold();
    node.wake();
    const { round } = node.lastAppendTo(1);
    const sentAt = node.nowMs;
    for (let later = 0; later < 5; later += 1) node.wake();
    node.receive(1, appendReply(1, { round, matchIndex: 2 }));
    expect(node.view.held?.end).toBeCloseTo(sentAt + U, 9);
  });

  it("is not renewed by a rejected append", () => {
    const node = new CoreFixture().hold();
    const { end } = node.view.held ?? { end: 0 };
    node.wake();
    for (const peer of [1, 2]) node.ack(peer, { accepted: false, matchIndex: 2 });
    expect(node.view.held?.end).toBe(end);
  });

  it("is not renewed by acks from a minority", () => {
    const node = new CoreFixture({ voters: 5 }).hold();
    const { end } = node.view.held ?? { end: 0 };
    node.wake();
    node.ack(1);
    node.ack(1);
    expect(node.view.held?.end).toBe(end);
    node.ack(2);
    expect(Number(node.view.held?.end)).toBeGreaterThan(Number(end));
  });

  it("is not renewed by an ack from a non-member", () => {
    const node = new CoreFixture();
    node.elect();
    node.persisted();
    node.receive(7, appendReply(1, { round: 1, matchIndex: 1 }));
    expect(node.view).toMatchObject({ isLeaseValid: false, commitIndex: 0 });
  });

  it("needs a majority of the latest appended configuration, excluding learners and removed members", () => {
    const base = baseOf(configurationOf([0, 1, 2], [3]));
    const entries = [config(1, 1, configurationOf([0, 1, 2, 4], [3]))];
    const node = new CoreFixture({ base, hardState: hardStateOf(1), entries });
    node.wake();
    for (const from of [1, 2]) node.receive(from, { kind: "preVoteReply", term: noop(1, 2).term, granted: true });
    for (const from of [1, 2]) node.receive(from, voteReply(2, true));
    node.ack(1);
    node.ack(3);
    expect(node.view.isLeaseValid).toBe(false);
    node.ack(4);
    expect(node.view.isLeaseValid).toBe(true);
  });
});

describe("promises (L2, L3)", () => {
  it("L2: an accepted append promises the leader's lease duration, not the voter's", () => {
    const node = new CoreFixture();
    node.receive(1, appendRequest(1, { leaseDurationMs: 7_000 }));
    expect(node.promisedMs).toBe(7_000);
  });

  it("L2: a rejected append neither extends nor shortens the promise", () => {
    const node = new CoreFixture();
    node.receive(1, appendRequest(1, { prevIndex: 5, prevTerm: 1, leaseDurationMs: 7_000 }));
    expect(node.promisedMs).toBe(0);
    node.receive(1, appendRequest(1));
    node.after(100).receive(1, appendRequest(1, { prevIndex: 5, prevTerm: 1, leaseDurationMs: 7_000 }));
    expect(node.promisedMs).toBe(D - 100);
    expect(node.hardState.largestPromiseMs).toBe(D);
  });

  it("L2: an append from an old term promises nothing", () => {
    const node = new CoreFixture({ hardState: hardStateOf(4) });
    node.receive(1, appendRequest(3));
    expect(node.promisedMs).toBe(0);
  });

  it("L2: the longest duration is persisted in the step that acknowledges it, and only if it grew", () => {
    const node = new CoreFixture();
    const first = node.receive(1, appendRequest(1));
    expect(first.persist?.hardState?.largestPromiseMs).toBe(D);
    expect(node.receive(1, appendRequest(1)).persist).toBeNull();
    const grown = node.receive(1, appendRequest(1, { leaseDurationMs: D + 1 }));
    expect(grown.persist?.hardState?.largestPromiseMs).toBe(D + 1);
    expect(node.receive(1, appendRequest(1, { leaseDurationMs: D })).persist).toBeNull();
    expect(node.hardState.largestPromiseMs).toBe(D + 1);
  });

  it("L3: the leader promises to itself with every round, and persists the duration before the first", () => {
    const node = new CoreFixture();
    expect(node.elect().persist?.hardState?.largestPromiseMs).toBe(D);
    expect(node.promisedMs).toBe(D);
    node.wake();
    expect(node.promisedMs).toBe(D);
    node.after(30);
    expect(node.promisedMs).toBeCloseTo(D - 30, 9);
  });

  it("L3: the leader's own promise survives a step-down and counts in its next election", () => {
    const node = new CoreFixture().hold();
    node.receive(2, voteRequest(2, 9, 9));
    expect(node.promisedMs).toBe(D);
    const heldUntil = node.nowMs + D;
    const waiting = eventsOf(node.elect(), "waiting");
    expect(waiting[0]?.waitMs).toBeCloseTo(heldUntil - node.nowMs, 9);
  });
});

describe("votes (L4, L5)", () => {
  it("L4: a restarted voter votes immediately and reports a full lease duration", () => {
    const node = new CoreFixture({ hardState: hardStateOf(4, 1, D), bootedAtMs: 5_000 });
    const reply = only(node.receive(2, voteRequest(5)), "voteReply");
    expect(reply).toMatchObject({ granted: true, remainingMs: D });
  });

  it("L4: the longest duration applies rather than the latest, across any number of restarts", () => {
    let node = new CoreFixture();
    node.receive(1, appendRequest(1, { leaseDurationMs: 9_000 }));
    node.receive(1, appendRequest(1, { leaseDurationMs: 500 }));
    for (let restart = 0; restart < 3; restart += 1) {
      node = new CoreFixture({ hardState: node.hardState });
      expect(node.promisedMs).toBe(9_000);
    }
  });

  it("L5: the winner waits for the longest promise in its quorum, measured from the receipt of each vote", () => {
    const node = new CoreFixture({ voters: 5 });
    node.campaign();
    const requestedAt = node.nowMs;
    node.receive(1, voteReply(1, true, 700));
    node.after(50);
    const won = node.receive(2, voteReply(1, true, 680));
    expect(eventsOf(won, "waiting")[0]?.waitMs).toBeCloseTo(680, 9);
    node.persisted();
    node.at(requestedAt + 700).ack(1);
    node.ack(2);
    expect(node.view).toMatchObject({ commitIndex: 2, held: null });
    node.at(requestedAt + 730).ack(1);
    expect(node.view.held?.tenure.claim).toBe(2);
  });

  it("L5: a longer promise from an earlier vote also counts", () => {
    const node = new CoreFixture({ voters: 5 });
    node.campaign();
    node.receive(1, voteReply(1, true, 700));
    const won = node.after(50).receive(2, voteReply(1, true, 10));
    expect(eventsOf(won, "waiting")[0]?.waitMs).toBeCloseTo(650, 9);
  });

  it("L5: the candidate's own promise counts like any other (braft#463)", () => {
    const node = new CoreFixture();
    node.receive(1, appendRequest(1));
    const promisedUntil = node.nowMs + D;
    expect(eventsOf(node.elect(), "waiting")[0]?.waitMs).toBeCloseTo(promisedUntil - node.nowMs, 9);
  });

  it("L5: a late vote shortens the wait only to when the promises of a majority have expired", () => {
    const node = new CoreFixture({ voters: 5 });
    node.elect(700);
    const electedAt = node.nowMs;
    node.persisted();
    node.receive(3, voteReply(1, true, 0));
    node.after(100).ackAll();
    expect(node.view).toMatchObject({ commitIndex: 2, held: null });
    node.receive(4, voteReply(1, true, 300));
    node.at(electedAt + 399).ackAll();
    expect(node.view.held).toBeNull();
    node.wake();
    expect(node.nowMs).toBe(electedAt + 400);
    expect(node.view.held?.tenure.claim).toBe(2);
  });

  it("L5: a vote that arrives after the wait is ignored, even if the voters have changed", () => {
    const node = new CoreFixture().hold();
    node.ack(2);
    node.change(demote(1));
    node.persisted();
    node.ack(2);
    expect(node.receive(2, voteReply(1, false, 5_000))).toMatchObject({ persist: null, send: [], events: [] });
    expect(node.view.held).not.toBeNull();
  });

  it("L5: the promise of a voter that rejected the candidate does not count", () => {
    const node = new CoreFixture({ voters: 5 });
    node.campaign();
    node.receive(1, voteReply(1, false, 5_000));
    node.receive(2, voteReply(1, true));
    expect(eventsOf(node.receive(3, voteReply(1, true)), "waiting")).toEqual([]);
  });
});
