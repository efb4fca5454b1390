/** The leader's table at its limit: which requests are refused, and how refusals are delivered. */
import { describe, expect, it } from "vitest";
import { MAX_LOCK_ROWS, MAX_LOCKS } from "../../../../../src/base/limits.ts";
import { fencingToken, monotonicMs } from "../../../../../src/base/types.ts";
import type { LockOutgoing } from "../../../../../src/features/locks/protocol/effect.ts";
import type { LockReportRow, LockUpdate } from "../../../../../src/features/locks/protocol/message.ts";
import { memberAt } from "../../../../support/cluster.ts";
import { H } from "../../../../support/timing.ts";
import { reportOf, LockFixture, updateOf } from "./support/fixture.ts";
import { decodeDiallerFrame, encode } from "../../../../support/codec.ts";

const [HOLDER, LATECOMER] = [memberAt(1), memberAt(2)];
const HELD = { held: true, token: fencingToken(5) };
const RELEASED = { token: fencingToken(5) };
const WAITING = { waitedMs: 0, isSubscribed: true };

const namesOf = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}-${at}`);

/** A new leader whose table is full with the locks "held-0" and so on. It grants no other lock yet. */
function fullLeader(waitUntilMs = 0) {
  const fixture = new LockFixture({ leads: { waitUntil: monotonicMs(waitUntilMs) } }, 0);
  let now = 0;
  const updatesOf = (sent: readonly LockOutgoing[]): LockUpdate[] =>
    sent.flatMap(({ to, message }) => (to.id === LATECOMER.id && message.kind === "lockUpdate" ? [message] : []));
  const send = (
    from: typeof HOLDER,
    names: readonly string[],
    state: Partial<LockReportRow>,
    ackedSeq = 0,
  ): LockUpdate[] => {
    const rows = names.flatMap((name) => reportOf(0, { name, ...state }).rows);
    return updatesOf(fixture.receive((now += 0.01), from, reportOf(now, null, { rows, ackedSeq })));
  };
  const held = namesOf("held", MAX_LOCKS);
  while (held.length > 0) send(HOLDER, held.splice(0, MAX_LOCK_ROWS), HELD);
  return { send, runUntil: (atMs: number) => updatesOf(fixture.step((now = atMs)).send) };
}

const rowsOf = (updates: readonly LockUpdate[]) => updates.flatMap(({ rows }) => rows);

it("a member keeps the refusal of a share when the request is repeated", () => {
  const fixture = new LockFixture();
  const request = {
    kind: "request",
    interest: { kind: "share", set: "orders/", size: 8, client: "a", more: true },
  } as const;
  fixture.step(0, request);
  fixture.receive(1, HOLDER, updateOf(0, null, { seq: 1, shares: [{ set: "orders/", size: null, refused: true }] }));
  expect(fixture.step(2, request).send).toEqual([]);
  expect(fixture.locks.issueShareStatus(request.interest, fixture.now(2))?.reason).toBe("too-many-locks");
});

describe("a leader with a full table", () => {
  it("refuses a request that it admitted before it had learned of all held locks", () => {
    const { send, runUntil } = fullLeader();
    send(HOLDER, ["held-0"], RELEASED);
    expect(rowsOf(send(LATECOMER, ["x"], WAITING))).toEqual([]);
    send(HOLDER, ["reported-late"], HELD);
    expect(rowsOf([...runUntil(H), ...send(LATECOMER, [], {})])).toMatchObject([{ name: "x", refused: true }]);
  });

  it("sends refusals in messages that the receiver accepts, however many have accumulated", () => {
    const { send, runUntil } = fullLeader(H);
    for (const prefix of ["a", "b", "c"]) send(LATECOMER, namesOf(prefix, MAX_LOCK_ROWS), WAITING);
    const updates = runUntil(H);
    for (const update of updates) expect(decodeDiallerFrame(encode(update).subarray(4)).kind).toBe("lockUpdate");
    expect(rowsOf(updates).filter(({ refused }) => refused)).toHaveLength(3 * MAX_LOCK_ROWS);
  });

  it("repeats a refusal until it is acknowledged", () => {
    const { send, runUntil } = fullLeader();
    expect(rowsOf(send(LATECOMER, ["x"], WAITING))).toMatchObject([{ name: "x", refused: true }]);
    runUntil(3 * H);
    const repeated = send(LATECOMER, [], {});
    expect(rowsOf(repeated)).toMatchObject([{ name: "x", refused: true }]);
    send(LATECOMER, [], {}, repeated[0]?.seq);
    runUntil(6 * H);
    expect(rowsOf(send(LATECOMER, [], {}, repeated[0]?.seq))).toEqual([]);
  });

  it("does not send a refusal once the repeated request has been admitted", () => {
    const { send, runUntil } = fullLeader(H);
    send(LATECOMER, ["x"], WAITING);
    send(HOLDER, ["held-0"], RELEASED);
    send(LATECOMER, ["x"], WAITING);
    send(HOLDER, ["x"], HELD);
    expect(rowsOf(runUntil(H))).toMatchObject([{ name: "x", refused: false, holder: HOLDER.name }]);
  });

  it("refuses a recently released lock whose capacity has been used by another", () => {
    const { send } = fullLeader();
    send(HOLDER, ["held-0"], RELEASED);
    send(HOLDER, ["other"], WAITING);
    expect(rowsOf(send(LATECOMER, ["held-0"], WAITING))).toMatchObject([{ name: "held-0", refused: true }]);
  });

  it("admits a waiter for a held lock, and does not refuse a release", () => {
    const { send } = fullLeader();
    expect(rowsOf(send(LATECOMER, ["held-0"], WAITING))).toMatchObject([{ refused: false, holder: HOLDER.name }]);
    expect(rowsOf(send(LATECOMER, ["x"], RELEASED))).toEqual([]);
  });
});
