/** The leader's side of the rules of named locks. */
import { describe, expect, it } from "vitest";
import { fencingToken, holderMs, logIndex, type Member, monotonicMs } from "../../../src/base/types.ts";
import type { LockOutgoing } from "../../../src/lock-protocol/effect.ts";
import type { LockReport, LockReportRow, LockUpdate } from "../../../src/lock-protocol/message.ts";
import type { LeadingView } from "../../../src/raft/leadership-view.ts";
import { memberAt } from "../../support/cluster.ts";
import { askOf, L, LockBench, S } from "./support/fixture.ts";
import { D, H } from "../../support/timing.ts";

const [ONE, TWO] = [memberAt(1), memberAt(2)];
const VOTERS = [0, 1, 2].map((position) => memberAt(position).id);
const WAITS: Partial<LockReportRow> = { waitedMs: 0, looks: true };
const LONG_AGO = monotonicMs(-3_600_000);

/** It leads alone unless said otherwise, and nothing is left of earlier leaders. */
function leading(leads: Partial<LeadingView> = {}): LockBench {
  const bench = new LockBench({ earlierPromiseEnd: LONG_AGO, leads });
  bench.step(0);
  return bench;
}

/** What is said to that member. */
function told(sent: readonly LockOutgoing[], to: Member): readonly LockUpdate[] {
  return sent.flatMap(({ to: { id }, message }) => (id === to.id && message.kind === "lockTell" ? [message] : []));
}

/** That member says something about lock "x" at that moment. @returns the token that it gets, and for how long */
function says(
  bench: LockBench,
  atMs: number,
  from: Member,
  row: Partial<LockReportRow> | null,
  changes: Partial<LockReport> = {},
): { readonly token: number | null; readonly holder: string | null; readonly goodForMs: number } | null {
  const [tell] = told(bench.hear(atMs, from, askOf(atMs, row, changes)), from);
  const answered = tell?.rows.find(({ name }) => name === "x");
  if (tell === undefined) return null;
  return { token: answered?.token ?? null, holder: answered?.holder ?? null, goodForMs: tell.goodForMs };
}

describe("a leader", () => {
  it("gives a free lock at once, and to nobody else meanwhile", () => {
    const bench = leading();
    expect(says(bench, 10, ONE, WAITS)).toEqual({ token: 1_011, holder: "m1", goodForMs: L });
    expect(says(bench, 20, TWO, WAITS)).toMatchObject({ token: null, holder: "m1" });
  });

  it("gives it to who waits longest, wherever that is", () => {
    const bench = leading();
    says(bench, 10, ONE, WAITS);
    says(bench, 20, TWO, { waitedMs: 5, looks: true });
    bench.step(30, { kind: "ask", name: "x", client: "a", wants: "lock" });
    const back = { token: fencingToken(1_011), renewed: true, waitedMs: 0, looks: true };
    const sent = bench.hear(40, ONE, askOf(40, back));
    expect(told(sent, TWO)[0]?.rows).toMatchObject([{ token: 1_012, holder: "m2" }]);
    expect(told(sent, ONE)[0]?.rows).toMatchObject([{ token: null, holder: "m2" }]);
  });

  it("passes over a pod that it has not heard for D", () => {
    const bench = leading();
    says(bench, 10, TWO, WAITS);
    says(bench, 20, ONE, WAITS);
    const back = { token: fencingToken(1_011) };
    const sent = bench.hear(30 + D, TWO, askOf(30 + D, back));
    expect(told(sent, ONE)).toEqual([]);
    bench.become({
      leads: { lastContactOf: () => ({ word: { life: 1, at: holderMs(40 + D) }, at: holderMs(40 + D) }) },
    });
    expect(told(bench.step(40 + D).send, ONE)[0]?.rows).toMatchObject([{ token: 1_012 }]);
  });

  it.each<[string, Partial<LeadingView>]>([
    ["its lease has ended", { leaseEnd: holderMs(10) }],
    ["its wait is not over", { waitUntil: monotonicMs(11) }],
    ["the group lease has ended", { groupLeaseEnd: holderMs(10) }],
    ["nothing of its own is committed", { commitIndex: logIndex(10) }],
    ["no majority has accepted a round", { acceptedAt: null }],
  ])("N2: answers nobody while %s, and does so afterwards", (_, leads) => {
    const bench = leading(leads);
    expect(says(bench, 10, ONE, WAITS)).toBeNull();
    expect(bench.locks.table(bench.now(10))).toMatchObject([{ name: "x", holder: null }]);
    const fine = { leaseEnd: holderMs(1_000), groupLeaseEnd: holderMs(1_000), commitIndex: logIndex(12) };
    bench.become({ leads: { ...fine, acceptedAt: holderMs(0), waitUntil: monotonicMs(11) } });
    expect(told(bench.step(11).send, ONE)[0]?.rows).toMatchObject([{ token: 1_011 }]);
  });

  it.each([
    ["the promises of its newest round", { acceptedAt: holderMs(-500) }, L - 510],
    ["the group lease", { groupLeaseEnd: holderMs(700) }, 690],
    ["S", {}, L],
  ])("N3: gives no answer that outlives %s", (_, leads, goodForMs) => {
    expect(says(leading(leads), 10, ONE, WAITS)?.goodForMs).toBe(goodForMs);
  });

  it("N4: gives a lock on S after its last answer to the holder", () => {
    const bench = leading();
    says(bench, 10, ONE, WAITS);
    const heard = { word: { life: 1, at: holderMs(500) }, at: holderMs(500) };
    bench.become({ leads: { lastContactOf: (member) => (member === ONE.id ? heard : null) } });
    expect(told(bench.step(500).send, ONE)).toMatchObject([{ word: heard.word }]);
    expect(bench.locks.wakeAt(bench.now(500))).toBe(500 + S);
    says(bench, 500 + S - 1, TWO, WAITS);
    expect(told(bench.step(500 + S - 0.5).send, TWO)).toEqual([]);
    expect(told(bench.step(500 + S).send, TWO)[0]?.rows).toMatchObject([{ token: 1_012 }]);
  });

  it("N4: waits as long for a pod that is no member any more", () => {
    const bench = leading();
    says(bench, 10, ONE, WAITS);
    bench.become({ leads: { hasMember: (member) => member !== ONE.id } });
    bench.step(20);
    expect(says(bench, 9 + S, TWO, WAITS)).toMatchObject({ token: null });
    expect(told(bench.step(10 + S).send, TWO)[0]?.rows).toMatchObject([{ token: 1_012 }]);
  });

  it("N7: is given nothing back by a pod that has not heard of its grant", () => {
    const bench = leading();
    says(bench, 10, ONE, WAITS);
    expect(says(bench, 20, ONE, WAITS)).toMatchObject({ token: 1_011 });
    expect(says(bench, 30, ONE, { token: fencingToken(1_010), ...WAITS })).toMatchObject({ token: 1_011 });
    expect(says(bench, 40, ONE, { token: fencingToken(1_011), ...WAITS })).toMatchObject({ token: 1_012 });
  });

  it("N7: drops what was said before something that it has heard", () => {
    const bench = leading();
    says(bench, 10, ONE, WAITS);
    says(bench, 30, ONE, { token: fencingToken(1_011) });
    bench.hear(31, ONE, askOf(20, { token: fencingToken(1_011), held: true }));
    expect(says(bench, 40, TWO, WAITS)).toMatchObject({ token: 1_012 });
  });

  it("N8: gives nothing back to a sidecar that has restarted", () => {
    const bench = leading();
    says(bench, 10, ONE, WAITS);
    const restarted = (atMs: number): Partial<LockReport> => ({ word: { life: 2, at: holderMs(atMs) } });
    expect(says(bench, 20, ONE, WAITS, restarted(20))).toMatchObject({ token: null, holder: "m1" });
    expect(says(bench, 9 + S, ONE, WAITS, restarted(9 + S))).toMatchObject({ token: null });
    expect(told(bench.step(10 + S).send, ONE)[0]?.rows).toMatchObject([{ token: 1_012 }]);
  });

  it("N9: gives no token before its entry is committed, and none twice", () => {
    const bench = leading({ commitIndex: logIndex(11) });
    expect(says(bench, 10, ONE, WAITS)).toMatchObject({ token: 1_011 });
    const back = { token: fencingToken(1_011), ...WAITS };
    expect(says(bench, 20, ONE, back)).toMatchObject({ token: null });
    bench.become({ leads: { commitIndex: logIndex(12) } });
    expect(told(bench.step(30).send, ONE)[0]?.rows).toMatchObject([{ token: 1_012 }]);
  });

  it("N9: has a new name begin above all that were forgotten", () => {
    const bench = leading();
    says(bench, 10, ONE, WAITS);
    says(bench, 20, ONE, { token: fencingToken(1_011) });
    bench.step(21 + S);
    expect(says(bench, 22 + S, ONE, WAITS)).toMatchObject({ token: 1_012 });
  });

  it("N9: holds entries ready once a lock is used, but not while it hands over", () => {
    const bench = leading({ isResigning: true });
    expect(bench.step(1).reserve).toBe(0);
    expect(bench.step(2, { kind: "message", from: ONE, message: askOf(2, WAITS) }).reserve).toBe(0);
    bench.become({ leads: { isResigning: false } });
    expect(bench.step(3).reserve).toBe(127);
    expect(bench.step(4).reserve).toBe(0);
    bench.become({ leads: { lastIndex: logIndex(139) } });
    expect(bench.step(5).reserve).toBe(0);
  });

  it("says again what was not confirmed", () => {
    const bench = leading();
    says(bench, 10, ONE, WAITS);
    const at = 10 + 2 * H;
    bench.become({ leads: { lastContactOf: () => ({ word: { life: 1, at: holderMs(at) }, at: holderMs(at) }) } });
    expect(told(bench.step(at).send, ONE)).toMatchObject([{ number: 2, since: 0, rows: [{ token: 1_011 }] }]);
  });

  it("says nothing in a heartbeat to a pod that has no lock", () => {
    const bench = leading();
    says(bench, 10, ONE, null);
    bench.become({ leads: { lastContactOf: () => ({ word: { life: 1, at: holderMs(H) }, at: holderMs(H) }) } });
    expect(bench.step(H).send).toEqual([]);
  });

  it("keeps a lock for nobody, as a pod that has stopped wants it", () => {
    const bench = leading();
    says(bench, 10, ONE, WAITS);
    says(bench, 20, ONE, { token: fencingToken(1_011), keepMs: 300 });
    expect(says(bench, 30, TWO, WAITS)).toMatchObject({ token: null, holder: "m1" });
    expect(bench.locks.table(bench.now(30))).toMatchObject([{ name: "x", holder: null, keptMs: 290 }]);
    expect(told(bench.step(320).send, TWO)[0]?.rows).toMatchObject([{ token: 1_012 }]);
  });

  it("refuses the 4,097th lock by its name", () => {
    const bench = leading();
    const rows = Array.from({ length: 4_096 }, (_, at) => ({ ...askOf(0, WAITS).rows[0], name: `lock-${at}` }));
    const ask = { ...askOf(10, null), rows: rows as LockReport["rows"] };
    bench.hear(10, ONE, ask);
    expect(told(bench.hear(20, TWO, askOf(20, WAITS)), TWO)[0]?.rows).toMatchObject([{ name: "x", refused: true }]);
  });
});

describe("a new leader", () => {
  it("N5: gives what nobody has reported once all answers of earlier leaders have ended, by a majority", () => {
    const bench = leading({ voters: VOTERS });
    expect(says(bench, 10, ONE, WAITS, { promisedMs: 800 })).toMatchObject({ token: null, holder: null });
    // Nothing is left by this leader's own promises, so the first of the others decides.
    expect(bench.locks.wakeAt(bench.now(10))).toBe(810);
    expect(told(bench.step(809).send, ONE)).toEqual([]);
    expect(told(bench.step(810).send, ONE)[0]?.rows).toMatchObject([{ token: 1_011 }]);
  });

  it("N5: gives nothing of that while no majority has reported", () => {
    const bench = leading({ voters: [...VOTERS, memberAt(3).id, memberAt(4).id] });
    says(bench, 10, ONE, WAITS);
    expect(told(bench.step(10 * S).send, ONE)).toEqual([]);
  });

  it.each([
    ["was elected", false],
    ["took over", true],
  ])("N5: ends its grace period although the voters were replaced before they reported, if it %s", (_, tookOver) => {
    const [self = ONE.id] = VOTERS;
    const bench = leading({ voters: [self, TWO.id], tookOver });
    bench.become({ leads: { voters: [self, ONE.id] } });
    bench.step(D);
    says(bench, S - 10, ONE, WAITS);
    expect(told(bench.step(S - 1).send, ONE), "a new voter knows nothing of earlier grants").toEqual([]);
    expect(told(bench.step(S).send, ONE)[0]?.rows).toMatchObject([{ token: 1_011 }]);
  });

  it("N10: waits for grants that were made under a longer lease", () => {
    const bench = new LockBench({ earlierPromiseEnd: LONG_AGO, longGrantsEnd: monotonicMs(9 * S), leads: {} });
    bench.step(0);
    expect(bench.locks.wakeAt(bench.now(0))).toBe(9 * S);
  });

  it("N5: reports S - D more than its promises to earlier leaders", () => {
    const bench = new LockBench({ earlierPromiseEnd: monotonicMs(100), leads: {} });
    bench.step(0);
    expect(bench.locks.wakeAt(bench.now(0))).toBe(100 + S - D);
  });

  it("N5: waits S after its start, whatever it knows of promises", () => {
    const bench = new LockBench({ earlierPromiseEnd: LONG_AGO, leads: {} }, 0);
    bench.step(0);
    expect(bench.locks.wakeAt(bench.now(0))).toBe(S);
  });

  it("N5: learns who has a lock, and moves it at once where its own answer has prolonged the hold", () => {
    const bench = leading({ voters: VOTERS });
    const held = { token: fencingToken(900), held: true };
    expect(says(bench, 10, ONE, held, { promisedMs: S })).toMatchObject({ token: 900 });
    says(bench, 20, TWO, WAITS, { promisedMs: S });
    const back = { token: fencingToken(900), renewed: true };
    const sent = bench.hear(30, ONE, askOf(30, back, { promisedMs: S }));
    expect(told(sent, TWO)[0]?.rows).toMatchObject([{ token: 1_011 }]);
  });

  it("N5: waits where the hold may have ended before its answer came", () => {
    const bench = leading({ voters: VOTERS });
    says(bench, 10, ONE, { token: fencingToken(900), held: true }, { promisedMs: S });
    says(bench, 20, TWO, WAITS, { promisedMs: S });
    const sent = bench.hear(30, ONE, askOf(30, { token: fencingToken(900) }, { promisedMs: S }));
    expect(told(sent, TWO)).toEqual([]);
  });

  it("hears nothing that was said to an earlier leadership", () => {
    const bench = new LockBench({ earlierPromiseEnd: LONG_AGO, round: 6, leads: { firstRound: 6 } });
    bench.step(0);
    expect(says(bench, 10, ONE, WAITS)).toBeNull();
    expect(says(bench, 20, ONE, WAITS, { round: 6 })).toMatchObject({ token: 1_011 });
  });
});
