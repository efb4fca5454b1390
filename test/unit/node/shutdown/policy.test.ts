/** The steps of a shutdown. Each row states how its facts differ from those of an idle follower. */
import { describe, expect, it } from "vitest";
import { nextStep, type PeerFacts, type ShutdownFacts, type Step } from "../../../../src/node/shutdown/policy.ts";

type Changes = Partial<Omit<ShutdownFacts, "application" | "group" | "lease">> &
  Partial<ShutdownFacts["application"] & ShutdownFacts["group"] & ShutdownFacts["lease"]>;
type Row = readonly [situation: string, changes: Changes, step: Step];

const BASE = {
  sinceSignalMs: 0,
  announced: { usesNamedLocks: false },
  hasTimedOut: false,
  hasGracePeriod: true,
  usesNamedLocks: false,
  isDraining: false,
  hasDeadline: false,
  hasLeft: false,
  role: "follower",
  leaderlessMs: -1_000,
  isVoter: true,
  isSoleVoter: false,
  isClosed: false,
  size: 3,
  committedSize: 3,
  isWaitOver: true,
  canHandOver: false,
  hasSilentLearner: false,
  drainMs: 0,
  peers: [],
  hasGroupEnded: false,
  leftMs: 60_000,
  sinceResponseMs: 100,
  hasError: false,
  failingMs: 0,
  ticket: "none",
  isPledged: false,
} as const satisfies Required<Changes>;

const STAYING: PeerFacts = { isLeaving: false, isConnected: true, silentMs: 100 };
const LEAVING: PeerFacts = { ...STAYING, isLeaving: true };
const NEVER_REPLIED: PeerFacts = { ...STAYING, silentMs: Infinity };
const KILLED: PeerFacts = { ...STAYING, isConnected: false, silentMs: 1_500 };
const PAUSED: PeerFacts = { ...STAYING, silentMs: 1_500 };
const RECONNECTING: PeerFacts = { ...STAYING, isConnected: false };

const LEADER: Changes = { role: "leader", canHandOver: true, peers: [STAYING, STAYING] };
const ALONE: Changes = { role: "leader", isSoleVoter: true, size: 1, committedSize: 1 };
const WORKING: Changes = { ...ALONE, hasDeadline: true };
const WITH_LEARNER: Changes = { ...WORKING, size: 2, committedSize: 2, peers: [STAYING] };
const LEADERLESS: Changes = { role: "leaderless", leaderlessMs: 500 };
const HOLDING: Changes = { usesNamedLocks: true, announced: { usesNamedLocks: true } };

const HAND_OVER: Step = { kind: "handOver" };
const NOTICE: Step = { kind: "giveNotice", drainMs: 0 };
const RELEASE: Step = { kind: "release", withTicket: false };
const FOR_APPLICATION: Step = { kind: "wait", for: "application" };
const FOR_GROUP: Step = { kind: "wait", for: "group" };
const FOR_LEADER: Step = { kind: "wait", for: "leader", isTimed: false };
const UNTIL_TIMEOUT: Step = { ...FOR_LEADER, isTimed: true };
const EXIT: Step = { kind: "exit" };

const TABLES: Record<string, readonly Row[]> = {
  "any member": [
    ["has just received the signal", { announced: null }, { kind: "drain", usesNamedLocks: false }],
    ["holds a named lock at the signal", { ...HOLDING, announced: null }, { kind: "drain", usesNamedLocks: true }],
    ["still holds a named lock", HOLDING, FOR_APPLICATION],
    ["has released it", { ...HOLDING, usesNamedLocks: false }, { kind: "drain", usesNamedLocks: false }],
    ["has stopped working", {}, FOR_GROUP],
    ["has been removed", { hasLeft: true, hasDeadline: true }, EXIT],
    ["follows the leader of a group that has ended", { hasGroupEnded: true }, FOR_GROUP],
  ],
  "a leader": [
    ["has a successor", LEADER, HAND_OVER],
    ["holds a named lock", { ...LEADER, ...HOLDING }, HAND_OVER],
    ["drains the default lock", { ...LEADER, isDraining: true }, FOR_APPLICATION],
    ["has a silent learner, and the others may yet leave", { ...LEADER, hasSilentLearner: true }, FOR_GROUP],
    ["has a silent learner, and the others stay", { ...LEADER, hasSilentLearner: true, sinceSignalMs: 250 }, HAND_OVER],
    ["has no handover target", { ...LEADER, canHandOver: false }, FOR_GROUP],
    ["has only members that leave or never replied", { ...LEADER, peers: [LEAVING, NEVER_REPLIED] }, FOR_GROUP],
    ["has closed its group", { ...LEADER, isClosed: true }, FOR_GROUP],
    ["leads a group that has ended", { ...LEADER, hasGroupEnded: true }, EXIT],
    ["reads its own notice", { ...LEADER, isClosed: true, hasGroupEnded: true }, FOR_GROUP],
  ],
  "the last voter": [
    ["has stopped working", ALONE, RELEASE],
    ["may still be working", WORKING, NOTICE],
    ["has given notice", { ...WORKING, isClosed: true }, FOR_APPLICATION],
    ["waits for an earlier holder's deadline", { ...ALONE, isWaitOver: false }, NOTICE],
    ["has not committed the last removal", { ...ALONE, isClosed: true, committedSize: 2 }, FOR_GROUP],
    ["has outlasted its notice", { ...ALONE, isClosed: true, size: 2, leftMs: 0 }, RELEASE],
    ["has not been elected yet", { ...ALONE, ...LEADERLESS }, NOTICE],
    ["has a learner and has not been elected yet", { ...WITH_LEARNER, ...LEADERLESS, peers: [] }, FOR_APPLICATION],
    ["has a learner that stays", { ...WITH_LEARNER, sinceSignalMs: 1_000 }, FOR_APPLICATION],
    ["has a learner that leaves", { ...WITH_LEARNER, peers: [LEAVING] }, NOTICE],
    ["has a learner that may yet reply", { ...WITH_LEARNER, peers: [NEVER_REPLIED] }, FOR_APPLICATION],
    ["has a learner that never replies", { ...WITH_LEARNER, sinceSignalMs: 1_000, peers: [NEVER_REPLIED] }, NOTICE],
    ["has a learner that was killed", { ...WITH_LEARNER, sinceSignalMs: 1_000, peers: [KILLED] }, NOTICE],
    ["has a learner that is paused", { ...WITH_LEARNER, sinceSignalMs: 1_000, peers: [PAUSED] }, FOR_APPLICATION],
    [
      "has a learner that reconnects",
      { ...WITH_LEARNER, sinceSignalMs: 1_000, peers: [RECONNECTING] },
      FOR_APPLICATION,
    ],
    ["has no drain and a failing API server", { ...WORKING, hasError: true }, NOTICE],
    ["drains", { ...WORKING, drainMs: 10_000 }, { kind: "giveNotice", drainMs: 10_000 }],
    ["drains outside Kubernetes", { ...WORKING, drainMs: 10_000, hasGracePeriod: false }, FOR_APPLICATION],
    ["drains while requests fail", { ...WORKING, drainMs: 10_000, hasError: true }, FOR_APPLICATION],
    ["drains while a request hangs", { ...WORKING, drainMs: 10_000, failingMs: 2_000 }, FOR_APPLICATION],
    ["drains for longer than its group lease", { ...WORKING, drainMs: 60_001 }, FOR_APPLICATION],
  ],
  "a member without a leader": [
    ["has a usable ticket", { ...LEADERLESS, ticket: "usable" }, { kind: "release", withTicket: true }],
    ["has one, but no API server", { ...LEADERLESS, ticket: "usable", sinceResponseMs: 2_000 }, UNTIL_TIMEOUT],
    ["has one, but may be working", { ...LEADERLESS, ticket: "usable", hasDeadline: true }, FOR_APPLICATION],
    ["waits for its pledge", { ...LEADERLESS, hasGracePeriod: false, ticket: "pending", isPledged: true }, FOR_LEADER],
    ["votes in Kubernetes", { ...LEADERLESS, leaderlessMs: 60_000, hasTimedOut: true }, FOR_LEADER],
    ["votes outside Kubernetes", { ...LEADERLESS, hasGracePeriod: false }, UNTIL_TIMEOUT],
    ["has waited for the API server", { ...LEADERLESS, sinceResponseMs: Infinity, hasTimedOut: true }, EXIT],
    ["is a learner that has waited for 10 s", { ...LEADERLESS, isVoter: false, leaderlessMs: 10_001 }, EXIT],
    ["belongs to a group that has ended", { ...LEADERLESS, hasGroupEnded: true }, EXIT],
  ],
};

describe.each(Object.entries(TABLES))("%s", (_member, rows) => {
  it.each(rows)("that %s", (_situation, changes, step) => {
    const facts = { ...BASE, ...changes };
    expect(nextStep({ ...facts, application: facts, group: facts, lease: facts })).toEqual(step);
  });
});
