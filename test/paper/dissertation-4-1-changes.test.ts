/**
 * Ongaro's dissertation, chapter 4: the leader's side of membership changes. Each test checks one statement.
 *
 * section-6-membership.test.ts covers how a server uses the configurations in its log, and
 * dissertation-4-2-3-disruption.test.ts covers disruptive servers. tenure differs in one respect: a leader never
 * removes itself (4.2.2).
 */
import { describe, expect, it } from "vitest";
import type { MemberChange } from "../../src/core/raft/effect.ts";
import type { Configuration } from "../../src/core/raft/entry.ts";
import { majoritySize } from "../../src/core/lease/majority.ts";
import { Cluster, memberAt } from "../support/cluster.ts";
import {
  add,
  baseOf,
  config,
  configurationOf,
  demote,
  logOf,
  nowOf,
  promote,
  remove,
  votersOf,
} from "../support/entries.ts";
import { appendReply } from "../support/messages.ts";
import { eventsOf, positionOf, sent, sentTo, CoreFixture } from "../support/core-fixture.ts";

/** Returns m0 as the leader of these members. All members are up to date, and the whole log is committed. */
function leaderOf(voters: readonly number[], learners: readonly number[] = []): CoreFixture {
  const node = new CoreFixture({ base: baseOf(configurationOf(voters, learners)) }).hold();
  for (const learner of learners) node.ack(learner);
  return node;
}

/** Makes the change, and acknowledges it from every voter of the new configuration. */
function commit(node: CoreFixture, change: MemberChange): void {
  node.change(change);
  node.persisted();
  for (const voter of node.view.configuration.voters.map(positionOf)) if (voter !== node.self) node.ack(voter);
}

/** Returns every majority of the voters, as lists of positions. */
function majoritiesOf({ voters }: Configuration): readonly (readonly number[])[] {
  const positions = voters.map(positionOf);
  const subsets = Array.from({ length: 2 ** positions.length }, (_, bits) =>
    positions.filter((__, at) => Math.floor(bits / 2 ** at) % 2 === 1),
  );
  return subsets.filter((set) => set.length >= majoritySize(positions.length));
}

function majoritiesIntersect(one: Configuration, other: Configuration): boolean {
  return majoritiesOf(one).every((a) => majoritiesOf(other).every((b) => a.some((position) => b.includes(position))));
}

describe("4.1 single-server changes", () => {
  it("4.1: every allowed change keeps the old and new majorities overlapping", () => {
    const sizes = [1, 2, 3, 4, 5].map((size) => [...Array(size).keys()]);
    for (const voters of sizes) {
      for (const change of [add(9), promote(8), demote(voters.length - 1), remove(voters.length - 1)]) {
        const node = leaderOf(voters, [8]);
        const before = node.view.configuration;
        node.change(change);
        expect(majoritiesIntersect(before, node.view.configuration)).toBe(true);
      }
    }
    expect(
      majoritiesIntersect(votersOf(3), configurationOf([0, 2, 3])),
      "a difference of two servers allows disjoint majorities",
    ).toBe(false);
  });

  it("4.1: the leader appends the new configuration and replicates it to the servers of that configuration", () => {
    const effects = leaderOf([0, 1, 2]).change(add(3));
    const entry = config(3, 1, configurationOf([0, 1, 2], [3]));
    expect(effects.persist?.entries).toEqual([entry]);
    expect(effects.send.map(({ to }) => positionOf(to))).toEqual([1, 2, 3]);
    expect(sentTo(effects, 1)).toMatchObject([{ kind: "appendRequest", entries: [entry] }]);
    const without = leaderOf([0, 1, 2]).change(remove(2));
    expect(without.send.map(({ to }) => positionOf(to))).toEqual([1]);
  });

  it("4.1: a configuration takes effect on the leader when it is appended, not when it is committed", () => {
    const node = leaderOf([0, 1, 2], [3]);
    node.change(promote(3));
    expect(node.view.configuration).toEqual(configurationOf([0, 1, 2, 3]));
    expect(node.core.committedConfiguration).toEqual(configurationOf([0, 1, 2], [3]));
  });

  it("4.1: a majority of the new configuration commits the change", () => {
    const grown = leaderOf([0, 1, 2], [3]);
    grown.change(promote(3));
    grown.persisted();
    grown.ack(1);
    expect(grown.view.commitIndex, "two votes are a majority of three, but not of four").toBe(2);
    grown.ack(3);
    expect(grown.view.commitIndex).toBe(3);
    const shrunk = leaderOf([0, 1, 2, 3]);
    shrunk.change(remove(3));
    shrunk.persisted();
    shrunk.ack(1);
    expect(shrunk.view.commitIndex, "two votes are a majority of three, but not of four").toBe(3);
  });

  it("4.1: a demoted voter stops counting as soon as the change is appended", () => {
    const node = leaderOf([0, 1, 2, 3]);
    node.change(demote(3));
    node.persisted();
    node.ack(3);
    expect(node.view.commitIndex, "one of three").toBe(2);
    node.ack(1);
    expect(node.view.commitIndex, "two of three").toBe(3);
    expect(node.core.committedConfiguration).toEqual(configurationOf([0, 1, 2], [3]));
  });

  it("4.1: the next change is allowed only once the previous one is committed", () => {
    const node = leaderOf([0, 1, 2], [3, 4]);
    node.change(promote(3));
    expect(node.core.mayChange(nowOf(node.nowMs))).toBe(false);
    expect(node.change(promote(4)).persist).toBeNull();
    node.persisted();
    node.ack(1);
    expect(node.change(promote(4)).persist).toBeNull();
    node.ack(2);
    expect(node.core.mayChange(nowOf(node.nowMs))).toBe(true);
    expect(node.change(promote(4)).persist?.entries).toEqual([config(4, 1, votersOf(5))]);
  });

  it("4.1: a removed server is notified once the change is committed, and may then shut down", () => {
    const node = leaderOf([0, 1, 2]);
    const appended = node.change(remove(2));
    expect(sentTo(appended, 2)).toEqual([]);
    node.persisted();
    const [finalAppend] = sentTo(node.ack(1), 2);
    expect(finalAppend).toMatchObject({ kind: "appendRequest", commitIndex: 3 });
  });

  it("4.1, erratum of 2015: no change before an entry of the leader's own term is committed (copycat#23)", () => {
    const node = new CoreFixture();
    node.elect();
    expect(node.change(add(3)).persist).toBeNull();
    node.persisted();
    // The lagging voters have acknowledged a round but not the entry, so the lease is valid.
    for (const voter of [1, 2]) node.ack(voter, { matchIndex: 0 });
    expect(node.change(add(3)).persist).toBeNull();
    node.ackAll();
    expect(node.change(add(3)).persist).not.toBeNull();
  });

  it("4.1 and 3.10: a leader that has handed over makes no change, since its successor would miss it", () => {
    const node = leaderOf([0, 1, 2]);
    node.resign(1);
    expect(node.core.mayChange(nowOf(node.nowMs))).toBe(false);
    expect(node.change(add(3)).persist).toBeNull();
  });

  it("4.1 and 3.10: a pending change is committed before the leader hands over", () => {
    const node = leaderOf([0, 1, 2]);
    node.change(add(3));
    expect(sent(node.resign(1), "handover")).toEqual([]);
    node.persisted();
    expect(sent(node.ack(1), "handover")).toMatchObject([{ lastIndex: node.view.lastIndex }]);
  });

  it("4.1: an uncommitted change can be lost with its leader, which restores the previous configuration", () => {
    const cluster = new Cluster({ size: 3 });
    cluster.run(2_000);
    const old = cluster.leader();
    cluster.isolate(old);
    cluster.step(old, { kind: "change", change: remove((old + 1) % 3) });
    expect(cluster.core(old).configuration.voters).toHaveLength(2);
    cluster.run(5_000);
    cluster.heal();
    cluster.run(2_000);
    for (const position of [0, 1, 2]) expect(cluster.core(position).configuration).toEqual(votersOf(3));
    expect(cluster.holders()).toHaveLength(1);
  });
});

describe("4.2.1 catching up new servers", () => {
  it("4.2.1: a lagging or unresponsive new server does not block commits", () => {
    const node = leaderOf([0, 1, 2]);
    commit(node, add(3));
    expect(node.view).toMatchObject({ commitIndex: 3, configuration: configurationOf([0, 1, 2], [3]) });
    commit(node, add(4));
    expect(node.view.commitIndex).toBe(4);
    expect(node.view.held).not.toBeNull();
  });

  it("4.2.1: the leader replicates the whole log to a new server and tracks its progress", () => {
    const node = leaderOf([0, 1, 2]);
    node.change(add(3));
    node.receive(3, appendReply(1, { accepted: false, matchIndex: 0 }));
    expect(node.lastAppendTo(3)).toMatchObject({ prevIndex: 0 });
    expect(node.lastAppendTo(3).entries).toEqual(node.entries);
    node.ack(3);
    expect(node.view.peers.find(({ member }) => member.id === memberAt(3).id)).toMatchObject({ matchIndex: 3 });
  });

  it("4.2.1: a promoted server counts toward the quorum immediately", () => {
    const node = leaderOf([0, 1], [2]);
    const { commitIndex } = node.view;
    node.change(promote(2));
    node.persisted();
    expect(node.view.commitIndex).toBe(commitIndex);
    node.ack(2);
    expect(node.view.commitIndex).toBe(commitIndex + 1);
  });
});

describe("4.2.2 removing the current leader", () => {
  it("4.2.2, unlike the section: a leader never appends a configuration that excludes itself", () => {
    const node = leaderOf([0, 1, 2]);
    expect(node.change(remove(0))).toMatchObject({ persist: null, send: [], events: [] });
    expect(node.view).toMatchObject({ role: "leader", configuration: votersOf(3) });
  });

  it("4.2.2 and 3.10: the leader transfers leadership instead, and its successor removes it", () => {
    const cluster = new Cluster({ size: 3 });
    cluster.run(2_000);
    const old = cluster.leader();
    cluster.step(old, { kind: "resign", to: null, stopped: true });
    cluster.run(200);
    const next = cluster.leader();
    expect(next).not.toBe(old);
    cluster.step(next, { kind: "change", change: remove(old) });
    cluster.run(200);
    expect(cluster.core(next).committedConfiguration.voters).toHaveLength(2);
    expect(cluster.core(old)).toMatchObject({ isMember: false, removed: [memberAt(old).id] });
    cluster.crash(old);
    cluster.run(5_000);
    expect(cluster.holders()).toEqual([next]);
  });
});

describe("4.3 arbitrary changes", () => {
  it("4.3: any configuration is reached by committed single-server changes, without joint consensus", () => {
    const node = leaderOf([0, 1, 2]);
    const steps = [add(3), add(4), promote(3), remove(1), promote(4), remove(2)];
    for (const [at, change] of steps.entries()) {
      commit(node, change);
      expect(node.view.commitIndex).toBe(3 + at);
      expect(node.core.committedConfiguration).toEqual(node.view.configuration);
      expect(node.view.held, "the lock is held throughout").not.toBeNull();
    }
    expect(node.view.configuration).toEqual(configurationOf([0, 3, 4]));
    expect(node.entries.filter(({ kind }) => kind === "config")).toHaveLength(steps.length);
    expect(node.core.removed).toEqual([memberAt(2).id, memberAt(1).id]);
    expect(eventsOf(node.tick(), "removed")).toEqual([]);
  });

  it("4.3: two servers cannot be swapped, because the second change is rejected while the first is pending", () => {
    const node = new CoreFixture({ base: baseOf(configurationOf([0, 1, 2], [3]), 2, 1), entries: logOf() }).hold();
    node.change(remove(1));
    node.persisted();
    node.ack(3);
    expect(node.change(promote(3)).persist).toBeNull();
    expect(node.view.configuration).toEqual(configurationOf([0, 2], [3]));
  });
});
