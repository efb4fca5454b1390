/** The core's support for named locks: token reservation and the leadership view. */
import { describe, expect, it } from "vitest";
import { hardStateOf, logOf, noop } from "../../../support/entries.ts";
import { appendRequest, voteRequest } from "../../../support/messages.ts";
import { sent, CoreFixture } from "../../../support/core-fixture.ts";
import { D, U } from "../../../support/timing.ts";

describe("reserved entries", () => {
  it("are appended by the leader and sent immediately", () => {
    const node = new CoreFixture().hold();
    const effects = node.step({ kind: "reserve", entries: 3 });
    expect(effects.persist?.entries).toEqual([noop(3, 1), noop(4, 1), noop(5, 1)]);
    expect(sent(effects, "appendRequest").map(({ entries }) => entries.at(-1)?.index)).toEqual([5, 5]);
  });

  it("are not appended by a follower or during a pending handover", () => {
    expect(new CoreFixture().step({ kind: "reserve", entries: 3 }).persist).toBeNull();
    const node = new CoreFixture().hold();
    node.step({ kind: "resign", to: null, stopped: false });
    expect(node.core.leadershipView().leading?.isResigning).toBe(true);
    expect(node.step({ kind: "reserve", entries: 3 }).persist).toBeNull();
  });
});

describe("the leadership view", () => {
  it("has the first round, and the send time of the newest round that a majority acknowledged", () => {
    const node = new CoreFixture().hold();
    const sentAt = node.after(50).nowMs;
    node.wake();
    node.after(30);
    node.ackAll();
    const { leading: leads } = node.core.leadershipView();
    expect(leads).toMatchObject({ firstRound: 1, firstIndex: 1, commitIndex: 2, tookOver: false });
    expect(leads?.leaseStart).toBeGreaterThanOrEqual(sentAt);
    expect(leads?.leaseEnd).toBe((leads?.leaseStart ?? 0) + U);
  });

  it("has the expiry of promises to previous leaders, excluding those of the current term", () => {
    const node = new CoreFixture({ self: 1 });
    node.at(1_000).receive(0, appendRequest(1));
    node.at(1_300).receive(0, appendRequest(1, { round: 2 }));
    expect(node.core.leadershipView().earlierPromiseEnd).toBe(0);
    node.at(1_500).receive(2, voteRequest(2));
    expect(node.core.leadershipView()).toMatchObject({ earlierPromiseEnd: 1_300 + D, largestPromiseMs: D, round: 0 });
    node.at(1_600).receive(2, appendRequest(2));
    expect(node.core.leadershipView().earlierPromiseEnd).toBe(1_300 + D);
  });

  it("treats a promise from before a restart as made at startup", () => {
    const node = new CoreFixture({ hardState: hardStateOf(1, null, D), entries: logOf(1), bootedAtMs: 500 });
    expect(node.core.leadershipView().earlierPromiseEnd).toBe(500 + D);
  });
});
