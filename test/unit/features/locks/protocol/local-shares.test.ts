/** The member's side of shares. */
import { describe, expect, it } from "vitest";
import { fencingToken, holderMs, monotonicMs } from "../../../../../src/base/types.ts";
import type { LockOutgoing, ShareStatus } from "../../../../../src/features/locks/protocol/effect.ts";
import type { LockUpdate, LockUpdateRow, ShareReportRow } from "../../../../../src/features/locks/protocol/message.ts";
import { memberAt } from "../../../../support/cluster.ts";
import { D } from "../../../../support/timing.ts";
import { USABLE_TTL, LockFixture, TTL, updateOf } from "./support/fixture.ts";

const LEADER = memberAt(1);
const SHARE_ID = { set: "orders/", size: 8, client: "a" };
const SHARE = { kind: "share", ...SHARE_ID, more: true } as const;
const ASSIGNEE = { client: "a", size: 8 };
const SET = { set: "orders/", size: 8, refused: false };

class Pod {
  readonly fixture = new LockFixture();
  #seq = 0;

  constructor() {
    this.fixture.step(0, { kind: "request", interest: SHARE });
  }

  /** Delivers an update that echoes a timestamp from 1 ms earlier. */
  receive(
    atMs: number,
    rows: readonly Partial<LockUpdateRow>[],
    changes: Partial<LockUpdate> = {},
  ): readonly LockOutgoing[] {
    this.#seq += 1;
    const all = rows.flatMap((row) => updateOf(0, { holder: "m0", assignee: ASSIGNEE, ...row }).rows);
    const payload = { rows: all, seq: this.#seq, baseSeq: this.#seq - 1, ...changes };
    return this.fixture.receive(atMs, LEADER, updateOf(atMs - 1, null, payload));
  }

  status(atMs: number, client = "a"): ShareStatus | null {
    return this.fixture.locks.issueShareStatus({ ...SHARE, client }, this.fixture.now(atMs));
  }
}

const shareRowsOf = (sent: readonly LockOutgoing[]): readonly ShareReportRow[] =>
  sent.flatMap(({ message }) => (message.kind === "lockReport" ? (message.shares ?? []) : []));

describe("a share", () => {
  it("is reported as one row, whatever its size, and again to a new leader", () => {
    const fixture = new LockFixture();
    const request = {
      kind: "request",
      interest: { kind: "share", set: "orders/", size: 1_024, client: "a", more: true },
    } as const;
    expect(shareRowsOf(fixture.step(0, request).send)).toEqual([
      { set: "orders/", client: "a", size: 1_024, waitedMs: 0 },
    ]);
    fixture.setView({ leader: memberAt(2) });
    expect(shareRowsOf(fixture.step(10).send)).toEqual([{ set: "orders/", client: "a", size: 1_024, waitedMs: 10 }]);
  });

  it("lists the client's partitions with one deadline for all", () => {
    const pod = new Pod();
    expect(pod.status(1)).toMatchObject({ isAnswered: false, reason: "unknown" });
    const rows = [
      { name: "orders/1", token: fencingToken(5) },
      { name: "orders/2", token: fencingToken(6), wanted: true as const },
    ];
    pod.receive(11, rows, { shares: [SET] });
    expect(pod.status(20)).toEqual({
      locks: [
        { name: "orders/1", token: 5, wanted: false },
        { name: "orders/2", token: 6, wanted: true },
      ],
      remainingMs: USABLE_TTL - 10,
      deadline: 10 + USABLE_TTL,
      reason: "holder",
      isAnswered: true,
    });
    expect(pod.status(20, "b")).toBeNull();
    expect(pod.fixture.locks.member.holds).toMatchObject([
      { share: SHARE_ID, issuedDeadline: 10 + USABLE_TTL },
      { share: SHARE_ID },
    ]);
  });

  it("releases a grant for a cancelled request, and reports the cancellation again", () => {
    const pod = new Pod();
    pod.receive(2, [], { shares: [SET] });
    pod.fixture.step(5, { kind: "cancel", interest: SHARE });
    // The member loses its leader, and finds it again.
    pod.fixture.setView({ leader: null });
    pod.fixture.step(6);
    pod.fixture.setView({ leader: LEADER });
    const cancellation = { set: "orders/", client: "a", size: 8, waitedMs: null };
    expect(shareRowsOf(pod.fixture.step(7).send)).toEqual([cancellation]);
    pod.receive(9, []);
    const sent = pod.receive(11, [{ name: "orders/1", token: fencingToken(5) }]);
    expect(shareRowsOf(sent)).toEqual([cancellation]);
    expect(pod.status(12)?.locks ?? []).toEqual([]);
    expect(pod.fixture.locks.member.holds).toEqual([]);
  });

  it("lists a partition once after it was released and granted again", () => {
    const pod = new Pod();
    pod.receive(11, [{ name: "orders/1", token: fencingToken(5) }], { shares: [SET] });
    pod.fixture.step(20, { kind: "release", name: "orders/1", token: fencingToken(5), keepMs: 0 });
    const again = { name: "orders/1", token: fencingToken(6) };
    for (let atMs = 40; atMs < 2 * TTL; atMs += D / 4) {
      pod.receive(atMs, [again]);
      pod.fixture.step(atMs + 1);
      expect(pod.status(atMs + 2)?.locks).toEqual([{ name: "orders/1", token: 6, wanted: false }]);
    }
  });

  it("accepts no partitions while the client may still act under an expired one", () => {
    const pod = new Pod();
    pod.receive(11, [{ name: "orders/1", token: fencingToken(5) }], { shares: [SET] });
    pod.status(20);
    // After a suspend, the holder clock is ahead, but the deadline has not passed on CLOCK_MONOTONIC.
    const asleep = { monotonicMs: monotonicMs(100), holderMs: holderMs(USABLE_TTL + 100), wallMs: 0 };
    expect(shareRowsOf(pod.fixture.locks.step({ kind: "tick" }, asleep).send)).toMatchObject([{ waitedMs: null }]);
    const awake = { monotonicMs: monotonicMs(USABLE_TTL + 20), holderMs: holderMs(2 * USABLE_TTL + 20), wallMs: 0 };
    expect(shareRowsOf(pod.fixture.locks.step({ kind: "tick" }, awake).send)).toMatchObject([
      { waitedMs: USABLE_TTL + 20 },
    ]);
  });
});
