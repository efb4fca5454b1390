/**
 * Raft paper (extended version, 2014), section 8: client interaction. tenure's only read is whether this node holds the
 * lock, so the section's two precautions for reads apply to the lock. Each test checks one statement.
 */
import { describe, expect, it } from "vitest";
import { Cluster } from "../support/cluster.ts";
import { hardStateOf, logOf, noop } from "../support/entries.ts";
import { raftNode, sent, CoreFixture } from "../support/core-fixture.ts";
import { U } from "../support/timing.ts";

describe("8 read-only requests", () => {
  it("8: each leader commits a blank no-op entry at the start of its term", () => {
    const node = raftNode({ hardState: hardStateOf(3), entries: logOf(1, 3) });
    expect(node.elect().persist?.entries).toEqual([noop(3, 4)]);
    expect(sent(node.persisted(), "appendRequest")).toEqual([]);
    expect(node.ack(1).apply.at(-1)).toEqual(noop(3, 4));
  });

  it("8: a leader does not hold the lock before its no-op is committed", () => {
    const node = new CoreFixture({ hardState: hardStateOf(3), entries: logOf(1, 3) });
    node.elect();
    node.ack(1, { matchIndex: 2 });
    node.ack(2, { matchIndex: 2 });
    expect(node.view).toMatchObject({ isLeaseValid: true, held: null });
    node.persisted();
    node.wake();
    node.ack(1);
    expect(node.view.held?.tenure.claim).toBe(4);
  });

  it("8: a leader holds the lock only after a recent exchange with a majority", () => {
    const node = new CoreFixture().hold();
    expect(node.view.held).not.toBeNull();
    node.after(U);
    expect(node.view.held).toBeNull();
  });

  it("8: a deposed leader that is unaware of it stops holding the lock when its lease expires", () => {
    const cluster = new Cluster({ size: 3 });
    cluster.run(1_500);
    const [old = -1] = cluster.holders();
    const end = Number(cluster.core(old).view(cluster.now).held?.end);
    cluster.isolate(old);
    cluster.runUntil(end - 0.001);
    expect(cluster.holders()).toEqual([old]);
    cluster.runUntil(end);
    expect(cluster.holders()).toEqual([]);
    cluster.run(1_500);
    expect(cluster.holders()).not.toContain(old);
    expect(cluster.holders()).toHaveLength(1);
  });

  it("8: followers learn the leader from its appends, so that they can redirect clients", () => {
    const cluster = new Cluster({ size: 3 });
    cluster.run(1_500);
    const leader = cluster.leader();
    for (const position of cluster.members.keys()) {
      expect(cluster.core(position).view(cluster.now).leader).toBe(cluster.members[leader]?.id);
      expect(cluster.core(position).view(cluster.now).current?.holder).toEqual(cluster.members[leader]);
    }
  });
});
