/** Which acknowledgements a change of voters waits for. */
import { describe, expect, it } from "vitest";
import { holderMs } from "../../../../src/base/types.ts";
import { RollCall } from "../../../../src/node/membership/roll-call.ts";
import { nowOf } from "../../../support/entries.ts";
import { H, TIMING } from "../../../support/timing.ts";
import { inputOf, pod, RESPONSE_TIMEOUT_MS } from "../support/membership-steps.ts";

type Kind = "promote" | "demote" | "remove";

/** The pod "a" leads. `acks` has the send times of acknowledged rounds, which are −1 by default. */
function checker(voters: string, learners = "") {
  const rollCall = new RollCall(TIMING);
  const { view } = inputOf({ voters, learners });
  return (kind: Kind, name: string, atMs: number, acks: Record<string, number> = {}, isBlocked = false) => {
    const peers = view.peers.map((peer) => ({ ...peer, ackedRoundSentAt: holderMs(acks[peer.member.name] ?? -1) }));
    return rollCall.check({ kind, id: pod(name).id }, { ...view, peers }, isBlocked, nowOf(atMs));
  };
}

describe("RollCall", () => {
  it.each([
    { kind: "remove", voters: "a b c", subject: "b", tooFew: "b", enough: "c" },
    { kind: "demote", voters: "a b c", subject: "b", tooFew: "b", enough: "c" },
    { kind: "remove", voters: "a b c d", subject: "b", tooFew: "b", enough: "d" },
    { kind: "demote", voters: "a b c d e f", subject: "b", tooFew: "b c", enough: "c d" },
    { kind: "promote", voters: "a", subject: "z", tooFew: "", enough: "z" },
    { kind: "promote", voters: "a b c", subject: "z", tooFew: "z", enough: "b z" },
    { kind: "promote", voters: "a b c", subject: "z", tooFew: "b c", enough: "c z" },
  ] as const)("needs $enough, not $tooFew, to $kind $subject with $voters", ({ kind, voters, subject, ...acks }) => {
    const check = checker(voters, "z");
    const results = ["", acks.tooFew, acks.enough].map((names, atMs) =>
      check(kind, subject, atMs, Object.fromEntries(names.split(" ").map((name) => [name, 0]))),
    );
    expect(results).toEqual(["due", "pending", "confirmed"]);
  });

  it("does not delay a change that leaves the voters as they are, or the leader alone", () => {
    expect(checker("a b c", "z")("remove", "z", 0)).toBe("confirmed");
    expect(checker("a b")("remove", "b", 0)).toBe("confirmed");
  });

  it("does not delay the demotion of an unresponsive voter, if their number is even", () => {
    expect(checker("a b c d")("demote", "d", RESPONSE_TIMEOUT_MS)).toBe("confirmed");
    expect(checker("a b c")("demote", "c", RESPONSE_TIMEOUT_MS)).toBe("due");
  });

  it("accepts an acknowledgement that arrives after later rounds, but starts over after the response timeout", () => {
    const check = checker("a b c");
    const results = [0, RESPONSE_TIMEOUT_MS, RESPONSE_TIMEOUT_MS + 1].map((atMs) =>
      check("remove", "b", atMs, { c: 0 }),
    );
    expect(results).toEqual(["due", "confirmed", "due"]);
  });

  it("needs a newer acknowledgement after the change has been blocked for more than a heartbeat interval", () => {
    const check = checker("a b c");
    for (const atMs of [0, H + 1]) check("remove", "b", atMs, { c: 0 }, true);
    expect([0, H].map((c) => check("remove", "b", H + 2, { c }))).toEqual(["pending", "confirmed"]);
  });

  it("starts over after another change, such as the retraction of a promotion", () => {
    const check = checker("a", "z");
    check("promote", "z", 0);
    check("demote", "z", 1, { z: 0 });
    expect(check("promote", "z", 2, { z: 0 })).toBe("due");
  });
});
