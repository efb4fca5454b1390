/** What a pod does about the group lease, rule by rule (docs/internals/group-lease.md). */
import { describe, expect, it } from "vitest";
import { holderMs, monotonicMs, type Now } from "../../../../src/base/types.ts";
import { usableLeaseMs } from "../../../../src/lease/timing.ts";
import {
  decide,
  type OwnGroup,
  type PolicyInput,
  type GroupLeaseAction,
} from "../../../../src/node/group-lease/policy.ts";
import type { GroupRecord } from "../../../../src/ports/group-lease.ts";

const T = 15_000;
const CLOCK_DRIFT = 0.1;
const U = usableLeaseMs(T, CLOCK_DRIFT);
const MINE: GroupRecord = {
  groupId: "a".repeat(32),
  tokenBase: 5_000,
  tokenCeiling: 6_000,
  isReleased: false,
  durationMs: T,
  leader: "10.0.0.1:7400",
  holder: { name: "app-0", token: 5_002 },
};
const LATER: GroupRecord = { ...MINE, groupId: "b".repeat(32), tokenBase: 9_000 };
const EARLIER: GroupRecord = { ...MINE, groupId: "c".repeat(32), tokenBase: 1_000 };

const LEADER: OwnGroup = {
  groupId: MINE.groupId,
  tokenBase: MINE.tokenBase,
  wantedTokenCeiling: 6_000,
  isShortOfTokens: false,
  standing: "leads",
  end: holderMs(1_000_000),
  leader: MINE.leader,
  holder: MINE.holder,
  pair: null,
  isVacant: false,
};
const FOLLOWER: OwnGroup = { ...LEADER, standing: "follows" };
const ALONE: OwnGroup = { ...LEADER, standing: "alone" };

const AROUND = {
  durationMs: T,
  isNobodyElse: false,
  othersMayHold: false,
  isLeaving: false,
  isBusy: false,
  retryAt: null,
  random: 0,
  shownEnd: null,
  clockDrift: CLOCK_DRIFT,
};

/** The object has been like this for so long, and was just looked at; null: there is none, "empty": nobody's. */
function step(
  own: OwnGroup | null,
  record: GroupRecord | "empty" | null,
  ageMs: number,
  more: Partial<PolicyInput> = {},
): GroupLeaseAction {
  const now: Now = { monotonicMs: monotonicMs(ageMs), holderMs: holderMs(ageMs) };
  const known = record === "empty" ? null : record;
  const object = record === null ? null : { version: "1", record: known };
  const [since, firstSeenAt] = [monotonicMs(0), holderMs(0)];
  const sight = { object, newest: known, since, firstSeenAt, answeredAt: now.monotonicMs, askedAt: now.holderMs };
  return decide({ ...AROUND, sight, own, ...more }, now).step;
}

function kindOf(...args: Parameters<typeof step>): GroupLeaseAction["kind"] {
  return step(...args).kind;
}

describe("G1 look", () => {
  const sight = {
    object: { version: "1", record: MINE },
    newest: MINE,
    since: monotonicMs(0),
    firstSeenAt: holderMs(0),
    answeredAt: monotonicMs(0),
    askedAt: holderMs(0),
  };
  const at = (ms: number): Now => ({ monotonicMs: monotonicMs(ms), holderMs: holderMs(ms) });

  it("is due every T/10, earlier by chance, and every second where the pod has no group", () => {
    const lookAt = (more: Partial<PolicyInput>): number =>
      decide({ ...AROUND, sight, own: LEADER, ...more }, at(0)).againAt;
    expect(lookAt({ random: 0 })).toBe((0.75 * T) / 10);
    expect(lookAt({ random: 1 })).toBe(T / 10);
    expect(lookAt({ own: null, random: 1 })).toBe(1_000);
    expect(lookAt({ sight: null })).toBe(0);
  });

  it("goes before all but a renewal", () => {
    const kindAt = (own: OwnGroup, ms: number): string => decide({ ...AROUND, sight, own }, at(ms)).step.kind;
    expect(kindAt(ALONE, T / 10)).toBe("look");
    expect(kindAt(ALONE, 800), "it hears no leader").toBe("look");
    expect(kindAt(LEADER, U / 4)).toBe("renew");
  });

  it("comes before anything else after a failure, when its time has come", () => {
    const more = { ...AROUND, sight, own: LEADER, retryAt: monotonicMs(T) };
    expect(decide(more, at(T - 1))).toEqual({ step: { kind: "nothing" }, againAt: T });
    expect(decide(more, at(T))).toEqual({ step: { kind: "look" }, againAt: T });
  });
});

describe("G3 renew", () => {
  it("is the leader's duty when the version is U/4 old, and a member's when it is U/2 old", () => {
    expect(kindOf(LEADER, MINE, U / 4 - 1)).toBe("nothing");
    expect(kindOf(LEADER, MINE, U / 4)).toBe("renew");
    expect(kindOf(FOLLOWER, MINE, U / 2 - 1)).toBe("nothing");
    expect(kindOf(FOLLOWER, MINE, U / 2)).toBe("renew");
  });

  it("goes by when the version was first seen, also where others wait again after an outage", () => {
    const [object, at] = [{ version: "1", record: MINE }, U / 4];
    const looked = { since: monotonicMs(at), answeredAt: monotonicMs(at), askedAt: holderMs(at) };
    const sight = { object, newest: MINE, firstSeenAt: holderMs(0), ...looked };
    expect(kindOf(LEADER, MINE, at, { sight })).toBe("renew");
  });

  it("is due by what is left, too: who has restarted sees an old version for the first time", () => {
    expect(kindOf({ ...LEADER, end: holderMs(U / 2 + 1) }, MINE, 0)).toBe("nothing");
    expect(kindOf({ ...LEADER, end: holderMs(U / 2) }, MINE, 0)).toBe("renew");
    expect(kindOf({ ...FOLLOWER, end: holderMs(U / 4 + 1) }, MINE, 0)).toBe("nothing");
    expect(kindOf({ ...FOLLOWER, end: holderMs(U / 4) }, MINE, 0)).toBe("renew");
  });

  it("is in time however much clocks may be off", () => {
    const clockDrift = 0.49;
    expect(kindOf(FOLLOWER, MINE, usableLeaseMs(T, clockDrift) / 2, { clockDrift })).toBe("renew");
  });

  it("is done at once by a newly elected leader, and by a member without an end: it could not take over", () => {
    expect(kindOf({ ...LEADER, leader: "10.0.0.2:7400" }, MINE, 0)).toBe("renew");
    expect(kindOf({ ...LEADER, end: null }, MINE, 0)).toBe("renew");
    expect(kindOf({ ...FOLLOWER, end: null }, MINE, 0)).toBe("renew");
  });

  it("is not for a pod that hears no leader: the group must be able to end", () => {
    for (const ageMs of [0, T / 5, T - 1]) expect(kindOf(ALONE, MINE, ageMs)).toBe("nothing");
  });

  it("writes a new holder into the object, at most once a second", () => {
    const holder = { name: "app-0", token: 5_009 };
    expect(kindOf({ ...LEADER, holder }, MINE, 999)).toBe("nothing");
    expect(step({ ...LEADER, holder }, MINE, 1_000)).toMatchObject({ kind: "renew", record: { holder } });
  });

  it("names the last holder until nobody has held for a while, and then nobody", () => {
    const between = { ...LEADER, holder: null };
    expect(kindOf(between, MINE, 1_000)).toBe("nothing");
    expect(step(between, MINE, T)).toMatchObject({ kind: "renew", record: { holder: MINE.holder } });
    const vacant = { ...between, isVacant: true };
    expect(step(vacant, MINE, 1_000)).toMatchObject({ kind: "renew", record: { holder: null } });
    expect(kindOf(vacant, { ...MINE, holder: null }, 1_000)).toBe("nothing");
  });

  it("never shortens a wait that is under way, and rounds up to whole seconds", () => {
    const long = { ...MINE, durationMs: 300_000 };
    expect(step(LEADER, long, 61_500)).toMatchObject({ record: { durationMs: 239_000 } });
    expect(step(LEADER, long, 299_999)).toMatchObject({ record: { durationMs: T } });
  });
});

describe("G5 over", () => {
  it("is a group when a later one has the object, or it was released, with a leader or without", () => {
    for (const own of [LEADER, FOLLOWER, ALONE]) {
      expect(kindOf(own, LATER, 0)).toBe("over");
      expect(kindOf(own, { ...LATER, isReleased: true }, 0)).toBe("over");
      expect(kindOf(own, { ...MINE, isReleased: true }, 0)).toBe("over");
    }
  });

  it.each([
    ["missing", null],
    ["empty", "empty"],
    ["of before its time", EARLIER],
    ["released before its time", { ...EARLIER, isReleased: true }],
  ] as const)("is no group whose object is %s: it takes it again, while its end runs", (_, record) => {
    expect(kindOf(LEADER, record, 0)).toBe("renew");
    expect(kindOf(FOLLOWER, record, 0)).toBe("renew");
    expect(kindOf({ ...FOLLOWER, end: holderMs(0) }, record, 0)).toBe("nothing");
  });

  it("is a group without an end when another one lives by the object, whatever its tokens", () => {
    const lives = { shownEnd: holderMs(T) };
    expect(kindOf({ ...LEADER, end: holderMs(0) }, EARLIER, 0, lives)).toBe("over");
    expect(kindOf({ ...FOLLOWER, end: null }, EARLIER, 0, lives)).toBe("over");
    expect(kindOf(LEADER, EARLIER, 0, lives)).toBe("renew");
    expect(kindOf({ ...LEADER, end: holderMs(0) }, MINE, 0, lives)).not.toBe("over");
  });

  it("is not acted on by a pod that leaves or enters a group", () => {
    for (const more of [{ isLeaving: true }, { isBusy: true }])
      expect(kindOf(FOLLOWER, LATER, 0, more)).toBe("nothing");
  });

  it("has a leader without a right to the object found a group by the same waits as everybody", () => {
    const late = { ...LEADER, end: holderMs(0) };
    expect(kindOf(late, EARLIER, T - 1)).toBe("nothing");
    expect(kindOf(late, EARLIER, T)).toBe("found");
    expect(kindOf({ ...FOLLOWER, end: null }, EARLIER, T)).toBe("nothing");
  });
});

describe("G6 found", () => {
  it("waits until the version has not changed for the object's T, member or not", () => {
    const long = { ...MINE, durationMs: 300_000 };
    for (const own of [null, ALONE]) {
      expect(kindOf(own, long, 299_999)).toBe("nothing");
      expect(kindOf(own, long, 300_000)).toBe("found");
    }
  });

  it("is not done beside pods of another protocol, whatever the object says", () => {
    for (const record of [{ ...MINE, isReleased: true }, MINE, "empty", null] as const) {
      expect(kindOf(null, record, T, { isNobodyElse: true })).toBe("found");
      expect(kindOf(null, record, T, { isNobodyElse: true, othersMayHold: true })).toBe("nothing");
    }
  });

  it("is done at once after a release, but not by a pod that leaves or enters a group", () => {
    const released = { ...MINE, isReleased: true };
    expect(kindOf(null, released, 0)).toBe("found");
    for (const more of [{ isLeaving: true }, { isBusy: true }]) expect(kindOf(null, released, 0, more)).toBe("nothing");
  });

  it("goes by the tokens of an object that was deleted", () => {
    const looked = {
      since: monotonicMs(0),
      firstSeenAt: holderMs(0),
      answeredAt: monotonicMs(T),
      askedAt: holderMs(T),
    };
    const sight = { object: null, newest: MINE, ...looked };
    expect(step(null, null, T, { sight })).toEqual({ kind: "found", after: MINE });
  });

  it("is done at once where there is no object and nobody else has a group; an empty object is waited for", () => {
    expect(kindOf(null, null, 0)).toBe("nothing");
    expect(kindOf(null, null, 0, { isNobodyElse: true })).toBe("found");
    expect(kindOf(null, null, T)).toBe("found");
    expect(kindOf(null, "empty", T - 1, { isNobodyElse: true })).toBe("nothing");
    expect(kindOf(ALONE, null, 0, { isNobodyElse: true })).toBe("nothing");
  });
});
