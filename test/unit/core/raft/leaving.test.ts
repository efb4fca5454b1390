/** A member that is shutting down and requests its removal first. */
import { describe, expect, it } from "vitest";
import { memberAt } from "../../../support/cluster.ts";
import { baseOf, configurationOf, hardStateOf } from "../../../support/entries.ts";
import { appendRequest } from "../../../support/messages.ts";
import { only, sent, CoreFixture } from "../../../support/core-fixture.ts";

/** Returns m0 as the holder, with voters m0 to m2 and learner m3. The whole log is committed. */
function holder(): CoreFixture {
  return new CoreFixture({ base: baseOf(configurationOf([0, 1, 2], [3])) }).hold();
}

describe("a leaving member", () => {
  it("notifies its leader immediately and in every later reply, without acknowledging a round", () => {
    const node = new CoreFixture({ self: 1, hardState: hardStateOf(1) });
    node.receive(0, appendRequest(1));
    const notice = only(node.step({ kind: "leave" }), "appendReply");
    expect(notice).toMatchObject({ leaving: true, round: 0, matchIndex: 0 });
    expect(only(node.receive(0, appendRequest(1, { round: 2 })), "appendReply").leaving).toBe(true);
    const leader = holder();
    const before = leader.view.held;
    leader.receive(1, notice);
    expect(leader.view.held).toEqual(before);
    expect(leader.view.peers[0]).toMatchObject({ member: memberAt(1), leaving: true, matchIndex: 2 });
  });

  it("sends nothing if it knows no leader or is the leader itself", () => {
    expect(sent(new CoreFixture().step({ kind: "leave" }), "appendReply")).toEqual([]);
    expect(holder().step({ kind: "leave" }).send).toEqual([]);
  });
});
