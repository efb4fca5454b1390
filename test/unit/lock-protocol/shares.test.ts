/** Shares of a set, at the leader: who is next for a lock (P1), and who is asked for one (P2). */
import { describe, expect, it } from "vitest";
import { REBALANCE_DELAY_MS, MAX_REBALANCE_DELAY_MS } from "../../../src/base/limits.ts";
import { fencingToken, holderMs, logIndex, type Member, type MemberId, monotonicMs } from "../../../src/base/types.ts";
import type { LockEffects, LockOutgoing, TableLine } from "../../../src/lock-protocol/effect.ts";
import type {
  LockReportRow,
  LockUpdateRow,
  ShareReportRow,
  ShareUpdateRow,
} from "../../../src/lock-protocol/message.ts";
import type { LeadingView } from "../../../src/raft/leadership-view.ts";
import { memberAt } from "../../support/cluster.ts";
import { askOf, LockBench, S } from "./support/fixture.ts";

const PODS = [1, 2, 3].map((position) => memberAt(position));
const [ONE, TWO, THREE] = [memberAt(1), memberAt(2), memberAt(3)];
const LONG_AGO = monotonicMs(-3_600_000);

/** A leader that hears all pods all the time, and remembers what it has told each of them. */
class ShareBench {
  readonly #bench: LockBench;
  nowMs = 0;
  readonly silent = new Set<MemberId>();
  /** By pod, then by lock. */
  readonly has = new Map<string, Map<string, LockUpdateRow>>();
  readonly sets = new Map<string, ShareUpdateRow>();

  constructor(leads: Partial<LeadingView> = {}) {
    const many = { commitIndex: logIndex(4_000), lastIndex: logIndex(4_000) };
    const wordOf: LeadingView["lastContactOf"] = (member) => {
      if (this.silent.has(member)) return null;
      return { word: { life: 1, at: holderMs(this.nowMs) }, at: holderMs(this.nowMs) };
    };
    this.#bench = new LockBench({ earlierPromiseEnd: LONG_AGO, leads: { ...many, lastContactOf: wordOf, ...leads } });
    this.#bench.step(0);
  }

  #take({ send }: Pick<LockEffects, "send">): readonly LockOutgoing[] {
    for (const { to, message } of send) {
      if (message.kind !== "lockTell") continue;
      const has = this.has.get(to.name) ?? new Map<string, LockUpdateRow>();
      this.has.set(to.name, has);
      for (const row of message.rows) {
        if (row.token === null) has.delete(row.name);
        else has.set(row.name, row);
      }
      for (const row of message.shares ?? []) this.sets.set(`${to.name} ${row.set}`, row);
    }
    return send;
  }

  run(forMs: number): void {
    for (const endMs = this.nowMs + forMs; this.nowMs < endMs;) {
      this.nowMs = Math.min(endMs, this.nowMs + 50);
      this.#take(this.#bench.step(this.nowMs));
    }
  }

  says(from: Member, rows: readonly Partial<LockReportRow>[], shares: readonly Partial<ShareReportRow>[] = []): void {
    this.nowMs += 1;
    const ask = askOf(this.nowMs, null);
    const all = rows.flatMap((row) => askOf(0, row).rows);
    const asked = shares.map((share) => ({ set: "orders/", client: "a", of: 8, waitedMs: 0, ...share }));
    const send = this.#bench.hear(this.nowMs, from, { ...ask, rows: all, shares: asked });
    this.#take({ send });
  }

  asks(from: Member, changes: Partial<ShareReportRow> = {}): void {
    this.says(from, [], [changes]);
  }

  count(pod: Member): number {
    return this.has.get(pod.name)?.size ?? 0;
  }

  get lines(): readonly TableLine[] {
    return this.#bench.locks.table(this.#bench.now(this.nowMs)) ?? [];
  }

  get counts(): readonly number[] {
    return PODS.map((pod) => this.count(pod));
  }

  wanted(pod: Member): readonly LockUpdateRow[] {
    return [...(this.has.get(pod.name)?.values() ?? [])].filter(({ wanted }) => wanted);
  }

  /** It gives back what it is asked for. */
  yield(pod: Member): void {
    const rows = this.wanted(pod).map(({ name, token }) => ({ name, token, renewed: true }));
    this.says(pod, rows);
  }
}

describe("P1", () => {
  it("spreads a new set once nobody has come for a while, so that a start costs no moves", () => {
    const bench = new ShareBench();
    for (const pod of PODS) {
      bench.asks(pod);
      bench.run(REBALANCE_DELAY_MS - 100);
    }
    expect(bench.counts).toEqual([0, 0, 0]);
    const free = Array.from(
      { length: 8 },
      (_, at) => expect.objectContaining({ name: `orders/${at}`, holder: null }) as unknown,
    );
    expect(bench.lines).toEqual(free);
    expect(bench.lines[0]?.waiting.map(({ name }) => name)).toEqual(["m1", "m2", "m3"]);
    bench.run(200);
    expect(bench.counts).toEqual([3, 3, 2]);
    expect(PODS.flatMap((pod) => bench.wanted(pod))).toEqual([]);
  });

  it("does not wait for ever where processes come all the time", () => {
    const bench = new ShareBench();
    for (let each = 0; each * 1_000 <= MAX_REBALANCE_DELAY_MS; each += 1) {
      bench.asks(ONE, { client: `${each}` });
      bench.run(999);
    }
    expect(bench.count(ONE)).toBe(8);
  });

  it("gives a lock to who has the fewest, and at once", () => {
    const bench = new ShareBench();
    for (const pod of PODS) bench.asks(pod);
    bench.run(REBALANCE_DELAY_MS);
    const [first] = bench.has.get(ONE.name)?.values() ?? [];
    bench.says(ONE, [{ name: first?.name ?? "", token: first?.token ?? null, renewed: true }], [{ waitedMs: null }]);
    expect(bench.counts).toEqual([2, 3, 3]);
  });

  it("counts single locks of a set, too: two elections are on two pods", () => {
    const bench = new ShareBench();
    bench.says(ONE, [{ name: "controllers/gc", waitedMs: 0, looks: true }]);
    bench.says(TWO, [{ name: "controllers/cron", waitedMs: 0, looks: true }]);
    bench.says(ONE, [{ name: "controllers/cron", waitedMs: 900, looks: true }]);
    bench.says(THREE, [{ name: "controllers/cron", waitedMs: 0, looks: true }]);
    const cron = bench.has.get(TWO.name)?.get("controllers/cron");
    bench.says(TWO, [{ name: "controllers/cron", token: cron?.token ?? null, renewed: true }]);
    expect(bench.has.get(THREE.name)?.has("controllers/cron")).toBe(true);
  });

  it("gives each process of a pod a share of its own", () => {
    const bench = new ShareBench();
    bench.says(ONE, [], [{ client: "a" }, { client: "b" }]);
    bench.asks(TWO);
    bench.run(REBALANCE_DELAY_MS);
    const clients = [...(bench.has.get(ONE.name)?.values() ?? [])].map(({ seat }) => seat?.client);
    const countOf = (client: string): number => clients.filter((each) => each === client).length;
    expect([countOf("a"), countOf("b"), bench.count(TWO)]).toEqual([3, 3, 2]);
  });
});

describe("P2", () => {
  it("asks for the fewest locks that make it even, once nobody has come for a while, and takes none by force", () => {
    const bench = new ShareBench();
    bench.asks(ONE);
    bench.run(REBALANCE_DELAY_MS);
    expect(bench.counts).toEqual([8, 0, 0]);
    bench.asks(TWO);
    bench.asks(THREE);
    bench.run(REBALANCE_DELAY_MS - 100);
    expect(bench.wanted(ONE)).toEqual([]);
    bench.run(200);
    expect(bench.wanted(ONE)).toHaveLength(5);
    bench.run(10 * S);
    expect(bench.counts).toEqual([8, 0, 0]);
    bench.yield(ONE);
    expect(bench.counts).toEqual([3, 3, 2]);
    bench.run(S);
    expect(PODS.flatMap((pod) => bench.wanted(pod))).toEqual([]);
  });

  it("asks nobody for more than at first while the others are slow", () => {
    const bench = new ShareBench();
    for (const pod of [ONE, TWO]) bench.asks(pod, { of: 10 });
    bench.run(REBALANCE_DELAY_MS);
    bench.asks(THREE, { of: 10 });
    bench.run(REBALANCE_DELAY_MS);
    const [less, more] = [ONE, TWO].toSorted((one, other) => bench.wanted(one).length - bench.wanted(other).length);
    for (const [pod, count] of [
      [less, 1],
      [more, 2],
    ] as const)
      expect(bench.wanted(pod ?? ONE)).toHaveLength(count);
    bench.yield(less ?? ONE);
    bench.run(S);
    expect(bench.wanted(less ?? ONE)).toEqual([]);
    expect(bench.wanted(more ?? ONE)).toHaveLength(2);
  });

  it("counts a pod that was silent meanwhile as soon as it is heard again", () => {
    const bench = new ShareBench();
    bench.asks(ONE);
    bench.run(REBALANCE_DELAY_MS);
    bench.asks(TWO);
    bench.silent.add(TWO.id);
    bench.run(2 * REBALANCE_DELAY_MS);
    expect(bench.wanted(ONE)).toEqual([]);
    bench.silent.clear();
    bench.run(100);
    expect(bench.wanted(ONE)).toHaveLength(4);
  });

  it("wants nothing back any more when the others are gone", () => {
    const bench = new ShareBench();
    bench.asks(ONE);
    bench.run(REBALANCE_DELAY_MS);
    bench.asks(TWO);
    bench.run(REBALANCE_DELAY_MS);
    expect(bench.wanted(ONE)).toHaveLength(4);
    bench.asks(TWO, { waitedMs: null });
    bench.run(100);
    expect(bench.wanted(ONE)).toEqual([]);
  });
});

describe("a set that is shared out into another number of locks", () => {
  it("gives those nothing until the last one of the old number is gone", () => {
    const bench = new ShareBench();
    bench.asks(ONE);
    bench.run(REBALANCE_DELAY_MS);
    bench.asks(TWO, { of: 4 });
    bench.run(2 * REBALANCE_DELAY_MS);
    expect(bench.sets.get(`${TWO.name} orders/`)).toEqual({ set: "orders/", of: 8, refused: false });
    bench.asks(ONE, { waitedMs: null });
    bench.run(REBALANCE_DELAY_MS);
    expect(bench.counts, "one may still act").toEqual([8, 0, 0]);
    const rows = [...(bench.has.get(ONE.name)?.values() ?? [])].map(({ name, token }) => ({
      name,
      token,
      renewed: true,
    }));
    bench.says(ONE, rows);
    expect(bench.sets.get(`${TWO.name} orders/`)).toEqual({ set: "orders/", of: 4, refused: false });
    expect(bench.counts).toEqual([0, 4, 0]);
  });

  it("changes the count once the partitions of an unreachable pod have expired, and not before", () => {
    const bench = new ShareBench();
    bench.asks(ONE);
    bench.run(REBALANCE_DELAY_MS);
    bench.asks(TWO, { of: 4 });
    bench.run(2 * REBALANCE_DELAY_MS);
    bench.silent.add(ONE.id);
    bench.run(S - 500);
    expect(bench.count(TWO), "the unreachable pod may still act").toBe(0);
    bench.run(1_000);
    expect(bench.sets.get(`${TWO.name} orders/`)).toMatchObject({ of: 4 });
    expect(bench.count(TWO)).toBe(4);
  });

  it("is not begun by a new leader that has not heard of all holds (N5)", () => {
    const voters = [memberAt(0), ...PODS].map(({ id }) => id);
    const bench = new ShareBench({ voters });
    bench.asks(TWO, { of: 4 });
    bench.says(ONE, [{ name: "orders/7", token: fencingToken(900), held: true, seat: { client: "a", of: 8 } }]);
    bench.says(THREE, []);
    bench.run(3 * REBALANCE_DELAY_MS);
    expect(bench.sets.get(`${TWO.name} orders/`)).toMatchObject({ of: 8 });
    expect(bench.count(TWO)).toBe(0);
  });
});

it("a set for which there is no room is refused as a whole", () => {
  const bench = new ShareBench();
  for (const set of ["a/", "b/", "c/", "d/"]) bench.asks(ONE, { set, of: 1_024 });
  bench.asks(ONE, { set: "e/", of: 1 });
  expect(bench.sets.get(`${ONE.name} e/`)).toEqual({ set: "e/", of: null, refused: true });
});
