/** The leader's side of the named-lock rules (docs/internals/named-locks.md). */
import { describe, expect, it } from "vitest";
import { MAX_LOCKS } from "../../../../../src/base/limits.ts";
import { fencingToken, holderMs, logIndex, type Member, monotonicMs } from "../../../../../src/base/types.ts";
import type { LockOutgoing } from "../../../../../src/features/locks/protocol/effect.ts";
import type { LockReport, LockReportRow, LockUpdate } from "../../../../../src/features/locks/protocol/message.ts";
import type { LeadingView } from "../../../../../src/core/raft/leadership-view.ts";
import { memberAt } from "../../../../support/cluster.ts";
import { reportOf, USABLE_TTL, LockFixture, lockOf, TTL } from "./support/fixture.ts";
import { D, H } from "../../../../support/timing.ts";

const [ONE, TWO] = [memberAt(1), memberAt(2)];
const VOTERS = [0, 1, 2].map((position) => memberAt(position).id);
const WAITING: Partial<LockReportRow> = { waitedMs: 0, isSubscribed: true };
const LONG_AGO = monotonicMs(-3_600_000);

/** By default, the only voter, with no grants of earlier leaders outstanding. */
function leading(leads: Partial<LeadingView> = {}): LockFixture {
  const fixture = new LockFixture({ earlierPromiseEnd: LONG_AGO, leads });
  fixture.step(0);
  return fixture;
}

function updatesTo(sent: readonly LockOutgoing[], to: Member): readonly LockUpdate[] {
  return sent.flatMap(({ to: { id }, message }) => (id === to.id && message.kind === "lockUpdate" ? [message] : []));
}

function grantsIn(sent: readonly LockOutgoing[]): number {
  return updatesTo(sent, ONE).flatMap((update) => update.rows.filter(({ token }) => token !== null)).length;
}

/** Delivers a report about the lock "x", and summarizes the leader's response. Null if there is none. */
function sendReport(
  fixture: LockFixture,
  atMs: number,
  from: Member,
  row: Partial<LockReportRow> | null,
  changes: Partial<LockReport> = {},
): { readonly token: number | null; readonly holder: string | null; readonly ttlMs: number } | null {
  const [update] = updatesTo(fixture.receive(atMs, from, reportOf(atMs, row, changes)), from);
  const updateRow = update?.rows.find(({ name }) => name === "x");
  if (update === undefined) return null;
  return { token: updateRow?.token ?? null, holder: updateRow?.holder ?? null, ttlMs: update.ttlMs };
}

describe("a holder's renewal (N15)", () => {
  it.each([
    { cause: "the lease has stretched", before: {}, after: { ttlStretchOf: () => 3 }, ttlMs: 3 * USABLE_TTL },
    {
      cause: "a pledge no longer limits it",
      before: { groupLeaseEnd: holderMs(500) },
      after: { groupLeaseEnd: holderMs(60_000) },
      ttlMs: USABLE_TTL,
    },
  ])("is sent once, without waiting for a heartbeat, if $cause", ({ before, after, ttlMs }) => {
    const fixture = leading(before);
    expect(sendReport(fixture, 100, ONE, WAITING)?.holder).toBe(ONE.name);
    const ttlsAt = (atMs: number) => updatesTo(fixture.step(atMs).send, ONE).map((update) => update.ttlMs);
    expect(ttlsAt(101)).toEqual([]);

    fixture.setView({ leads: after });
    expect([ttlsAt(102), ttlsAt(103)]).toEqual([[ttlMs], []]);
  });
});

describe("a partial report (N12)", () => {
  const HELD = { held: true, token: fencingToken(7) };
  const partial = (atMs: number, ackedSeq: number) => reportOf(atMs, HELD, { isPartial: true, ackedSeq });
  const inGracePeriod = (): LockFixture => {
    const fixture = new LockFixture({ earlierPromiseEnd: monotonicMs(0), leads: {} });
    fixture.step(0);
    return fixture;
  };
  const updateAfter = (fixture: LockFixture, atMs: number, report: LockReport) =>
    updatesTo(fixture.receive(atMs, ONE, report), ONE).at(-1);

  it("earns a renewal of all holds, and extends the grace period by a TTL, only if it shows progress", () => {
    const fixture = inGracePeriod();
    expect(updateAfter(fixture, 100, partial(100, 0))).toMatchObject({ renewsAll: true, graceMs: TTL });
    const repeated = updateAfter(fixture, 200, partial(200, 0));
    expect([repeated?.renewsAll, repeated?.graceMs]).toEqual([undefined, TTL - 100]);
    expect(updateAfter(fixture, 300, partial(300, 2))).toMatchObject({ renewsAll: true, graceMs: TTL });
  });

  it("stops extending the grace period once a complete report names this leadership", () => {
    const fixture = inGracePeriod();
    const firstRound = updateAfter(fixture, 100, partial(100, 0))?.firstRound ?? Number.NaN;
    const graceAfter = (changes: Partial<LockReport>) =>
      updateAfter(fixture, 200, reportOf(200, null, changes))?.graceMs;
    expect(graceAfter({})).toBe(TTL - 100);
    expect(graceAfter({ firstRound: firstRound - 1 })).toBe(TTL - 100);
    expect(graceAfter({ firstRound, isPartial: true })).toBe(TTL - 100);
    expect(graceAfter({ firstRound })).toBe(TTL - D - 200);
  });

  it("does not reopen a grace period that has ended", () => {
    expect(updateAfter(leading(), 100, partial(100, 0))).toMatchObject({ renewsAll: true, graceMs: 0 });
  });

  it("takes a lock from a member that has reported a lower token", () => {
    const fixture = inGracePeriod();
    sendReport(fixture, 10, ONE, { held: true, token: fencingToken(5) });
    expect(sendReport(fixture, 20, TWO, HELD)).toMatchObject({ holder: "m2", token: 7 });
    expect(sendReport(fixture, 30, ONE, { held: true, token: fencingToken(5) })).toMatchObject({ token: null });
  });
});

describe("a request for a permit (P3)", () => {
  const request = (atMs: number, id: number, waitedMs = 0) =>
    reportOf(atMs, null, { permits: [{ id, request: { set: "s/", size: 2, waitedMs } }] });
  const grantsTo = (sent: readonly LockOutgoing[], to: Member) =>
    updatesTo(sent, to).flatMap(({ rows }) =>
      rows.flatMap(({ name, permit }) => (permit === undefined ? [] : [[name, permit]])),
    );

  it("receives one slot, however often it is repeated", () => {
    const fixture = leading();
    expect(grantsTo(fixture.receive(10, ONE, request(10, 1)), ONE)).toEqual([["s/0", 1]]);
    expect(grantsTo(fixture.receive(20, ONE, request(20, 1)), ONE)).toEqual([]);
  });

  it("stays behind an earlier request of its pod whose report took longer to arrive", () => {
    const fixture = leading();
    for (const id of [1, 2]) fixture.receive(10, ONE, request(10, id));
    fixture.receive(60, ONE, request(20, 3));
    fixture.receive(70, ONE, request(70, 4, 49));
    const release = reportOf(80, { name: "s/0", token: fencingToken(1_011) }, { permits: [{ id: 1, request: null }] });
    expect(grantsTo(fixture.receive(80, ONE, release), ONE)).toEqual([["s/0", 3]]);
  });

  it("receives a released slot in the same step, if it has waited longest", () => {
    const fixture = leading();
    for (const id of [1, 2, 3]) fixture.receive(10, ONE, request(10, id));
    fixture.receive(20, TWO, request(20, 1, 15));
    const release = reportOf(30, { name: "s/0", token: fencingToken(1_011) }, { permits: [{ id: 1, request: null }] });
    expect(grantsTo(fixture.receive(30, ONE, release), TWO)).toEqual([["s/0", 1]]);
  });
});

describe("LockLeader", () => {
  it("grants a free lock immediately, to one member only", () => {
    const fixture = leading();
    expect(sendReport(fixture, 10, ONE, WAITING)).toEqual({ token: 1_011, holder: "m1", ttlMs: USABLE_TTL });
    expect(sendReport(fixture, 20, TWO, WAITING)).toMatchObject({ token: null, holder: "m1" });
  });

  it("grants a released lock to the longest waiter on any pod", () => {
    const fixture = leading();
    sendReport(fixture, 10, ONE, WAITING);
    sendReport(fixture, 20, TWO, { waitedMs: 5, isSubscribed: true });
    fixture.step(30, { kind: "request", interest: lockOf("a") });
    const release = { token: fencingToken(1_011), renewed: true, waitedMs: 0, isSubscribed: true };
    const sent = fixture.receive(40, ONE, reportOf(40, release));
    expect(updatesTo(sent, TWO)[0]?.rows).toMatchObject([{ token: 1_012, holder: "m2" }]);
    expect(updatesTo(sent, ONE)[0]?.rows).toMatchObject([{ token: null, holder: "m2" }]);
  });

  it("passes over a pod that has been unresponsive for one lease duration", () => {
    const fixture = leading();
    sendReport(fixture, 10, TWO, WAITING);
    sendReport(fixture, 20, ONE, WAITING);
    const release = { token: fencingToken(1_011) };
    const sent = fixture.receive(30 + D, TWO, reportOf(30 + D, release));
    expect(updatesTo(sent, ONE)).toEqual([]);
    fixture.setView({
      leads: { lastContactOf: () => ({ origin: { bootId: 1, at: holderMs(40 + D) }, at: holderMs(40 + D) }) },
    });
    expect(updatesTo(fixture.step(40 + D).send, ONE)[0]?.rows).toMatchObject([{ token: 1_012 }]);
  });

  it.each<[string, Partial<LeadingView>]>([
    ["its lease has expired", { leaseEnd: holderMs(10) }],
    ["it waits for earlier leases", { waitUntil: monotonicMs(11) }],
    ["the group lease has expired", { groupLeaseEnd: holderMs(10) }],
    ["no entry of its own is committed", { commitIndex: logIndex(10) }],
    ["no quorum has acknowledged a round", { leaseStart: null }],
  ])("sends no update while %s, and catches up afterwards (N2)", (_, leads) => {
    const fixture = leading(leads);
    expect(sendReport(fixture, 10, ONE, WAITING)).toBeNull();
    expect(fixture.table(10)).toMatchObject([{ name: "x", holder: null }]);
    const valid = { leaseEnd: holderMs(1_000), groupLeaseEnd: holderMs(1_000), commitIndex: logIndex(12) };
    fixture.setView({ leads: { ...valid, leaseStart: holderMs(0), waitUntil: monotonicMs(11) } });
    expect(updatesTo(fixture.step(11).send, ONE)[0]?.rows).toMatchObject([{ token: 1_011 }]);
  });

  it.each([
    ["the promises of its newest round", { leaseStart: holderMs(-500) }, USABLE_TTL - 510],
    ["the group lease", { groupLeaseEnd: holderMs(700) }, 690],
    ["the usable TTL", {}, USABLE_TTL],
  ])("sends no grant that outlasts %s (N3)", (_, leads, ttlMs) => {
    expect(sendReport(leading(leads), 10, ONE, WAITING)?.ttlMs).toBe(ttlMs);
  });

  it("reassigns a lock one TTL after its last update to the holder (N4)", () => {
    const fixture = leading();
    sendReport(fixture, 10, ONE, WAITING);
    const contact = { origin: { bootId: 1, at: holderMs(500) }, at: holderMs(500) };
    fixture.setView({ leads: { lastContactOf: (member) => (member === ONE.id ? contact : null) } });
    expect(updatesTo(fixture.step(500).send, ONE)).toMatchObject([{ origin: contact.origin }]);
    expect(fixture.locks.wakeAt(fixture.now(500))).toBe(500 + TTL);
    sendReport(fixture, 500 + TTL - 1, TWO, WAITING);
    expect(updatesTo(fixture.step(500 + TTL - 0.5).send, TWO)).toEqual([]);
    expect(updatesTo(fixture.step(500 + TTL).send, TWO)[0]?.rows).toMatchObject([{ token: 1_012 }]);
  });

  it("waits a full TTL even if the holder has been removed from the group (N4)", () => {
    const fixture = leading();
    sendReport(fixture, 10, ONE, WAITING);
    fixture.setView({ leads: { hasMember: (member) => member !== ONE.id } });
    fixture.step(20);
    expect(sendReport(fixture, 9 + TTL, TWO, WAITING)).toMatchObject({ token: null });
    expect(updatesTo(fixture.step(10 + TTL).send, TWO)[0]?.rows).toMatchObject([{ token: 1_012 }]);
  });

  it("does not treat a report that predates the grant as a release (N7)", () => {
    const fixture = leading();
    sendReport(fixture, 10, ONE, WAITING);
    expect(sendReport(fixture, 20, ONE, WAITING)).toMatchObject({ token: 1_011 });
    expect(sendReport(fixture, 30, ONE, { token: fencingToken(1_010), ...WAITING })).toMatchObject({ token: 1_011 });
    expect(sendReport(fixture, 40, ONE, { token: fencingToken(1_011), ...WAITING })).toMatchObject({ token: 1_012 });
  });

  it("ignores a report that was overtaken by a newer one (N7)", () => {
    const fixture = leading();
    sendReport(fixture, 10, ONE, WAITING);
    sendReport(fixture, 30, ONE, { token: fencingToken(1_011) });
    fixture.receive(31, ONE, reportOf(20, { token: fencingToken(1_011), held: true }));
    expect(sendReport(fixture, 40, TWO, WAITING)).toMatchObject({ token: 1_012 });
  });

  it("does not return a lock to a restarted sidecar before the old grant has expired (N8)", () => {
    const fixture = leading();
    sendReport(fixture, 10, ONE, WAITING);
    const restarted = (atMs: number): Partial<LockReport> => ({ origin: { bootId: 2, at: holderMs(atMs) } });
    expect(sendReport(fixture, 20, ONE, WAITING, restarted(20))).toMatchObject({ token: null, holder: "m1" });
    expect(sendReport(fixture, 9 + TTL, ONE, WAITING, restarted(9 + TTL))).toMatchObject({ token: null });
    expect(updatesTo(fixture.step(10 + TTL).send, ONE)[0]?.rows).toMatchObject([{ token: 1_012 }]);
  });

  it("uses a token only once, and only after its entry is committed (N9)", () => {
    const fixture = leading({ commitIndex: logIndex(11) });
    expect(sendReport(fixture, 10, ONE, WAITING)).toMatchObject({ token: 1_011 });
    const release = { token: fencingToken(1_011), ...WAITING };
    expect(sendReport(fixture, 20, ONE, release)).toMatchObject({ token: null });
    fixture.setView({ leads: { commitIndex: logIndex(12) } });
    expect(updatesTo(fixture.step(30).send, ONE)[0]?.rows).toMatchObject([{ token: 1_012 }]);
  });

  it("gives a new table entry a token above those of all evicted locks (N9)", () => {
    const fixture = leading();
    sendReport(fixture, 10, ONE, WAITING);
    sendReport(fixture, 20, ONE, { token: fencingToken(1_011) });
    fixture.step(21 + TTL);
    expect(sendReport(fixture, 22 + TTL, ONE, WAITING)).toMatchObject({ token: 1_012 });
  });

  it("reserves log entries once a lock has been granted, except during a handover (N9)", () => {
    const fixture = leading({ isResigning: true });
    expect(fixture.step(1).reserve).toBe(0);
    expect(fixture.step(2, { kind: "message", from: ONE, message: reportOf(2, WAITING) }).reserve).toBe(0);
    fixture.setView({ leads: { isResigning: false } });
    expect(fixture.step(3).reserve).toBe(127);
    expect(fixture.step(4).reserve).toBe(0);
    fixture.setView({ leads: { lastIndex: logIndex(139) } });
    expect(fixture.step(5).reserve).toBe(0);
  });

  it("retransmits unacknowledged rows", () => {
    const fixture = leading();
    sendReport(fixture, 10, ONE, WAITING);
    const at = 10 + 2 * H;
    fixture.setView({
      leads: { lastContactOf: () => ({ origin: { bootId: 1, at: holderMs(at) }, at: holderMs(at) }) },
    });
    expect(updatesTo(fixture.step(at).send, ONE)).toMatchObject([{ seq: 2, baseSeq: 0, rows: [{ token: 1_011 }] }]);
  });

  it("sends no renewal to a pod that holds no lock", () => {
    const fixture = leading();
    sendReport(fixture, 10, ONE, null);
    fixture.setView({ leads: { lastContactOf: () => ({ origin: { bootId: 1, at: holderMs(H) }, at: holderMs(H) }) } });
    expect(fixture.step(H).send).toEqual([]);
  });

  it("enforces the keep time that a stopping pod has handed over", () => {
    const fixture = leading();
    sendReport(fixture, 10, ONE, WAITING);
    sendReport(fixture, 20, ONE, { token: fencingToken(1_011), keepMs: 300 });
    expect(sendReport(fixture, 30, TWO, WAITING)).toMatchObject({ token: null, holder: "m1" });
    expect(fixture.table(30)).toMatchObject([{ name: "x", holder: null, keptMs: 290 }]);
    expect(updatesTo(fixture.step(320).send, TWO)[0]?.rows).toMatchObject([{ token: 1_012 }]);
  });

  it("grants a limited number of locks per tick, and requests the next tick at once", () => {
    const fixture = leading();
    const rows = Array.from({ length: 600 }, (_, at) => reportOf(0, { ...WAITING, name: `lock-${at}` }).rows).flat();
    expect(grantsIn(fixture.receive(10, ONE, reportOf(10, null, { rows })))).toBe(512);
    expect(fixture.locks.wakeAt(fixture.now(10))).toBe(11);
    expect(grantsIn(fixture.step(11).send)).toBe(88);
  });

  it("responds to the other members as soon as a postponed grant has been made, and not before", () => {
    const fixture = leading();
    const rows = Array.from({ length: 512 }, (_, at) => reportOf(0, { ...WAITING, name: `lock-${at}` }).rows).flat();
    fixture.receive(10, ONE, reportOf(10, null, { rows }));
    expect(sendReport(fixture, 10, ONE, WAITING)).toMatchObject({ token: null });
    const rowsForTwo = (sent: readonly LockOutgoing[]) => updatesTo(sent, TWO).flatMap((update) => update.rows);
    expect(rowsForTwo(fixture.receive(10, TWO, reportOf(10, { isSubscribed: true })))).toEqual([]);
    expect(rowsForTwo(fixture.step(11).send)).toMatchObject([{ name: "x", holder: "m1" }]);
  });

  it("does not renew the locks of a silent member when a pause ends", () => {
    const fixture = leading();
    sendReport(fixture, 10, TWO, WAITING);
    const atMs = 20 + D;
    const rows = Array.from({ length: 600 }, (_, at) => reportOf(0, { ...WAITING, name: `lock-${at}` }).rows).flat();
    fixture.receive(atMs, ONE, reportOf(atMs, null, { rows }));
    expect(updatesTo(fixture.step(atMs + 1).send, TWO)).toEqual([]);
  });

  it("limits the permits that it grants per tick too", () => {
    const fixture = leading();
    const permits = Array.from({ length: 1_100 }, (_, id) => ({
      id,
      request: { set: `s-${id}/`, size: 1, waitedMs: 0 },
    }));
    expect(grantsIn(fixture.receive(10, ONE, reportOf(10, null, { permits })))).toBe(1_024);
    expect(fixture.locks.wakeAt(fixture.now(10))).toBe(11);
    expect(grantsIn(fixture.step(11).send)).toBe(76);
  });

  it("refuses a lock beyond the limit", () => {
    const fixture = leading();
    const rows = Array.from({ length: MAX_LOCKS }, (_, at) => ({
      ...reportOf(0, WAITING).rows[0],
      name: `lock-${at}`,
    }));
    const report = { ...reportOf(10, null), rows: rows as LockReport["rows"] };
    fixture.receive(10, ONE, report);
    expect(updatesTo(fixture.receive(20, TWO, reportOf(20, WAITING)), TWO)[0]?.rows).toMatchObject([
      { name: "x", refused: true },
    ]);
  });
});

describe("the grace period of a new leader", () => {
  it("ends when the bounds of a quorum have passed (N5)", () => {
    const fixture = leading({ voters: VOTERS });
    expect(sendReport(fixture, 10, ONE, WAITING, { promisedMs: 800 })).toMatchObject({ token: null, holder: null });
    // The leader's own bound has passed, so the first other report completes the quorum and sets the end.
    expect(fixture.locks.wakeAt(fixture.now(10))).toBe(810);
    expect(updatesTo(fixture.step(809).send, ONE)).toEqual([]);
    expect(updatesTo(fixture.step(810).send, ONE)[0]?.rows).toMatchObject([{ token: 1_011 }]);
  });

  it("does not end before a quorum has reported (N5)", () => {
    const fixture = leading({ voters: [...VOTERS, memberAt(3).id, memberAt(4).id] });
    sendReport(fixture, 10, ONE, WAITING);
    expect(updatesTo(fixture.step(10 * TTL).send, ONE)).toEqual([]);
  });

  it.each([
    ["was elected", false],
    ["took over", true],
  ])("ends although the voters were replaced before they reported, if the leader %s (N5)", (_, tookOver) => {
    const [self = ONE.id] = VOTERS;
    const fixture = leading({ voters: [self, TWO.id], tookOver });
    fixture.setView({ leads: { voters: [self, ONE.id] } });
    fixture.step(D);
    sendReport(fixture, TTL - 10, ONE, WAITING);
    expect(updatesTo(fixture.step(TTL - 1).send, ONE), "a new voter knows nothing of earlier grants").toEqual([]);
    expect(updatesTo(fixture.step(TTL).send, ONE)[0]?.rows).toMatchObject([{ token: 1_011 }]);
  });

  it("covers grants that were made under a longer lease (N10)", () => {
    const fixture = new LockFixture({ earlierPromiseEnd: LONG_AGO, longGrantsEnd: monotonicMs(9 * TTL), leads: {} });
    fixture.step(0);
    expect(fixture.locks.wakeAt(fixture.now(0))).toBe(9 * TTL);
  });

  it("outlasts the promises to earlier leaders by the TTL minus the lease duration (N5)", () => {
    const fixture = new LockFixture({ earlierPromiseEnd: monotonicMs(100), leads: {} });
    fixture.step(0);
    expect(fixture.locks.wakeAt(fixture.now(0))).toBe(100 + TTL - D);
  });

  it("lasts for one TTL after the node has started (N5)", () => {
    const fixture = new LockFixture({ earlierPromiseEnd: LONG_AGO, leads: {} }, 0);
    fixture.step(0);
    expect(fixture.locks.wakeAt(fixture.now(0))).toBe(TTL);
  });

  it("does not apply to a released lock that this leader had renewed (N5)", () => {
    const fixture = leading({ voters: VOTERS });
    const held = { token: fencingToken(900), held: true };
    expect(sendReport(fixture, 10, ONE, held, { promisedMs: TTL })).toMatchObject({ token: 900 });
    sendReport(fixture, 20, TWO, WAITING, { promisedMs: TTL });
    const release = { token: fencingToken(900), renewed: true };
    const sent = fixture.receive(30, ONE, reportOf(30, release, { promisedMs: TTL }));
    expect(updatesTo(sent, TWO)[0]?.rows).toMatchObject([{ token: 1_011 }]);
  });

  it("applies to a released lock that this leader had not renewed (N5)", () => {
    const fixture = leading({ voters: VOTERS });
    sendReport(fixture, 10, ONE, { token: fencingToken(900), held: true }, { promisedMs: TTL });
    sendReport(fixture, 20, TWO, WAITING, { promisedMs: TTL });
    const sent = fixture.receive(30, ONE, reportOf(30, { token: fencingToken(900) }, { promisedMs: TTL }));
    expect(updatesTo(sent, TWO)).toEqual([]);
  });

  it("does not admit reports that were sent to an earlier leadership", () => {
    const fixture = new LockFixture({ earlierPromiseEnd: LONG_AGO, round: 6, leads: { firstRound: 6 } });
    fixture.step(0);
    expect(sendReport(fixture, 10, ONE, WAITING)).toBeNull();
    expect(sendReport(fixture, 20, ONE, WAITING, { round: 6 })).toMatchObject({ token: 1_011 });
  });
});

describe("a waiter whose grant expires", () => {
  function grantAndExpire(afterGrant: (fixture: LockFixture) => void): LockFixture {
    const fixture = new LockFixture({ earlierPromiseEnd: monotonicMs(-3_600_000), leads: {} });
    fixture.step(0);
    fixture.receive(10, ONE, reportOf(10, { waitedMs: 0, isSubscribed: true }));
    expect(fixture.table(10)).toMatchObject([{ holder: { token: 1_011 }, waiting: [] }]);
    afterGrant(fixture);
    fixture.step(20 + TTL);
    // The stalled member resumes, and has no change to report.
    const contact = { origin: { bootId: 1, at: holderMs(30 + TTL) }, at: holderMs(30 + TTL) };
    fixture.setView({ leads: { lastContactOf: () => contact } });
    fixture.step(30 + TTL);
    return fixture;
  }

  it("is granted the lock again if its pod has not confirmed the first grant", () => {
    const fixture = grantAndExpire(() => undefined);
    expect(fixture.table(30 + TTL)).toMatchObject([{ holder: { name: "m1", token: 1_012 } }]);
  });

  it("does not return to the queue if its pod has", () => {
    const held = reportOf(20, { token: fencingToken(1_011), held: true });
    const fixture = grantAndExpire((granted) => void granted.receive(20, ONE, held));
    expect(fixture.table(30 + TTL)).toEqual([]);
  });
});
