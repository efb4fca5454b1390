/** What a member has still to say to its leader. */
import { expect, it } from "vitest";
import { holderMs, memberId, monotonicMs, type Now, term } from "../../../src/base/types.ts";
import { LocalLock } from "../../../src/lock-protocol/member/local-lock.ts";
import { LeaderSession } from "../../../src/lock-protocol/member/leader-session.ts";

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
