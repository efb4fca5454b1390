/** Beside pods of another protocol no group is founded (docs/internals/group-lease.md#g6). */
import { beforeEach, describe, expect, it } from "vitest";
import { memberId, monotonicMs } from "../../../../src/base/types.ts";
import { IncompatiblePeers } from "../../../../src/node/membership/incompatible-peers.ts";
import type { ProbeResult } from "../../../../src/ports/transport.ts";

const LEASE_MS = 2_000;
/** With some rounds of questions. */
const QUIET_MS = 5_000;
const ROUNDS_MS = 3_000;
const OLD: ProbeResult = { kind: "otherProtocol", name: "app-0" };
const UNCLEAR: ProbeResult = { kind: "unclear" };
const NEW: ProbeResult = { kind: "peer", member: { id: memberId("1".repeat(32)), name: "app-0" }, groupId: null };

let others: IncompatiblePeers;
beforeEach(() => {
  others = new IncompatiblePeers(LEASE_MS);
  others.begin(monotonicMs(0));
});

/** What was heard at the two addresses of the service, `null` where nothing listens. */
function hear(atMs: number, ...answers: readonly (ProbeResult | null)[]): void {
  others.answered(new Map(answers.map((answer, index) => [`10.0.0.${index}:7400`, answer])), monotonicMs(atMs));
}
const mayHold = (atMs: number): boolean => others.mayHold(monotonicMs(atMs));
const isNear = (atMs: number): boolean => others.isNear(monotonicMs(atMs));

describe("a pod of another protocol", () => {
  it("may hold until its lease and some rounds of questions are over, also when nothing listens there any more", () => {
    hear(100, OLD, null);
    hear(1_100, null, null);
    expect(others.pods).toEqual([]);
    expect([mayHold(100 + QUIET_MS - 1), isNear(100 + QUIET_MS - 1)]).toEqual([true, true]);
    expect([mayHold(100 + QUIET_MS), isNear(100 + QUIET_MS)]).toEqual([false, false]);
  });

  it("may hold for as long as it is listed and silent: it may be behind a cut cable", () => {
    hear(100, OLD, null);
    hear(600_000, UNCLEAR, null);
    expect(others.pods).toEqual(["app-0"]);
    expect(mayHold(600_000)).toBe(true);
    hear(601_000);
    expect(mayHold(601_000)).toBe(false);
  });

  it("is over when its address or its name speaks this protocol", () => {
    hear(100, OLD, null);
    hear(10_000, NEW, null);
    expect(mayHold(10_000)).toBe(false);
    hear(20_000, OLD, null);
    hear(30_000, UNCLEAR, null);
    others.replaced("app-1");
    expect(mayHold(30_000)).toBe(true);
    others.replaced("app-0");
    expect(mayHold(30_000)).toBe(false);
  });

  it("cannot hold while it says that it is in no group", () => {
    hear(100, OLD, null);
    others.ruleOut("app-0", monotonicMs(200));
    hear(3_100, OLD, null);
    expect([mayHold(5_099), mayHold(5_100)]).toEqual([true, false]);
    hear(3_200, OLD, null);
    expect(mayHold(5_100)).toBe(true);
  });

  it("is known from others, which do not hear it back", () => {
    hear(100, { ...NEW, waitMs: 3_000 }, null);
    expect([mayHold(3_099), isNear(3_099), others.waitMs(monotonicMs(3_099))]).toEqual([true, true, 0]);
    expect(mayHold(3_100)).toBe(false);
    hear(4_000, OLD, null);
    expect(others.waitMs(monotonicMs(5_000))).toBe(QUIET_MS);
    hear(5_000, null, null);
    expect(others.waitMs(monotonicMs(5_000))).toBe(QUIET_MS - 1_000);
  });

  it("that ran in this very pod may have left an application that acts", () => {
    others = new IncompatiblePeers(LEASE_MS);
    others.ranHere(30_000, monotonicMs(1_000));
    others.begin(monotonicMs(1_000));
    hear(1_100, null);
    expect([mayHold(30_999), isNear(1_100)]).toEqual([true, false]);
    expect(mayHold(31_000)).toBe(false);
  });
});

describe("a doubt", () => {
  it("is there before anybody was asked, but not for ever: DNS may be away", () => {
    expect([mayHold(ROUNDS_MS - 1), isNear(0)]).toEqual([true, false]);
    expect(mayHold(ROUNDS_MS)).toBe(false);
    others.begin(monotonicMs(10_000));
    expect(mayHold(10_000)).toBe(true);
    hear(10_100, null, null);
    expect(mayHold(10_100)).toBe(false);
  });

  it("is an address that has given no answer to several questions, and none to any before", () => {
    hear(100, UNCLEAR, null);
    hear(2_000, UNCLEAR, null);
    expect(mayHold(100 + ROUNDS_MS - 1)).toBe(true);
    expect(mayHold(100 + ROUNDS_MS)).toBe(false);
    hear(10_000, NEW, null);
    hear(11_000, UNCLEAR, null);
    expect(mayHold(11_000)).toBe(false);
  });
});
