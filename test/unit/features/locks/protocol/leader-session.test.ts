/** The member's session with the leader: batching of reports, and the expiry times of renewals. */
import { describe, expect, it } from "vitest";
import { holderMs, memberId, monotonicMs, type Now, term } from "../../../../../src/base/types.ts";
import { LeaderSession, RenewalExpiries } from "../../../../../src/features/locks/protocol/member/leader-session.ts";
import { LocalLock } from "../../../../../src/features/locks/protocol/member/local-lock.ts";

describe("RenewalExpiries", () => {
  it("returns the latest expiry among the renewals that followed a confirmation", () => {
    const times = [50, 90, 70, 60, 65, 40];
    const renewals = new RenewalExpiries();
    for (const end of times) renewals.add(holderMs(end));
    const after = times.map((_, count) => renewals.after(count));
    expect(after).toEqual(times.map((_, count) => Math.max(...times.slice(count))));
    expect(renewals.after(times.length)).toBeNull();
  });
});

const HEARTBEAT_MS = 100;
const REMOTE = { maxRows: 256, isLoopback: false };
const at = (ms: number): Now => ({ monotonicMs: monotonicMs(ms), holderMs: holderMs(ms) });

it("LeaderSession does not duplicate a lock that changes again before its report is retransmitted", () => {
  const session = new LeaderSession<LocalLock>({ id: memberId("1".repeat(32)), name: "app-1" }, term(1), REMOTE);
  const lock = new LocalLock("report");
  session.enqueue(lock);
  expect(session.nextBatch(at(0), HEARTBEAT_MS)).toEqual([lock]);
  session.enqueueDeferred(lock);
  expect(session.nextBatch(at(HEARTBEAT_MS), HEARTBEAT_MS)).toEqual([lock]);
});

it("LeaderSession holds a report back rather than date it before the previous one", () => {
  const session = new LeaderSession<LocalLock>({ id: memberId("1".repeat(32)), name: "app-1" }, term(1), REMOTE);
  session.nextBatch(at(10), HEARTBEAT_MS);
  const update = { kind: "lockUpdate", term: term(1), firstRound: 1, seq: 1, baseSeq: 0, rows: [] } as const;
  const origin = { bootId: 1, at: holderMs(10) };
  session.onUpdate({ ...update, ackedReportAt: holderMs(10), origin, ttlMs: 100, graceMs: null });
  const lock = new LocalLock("report");
  session.enqueue(lock);
  expect(session.nextBatch(at(9), HEARTBEAT_MS)).toBeNull();
  expect(session.nextBatch(at(11), HEARTBEAT_MS)).toEqual([lock]);
});
