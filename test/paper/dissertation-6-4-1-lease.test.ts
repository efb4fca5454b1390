/**
 * Ongaro's dissertation, section 6.4.1: using clocks to reduce messaging for read-only queries, which is the leader
 * lease. Each test checks one statement.
 *
 * The dissertation's lease depends on followers refusing to vote. In tenure, voters report their promises and the
 * winner waits for them to expire (L5). The titles mark the tests that show this difference.
 */
import { describe, expect, it } from "vitest";
import { Cluster } from "../support/cluster.ts";
import { hardStateOf, logOf } from "../support/entries.ts";
import { appendReply, appendRequest, voteRequest } from "../support/messages.ts";
import { eventsOf, only, CoreFixture } from "../support/core-fixture.ts";
import { D, H, TIMING, U } from "../support/timing.ts";

describe("6.4.1 the leader's lease", () => {
  it("6.4.1: starts when the heartbeat round was sent, not when it was acknowledged", () => {
    const node = new CoreFixture();
    node.elect();
    const sentAt = node.nowMs;
    node.after(H / 2).persisted();
    node.after(H / 4).ack(1);
    node.persisted();
    node.after(H / 8).ack(1);
    // Acquiring the lock opened another round, which is the newest one that a majority has acknowledged.
    expect(node.view.held?.end).toBeCloseTo(sentAt + H * 0.75 + U, 9);
  });

  it("6.4.1: requires acknowledgements from a majority", () => {
    const node = new CoreFixture({ voters: 5 });
    node.elect();
    node.ack(1);
    expect(node.view.isLeaseValid).toBe(false);
    node.ack(2);
    expect(node.view.isLeaseValid).toBe(true);
  });

  it("6.4.1: lasts for the election timeout, reduced by the clock drift bound", () => {
    for (const clockDrift of [0.01, 0.1, 0.3, 0.49]) {
      const node = new CoreFixture({ timing: { clockDrift } });
      node.elect();
      const sentAt = node.nowMs;
      node.ack(1);
      const usableMs = (D * (1 - clockDrift)) / (1 + clockDrift);
      expect(node.at(sentAt + usableMs - 0.001).view.isLeaseValid).toBe(true);
      expect(node.at(sentAt + usableMs + 0.001).view.isLeaseValid).toBe(false);
    }
  });

  it("6.4.1: is extended by each round that a majority acknowledges", () => {
    const node = new CoreFixture().hold();
    const first = Number(node.view.held?.end);
    for (let round = 1; round <= 30; round += 1) {
      node.wake();
      node.ack(1 + (round % 2));
      expect(node.view.held).toMatchObject({ tenure: { claim: 2 } });
    }
    expect(Number(node.view.held?.end)).toBeCloseTo(first + 30 * H, 6);
  });

  it("6.4.1: lets the leader hold the lock without further messages", () => {
    const node = new CoreFixture().hold();
    expect(node.after(U - 0.001).view.held).not.toBeNull();
  });

  it("6.4.1: expires without acknowledgements, and the leader stops holding the lock", () => {
    const node = new CoreFixture().hold();
    for (let round = 0; round < 8; round += 1) {
      node.wake();
      expect(node.view.held).not.toBeNull();
    }
    expect(eventsOf([node.wake(), node.wake()], "lapsed")).toMatchObject([{ claim: 2 }]);
    expect(node.view.held).toBeNull();
  });

  it("6.4.1: is measured on the faster clock when the machine was suspended", () => {
    const node = new CoreFixture().hold();
    node.suspendedMs = U;
    expect(node.view.held).toBeNull();
  });

  it("6.4.1, unlike the section: a voter grants its vote during a promise and reports the remaining time", () => {
    const node = new CoreFixture({ hardState: hardStateOf(4, null, D) });
    node.receive(1, appendRequest(4));
    node.after(300);
    const reply = only(node.receive(2, voteRequest(5)), "voteReply");
    expect(reply).toMatchObject({ granted: true, remainingMs: D - 300 });
  });

  it("6.4.1, unlike the section: the winner waits for the longest promise among its voters", () => {
    const node = new CoreFixture();
    const effects = node.elect(640);
    expect(eventsOf(effects, "waiting")).toEqual([{ kind: "waiting", term: 1, waitMs: 640 }]);
    const holdsFrom = node.nowMs + 640;
    node.persisted();
    for (; node.nowMs < holdsFrom; node.wake()) {
      node.ack(1);
      expect(node.view.held).toBeNull();
    }
    expect(node.view.held).not.toBeNull();
    expect(node.nowMs).toBe(holdsFrom);
  });

  it("6.4.1: the winner's wait is measured on the slower clock", () => {
    const node = new CoreFixture();
    node.elect(640);
    const holdsFrom = node.nowMs + 640;
    node.persisted();
    node.suspendedMs = 500;
    for (; node.nowMs < holdsFrom; node.wake()) {
      node.ack(1);
      expect(node.view.held).toBeNull();
    }
    expect(node.view.held).not.toBeNull();
  });

  it("6.4.1: the leases of the old and the new leader never overlap", () => {
    for (let seed = 1; seed <= 30; seed += 1) {
      const cluster = new Cluster({ size: 3, seed });
      cluster.run(1_500);
      const [old = -1] = cluster.holders();
      cluster.isolate(old);
      const start = cluster.nowMs;
      while (cluster.nowMs < start + 3_000) {
        cluster.run(5);
        expect(cluster.holders().length).toBeLessThanOrEqual(1);
      }
      expect(cluster.holders()).not.toContain(old);
      expect(cluster.holders()).toHaveLength(1);
    }
  });

  it("6.4.1: does not carry over to a later term of the same leader", () => {
    const node = new CoreFixture().hold();
    const { round } = node.lastAppendTo(1);
    node.receive(2, appendReply(9, { accepted: false }));
    node.elect();
    node.receive(1, appendReply(10, { round: round + 1, matchIndex: 0 }));
    expect(node.view).toMatchObject({ role: "leader", isLeaseValid: false, held: null });
  });

  it("L2: a voter persists the longest promise before acknowledging it, and does not persist a shorter one", () => {
    const node = new CoreFixture({ hardState: hardStateOf(4, null, 0), entries: logOf() });
    const longer = node.receive(1, appendRequest(4, { leaseDurationMs: 5_000 }));
    expect(longer.persist?.hardState).toMatchObject({ largestPromiseMs: 5_000 });
    expect(only(longer, "appendReply").accepted).toBe(true);
    expect(node.receive(1, appendRequest(4, { leaseDurationMs: TIMING.leaseDurationMs })).persist).toBeNull();
    expect(node.hardState.largestPromiseMs).toBe(5_000);
  });
});
