/** The member's side of the named-lock rules (docs/internals/named-locks.md). */
import { describe, expect, it } from "vitest";
import { fencingToken, holderMs, term } from "../../../../../src/base/types.ts";
import { RenewalGroup } from "../../../../../src/features/locks/protocol/member/renewal-group.ts";
import type { LockReport, LockMessage } from "../../../../../src/features/locks/protocol/message.ts";
import { memberAt } from "../../../../support/cluster.ts";
import { USABLE_TTL, BOOT_ID, LockFixture, lockOf, TTL, updateOf } from "./support/fixture.ts";
import { D, H } from "../../../../support/timing.ts";

const LEADER = memberAt(1);
const TOKEN = fencingToken(1_011);
const GRANT = { token: TOKEN, holder: "m0" };

/** The client "a" has requested the lock at time 0, and acquired it 1 ms later. */
function holding(): LockFixture {
  const fixture = new LockFixture();
  fixture.step(0, { kind: "request", interest: lockOf("a") });
  fixture.receive(1, LEADER, updateOf(0, GRANT));
  return fixture;
}

function reportsOf(sent: readonly { readonly message: LockMessage }[]): readonly LockReport[] {
  return sent.flatMap(({ message }) => (message.kind === "lockReport" ? [message] : []));
}

/** The member loses the leader and finds it again. */
function reopenSession(fixture: LockFixture, at: number): void {
  fixture.setView({ leader: null });
  fixture.step(at);
  fixture.setView({ leader: LEADER });
}

describe("a hold", () => {
  it("expires one TTL after the origin timestamp that the update echoes (N1)", () => {
    const fixture = new LockFixture();
    fixture.step(0, { kind: "request", interest: lockOf("a") });
    fixture.receive(300, LEADER, updateOf(0, GRANT));
    expect(fixture.holds(USABLE_TTL - 1)).toBe(true);
    expect(fixture.holds(USABLE_TTL)).toBe(false);
  });

  it("is not resumed after it has expired (N1)", () => {
    const fixture = holding();
    // The renewal was sent in time, but the process was paused until after the expiry.
    const { events } = fixture.step(USABLE_TTL + 5, {
      kind: "message",
      from: LEADER,
      message: updateOf(USABLE_TTL - 5, null, { seq: 1, baseSeq: 1 }),
    });
    expect(events).toEqual([{ kind: "lockLapsed", name: "x", token: TOKEN }]);
    expect(fixture.holds(USABLE_TTL + 6)).toBe(false);
  });

  it("blocks the lock after its expiry until the issued deadline has passed (N1)", () => {
    const fixture = holding();
    fixture.step(2, { kind: "request", interest: lockOf("b") });
    fixture.holds(5);
    // After a suspend, the holder clock is ahead, but the deadline of "a" has not passed on CLOCK_MONOTONIC.
    const asleep = { ...fixture.now(100), holderMs: holderMs(USABLE_TTL + 100) };
    const reports = reportsOf(fixture.locks.step({ kind: "tick" }, asleep).send);
    expect(reports[0]?.rows).toMatchObject([{ held: false, token: TOKEN, waitedMs: null }]);
    const awake = { ...fixture.now(USABLE_TTL + 1), holderMs: holderMs(2 * USABLE_TTL + 1) };
    expect(reportsOf(fixture.locks.step({ kind: "tick" }, awake).send)[0]?.rows).toMatchObject([
      { waitedMs: USABLE_TTL - 1 },
    ]);
  });

  it("is renewed by the leadership that has confirmed it (N6)", () => {
    const fixture = holding();
    fixture.receive(1_001, LEADER, updateOf(1_000, null, { seq: 1, baseSeq: 1 }));
    expect(fixture.holds(1_000 + USABLE_TTL - 1)).toBe(true);
  });

  it("is not renewed by a new leader that has not confirmed it (N6)", () => {
    const fixture = holding();
    fixture.setView({ leader: memberAt(2), term: term(4), round: 1 });
    fixture.step(1_000);
    const update = { term: term(4), firstRound: 1 };
    fixture.receive(1_001, memberAt(2), updateOf(1_000, null, update));
    expect(fixture.holds(USABLE_TTL)).toBe(false);
  });

  it("is renewed by a new leader that confirms it (N6)", () => {
    const fixture = holding();
    fixture.setView({ leader: memberAt(2), term: term(4), round: 1 });
    fixture.step(1_000);
    fixture.receive(1_001, memberAt(2), updateOf(1_000, GRANT, { term: term(4) }));
    expect(fixture.holds(1_000 + USABLE_TTL - 1)).toBe(true);
  });

  it("limits the deadline of its client's other holds until a new leader has confirmed it (N6)", () => {
    const fixture = holding();
    fixture.setView({ leader: memberAt(2), term: term(4), round: 1 });
    fixture.step(1_000, { kind: "request", interest: { ...lockOf("a"), name: "y" } });
    fixture.receive(1_001, memberAt(2), updateOf(1_000, { ...GRANT, name: "y" }, { term: term(4) }));
    const [group, now] = [new RenewalGroup(), fixture.now(1_002)];
    const deadlines = ["x", "y"].map((name) =>
      fixture.locks.member.joinRenewal(group, { name, token: TOKEN }, "a", now),
    );
    expect(deadlines).toEqual([USABLE_TTL, 1_000 + USABLE_TTL]);
    expect(fixture.locks.renew(group, now)).toBe(USABLE_TTL);
  });

  it("keeps its expiry in a session if a new leader's first grant is shorter", () => {
    const fixture = holding();
    const group = new RenewalGroup();
    fixture.locks.member.joinRenewal(group, { name: "x", token: TOKEN }, "a", fixture.now(100));
    fixture.setView({ leader: memberAt(2), term: term(4), round: 1 });
    fixture.step(1_000);
    const shortGrant = { term: term(4), ttlMs: 500 };
    fixture.receive(1_001, memberAt(2), updateOf(1_000, GRANT, shortGrant));
    expect(fixture.locks.renew(group, fixture.now(1_002))).toBe(USABLE_TTL);

    // A lock that has only the shorter grant limits the whole session.
    fixture.step(1_003, { kind: "request", interest: { ...lockOf("a"), name: "y" } });
    fixture.receive(
      1_004,
      memberAt(2),
      updateOf(1_003, { ...GRANT, name: "y" }, { ...shortGrant, seq: 2, baseSeq: 1 }),
    );
    fixture.locks.member.joinRenewal(group, { name: "y", token: TOKEN }, "a", fixture.now(1_005));
    expect(fixture.locks.renew(group, fixture.now(1_005))).toBe(1_503);
  });

  it("is not renewed by a later leadership of the same node and term (N6)", () => {
    const fixture = holding();
    fixture.receive(1_001, LEADER, updateOf(1_000, null, { firstRound: 9 }));
    expect(fixture.holds(USABLE_TTL)).toBe(false);
  });

  it("may outlast this voter's promises, so an announced grace period is reported to the next leader (N5)", () => {
    const fixture = new LockFixture();
    fixture.step(0);
    const promised = (atMs: number, leader: number): number | undefined => {
      fixture.setView({ leader: memberAt(leader), term: term(leader + 2) });
      return reportsOf(
        fixture.step(atMs, { kind: "request", interest: { kind: "watch", name: `${leader}`, client: "a" } }).send,
      )[0]?.promisedMs;
    };
    const graceMs = 90_000;
    fixture.receive(10, LEADER, updateOf(9, null, { graceMs }));
    // The leader that made the announcement is sent only the voter's own bound.
    expect(promised(H, 1)).toBe(TTL - D - H);
    expect(promised(1_010, 2)).toBe(graceMs - 1_000);
    fixture.receive(1_020, memberAt(2), updateOf(1_019, null, { term: term(4), graceMs: 0 }));
    expect(promised(2_010, 3)).toBe(graceMs - 2_000);
  });

  it("is not revived by a delayed update (N7)", () => {
    const fixture = holding();
    fixture.step(10, { kind: "release", name: "x", token: TOKEN, keepMs: 0 });
    fixture.step(20, { kind: "request", interest: lockOf("b") });
    fixture.receive(30, LEADER, updateOf(0, GRANT, { seq: 2, baseSeq: 1 }));
    expect(fixture.holds(31, "b")).toBe(false);
  });

  it("leaves a tombstone for as long as a leader that missed the release may repeat the grant (N7)", () => {
    const fixture = holding();
    fixture.step(10, { kind: "release", name: "x", token: TOKEN, keepMs: 0 });
    fixture.setView({ leader: null });
    fixture.step(2_000);
    const backAt = 2_000 + TTL + D;
    fixture.step(backAt - 1);
    fixture.setView({ leader: LEADER });
    fixture.step(backAt, { kind: "request", interest: lockOf("b") });
    fixture.receive(backAt + 1, LEADER, updateOf(backAt, GRANT));
    expect(fixture.holds(backAt + 2, "b")).toBe(false);
  });

  it("leaves a tombstone until its release is acknowledged, whatever the leader's TTL (N7)", () => {
    const fixture = new LockFixture();
    fixture.setView({ largestPromiseMs: 4 * D });
    fixture.step(0, { kind: "request", interest: lockOf("a") });
    fixture.receive(1, LEADER, updateOf(0, GRANT));
    fixture.step(10, { kind: "release", name: "x", token: TOKEN, keepMs: 0 });
    fixture.setView({ leader: null });
    fixture.step(20);
    const backAt = 20 + 4 * (TTL + D);
    fixture.step(backAt - 1);
    fixture.setView({ leader: LEADER });
    fixture.step(backAt, { kind: "request", interest: lockOf("b") });
    fixture.receive(backAt + 1, LEADER, updateOf(backAt, GRANT));
    expect(fixture.holds(backAt + 2, "b")).toBe(false);
  });

  it("is not revived by a delayed grant once an empty update has acknowledged its release (N7)", () => {
    const fixture = holding();
    fixture.step(10, { kind: "release", name: "x", token: TOKEN, keepMs: 0 });
    const ackedAt = 2 * TTL;
    fixture.step(ackedAt - 2);
    // Update 2 repeats the grant and is delayed. Update 3 frees the lock and is lost.
    fixture.receive(ackedAt - 1, LEADER, updateOf(ackedAt - 2, null, { seq: 3, baseSeq: 3 }));
    fixture.step(ackedAt + 20);
    fixture.step(ackedAt + 21, { kind: "request", interest: lockOf("b") });
    fixture.receive(ackedAt + 22, LEADER, updateOf(ackedAt - 5, GRANT, { seq: 2, baseSeq: 1 }));
    expect(fixture.holds(ackedAt + 23, "b")).toBe(false);
  });

  it("is not revived in a new session by a grant that preceded a late acknowledgement (N7)", () => {
    const fixture = holding();
    fixture.step(10, { kind: "release", name: "x", token: TOKEN, keepMs: 0 });
    const ackedAt = 2 * TTL;
    fixture.step(ackedAt - 2);
    // Update 2 repeats the grant and is delayed.
    fixture.receive(ackedAt - 1, LEADER, updateOf(ackedAt - 2, { holder: null }, { seq: 3, baseSeq: 2 }));
    fixture.step(ackedAt + 20);
    reopenSession(fixture, ackedAt + 1_200);
    fixture.step(ackedAt + 1_300, { kind: "request", interest: lockOf("b") });
    fixture.receive(ackedAt + 1_301, LEADER, updateOf(ackedAt - 5, GRANT, { seq: 2, baseSeq: 1 }));
    expect(fixture.holds(ackedAt + 1_302, "b")).toBe(false);
  });

  it("is not revived by a delayed grant with a long TTL after its token has been evicted (N7)", () => {
    const fixture = holding();
    fixture.step(10, { kind: "release", name: "x", token: TOKEN, keepMs: 0 });
    fixture.receive(100, LEADER, updateOf(10, { holder: null }, { seq: 3, baseSeq: 2 }));
    const evictedAt = 100 + TTL;
    reopenSession(fixture, evictedAt);
    const report = reportsOf(fixture.step(evictedAt + 10, { kind: "request", interest: lockOf("b") }).send);
    expect(report[0]?.rows).toMatchObject([{ token: null }]);
    // The leader had received a heartbeat reply at 50, but not yet the release.
    fixture.receive(evictedAt + 11, LEADER, updateOf(50, GRANT, { seq: 2, baseSeq: 1, ttlMs: 4 * TTL }));
    expect(fixture.holds(evictedAt + 12, "b")).toBe(false);
    const next = { ...GRANT, token: fencingToken(TOKEN + 1) };
    fixture.receive(evictedAt + 13, LEADER, updateOf(evictedAt + 10, next, { seq: 4, baseSeq: 3 }));
    expect(fixture.holds(evictedAt + 14, "b")).toBe(true);
  });

  it("leaves its token in the member's reports for one TTL (N7)", () => {
    const fixture = holding();
    const release = reportsOf(fixture.step(10, { kind: "release", name: "x", token: TOKEN, keepMs: 0 }).send);
    expect(release[0]?.rows).toMatchObject([{ token: TOKEN, held: false, renewed: true }]);
    fixture.receive(11, LEADER, updateOf(10, { holder: null }, { seq: 2, baseSeq: 1 }));
    const [again] = reportsOf(fixture.step(10 + TTL - 1, { kind: "request", interest: lockOf("a") }).send);
    expect(again?.rows).toMatchObject([{ token: TOKEN }]);
  });

  it("is not created by an update for an earlier sidecar process (N8)", () => {
    const fixture = new LockFixture();
    fixture.step(0, { kind: "request", interest: lockOf("a") });
    fixture.receive(1, LEADER, updateOf(0, GRANT, { origin: { bootId: BOOT_ID + 1, at: holderMs(0) } }));
    expect(fixture.holds(2)).toBe(false);
  });

  it("is not released by an older token", () => {
    const fixture = holding();
    fixture.step(10, { kind: "release", name: "x", token: fencingToken(TOKEN - 1), keepMs: 0 });
    expect(fixture.holds(11)).toBe(true);
  });

  it("belongs to one client", () => {
    const fixture = holding();
    fixture.step(5, { kind: "request", interest: lockOf("b") });
    expect(fixture.locks.member.issueStatus(lockOf("b"), fixture.now(6))).toMatchObject({
      isLeader: false,
      reason: "other-process",
      client: "a",
      isAnswered: true,
    });
    expect(fixture.locks.member.holds).toEqual([
      {
        name: "x",
        purpose: "worker",
        share: null,
        token: TOKEN,
        client: "a",
        since: 1,
        issuedDeadline: null,
        isDraining: false,
        isWanted: false,
      },
    ]);
  });
});

describe("a lock with a keep time", () => {
  it("has no holder, and is released when the keep time ends", () => {
    const fixture = holding();
    fixture.step(10, { kind: "release", name: "x", token: TOKEN, keepMs: 500 });
    expect(fixture.locks.member.issueStatus(lockOf("a"), fixture.now(11))).toMatchObject({
      isLeader: false,
      reason: "kept",
    });
    expect(fixture.locks.wakeAt(fixture.now(11))).toBe(510);
    expect(reportsOf(fixture.step(510).send)[0]?.rows).toMatchObject([{ held: false, token: TOKEN, keepMs: 0 }]);
  });

  it("is handed over to the leader when the pod stops", () => {
    const fixture = holding();
    fixture.step(10, { kind: "release", name: "x", token: TOKEN, keepMs: 500 });
    const reports = reportsOf(fixture.step(110, { kind: "stop" }).send);
    expect(reports[0]?.rows).toMatchObject([{ held: false, token: TOKEN, keepMs: 400 }]);
    expect(fixture.locks.member.isIdle).toBe(false);
    fixture.receive(111, LEADER, updateOf(110, { holder: "m0" }, { seq: 2, baseSeq: 1 }));
    expect(fixture.locks.member.isIdle).toBe(true);
  });
});

describe("LockMember", () => {
  it("marks a request as answered only by an update that follows it", () => {
    const fixture = new LockFixture();
    fixture.step(0, { kind: "request", interest: lockOf("a") });
    expect(fixture.locks.member.issueStatus(lockOf("a"), fixture.now(1))).toMatchObject({
      reason: "unknown",
      isAnswered: false,
    });
    fixture.receive(2, LEADER, updateOf(0, { holder: "m2" }));
    expect(fixture.locks.member.issueStatus(lockOf("a"), fixture.now(3))).toMatchObject({
      reason: "follower",
      holder: "m2",
      isAnswered: true,
    });
    fixture.step(4, { kind: "request", interest: lockOf("b") });
    expect(fixture.locks.member.issueStatus(lockOf("b"), fixture.now(5))).toMatchObject({
      reason: "follower",
      isAnswered: false,
    });
  });

  it("passes a grant to the longest-waiting local client", () => {
    const fixture = new LockFixture();
    for (const client of ["a", "b"]) fixture.step(0, { kind: "request", interest: lockOf(client) });
    fixture.step(1, { kind: "cancel", interest: lockOf("a") });
    fixture.step(2, { kind: "request", interest: lockOf("a") });
    fixture.receive(3, LEADER, updateOf(0, GRANT));
    expect([fixture.holds(4, "a"), fixture.holds(4, "b")]).toEqual([false, true]);
  });

  it("releases a grant for which no client waits any more", () => {
    const fixture = new LockFixture();
    fixture.step(0, { kind: "request", interest: lockOf("a") });
    fixture.step(1, { kind: "cancel", interest: lockOf("a") });
    const [first] = reportsOf(fixture.receive(2, LEADER, updateOf(0, GRANT)));
    expect(first?.rows).toMatchObject([
      { token: TOKEN, held: false, renewed: true, waitedMs: null, isSubscribed: false },
    ]);
  });

  it("keeps one report in flight, and retransmits it after a timeout", () => {
    const fixture = new LockFixture();
    const request = (atMs: number, client: string): readonly LockReport[] =>
      reportsOf(fixture.step(atMs, { kind: "request", interest: { kind: "lock", name: client, client } }).send);
    const names = (reports: readonly LockReport[]): readonly string[] =>
      reports.flatMap(({ rows }) => rows.map(({ name }) => name));
    expect(names(request(0, "a"))).toEqual(["a"]);
    expect(request(1, "b")).toEqual([]);
    expect(names(reportsOf(fixture.step(H).send))).toEqual(["a"]);
    // The round trip has taken longer than the timeout, so the first transmission is the one that is acknowledged.
    expect(names(reportsOf(fixture.receive(H + 1, LEADER, updateOf(0, null))))).toEqual(["b"]);
    expect(reportsOf(fixture.receive(H + 2, LEADER, updateOf(H + 1, null)))).toEqual([]);
  });

  it("requests no lock while the pod is ineligible", () => {
    const fixture = holding();
    fixture.step(1, { kind: "request", interest: lockOf("b") });
    fixture.step(2, { kind: "setRights", rights: { mayWork: false, mayServe: false } });
    fixture.receive(3, LEADER, updateOf(2, null, { seq: 1, baseSeq: 1 }));
    expect(fixture.locks.member.issueStatus(lockOf("a"), fixture.now(3))).toMatchObject({
      isLeader: false,
      reason: "draining",
    });
    const [first] = reportsOf(fixture.step(4, { kind: "release", name: "x", token: TOKEN, keepMs: 0 }).send);
    expect(first?.rows).toMatchObject([{ held: false, waitedMs: null, isSubscribed: true }]);
  });

  it("keeps a refusal for a repeated request, but reports a new request to the leader", () => {
    const fixture = new LockFixture();
    fixture.step(0, { kind: "request", interest: lockOf("a") });
    fixture.receive(1, LEADER, updateOf(0, { refused: true }));
    expect(fixture.locks.member.issueStatus(lockOf("a"), fixture.now(2)).reason).toBe("too-many-locks");
    expect(reportsOf(fixture.step(3, { kind: "request", interest: lockOf("a") }).send)).toEqual([]);
    expect(fixture.locks.member.issueStatus(lockOf("a"), fixture.now(3)).reason, "a repetition keeps the refusal").toBe(
      "too-many-locks",
    );
    expect(reportsOf(fixture.step(4, { kind: "request", interest: lockOf("b") }).send)).toHaveLength(1);
    expect(
      fixture.locks.member.issueStatus(lockOf("b"), fixture.now(4)).reason,
      "a new request is not refused yet",
    ).toBe("unknown");
  });

  it("reports the holder as unknown while there is no leader", () => {
    const fixture = new LockFixture();
    fixture.step(0, { kind: "request", interest: lockOf("a") });
    fixture.receive(1, LEADER, updateOf(0, { holder: "m2" }));
    fixture.setView({ leader: null });
    expect(fixture.step(2).changed).toEqual(["x"]);
    expect(fixture.locks.member.issueStatus(lockOf("a"), fixture.now(3))).toMatchObject({
      reason: "unknown",
      holder: null,
    });
  });
});

describe("a watcher", () => {
  const watch = { ...lockOf("a"), kind: "watch" } as const;

  it("subscribes to the lock without waiting for it", () => {
    const [report] = reportsOf(new LockFixture().step(0, { kind: "request", interest: watch }).send);
    expect(report?.rows).toMatchObject([{ isSubscribed: true, waitedMs: null }]);
  });

  it.each(["request", "suspend", "cancel"] as const)(
    "does not lose its place in the queue by a %s of the watch",
    (kind) => {
      const fixture = new LockFixture();
      for (const client of ["a", "b"]) fixture.step(0, { kind: "request", interest: lockOf(client) });
      fixture.step(1, { kind, interest: watch });
      fixture.receive(2, LEADER, updateOf(0, GRANT));
      expect(fixture.holds(3, "a")).toBe(true);
    },
  );
});

describe("an additional local waiter", () => {
  it("receives its own response, which is not a change for the other clients", () => {
    const fixture = new LockFixture();
    fixture.step(0, { kind: "request", interest: lockOf("a") });
    const receive = (atMs: number, message: LockMessage) =>
      fixture.step(atMs, { kind: "message", from: LEADER, message });
    expect(receive(1, updateOf(0, { holder: "m2" }))).toMatchObject({ changed: ["x"], answered: ["x"] });
    expect(fixture.step(2, { kind: "request", interest: lockOf("b") }).changed).toEqual([]);
    const update = updateOf(2, { holder: "m2" }, { seq: 2, baseSeq: 1 });
    expect(receive(3, update)).toMatchObject({ changed: [], answered: ["x"] });
  });
});
