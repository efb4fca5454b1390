/** The leader's side of shares: assignment of free partitions, rebalancing, and changes of the partition count. */
import { describe, expect, it } from "vitest";
import { MAX_LOCKS, REBALANCE_DELAY_MS, MAX_REBALANCE_DELAY_MS } from "../../../../../src/base/limits.ts";
import {
  fencingToken,
  holderMs,
  logIndex,
  type Member,
  type MemberId,
  monotonicMs,
} from "../../../../../src/base/types.ts";
import type { LockEffects, LockOutgoing, LockListing } from "../../../../../src/features/locks/protocol/effect.ts";
import type {
  LockReportRow,
  LockUpdateRow,
  ShareReportRow,
  ShareUpdateRow,
} from "../../../../../src/features/locks/protocol/message.ts";
import type { LeadingView } from "../../../../../src/core/raft/leadership-view.ts";
import { memberAt } from "../../../../support/cluster.ts";
import { FOREVER } from "../../../../support/timing.ts";
import { reportOf, LockFixture, TTL } from "./support/fixture.ts";

const PODS = [1, 2, 3].map((position) => memberAt(position));
const [ONE, TWO, THREE] = [memberAt(1), memberAt(2), memberAt(3)];
const LONG_AGO = monotonicMs(-3_600_000);

/** A leader that receives heartbeat replies from all pods, with a record of the rows that it has sent to each. */
class ShareFixture {
  readonly #fixture: LockFixture;
  nowMs = 0;
  readonly unresponsive = new Set<MemberId>();
  /** By pod, then by lock. */
  readonly held = new Map<string, Map<string, LockUpdateRow>>();
  readonly sets = new Map<string, ShareUpdateRow>();

  constructor(leads: Partial<LeadingView> = {}) {
    const many = { commitIndex: logIndex(4_000), lastIndex: logIndex(4_000) };
    const lastContactOf: LeadingView["lastContactOf"] = (member) => {
      if (this.unresponsive.has(member)) return null;
      return { origin: { bootId: 1, at: holderMs(this.nowMs) }, at: holderMs(this.nowMs) };
    };
    this.#fixture = new LockFixture({ earlierPromiseEnd: LONG_AGO, leads: { ...many, lastContactOf, ...leads } });
    this.#fixture.step(0);
  }

  #record({ send }: Pick<LockEffects, "send">): readonly LockOutgoing[] {
    for (const { to, message } of send) {
      if (message.kind !== "lockUpdate") continue;
      const held = this.held.get(to.name) ?? new Map<string, LockUpdateRow>();
      this.held.set(to.name, held);
      for (const row of message.rows) {
        if (row.token === null) held.delete(row.name);
        else held.set(row.name, row);
      }
      for (const row of message.shares ?? []) this.sets.set(`${to.name} ${row.set}`, row);
    }
    return send;
  }

  run(forMs: number): void {
    for (const endMs = this.nowMs + forMs; this.nowMs < endMs;) {
      this.nowMs = Math.min(endMs, this.nowMs + 50);
      this.#record(this.#fixture.step(this.nowMs));
    }
  }

  sendReport(
    from: Member,
    rows: readonly Partial<LockReportRow>[],
    shares: readonly Partial<ShareReportRow>[] = [],
  ): void {
    this.nowMs += 1;
    const report = reportOf(this.nowMs, null);
    const all = rows.flatMap((row) => reportOf(0, row).rows);
    const shareRows = shares.map((share) => ({ set: "orders/", client: "a", size: 8, waitedMs: 0, ...share }));
    const send = this.#fixture.receive(this.nowMs, from, { ...report, rows: all, shares: shareRows });
    this.#record({ send });
  }

  requestShare(from: Member, changes: Partial<ShareReportRow> = {}): void {
    this.sendReport(from, [], [changes]);
  }

  /** Runs the action while the group lease has expired, so that the leader applies reports but grants nothing. */
  duringOutage(action: () => void): void {
    this.#fixture.setView({ leads: { groupLeaseEnd: holderMs(this.nowMs) } });
    action();
    this.#fixture.setView({ leads: { groupLeaseEnd: FOREVER } });
  }

  count(pod: Member): number {
    return this.held.get(pod.name)?.size ?? 0;
  }

  get listings(): readonly LockListing[] {
    return this.#fixture.table(this.nowMs) ?? [];
  }

  get footprint(): number {
    return this.#fixture.locks.footprint.leader;
  }

  get counts(): readonly number[] {
    return PODS.map((pod) => this.count(pod));
  }

  wanted(pod: Member): readonly LockUpdateRow[] {
    return [...(this.held.get(pod.name)?.values() ?? [])].filter(({ wanted }) => wanted);
  }

  /** Releases the locks that the leader is revoking from the pod. */
  releaseWanted(pod: Member): void {
    const rows = this.wanted(pod).map(({ name, token }) => ({ name, token, renewed: true }));
    this.sendReport(pod, rows);
  }

  tokens(pod: Member): readonly number[] {
    return [...(this.held.get(pod.name)?.values() ?? [])].flatMap(({ token }) => token ?? []);
  }

  /** Serves a share in which one partition is granted again and again, and ends it. Returns its tokens. */
  useShare(pod: Member, size: number, busy: number): readonly number[] {
    this.requestShare(pod, { size });
    this.run(REBALANCE_DELAY_MS);
    const tokens = [...this.tokens(pod)];
    expect(tokens).toHaveLength(size);
    const name = `orders/${busy}`;
    for (let turn = 0; turn < 3; turn += 1) {
      this.sendReport(pod, [{ name, token: this.held.get(pod.name)?.get(name)?.token ?? null, renewed: true }]);
      tokens.push(...this.tokens(pod));
    }
    expect(new Set(tokens).size, "the busy partition must be ahead").toBeGreaterThan(3);
    const rows = [...(this.held.get(pod.name)?.values() ?? [])].map((row) => ({
      name: row.name,
      token: row.token,
      renewed: true,
    }));
    this.sendReport(pod, rows, [{ size, waitedMs: null }]);
    this.held.delete(pod.name);
    return tokens;
  }
}

describe("fewest-first assignment", () => {
  it("waits until no client has joined for the rebalance delay, so that a start causes no moves", () => {
    const fixture = new ShareFixture();
    for (const pod of PODS) {
      fixture.requestShare(pod);
      fixture.run(REBALANCE_DELAY_MS - 100);
    }
    expect(fixture.counts).toEqual([0, 0, 0]);
    const free = Array.from(
      { length: 8 },
      (_, at) => expect.objectContaining({ name: `orders/${at}`, holder: null }) as unknown,
    );
    expect(fixture.listings).toEqual(free);
    expect(fixture.listings[0]?.waiting.map(({ name }) => name)).toEqual(["m1", "m2", "m3"]);
    fixture.run(200);
    expect(fixture.counts).toEqual([3, 3, 2]);
    expect(PODS.flatMap((pod) => fixture.wanted(pod))).toEqual([]);
  });

  it("stops waiting after the maximum delay if clients keep joining", () => {
    const fixture = new ShareFixture();
    for (let each = 0; each * 1_000 <= MAX_REBALANCE_DELAY_MS; each += 1) {
      fixture.requestShare(ONE, { client: `${each}` });
      fixture.run(999);
    }
    expect(fixture.count(ONE)).toBe(8);
  });

  it("immediately grants a released partition to the client with the fewest", () => {
    const fixture = new ShareFixture();
    for (const pod of PODS) fixture.requestShare(pod);
    fixture.run(REBALANCE_DELAY_MS);
    const [first] = fixture.held.get(ONE.name)?.values() ?? [];
    fixture.sendReport(
      ONE,
      [{ name: first?.name ?? "", token: first?.token ?? null, renewed: true }],
      [{ waitedMs: null }],
    );
    expect(fixture.counts).toEqual([2, 3, 3]);
  });

  it.each([
    ["also spreads the locks of a set that are requested by name", "controllers/", THREE],
    ["does not apply to locks without a set, which go to the longest waiter", "", ONE],
  ])("%s", (_, set, winner) => {
    const fixture = new ShareFixture();
    const name = `${set}cron`;
    fixture.sendReport(ONE, [{ name: `${set}gc`, waitedMs: 0, isSubscribed: true }]);
    fixture.sendReport(TWO, [{ name, waitedMs: 0, isSubscribed: true }]);
    fixture.sendReport(ONE, [{ name, waitedMs: 900, isSubscribed: true }]);
    fixture.sendReport(THREE, [{ name, waitedMs: 0, isSubscribed: true }]);
    const cron = fixture.held.get(TWO.name)?.get(name);
    fixture.sendReport(TWO, [{ name, token: cron?.token ?? null, renewed: true }]);
    expect(fixture.held.get(winner.name)?.has(name)).toBe(true);
  });

  it("gives each client in a pod its own share", () => {
    const fixture = new ShareFixture();
    fixture.sendReport(ONE, [], [{ client: "a" }, { client: "b" }]);
    fixture.requestShare(TWO);
    fixture.run(REBALANCE_DELAY_MS);
    const clients = [...(fixture.held.get(ONE.name)?.values() ?? [])].map(({ assignee }) => assignee?.client);
    const countOf = (client: string): number => clients.filter((each) => each === client).length;
    expect([countOf("a"), countOf("b"), fixture.count(TWO)]).toEqual([3, 3, 2]);
  });
});

describe("rebalancing", () => {
  it("requests the fewest releases that balance the set, after the delay, and forces none", () => {
    const fixture = new ShareFixture();
    fixture.requestShare(ONE);
    fixture.run(REBALANCE_DELAY_MS);
    expect(fixture.counts).toEqual([8, 0, 0]);
    fixture.requestShare(TWO);
    fixture.requestShare(THREE);
    fixture.run(REBALANCE_DELAY_MS - 100);
    expect(fixture.wanted(ONE)).toEqual([]);
    fixture.run(200);
    expect(fixture.wanted(ONE)).toHaveLength(5);
    fixture.run(10 * TTL);
    expect(fixture.counts).toEqual([8, 0, 0]);
    fixture.releaseWanted(ONE);
    expect(fixture.counts).toEqual([3, 3, 2]);
    fixture.run(TTL);
    expect(PODS.flatMap((pod) => fixture.wanted(pod))).toEqual([]);
  });

  it("revokes nothing more from a client while another is slow to release", () => {
    const fixture = new ShareFixture();
    for (const pod of [ONE, TWO]) fixture.requestShare(pod, { size: 10 });
    fixture.run(REBALANCE_DELAY_MS);
    fixture.requestShare(THREE, { size: 10 });
    fixture.run(REBALANCE_DELAY_MS);
    const [less, more] = [ONE, TWO].toSorted((one, other) => fixture.wanted(one).length - fixture.wanted(other).length);
    for (const [pod, count] of [
      [less, 1],
      [more, 2],
    ] as const)
      expect(fixture.wanted(pod ?? ONE)).toHaveLength(count);
    fixture.releaseWanted(less ?? ONE);
    fixture.run(TTL);
    expect(fixture.wanted(less ?? ONE)).toEqual([]);
    expect(fixture.wanted(more ?? ONE)).toHaveLength(2);
  });

  it("includes an unresponsive pod as soon as it responds again", () => {
    const fixture = new ShareFixture();
    fixture.requestShare(ONE);
    fixture.run(REBALANCE_DELAY_MS);
    fixture.requestShare(TWO);
    fixture.unresponsive.add(TWO.id);
    fixture.run(2 * REBALANCE_DELAY_MS);
    expect(fixture.wanted(ONE)).toEqual([]);
    fixture.unresponsive.clear();
    fixture.run(100);
    expect(fixture.wanted(ONE)).toHaveLength(4);
  });

  it("withdraws its revocations when the other clients have left", () => {
    const fixture = new ShareFixture();
    fixture.requestShare(ONE);
    fixture.run(REBALANCE_DELAY_MS);
    fixture.requestShare(TWO);
    fixture.run(REBALANCE_DELAY_MS);
    expect(fixture.wanted(ONE)).toHaveLength(4);
    fixture.requestShare(TWO, { waitedMs: null });
    fixture.run(100);
    expect(fixture.wanted(ONE)).toEqual([]);
  });
});

describe("a request with a different partition count", () => {
  it("is assigned nothing until every partition under the old count is released", () => {
    const fixture = new ShareFixture();
    fixture.requestShare(ONE);
    fixture.run(REBALANCE_DELAY_MS);
    fixture.requestShare(TWO, { size: 4 });
    fixture.run(2 * REBALANCE_DELAY_MS);
    expect(fixture.sets.get(`${TWO.name} orders/`)).toEqual({ set: "orders/", size: 8, refused: false });
    fixture.requestShare(ONE, { waitedMs: null });
    fixture.run(REBALANCE_DELAY_MS);
    expect(fixture.counts, "the old holder may still act").toEqual([8, 0, 0]);
    const rows = [...(fixture.held.get(ONE.name)?.values() ?? [])].map(({ name, token }) => ({
      name,
      token,
      renewed: true,
    }));
    fixture.sendReport(ONE, rows);
    expect(fixture.sets.get(`${TWO.name} orders/`)).toEqual({ set: "orders/", size: 4, refused: false });
    expect(fixture.counts).toEqual([0, 4, 0]);
  });

  it("changes the count once the partitions of an unreachable pod have expired, and not before", () => {
    const fixture = new ShareFixture();
    fixture.requestShare(ONE);
    fixture.run(REBALANCE_DELAY_MS);
    fixture.requestShare(TWO, { size: 4 });
    fixture.run(2 * REBALANCE_DELAY_MS);
    fixture.unresponsive.add(ONE.id);
    fixture.run(TTL - 500);
    expect(fixture.count(TWO), "the unreachable pod may still act").toBe(0);
    fixture.run(1_000);
    expect(fixture.sets.get(`${TWO.name} orders/`)).toMatchObject({ size: 4 });
    expect(fixture.count(TWO)).toBe(4);
  });

  it("is not adopted by a new leader that has learned of a hold under the old count (N5)", () => {
    const voters = [memberAt(0), ...PODS].map(({ id }) => id);
    const fixture = new ShareFixture({ voters });
    fixture.requestShare(TWO, { size: 4 });
    fixture.sendReport(ONE, [
      { name: "orders/7", token: fencingToken(900), held: true, assignee: { client: "a", size: 8 } },
    ]);
    fixture.sendReport(THREE, []);
    fixture.run(3 * REBALANCE_DELAY_MS);
    expect(fixture.sets.get(`${TWO.name} orders/`)).toMatchObject({ size: 8 });
    expect(fixture.count(TWO)).toBe(0);
  });
});

describe("the tokens under a new partition count exceed all earlier ones (N14)", () => {
  const expectAbove = (later: readonly number[], earlier: readonly number[]): void =>
    expect(Math.min(...later)).toBeGreaterThan(Math.max(...earlier));

  it.each([
    { from: 4, to: 6 },
    { from: 6, to: 4 },
  ])("from $from to $to partitions and back", ({ from, to }) => {
    const fixture = new ShareFixture();
    const first = fixture.useShare(ONE, from, from - 1);
    const second = fixture.useShare(TWO, to, to - 1);
    expectAbove(second, first);
    expectAbove(fixture.useShare(THREE, from, 0), second);
  });

  it.each([
    { from: 4, to: 6 },
    { from: 6, to: 4 },
  ])("from $from to $to partitions in a rollout, before any lock can be evicted", ({ from, to }) => {
    const fixture = new ShareFixture();
    fixture.requestShare(ONE, { size: from });
    fixture.requestShare(TWO, { size: to });
    const old = fixture.useShare(ONE, from, from - 1);
    expect(fixture.count(TWO)).toBe(to);
    expectAbove(fixture.tokens(TWO), old);
  });

  it("after the table has evicted the set", () => {
    const fixture = new ShareFixture();
    const old = fixture.useShare(ONE, 6, 5);
    const { footprint } = fixture;
    fixture.run(2 * TTL);
    expect(footprint - fixture.footprint, "the locks and the set must be gone").toBeGreaterThan(6);
    expectAbove(fixture.useShare(TWO, 4, 0), old);
  });

  it("without raising the tokens of other sets, which would consume log entries", () => {
    const fixture = new ShareFixture();
    const old = fixture.useShare(ONE, 4, 3);
    fixture.requestShare(TWO, { size: 6 });
    fixture.sendReport(THREE, [{ name: "other/0", waitedMs: 0, isSubscribed: true }]);
    expect(fixture.tokens(THREE)).toEqual([Math.min(...old)]);
  });
});

it("a set that is evicted and requested again while the leader cannot grant has one partition count", () => {
  const fixture = new ShareFixture();
  fixture.useShare(ONE, 8, 0);
  fixture.duringOutage(() => {
    fixture.requestShare(ONE);
    fixture.requestShare(ONE, { waitedMs: null });
    fixture.run(2 * TTL);
    fixture.requestShare(TWO);
  });
  fixture.run(2 * REBALANCE_DELAY_MS);
  fixture.requestShare(THREE, { size: 4 });
  fixture.run(2 * REBALANCE_DELAY_MS);
  expect(fixture.counts).toEqual([0, 8, 0]);
});

it("a set that does not fit into the table is refused as a whole", () => {
  const fixture = new ShareFixture();
  for (let nth = 0; nth < MAX_LOCKS / 1_024; nth += 1) fixture.requestShare(ONE, { set: `${nth}/`, size: 1_024 });
  fixture.requestShare(ONE, { set: "e/", size: 1 });
  expect(fixture.sets.get(`${ONE.name} e/`)).toEqual({ set: "e/", size: null, refused: true });
});
