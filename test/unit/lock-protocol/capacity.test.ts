/** The leader's table at its limit: which requests are refused, and how refusals are delivered. */
import { describe, expect, it } from "vitest";
import { MAX_LOCK_ROWS, MAX_LOCKS } from "../../../src/base/limits.ts";
import { fencingToken, monotonicMs } from "../../../src/base/types.ts";
import type { LockOutgoing } from "../../../src/lock-protocol/effect.ts";
import type { LockReportRow, LockUpdate } from "../../../src/lock-protocol/message.ts";
import { shareName } from "../../../src/lock-protocol/name.ts";
import { decodeDiallerFrame } from "../../../src/transport/codec.ts";
import { memberAt } from "../../support/cluster.ts";
import { H } from "../../support/timing.ts";
import { askOf, LockBench, tellOf } from "./support/fixture.ts";

const [HOLDER, LATECOMER] = [memberAt(1), memberAt(2)];
const HELD = { held: true, token: fencingToken(5) };
const RELEASED = { token: fencingToken(5) };
const WAITS = { waitedMs: 0, looks: true };

const namesOf = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}-${at}`);

/** A new leader whose table is full with the locks "held-0" and so on. It grants no other lock yet. */
function fullLeader(waitUntilMs = 0) {
  const bench = new LockBench({ leads: { waitUntil: monotonicMs(waitUntilMs) } }, 0);
  let now = 0;
  const tellsOf = (sent: readonly LockOutgoing[]): LockUpdate[] =>
    sent.flatMap(({ to, message }) => (to.id === LATECOMER.id && message.kind === "lockTell" ? [message] : []));
  const send = (
    from: typeof HOLDER,
    names: readonly string[],
    state: Partial<LockReportRow>,
    heard = 0,
  ): LockUpdate[] => {
    const rows = names.flatMap((name) => askOf(0, { name, ...state }).rows);
    return tellsOf(bench.hear((now += 0.01), from, askOf(now, null, { rows, heard })));
  };
  const held = namesOf("held", MAX_LOCKS);
  while (held.length > 0) send(HOLDER, held.splice(0, MAX_LOCK_ROWS), HELD);
  return { send, runUntil: (atMs: number) => tellsOf(bench.step((now = atMs)).send) };
}

const rowsOf = (tells: readonly LockUpdate[]) => tells.flatMap(({ rows }) => rows);

it("a member keeps the refusal of a share when the request is repeated", () => {
  const bench = new LockBench();
  const request = { kind: "ask", name: shareName("orders", 8), client: "a", wants: "lock" } as const;
  bench.step(0, request);
  bench.hear(1, HOLDER, tellOf(0, null, { number: 1, shares: [{ set: "orders/", of: null, refused: true }] }));
  expect(bench.step(2, request).send).toEqual([]);
  expect(bench.locks.issueShareStatus(request.name, "a", bench.now(2))?.reason).toBe("too-many-locks");
});

describe("a leader with a full table", () => {
  it("refuses a request that it admitted before it had learned of all held locks", () => {
    const { send, runUntil } = fullLeader();
    send(HOLDER, ["held-0"], RELEASED);
    expect(rowsOf(send(LATECOMER, ["x"], WAITS))).toEqual([]);
    send(HOLDER, ["reported-late"], HELD);
    expect(rowsOf([...runUntil(H), ...send(LATECOMER, [], {})])).toMatchObject([{ name: "x", refused: true }]);
  });

  it("sends refusals in messages that the receiver accepts, however many have accumulated", () => {
    const { send, runUntil } = fullLeader(H);
    for (const prefix of ["a", "b", "c"]) send(LATECOMER, namesOf(prefix, MAX_LOCK_ROWS), WAITS);
    const tells = runUntil(H);
    for (const tell of tells) expect(decodeDiallerFrame(Buffer.from(JSON.stringify(tell))).kind).toBe("lockTell");
    expect(rowsOf(tells).filter(({ refused }) => refused)).toHaveLength(3 * MAX_LOCK_ROWS);
  });

  it("repeats a refusal until it is acknowledged", () => {
    const { send, runUntil } = fullLeader();
    expect(rowsOf(send(LATECOMER, ["x"], WAITS))).toMatchObject([{ name: "x", refused: true }]);
    runUntil(3 * H);
    const repeated = send(LATECOMER, [], {});
    expect(rowsOf(repeated)).toMatchObject([{ name: "x", refused: true }]);
    send(LATECOMER, [], {}, repeated[0]?.number);
    runUntil(6 * H);
    expect(rowsOf(send(LATECOMER, [], {}, repeated[0]?.number))).toEqual([]);
  });

  it("does not send a refusal once the repeated request has been admitted", () => {
    const { send, runUntil } = fullLeader(H);
    send(LATECOMER, ["x"], WAITS);
    send(HOLDER, ["held-0"], RELEASED);
    send(LATECOMER, ["x"], WAITS);
    send(HOLDER, ["x"], HELD);
    expect(rowsOf(runUntil(H))).toMatchObject([{ name: "x", refused: false, holder: HOLDER.name }]);
  });

  it("refuses a recently released lock whose place has been taken", () => {
    const { send } = fullLeader();
    send(HOLDER, ["held-0"], RELEASED);
    send(HOLDER, ["other"], WAITS);
    expect(rowsOf(send(LATECOMER, ["held-0"], WAITS))).toMatchObject([{ name: "held-0", refused: true }]);
  });

  it("admits a waiter for a held lock, and does not refuse a release", () => {
    const { send } = fullLeader();
    expect(rowsOf(send(LATECOMER, ["held-0"], WAITS))).toMatchObject([{ refused: false, holder: HOLDER.name }]);
    expect(rowsOf(send(LATECOMER, ["x"], RELEASED))).toEqual([]);
  });
});
