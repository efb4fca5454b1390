/** Claiming, holding, expiry (L6) and stepping down without a quorum (L8), tested on a single core. */
import { describe, expect, it } from "vitest";
import { memberAt } from "../../../support/cluster.ts";
import { baseOf, claim, configurationOf, hardStateOf, noop } from "../../../support/entries.ts";
import { appendReply } from "../../../support/messages.ts";
import { eventsOf, sent, CoreFixture } from "../../../support/core-fixture.ts";
import { D, H, U } from "../../../support/timing.ts";

describe("a claim (L6)", () => {
  it("is committed while the leader waits, and held from the end of the wait", () => {
    const node = new CoreFixture();
    expect(node.elect(200).persist?.entries).toEqual([noop(1, 1), claim(2, 1, 0)]);
    node.persisted();
    node.ack(1);
    expect(node.view).toMatchObject({ commitIndex: 2, isLeaseValid: true, held: null });
    expect(eventsOf(node.after(199).tick(), "holding")).toEqual([]);
    expect(eventsOf(node.after(1).tick(), "holding")).toHaveLength(1);
    expect(node.view.held?.tenure).toMatchObject({ claim: 2, token: 1_000_002, holder: memberAt(0) });
  });

  it("is not held while the lease is expired, even if all other conditions hold", () => {
    const node = new CoreFixture();
    node.elect(D - 50);
    node.persisted();
    node.ack(1);
    for (let step = 0; step < 9; step += 1) node.wake();
    node.after(H).tick();
    expect(node.view).toMatchObject({ role: "leader", isLeaseValid: false, commitIndex: 2, held: null });
  });

  it("is not held before the latest issued deadline when a membership change has shortened the lease", () => {
    const node = new CoreFixture({ base: baseOf(configurationOf([0, 1, 2], [3])) }).hold();
    node.after(100).tick();
    node.ack(1);
    const deadline = node.view.held?.end ?? 0;
    node.change({ kind: "promote", id: memberAt(3).id });
    node.tick();
    const holdsAt = (atMs: number): boolean => {
      while (node.nowMs < atMs) {
        node.at(Math.min(atMs, node.nowMs + 50)).tick();
        // The first pass commits the change, and the second commits the claim that follows it.
        for (let round = 0; round < 2; round += 1) {
          node.persisted();
          for (const position of [1, 2, 3]) node.ack(position);
        }
      }
      return node.view.held !== null;
    };
    expect(holdsAt(deadline - 1)).toBe(false);
    expect(holdsAt(deadline + 100)).toBe(true);
  });

  it("is not held until a majority has stored it", () => {
    const node = new CoreFixture();
    node.elect();
    expect(node.persisted().events).toEqual([]);
    expect(node.view.held).toBeNull();
    expect(eventsOf(node.ack(1), "holding")).toHaveLength(1);
  });

  it("is not held if the lease expired during its commit (etcd#11456)", () => {
    const node = new CoreFixture();
    node.elect();
    node.persisted();
    const claimed = node.lastAppendTo(1);
    node.after(U);
    const late = node.receive(1, appendReply(1, { round: claimed.round, matchIndex: 2 }));
    expect(late.apply).toEqual([noop(1, 1), claim(2, 1, 0)]);
    expect(eventsOf(late, "holding")).toEqual([]);
    expect(node.view).toMatchObject({ held: null, commitIndex: 2 });
  });

  it("of a previous leader is not held when it commits", () => {
    const node = new CoreFixture({ hardState: hardStateOf(1), entries: [noop(1, 1), claim(2, 1, 2)] });
    node.elect();
    node.persisted();
    node.ack(1, { matchIndex: 3 });
    expect(node.view).toMatchObject({ commitIndex: 3, held: null });
    expect(node.view.history).toMatchObject([{ claim: 2, holder: memberAt(2) }]);
  });

  it("from the same node's previous term is not held when it commits after a restart", () => {
    const node = new CoreFixture({ hardState: hardStateOf(1, 0, 0), entries: [noop(1, 1), claim(2, 1, 0)] });
    node.elect();
    node.persisted();
    expect(eventsOf(node.ack(1, { matchIndex: 3 }), "holding")).toEqual([]);
    expect(node.view.held).toBeNull();
    node.wake();
    node.ack(1);
    expect(node.view.held?.tenure.claim).toBe(4);
  });

  it("is not resumed after an expiry: later acks renew the lease, and a new claim gets a larger token", () => {
    const node = new CoreFixture().hold();
    const first = node.view.held?.tenure.token;
    const held = node.nowMs;
    node.wake();
    const { round } = node.lastAppendTo(1);
    node.at(held + U);
    const late = node.receive(1, appendReply(1, { round, matchIndex: 2 }));
    expect(eventsOf(late, "lapsed")).toEqual([{ kind: "lapsed", claim: 2, term: 1 }]);
    expect(node.view).toMatchObject({ isLeaseValid: true, held: null });
    expect(late.persist?.entries).toEqual([claim(3, 1, 0)]);
    node.persisted();
    node.ack(1);
    expect(Number(node.view.held?.tenure.token)).toBeGreaterThan(Number(first));
  });

  it("that commits late is held as soon as the lease is valid, because no deadline was issued for it", () => {
    const node = new CoreFixture();
    node.elect();
    node.persisted();
    for (let step = 0; step < 9; step += 1) node.wake();
    expect(node.view).toMatchObject({ role: "leader", isLeaseValid: false });
    expect(eventsOf(node.ack(2), "holding")).toMatchObject([{ tenure: { claim: 2 } }]);
  });

  it("is not made by an ineligible leader, which keeps a claim that it already holds", () => {
    const holder = new CoreFixture().hold();
    holder.step({ kind: "setEligible", eligible: false });
    holder.wake();
    holder.ack(1);
    expect(holder.view.held).not.toBeNull();
    const waiting = new CoreFixture({ voters: 1 });
    waiting.step({ kind: "setEligible", eligible: false });
    for (let attempt = 0; attempt < 7; attempt += 1) waiting.wake();
    waiting.persisted();
    expect(waiting.view).toMatchObject({ role: "leader", commitIndex: 1, lastIndex: 1, held: null });
    waiting.step({ kind: "setEligible", eligible: true });
    expect(waiting.entries.at(-1)?.kind).toBe("claim");
  });
});

describe("a leader without a quorum (L8)", () => {
  it("steps down D after the newest round that a majority acknowledged, and sends no more heartbeats", () => {
    const node = new CoreFixture().hold();
    const acked = node.nowMs;
    let heartbeats = 0;
    while (node.nowMs < acked + D - H) heartbeats += sent(node.wake(), "appendRequest").length;
    expect(heartbeats).toBe(2 * (D / H - 1));
    const last = node.at(acked + D).tick();
    expect(last.send).toEqual([]);
    expect(node.view).toMatchObject({ role: "follower", leader: null, term: 1 });
    expect(node.after(H).tick().send).toEqual([]);
  });

  it("measures that time from its election if no round was ever acknowledged", () => {
    const node = new CoreFixture();
    node.elect();
    const elected = node.nowMs;
    node.at(elected + D - 0.001).tick();
    expect(node.view.role).toBe("leader");
    node.at(elected + D).tick();
    expect(node.view.role).toBe("follower");
  });

  it("steps down despite acks from a minority", () => {
    const node = new CoreFixture({ voters: 5 }).hold();
    const acked = node.nowMs;
    while (node.nowMs < acked + D - H) {
      node.wake();
      node.ack(1);
    }
    node.at(acked + D).tick();
    expect(node.view.role).toBe("follower");
  });

  it("measures that time on the holder clock, so that it steps down after a suspend", () => {
    const node = new CoreFixture().hold();
    node.suspendedMs = D;
    node.tick();
    expect(node.view.role).toBe("follower");
  });
});
