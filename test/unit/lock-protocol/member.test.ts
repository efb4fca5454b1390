/** The member's side of the rules of named locks. */
import { describe, expect, it } from "vitest";
import { fencingToken, holderMs, term } from "../../../src/base/types.ts";
import type { LockReport, LockMessage } from "../../../src/lock-protocol/message.ts";
import { memberAt } from "../../support/cluster.ts";
import { L, LIFE, LockBench, S, tellOf } from "./support/fixture.ts";
import { D, H } from "../../support/timing.ts";

const LEADER = memberAt(1);
const TOKEN = fencingToken(1_011);
const GIVEN = { token: TOKEN, holder: "m0" };

/** Process "a" of this pod has asked at 0, and got the lock a moment later. */
function holding(): LockBench {
  const bench = new LockBench();
  bench.step(0, { kind: "ask", name: "x", client: "a", wants: "lock" });
  bench.hear(1, LEADER, tellOf(0, GIVEN));
  return bench;
}

function asked(sent: readonly { readonly message: LockMessage }[]): readonly LockReport[] {
  return sent.flatMap(({ message }) => (message.kind === "lockAsk" ? [message] : []));
}

describe("a hold", () => {
  it("N1: counts from the word that the leader answers, and ends by itself", () => {
    const bench = new LockBench();
    bench.step(0, { kind: "ask", name: "x", client: "a", wants: "lock" });
    bench.hear(300, LEADER, tellOf(0, GIVEN));
    expect(bench.holds(L - 1)).toBe(true);
    expect(bench.holds(L)).toBe(false);
  });

  it("N1: that has lapsed never goes on", () => {
    const bench = holding();
    // The answer comes at once, and the process has slept meanwhile.
    const { events } = bench.step(L + 5, {
      kind: "message",
      from: LEADER,
      message: tellOf(L - 5, null, { number: 1, since: 1 }),
    });
    expect(events).toEqual([{ kind: "lockLapsed", name: "x", token: TOKEN }]);
    expect(bench.holds(L + 6)).toBe(false);
  });

  it("N1: that lapsed is not followed by another one while its process may act", () => {
    const bench = holding();
    bench.step(2, { kind: "ask", name: "x", client: "b", wants: "lock" });
    bench.holds(5);
    // The machine has slept: the holder clock is ahead, and the deadline of "a" is not over by its own.
    const asleep = { monotonicMs: bench.now(100).monotonicMs, holderMs: holderMs(L + 100) };
    const said = asked(bench.locks.step({ kind: "look" }, asleep).send);
    expect(said[0]?.rows).toMatchObject([{ held: false, token: TOKEN, waitedMs: null }]);
    const awake = { monotonicMs: bench.now(L + 1).monotonicMs, holderMs: holderMs(2 * L + 1) };
    expect(asked(bench.locks.step({ kind: "look" }, awake).send)[0]?.rows).toMatchObject([{ waitedMs: L - 1 }]);
  });

  it("N6: is prolonged by the leadership that has confirmed it", () => {
    const bench = holding();
    bench.hear(1_001, LEADER, tellOf(1_000, null, { number: 1, since: 1 }));
    expect(bench.holds(1_000 + L - 1)).toBe(true);
  });

  it("N6: is not prolonged by another leader before that one has named it", () => {
    const bench = holding();
    bench.become({ leader: memberAt(2), term: term(4), round: 1 });
    bench.step(1_000);
    const tell = { term: term(4), firstRound: 1 };
    bench.hear(1_001, memberAt(2), tellOf(1_000, null, tell));
    expect(bench.holds(L)).toBe(false);
  });

  it("N6: is prolonged by another leader that names it", () => {
    const bench = holding();
    bench.become({ leader: memberAt(2), term: term(4), round: 1 });
    bench.step(1_000);
    bench.hear(1_001, memberAt(2), tellOf(1_000, GIVEN, { term: term(4) }));
    expect(bench.holds(1_000 + L - 1)).toBe(true);
  });

  it("N6: is not prolonged by a leader that leads the same term again", () => {
    const bench = holding();
    bench.hear(1_001, LEADER, tellOf(1_000, null, { firstRound: 9 }));
    expect(bench.holds(L)).toBe(false);
  });

  it("N5: may last longer than this voter's promises, and it tells the next leader what it has heard of that", () => {
    const bench = new LockBench();
    bench.step(0);
    const promised = (atMs: number, leader: number): number | undefined => {
      bench.become({ leader: memberAt(leader), term: term(leader + 2) });
      return asked(bench.step(atMs, { kind: "ask", name: `${leader}`, client: "a", wants: "look" }).send)[0]
        ?.promisedMs;
    };
    const closedMs = 90_000;
    bench.hear(10, LEADER, tellOf(9, null, { closedMs }));
    // To the leader itself it says what it knows by itself.
    expect(promised(H, 1)).toBe(S - D - H);
    expect(promised(1_010, 2)).toBe(closedMs - 1_000);
    bench.hear(1_020, memberAt(2), tellOf(1_019, null, { term: term(4), closedMs: 0 }));
    expect(promised(2_010, 3)).toBe(closedMs - 2_000);
  });

  it("N7: is not brought back by a late answer", () => {
    const bench = holding();
    bench.step(10, { kind: "giveBack", name: "x", token: TOKEN, keepMs: 0 });
    bench.step(20, { kind: "ask", name: "x", client: "b", wants: "lock" });
    bench.hear(30, LEADER, tellOf(0, GIVEN, { number: 2, since: 1 }));
    expect(bench.holds(31, "b")).toBe(false);
  });

  it("N7: is remembered while a leader that did not hear of its end may believe in it", () => {
    const bench = holding();
    bench.step(10, { kind: "giveBack", name: "x", token: TOKEN, keepMs: 0 });
    bench.become({ leader: null });
    bench.step(2_000);
    const backAt = 2_000 + S + D;
    bench.step(backAt - 1);
    bench.become({ leader: LEADER });
    bench.step(backAt, { kind: "ask", name: "x", client: "b", wants: "lock" });
    bench.hear(backAt + 1, LEADER, tellOf(backAt, GIVEN));
    expect(bench.holds(backAt + 2, "b")).toBe(false);
  });

  it("N7: is remembered for S, so that its token counts once", () => {
    const bench = holding();
    const back = asked(bench.step(10, { kind: "giveBack", name: "x", token: TOKEN, keepMs: 0 }).send);
    expect(back[0]?.rows).toMatchObject([{ token: TOKEN, held: false, renewed: true }]);
    bench.hear(11, LEADER, tellOf(10, { holder: null }, { number: 2, since: 1 }));
    const [again] = asked(bench.step(10 + S - 1, { kind: "ask", name: "x", client: "a", wants: "lock" }).send);
    expect(again?.rows).toMatchObject([{ token: TOKEN }]);
  });

  it("N8: does not come from an answer to an earlier process", () => {
    const bench = new LockBench();
    bench.step(0, { kind: "ask", name: "x", client: "a", wants: "lock" });
    bench.hear(1, LEADER, tellOf(0, GIVEN, { word: { life: LIFE + 1, at: holderMs(0) } }));
    expect(bench.holds(2)).toBe(false);
  });

  it("is given back by its own token alone", () => {
    const bench = holding();
    bench.step(10, { kind: "giveBack", name: "x", token: fencingToken(TOKEN - 1), keepMs: 0 });
    expect(bench.holds(11)).toBe(true);
  });

  it("is of one process", () => {
    const bench = holding();
    bench.step(5, { kind: "ask", name: "x", client: "b", wants: "lock" });
    expect(bench.locks.issueStatus("x", "b", bench.now(6))).toMatchObject({
      isLeader: false,
      reason: "other-process",
      client: "a",
      isAnswered: true,
    });
    expect(bench.locks.holds).toEqual([
      { name: "x", askedAs: "x", token: TOKEN, client: "a", toldUntil: null, isDraining: false },
    ]);
  });
});

describe("a lock that is kept", () => {
  it("is nobody's, and is given back when the time is over", () => {
    const bench = holding();
    bench.step(10, { kind: "giveBack", name: "x", token: TOKEN, keepMs: 500 });
    expect(bench.locks.issueStatus("x", "a", bench.now(11))).toMatchObject({ isLeader: false, reason: "kept" });
    expect(bench.locks.wakeAt(bench.now(11))).toBe(510);
    expect(asked(bench.step(510).send)[0]?.rows).toMatchObject([{ held: false, token: TOKEN, keepMs: 0 }]);
  });

  it("is left to the leader by a pod that stops", () => {
    const bench = holding();
    bench.step(10, { kind: "giveBack", name: "x", token: TOKEN, keepMs: 500 });
    const said = asked(bench.step(110, { kind: "stop" }).send);
    expect(said[0]?.rows).toMatchObject([{ held: false, token: TOKEN, keepMs: 400 }]);
    expect(bench.locks.isIdle).toBe(false);
    bench.hear(111, LEADER, tellOf(110, { holder: "m0" }, { number: 2, since: 1 }));
    expect(bench.locks.isIdle).toBe(true);
  });
});

describe("who asks", () => {
  it("hears who has the lock once the leader has said so since", () => {
    const bench = new LockBench();
    bench.step(0, { kind: "ask", name: "x", client: "a", wants: "lock" });
    expect(bench.locks.issueStatus("x", "a", bench.now(1))).toMatchObject({ reason: "unknown", isAnswered: false });
    bench.hear(2, LEADER, tellOf(0, { holder: "m2" }));
    expect(bench.locks.issueStatus("x", "a", bench.now(3))).toMatchObject({
      reason: "follower",
      holder: "m2",
      isAnswered: true,
    });
    bench.step(4, { kind: "ask", name: "x", client: "b", wants: "lock" });
    expect(bench.locks.issueStatus("x", "b", bench.now(5))).toMatchObject({ reason: "follower", isAnswered: false });
  });

  it("gets the lock in the order in which the processes came", () => {
    const bench = new LockBench();
    for (const client of ["a", "b"]) bench.step(0, { kind: "ask", name: "x", client, wants: "lock" });
    bench.step(1, { kind: "leave", name: "x", client: "a" });
    bench.step(2, { kind: "ask", name: "x", client: "a", wants: "lock" });
    bench.hear(3, LEADER, tellOf(0, GIVEN));
    expect([bench.holds(4, "a"), bench.holds(4, "b")]).toEqual([false, true]);
  });

  it("gives a lock back for which nobody waits any more", () => {
    const bench = new LockBench();
    bench.step(0, { kind: "ask", name: "x", client: "a", wants: "lock" });
    bench.step(1, { kind: "leave", name: "x", client: "a" });
    const [said] = asked(bench.hear(2, LEADER, tellOf(0, GIVEN)));
    expect(said?.rows).toMatchObject([{ token: TOKEN, held: false, renewed: true, waitedMs: null, looks: false }]);
  });

  it("says one thing at a time, and again what was lost", () => {
    const bench = new LockBench();
    const ask = (atMs: number, client: string): readonly LockReport[] =>
      asked(bench.step(atMs, { kind: "ask", name: client, client, wants: "lock" }).send);
    const names = (said: readonly LockReport[]): readonly string[] =>
      said.flatMap(({ rows }) => rows.map(({ name }) => name));
    expect(names(ask(0, "a"))).toEqual(["a"]);
    expect(ask(1, "b")).toEqual([]);
    expect(names(asked(bench.step(H).send)).toSorted()).toEqual(["a", "b"]);
    expect(asked(bench.hear(H + 1, LEADER, tellOf(H, null)))).toEqual([]);
  });

  it("waits for no lock while its pod gives them up", () => {
    const bench = holding();
    bench.step(1, { kind: "ask", name: "x", client: "b", wants: "lock" });
    bench.step(2, { kind: "setEligible", eligible: false });
    bench.hear(3, LEADER, tellOf(2, null, { number: 1, since: 1 }));
    expect(bench.locks.issueStatus("x", "a", bench.now(3))).toMatchObject({ isLeader: false, reason: "draining" });
    const [said] = asked(bench.step(4, { kind: "giveBack", name: "x", token: TOKEN, keepMs: 0 }).send);
    expect(said?.rows).toMatchObject([{ held: false, waitedMs: null, looks: true }]);
  });

  it("hears that the group has no room for another lock, and may ask again", () => {
    const bench = new LockBench();
    bench.step(0, { kind: "ask", name: "x", client: "a", wants: "lock" });
    bench.hear(1, LEADER, tellOf(0, { refused: true }));
    expect(bench.locks.issueStatus("x", "a", bench.now(2)).reason).toBe("too-many-locks");
    expect(asked(bench.step(3, { kind: "ask", name: "x", client: "a", wants: "lock" }).send)).toEqual([]);
    expect(bench.locks.issueStatus("x", "a", bench.now(3)).reason, "a repetition keeps the refusal").toBe(
      "too-many-locks",
    );
    expect(asked(bench.step(4, { kind: "ask", name: "x", client: "b", wants: "lock" }).send)).toHaveLength(1);
    expect(bench.locks.issueStatus("x", "b", bench.now(4)).reason, "a new request is not refused yet").toBe("unknown");
  });

  it("does not know who has the lock when there is no leader", () => {
    const bench = new LockBench();
    bench.step(0, { kind: "ask", name: "x", client: "a", wants: "lock" });
    bench.hear(1, LEADER, tellOf(0, { holder: "m2" }));
    bench.become({ leader: null });
    expect(bench.step(2).changed).toEqual(["x"]);
    expect(bench.locks.issueStatus("x", "a", bench.now(3))).toMatchObject({ reason: "unknown", holder: null });
  });
});

describe("one more process that asks", () => {
  it("has an answer of its own, and to the others it is no news", () => {
    const bench = new LockBench();
    bench.step(0, { kind: "ask", name: "x", client: "a", wants: "lock" });
    const hear = (atMs: number, message: LockMessage) => bench.step(atMs, { kind: "message", from: LEADER, message });
    expect(hear(1, tellOf(0, { holder: "m2" }))).toMatchObject({ changed: ["x"], answered: ["x"] });
    expect(bench.step(2, { kind: "ask", name: "x", client: "b", wants: "lock" }).changed).toEqual([]);
    const answer = tellOf(2, { holder: "m2" }, { number: 2, since: 1 });
    expect(hear(3, answer)).toMatchObject({ changed: [], answered: ["x"] });
  });
});
