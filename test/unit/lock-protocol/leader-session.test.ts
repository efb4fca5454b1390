/**
 * What a member has still to say to its leader.
 *
 *
 */
import { describe, expect, it } from "vitest";
import { holderMs, memberId, monotonicMs, type Now, term } from "../../../src/base/types.ts";
import { LeaderSession, RenewalExpiries } from "../../../src/lock-protocol/member/leader-session.ts";
import { LocalLock } from "../../../src/lock-protocol/member/local-lock.ts";

describe("the ends of answers", () => {
  it("are those of the answers that came after a confirmation, and of no other", () => {
    const given = [50, 90, 70, 60, 65, 40];
    const ends = new RenewalExpiries();
    for (const end of given) ends.add(holderMs(end));
    const after = given.map((_, count) => ends.after(count));
    expect(after).toEqual(given.map((_, count) => Math.max(...given.slice(count))));
    expect(ends.after(given.length)).toBeNull();
  });
});

const HEARTBEAT_MS = 100;
const at = (ms: number): Now => ({ monotonicMs: monotonicMs(ms), holderMs: holderMs(ms) });

it("names each lock once, also when the last word was lost and there is more to say", () => {
  const talk = new LeaderSession({ id: memberId("1".repeat(32)), name: "app-1" }, term(1));
  const lock = new LocalLock("report");
  talk.enqueue(lock);
  expect(talk.nextBatch(at(0), HEARTBEAT_MS)).toEqual([lock]);
  talk.enqueueDeferred(lock);
  expect(talk.nextBatch(at(HEARTBEAT_MS), HEARTBEAT_MS)).toEqual([lock]);
});
