/** A share as the pod of its process knows it. */
import { describe, expect, it } from "vitest";
import { fencingToken, holderMs, monotonicMs } from "../../../src/base/types.ts";
import type { LockOutgoing, ShareStatus } from "../../../src/lock-protocol/effect.ts";
import type { LockUpdate, LockUpdateRow, ShareReportRow } from "../../../src/lock-protocol/message.ts";
import { shareName } from "../../../src/lock-protocol/name.ts";
import { memberAt } from "../../support/cluster.ts";
import { D } from "../../support/timing.ts";
import { L, LockBench, S, tellOf } from "./support/fixture.ts";

const LEADER = memberAt(1);
const NAME = shareName("orders", 8);
const SEAT = { client: "a", of: 8 };
const SET = { set: "orders/", of: 8, refused: false };

class Pod {
  readonly bench = new LockBench();
  #number = 0;

  constructor() {
    this.bench.step(0, { kind: "ask", name: NAME, client: "a", wants: "lock" });
  }

  /** The leader answers what was said a moment before. */
  hear(
    atMs: number,
    rows: readonly Partial<LockUpdateRow>[],
    changes: Partial<LockUpdate> = {},
  ): readonly LockOutgoing[] {
    this.#number += 1;
    const all = rows.flatMap((row) => tellOf(0, { holder: "m0", seat: SEAT, ...row }).rows);
    const news = { rows: all, number: this.#number, since: this.#number - 1, ...changes };
    return this.bench.hear(atMs, LEADER, tellOf(atMs - 1, null, news));
  }

  tell(atMs: number, client = "a"): ShareStatus | null {
    return this.bench.locks.issueShareStatus(NAME, client, this.bench.now(atMs));
  }
}

const saidBy = (sent: readonly LockOutgoing[]): readonly ShareReportRow[] =>
  sent.flatMap(({ message }) => (message.kind === "lockAsk" ? (message.shares ?? []) : []));

describe("a share", () => {
  it("is one row, whatever its size, and is said again to a new leader", () => {
    const bench = new LockBench();
    const asks = { kind: "ask", name: shareName("orders", 1_024), client: "a", wants: "lock" } as const;
    expect(saidBy(bench.step(0, asks).send)).toEqual([{ set: "orders/", client: "a", of: 1_024, waitedMs: 0 }]);
    bench.become({ leader: memberAt(2) });
    expect(saidBy(bench.step(10).send)).toEqual([{ set: "orders/", client: "a", of: 1_024, waitedMs: 10 }]);
  });

  it("has what its process got, and one deadline for all", () => {
    const pod = new Pod();
    expect(pod.tell(1)).toMatchObject({ isAnswered: false, reason: "unknown" });
    const rows = [
      { name: "orders/1", token: fencingToken(5) },
      { name: "orders/2", token: fencingToken(6), wanted: true as const },
    ];
    pod.hear(11, rows, { shares: [SET] });
    expect(pod.tell(20)).toEqual({
      locks: [
        { name: "orders/1", token: 5, wanted: false },
        { name: "orders/2", token: 6, wanted: true },
      ],
      remainingMs: L - 10,
      deadline: 10 + L,
      reason: "holder",
      isAnswered: true,
    });
    expect(pod.tell(20, "b")).toBeNull();
    expect(pod.bench.locks.holds).toMatchObject([{ askedAs: NAME, toldUntil: 10 + L }, { askedAs: NAME }]);
  });

  it("gives back at once what comes for a process that has left, and says again that it has", () => {
    const pod = new Pod();
    pod.hear(2, [], { shares: [SET] });
    pod.bench.step(5, { kind: "leave", name: NAME, client: "a" });
    // The leader falls silent, and comes back.
    pod.bench.become({ leader: null });
    pod.bench.step(6);
    pod.bench.become({ leader: LEADER });
    expect(saidBy(pod.bench.step(7).send)).toEqual([]);
    const sent = pod.hear(11, [{ name: "orders/1", token: fencingToken(5) }]);
    expect(saidBy(sent)).toEqual([{ set: "orders/", client: "a", of: 8, waitedMs: null }]);
    expect(pod.tell(12)?.locks ?? []).toEqual([]);
    expect(pod.bench.locks.holds).toEqual([]);
  });

  it("has a lock once, also one that it had before", () => {
    const pod = new Pod();
    pod.hear(11, [{ name: "orders/1", token: fencingToken(5) }], { shares: [SET] });
    pod.bench.step(20, { kind: "giveBack", name: "orders/1", token: fencingToken(5), keepMs: 0 });
    const again = { name: "orders/1", token: fencingToken(6) };
    for (let atMs = 40; atMs < 2 * S; atMs += D / 4) {
      pod.hear(atMs, [again]);
      pod.bench.step(atMs + 1);
      expect(pod.tell(atMs + 2)?.locks).toEqual([{ name: "orders/1", token: 6, wanted: false }]);
    }
  });

  it("gets nothing while its process may still act under a lock that has lapsed", () => {
    const pod = new Pod();
    pod.hear(11, [{ name: "orders/1", token: fencingToken(5) }], { shares: [SET] });
    pod.tell(20);
    // The machine has slept: the holder clock is ahead, and the deadline is not over by CLOCK_MONOTONIC.
    const asleep = { monotonicMs: monotonicMs(100), holderMs: holderMs(L + 100) };
    expect(saidBy(pod.bench.locks.step({ kind: "look" }, asleep).send)).toMatchObject([{ waitedMs: null }]);
    const awake = { monotonicMs: monotonicMs(L + 20), holderMs: holderMs(2 * L + 20) };
    expect(saidBy(pod.bench.locks.step({ kind: "look" }, awake).send)).toMatchObject([{ waitedMs: L + 20 }]);
  });
});
