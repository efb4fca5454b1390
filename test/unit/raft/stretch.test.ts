/** How a leader puts a longer lease into effect (L9). */
import { describe, expect, it } from "vitest";
import { memberAt } from "../../support/cluster.ts";
import { CoreFixture } from "../../support/core-fixture.ts";
import { appendReply } from "../../support/messages.ts";
import { D, H, U } from "../../support/timing.ts";

/** A holder whose heartbeat has just been late by 0.6 D, so that it requests 4 D. */
function stalled(voters = 3): CoreFixture {
  const node = new CoreFixture({ voters, timing: { maxLeaseStretch: 4 } }).hold();
  node.ackAll();
  node.after(H + 0.6 * D).tick();
  return node;
}

function ttlStretchOf(node: CoreFixture, position: number): number | undefined {
  return node.core.leadershipView().leading?.ttlStretchOf(memberAt(position).id);
}

describe("a stretched lease", () => {
  it("is requested at once, with a no-op, and persisted", () => {
    const node = stalled();
    expect(node.lastAppendTo(1)).toMatchObject({ leaseDurationMs: 4 * D, entries: [{ kind: "noop" }] });
    expect(node.hardState.largestPromiseMs).toBe(4 * D);
  });

  it("applies only from the round that requested it", () => {
    const node = stalled();
    node.persisted();
    expect(node.view.held?.end).toBeCloseTo(node.nowMs - H - 0.6 * D + U);
    node.ackAll();
    expect(node.view.held?.end).toBeCloseTo(node.nowMs + 4 * U);
  });

  it("is used by a sole voter only once it is on disk", () => {
    const node = stalled(1);
    expect(node.view.held?.end).toBeCloseTo(node.nowMs + U);
    node.persisted();
    expect(node.view.held?.end).toBeCloseTo(node.nowMs + 4 * U);
  });

  it("keeps the leader in office for as long as its followers would refuse an election", () => {
    const node = stalled();
    node.after(2 * D).tick();
    expect(node.view.role).toBe("leader");
    node.after(2 * D).tick();
    expect(node.view.role).toBe("follower");
  });
});

describe("the TTL of named locks", () => {
  it("stretches only once the no-op is committed (N10)", () => {
    const node = stalled();
    // The leader's own copy of the no-op is not durable yet.
    node.ackAll();
    expect(ttlStretchOf(node, 0)).toBe(1);
    node.persisted();
    expect(ttlStretchOf(node, 0)).toBe(4);
  });

  it("does not stretch for a member with an older version", () => {
    const node = stalled();
    node.persisted();
    node.ack(1);
    const message = appendReply(node.view.term, { round: node.lastAppendTo(2).round });
    node.step({ kind: "message", from: memberAt(2), message, supportsStretch: true });
    expect([ttlStretchOf(node, 1), ttlStretchOf(node, 2)]).toEqual([1, 4]);
  });
});
