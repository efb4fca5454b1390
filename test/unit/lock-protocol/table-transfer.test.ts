/** A leader of named locks hands over to the next one, with its table or without. */
import { describe, expect, it } from "vitest";
import { fencingToken, holderMs, logIndex, type Member, monotonicMs, term } from "../../../src/base/types.ts";
import type { LockOutgoing } from "../../../src/lock-protocol/effect.ts";
import type { LockMessage, LockTableChunk, LockUpdate } from "../../../src/lock-protocol/message.ts";
import { memberAt } from "../../support/cluster.ts";
import { askOf, LockBench, S } from "./support/fixture.ts";
import { D } from "../../support/timing.ts";

const [ONE, TWO] = [memberAt(1), memberAt(2)];
const LONG_AGO = monotonicMs(-3_600_000);

/** What a leader leaves where member 1 has "x", member 2 waits for it, and "y" is kept for nobody. */
function tableOf(): readonly LockTableChunk[] {
  const bench = new LockBench({ earlierPromiseEnd: LONG_AGO, leads: {} });
  bench.step(0);
  bench.hear(10, ONE, askOf(10, { waitedMs: 0, looks: true }));
  bench.hear(20, TWO, askOf(20, { waitedMs: 5, looks: true }));
  bench.hear(30, TWO, askOf(30, { name: "y", waitedMs: 0, looks: true }));
  bench.hear(40, TWO, askOf(40, { name: "y", token: fencingToken(1_011), keepMs: 500 }));
  bench.become({ leads: null, leader: null, handedOverTo: TWO, round: 8 });
  const sent = bench.step(50).send;
  expect(sent.every(({ to }) => to.id === TWO.id)).toBe(true);
  return sent.flatMap(({ message }) => (message.kind === "lockTable" ? [message] : []));
}

/** Leads from now on; the one before was heard in round 8. */
function successor(parts: readonly LockTableChunk[], voters = 1): LockBench {
  const bench = new LockBench({ earlierPromiseEnd: LONG_AGO });
  for (const part of parts) bench.hear(0, ONE, part);
  const voterIds = Array.from({ length: voters }, (_, position) => memberAt(position).id);
  const rest = { firstIndex: logIndex(21), commitIndex: logIndex(22), voters: voterIds };
  const leads = { tookOver: true, firstRound: 9, ...rest };
  bench.become({ round: 9, leads });
  bench.step(0);
  return bench;
}

function rowsOf(messages: readonly { readonly message: LockMessage }[]): LockUpdate["rows"] {
  return messages.flatMap(({ message }) => (message.kind === "lockTell" ? message.rows : []));
}

describe("a leader that hands over", () => {
  it("leaves its whole table, in spans", () => {
    expect(tableOf()).toEqual([
      {
        kind: "lockTable",
        term: term(3),
        round: 8,
        part: 0,
        parts: 1,
        closedMs: 0,
        peers: [
          { member: ONE, life: 1 },
          { member: TWO, life: 1 },
        ],
        rows: [
          {
            name: "x",
            holder: { peer: 0, token: 1_011, seat: null },
            kept: null,
            waiting: [{ peer: 1, waitedMs: 35 }],
          },
          { name: "y", holder: null, kept: { by: "m2", forMs: 490 }, waiting: [] },
        ],
      },
    ]);
  });

  it("has nothing to say to anybody afterwards", () => {
    const bench = new LockBench({ earlierPromiseEnd: LONG_AGO, leads: {} });
    bench.step(0);
    bench.become({ leads: null, leader: null, handedOverTo: TWO, round: 8 });
    expect(bench.hear(10, ONE, askOf(10, { waitedMs: 0 })).map(({ message }) => message.kind)).toEqual(["lockTable"]);
    expect(bench.hear(20, ONE, askOf(20, { waitedMs: 0 }))).toEqual([]);
  });
});

describe("a successor", () => {
  it("goes on with the table: it prolongs holds, and keeps the order", () => {
    const bench = successor(tableOf());
    const word = { life: 1, at: holderMs(5) };
    bench.become({ leads: { lastContactOf: () => ({ word, at: holderMs(5) }) } });
    expect(rowsOf(bench.step(5).send)).toMatchObject([{ name: "x", token: 1_011 }]);
    const back = askOf(10, { token: fencingToken(1_011), waitedMs: 1, looks: true }, { round: 9 });
    expect(rowsOf(bench.hear(10, ONE, back))).toContainEqual({ name: "x", holder: "m2", token: 1_021, refused: false });
  });

  it("N4: waits S for those who had an answer of the leader before", () => {
    const bench = successor(tableOf());
    bench.hear(S - 1, TWO, askOf(S - 1, { waitedMs: 0, looks: true }, { round: 9 }));
    expect(bench.locks.table(bench.now(S - 1))).toMatchObject([{ name: "x", holder: { name: "m1" } }]);
    bench.step(S);
    expect(bench.locks.table(bench.now(S))).toMatchObject([{ name: "x", holder: { name: "m2", token: 1_021 } }]);
  });

  it("answers nobody before the table has come", () => {
    const bench = successor([]);
    const ask = askOf(10, { waitedMs: 0, looks: true }, { round: 9 });
    expect(bench.hear(10, TWO, { ...ask, rows: ask.rows.map((row) => ({ ...row, name: "z" })) })).toEqual([]);
    for (const part of tableOf()) bench.hear(20, ONE, part);
    expect(rowsOf(bench.step(21).send)).toContainEqual({ name: "z", holder: "m2", token: 1_021, refused: false });
  });

  it("N5: without the table, gives nothing for S that nobody has reported", () => {
    const bench = successor([]);
    bench.hear(10, TWO, askOf(10, { waitedMs: 0, looks: true }, { round: 9 }));
    expect(bench.locks.wakeAt(bench.now(10))).toBe(D / 2);
    bench.step(D / 2);
    bench.hear(S - 1, TWO, askOf(S - 1, { waitedMs: 0, looks: true }, { round: 9 }));
    expect(bench.locks.table(bench.now(S - 1))).toMatchObject([{ name: "x", holder: null }]);
    bench.step(S);
    expect(bench.locks.table(bench.now(S))).toMatchObject([{ name: "x", holder: { name: "m2" } }]);
  });

  it("gives no lock before most voters have said that they know named locks", () => {
    const bench = successor(tableOf(), 5);
    const holders = (): unknown => bench.locks.table(bench.now(60))?.map(({ name, holder }) => [name, holder?.name]);
    const ask = (atMs: number, from: Member): void => {
      bench.hear(atMs, from, askOf(atMs, { name: "z", waitedMs: 0, looks: true }, { round: 9 }));
    };
    ask(10, TWO);
    expect(holders()).toContainEqual(["z", undefined]);
    ask(20, ONE);
    expect(holders()).toContainEqual(["z", "m2"]);
  });

  it("gives nothing of a set by another number before it knows the old one, which 0.3.0 does not say", () => {
    const holder = { peer: 0, token: fencingToken(1_011) };
    const rows = [{ name: "orders/7", holder, kept: null, waiting: [] }];
    const peers = [{ member: ONE, life: 1 }];
    const bench = successor([
      { kind: "lockTable", term: term(3), round: 8, part: 0, parts: 1, closedMs: 0, peers, rows },
    ]);
    const setsOf = (messages: readonly LockOutgoing[]): readonly unknown[] =>
      messages.flatMap(({ to, message }) => (to === TWO && message.kind === "lockTell" ? (message.shares ?? []) : []));
    const asks = { ...askOf(10, null, { round: 9 }), shares: [{ set: "orders/", client: "b", of: 4, waitedMs: 0 }] };
    expect(setsOf(bench.hear(10, TWO, asks))).toEqual([{ set: "orders/", of: null, refused: false }]);
    const held = { name: "orders/7", token: holder.token, held: true, seat: { client: "a", of: 8 } };
    bench.hear(20, ONE, askOf(20, held, { round: 9 }));
    const again = bench.hear(30, TWO, { ...asks, word: { life: 1, at: holderMs(30) } });
    expect(setsOf(again)).toEqual([{ set: "orders/", of: 8, refused: false }]);
  });

  it("takes no table of another leadership, and none that is not whole", () => {
    const [table] = tableOf();
    for (const changes of [{ round: 7 }, { term: term(2) }, { parts: 2 }]) {
      const bench = successor(table === undefined ? [] : [{ ...table, ...changes }]);
      expect(bench.locks.table(bench.now(1))).toEqual([]);
    }
  });
});
