/** Tests that a leader does not repeat a released grant (N7). A real member and a real leader are connected by hand. */
import { expect, it } from "vitest";
import { present } from "../../../../../src/base/assert.ts";
import { holderMs, logIndex } from "../../../../../src/base/types.ts";
import type { LockInput } from "../../../../../src/features/locks/protocol/effect.ts";
import type { LockMessage } from "../../../../../src/features/locks/protocol/message.ts";
import { memberAt } from "../../../../support/cluster.ts";
import { H } from "../../../../support/timing.ts";
import { BOOT_ID, LockFixture, lockOf, reportOf, TTL } from "./support/fixture.ts";

/** Each fixture sees the other as member 1. */
const PEER = memberAt(1);

class Pair {
  readonly member = new LockFixture();
  readonly leader = new LockFixture({ leads: { commitIndex: logIndex(100), lastIndex: logIndex(100) } });
  readonly reports: LockMessage[] = [];
  now = 0;
  dropsReports = false;

  constructor() {
    this.leader.step(0, { kind: "skipGracePeriod" });
    this.run(H);
  }

  step(input: LockInput): void {
    for (const { message } of this.member.step(this.now, input).send) {
      this.reports.push(message);
      if (!this.dropsReports) this.stepLeader({ kind: "message", from: PEER, message });
    }
  }

  stepLeader(input: LockInput): void {
    for (const { message } of this.leader.step(this.now, input).send)
      this.step({ kind: "message", from: PEER, message });
  }

  /** Advances the time, with a heartbeat reply in each interval. */
  run(forMs: number): void {
    for (const end = this.now + forMs; this.now < end;) {
      this.now = Math.min(end, this.now + H);
      const at = holderMs(this.now);
      this.leader.setView({ leads: { lastContactOf: () => ({ origin: { bootId: BOOT_ID, at }, at }) } });
      this.stepLeader({ kind: "tick" });
      this.step({ kind: "tick" });
    }
  }

  get token(): number | null {
    return this.member.locks.member.holdOf("x")?.token ?? null;
  }

  release(): void {
    this.step({
      kind: "release",
      name: "x",
      token: present(this.member.locks.member.holdOf("x"), "held").token,
      keepMs: 0,
    });
  }
}

it.each([1, 0])("a lost release that is sent %d ms after the previous report is retransmitted", (gapMs) => {
  const pair = new Pair();
  pair.run(1);
  pair.step({ kind: "request", interest: lockOf("a") });
  const first = present(pair.token, "granted");
  pair.run(4 * H + 1);
  pair.step({ kind: "request", interest: { kind: "watch", name: "y", client: "a" } });
  pair.now += gapMs;
  pair.dropsReports = true;
  pair.release();
  pair.dropsReports = false;
  pair.run(4 * TTL);
  expect.soft(pair.leader.table(pair.now)).toEqual([]);
  pair.run(1);
  pair.step({ kind: "request", interest: lockOf("b") });
  pair.run(2 * H);
  expect(pair.token).toBeGreaterThan(first);
});

it.each([false, true])("a delayed report does not revive a grant (report of an earlier boot: %s)", (hasOldBoot) => {
  const pair = new Pair();
  pair.run(1);
  pair.step({ kind: "request", interest: lockOf("a") });
  const first = present(pair.token, "granted");
  pair.run(2 * H);
  const held = pair.reports.find((report) => report.kind === "lockReport" && report.rows[0]?.held === true);
  pair.run(1);
  pair.release();
  pair.run(2 * H);
  if (hasOldBoot) pair.stepLeader({ kind: "message", from: PEER, message: reportOf(0, null) });

  // The leader's own pod acquires and releases the lock under a higher token.
  pair.stepLeader({ kind: "request", interest: lockOf("rival") });
  const { token: second } = present(pair.leader.locks.member.holdOf("x"), "granted");
  expect(second).toBeGreaterThan(first);
  pair.stepLeader({ kind: "release", name: "x", token: second, keepMs: 0 });
  pair.run(TTL + 3 * H);

  pair.stepLeader({ kind: "message", from: PEER, message: present(held, "the hold was reported") });
  pair.run(1);
  pair.step({ kind: "request", interest: lockOf("b") });
  pair.run(TTL);
  expect(pair.token).toBeGreaterThan(second);
});
