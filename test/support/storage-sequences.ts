/** Valid sequences of storage calls: samples of every stored value, fixed member lifecycles, and random sequences. */
import * as fc from "fast-check";
import { fencingToken, logIndex, memberId, term } from "../../src/base/types.ts";
import type { TenureHistory } from "../../src/core/lease/register.ts";
import type { StoredRelease } from "../../src/ports/group-lease.ts";
import type { Append, HardState, Identity, Snapshot, StoredState } from "../../src/ports/storage.ts";
import type { Entry, Member } from "../../src/core/raft/entry.ts";
import { EMPTY_STATE, stateAfter, statesOf, type StorageCall } from "./storage-model.ts";

export const MEMBERS: readonly Member[] = ["a", "b", "c"].map((digit, at) => ({
  id: memberId(digit.repeat(32)),
  name: `app-${at}`,
  address: `10.1.0.${at}:7400`,
}));
const [FIRST, SECOND, THIRD] = MEMBERS as [Member, Member, Member];

export const IDENTITY: Identity = { id: FIRST.id, name: FIRST.name, podUid: "6e1c1c37-2f6c-4f0e-9c0e-3d0f5a0f9b1a" };
const GROUP_ID = "5".repeat(32);
const TOKEN_BASE = 251_301_442_093_056;

export function snapshotAt(index: number, atTerm: number): Snapshot {
  return {
    index: logIndex(index),
    term: term(atTerm),
    groupId: GROUP_ID,
    configuration: { voters: [FIRST, SECOND], learners: [THIRD] },
    tokenBase: TOKEN_BASE,
    removed: index === 0 ? [] : [memberId("d".repeat(32))],
    lock: index < 2 ? [] : [tenureOf(index, atTerm, false), tenureOf(index - 1, atTerm, true)],
  };
}

function tenureOf(claim: number, atTerm: number, released: boolean): TenureHistory[number] {
  const token = fencingToken(TOKEN_BASE + claim);
  return { claim: logIndex(claim), term: term(atTerm), holder: SECOND, token, released };
}

export function noop(index: number, atTerm: number): Entry {
  return { kind: "noop", index: logIndex(index), term: term(atTerm) };
}

/** An entry whose JSON has this many characters, at least 150: a configuration of members with long names. */
export function entryOfLength(index: number, atTerm: number, characters: number): Entry {
  const entryWith = (names: readonly string[]): Entry => {
    const voters = names.map((name, at) => ({ id: memberId(String(at).padStart(32, "0")), name }));
    return { kind: "config", index: logIndex(index), term: term(atTerm), configuration: { voters, learners: [] } };
  };
  const count = Math.ceil(characters / 300);
  const missing = characters - JSON.stringify(entryWith(Array<string>(count).fill(""))).length;
  return entryWith(Array.from({ length: count }, (_, at) => "x".repeat(Math.floor((missing + at) / count))));
}

/** One entry of every kind at index..index+3, and then one with the longest name. */
export function oneOfEach(index: number, atTerm: number): readonly Entry[] {
  const at = (offset: number) => ({ index: logIndex(index + offset), term: term(atTerm) });
  return [
    { kind: "noop", ...at(0) },
    { kind: "claim", ...at(1), holder: SECOND },
    { kind: "release", ...at(2), claim: logIndex(index + 1) },
    { kind: "config", ...at(3), configuration: { voters: MEMBERS, learners: [] } },
    { kind: "claim", ...at(4), holder: { ...SECOND, name: "a".repeat(253) } },
  ];
}

export function hardState(atTerm: number, vote: 0 | 1 | 2 | null = null, largestPromiseMs = 2000): HardState {
  return { term: term(atTerm), votedFor: vote === null ? null : (MEMBERS[vote]?.id ?? null), largestPromiseMs };
}

/** A member's lifecycle that uses every call except `wipe`, in an order that a node could produce. */
export const MEMBER_LIFECYCLE: readonly StorageCall[] = [
  { kind: "saveIdentity", identity: IDENTITY },
  { kind: "saveSnapshot", snapshot: snapshotAt(0, 0) },
  { kind: "append", batch: { hardState: hardState(1, 0, 0), entries: [] } },
  { kind: "append", batch: { hardState: hardState(1, 0), entries: oneOfEach(1, 1) } },
  { kind: "append", batch: { entries: [noop(6, 1), noop(7, 1)] } },
  { kind: "append", batch: { hardState: hardState(2, 1, 2500.5), truncateAfter: logIndex(5), entries: [noop(6, 2)] } },
  { kind: "append", batch: { entries: [entryOfLength(7, 2, 1_000)] } },
  { kind: "saveSnapshot", snapshot: snapshotAt(6, 2) },
  { kind: "append", batch: { truncateAfter: logIndex(6), entries: [] } },
  { kind: "append", batch: { entries: [noop(7, 2), noop(8, 2)] } },
  { kind: "saveSnapshot", snapshot: snapshotAt(20, 3) },
  { kind: "append", batch: { hardState: hardState(4, 2, 2500.5), entries: [noop(21, 3), noop(22, 4)] } },
];

export function appendOf(batch: Append): StorageCall {
  return { kind: "append", batch };
}

/** The calls of a node that bootstraps a group. */
export const BOOTSTRAPPED: readonly StorageCall[] = [
  { kind: "saveIdentity", identity: IDENTITY },
  { kind: "saveSnapshot", snapshot: snapshotAt(0, 0) },
];

export const NEXT_IDENTITY: Identity = { id: memberId("e".repeat(32)), name: FIRST.name, podUid: null };

/** The calls of a new incarnation that joins a group. It first saves a snapshot of a later term than its own. */
export const JOINED: readonly StorageCall[] = [
  { kind: "saveIdentity", identity: NEXT_IDENTITY },
  { kind: "saveSnapshot", snapshot: snapshotAt(40, 7) },
];

export const RELEASE: StoredRelease = {
  groupId: snapshotAt(0, 0).groupId,
  tokenBase: snapshotAt(0, 0).tokenBase,
  ticket: "a ticket",
  inheritance: { longestLeaseMs: 2_500 },
};

/** A member that is removed, rejoins as a new incarnation, releases its group, bootstraps another and exits. */
export const REJOIN_LIFECYCLE: readonly StorageCall[] = [
  ...MEMBER_LIFECYCLE,
  ...JOINED,
  { kind: "append", batch: { hardState: hardState(8), entries: [noop(41, 7), noop(42, 8)] } },
  { kind: "saveIdentity", identity: IDENTITY, release: RELEASE },
  { kind: "saveSnapshot", snapshot: snapshotAt(0, 0) },
  { kind: "wipe" },
];

/** A random choice that `callsOf` turns into calls that are valid for the current state. */
export interface Move {
  readonly kind: "append" | "cut" | "state" | "snapshot" | "rebirth";
  readonly size: number;
}

const OFTEN = ["append", "append", "append", "cut", "state"] as const;
const SELDOM = ["snapshot", "rebirth"] as const;

export const anyMove: fc.Arbitrary<Move> = fc.record({
  kind: fc.constantFrom<Move["kind"]>(...OFTEN, ...SELDOM),
  size: fc.nat({ max: 5 }),
});

/** A valid sequence of calls that starts with `saveIdentity`. */
export function callsOf(moves: readonly Move[]): readonly StorageCall[] {
  const calls = [...BOOTSTRAPPED];
  let state = statesOf(calls).at(-1) ?? EMPTY_STATE;
  for (const move of moves) {
    for (const call of callsFor(state, move)) {
      calls.push(call);
      state = stateAfter(state, call);
    }
  }
  return calls;
}

function callsFor(state: StoredState, { kind, size }: Move): readonly StorageCall[] {
  if (kind === "rebirth") return state.identity?.id === IDENTITY.id ? JOINED : BOOTSTRAPPED;
  return [callOf(state, { kind, size })];
}

function callOf(
  state: StoredState,
  { kind, size }: Move & { readonly kind: Exclude<Move["kind"], "rebirth"> },
): StorageCall {
  const base = state.snapshot?.index ?? 0;
  const last = base + state.entries.length;
  const newestTerm = Math.max(state.hardState.term, state.snapshot?.term ?? 0);
  const next = hardState(newestTerm + 1, null, state.hardState.largestPromiseMs + size);
  switch (kind) {
    case "append": {
      const entries = Array.from({ length: size }, (_, at) => noop(last + 1 + at, next.term));
      return appendOf({ hardState: next, entries });
    }
    case "cut": {
      const after = Math.max(base, last - size);
      const entries = [entryOfLength(after + 1, next.term, 200 + 300 * size)];
      return appendOf({ hardState: next, truncateAfter: logIndex(after), entries });
    }
    case "state": {
      // The largest promise may shrink once longer promises have expired.
      const leftMs = Math.max(0, state.hardState.largestPromiseMs - size);
      return appendOf({ hardState: hardState(next.term, 1, leftMs), entries: [] });
    }
    case "snapshot": {
      const index = Math.min(last, base + size);
      const at = [state.snapshot, ...state.entries][index - base];
      return { kind: "saveSnapshot", snapshot: snapshotAt(index, at?.term ?? term(0)) };
    }
  }
}
