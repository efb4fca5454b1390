/** Builders for snapshots, and for nodes whose logs are about to be compacted. */
import { logIndex, term } from "../../src/base/types.ts";
import type { CoreSnapshot, Entry } from "../../src/core/raft/entry.ts";
import { hardStateOf, noop, votersOf } from "./entries.ts";
import { appendReply, appendRequest } from "./messages.ts";
import { CoreFixture } from "./core-fixture.ts";

export function snapshotAt(index: number, atTerm: number, fields: Partial<CoreSnapshot> = {}): CoreSnapshot {
  return { index: logIndex(index), term: term(atTerm), configuration: votersOf(3), removed: [], lock: [], ...fields };
}

/** `count` no-op entries of term 1. */
export function noops(count: number, from = 1): readonly Entry[] {
  return Array.from({ length: count }, (_, at) => noop(from + at, 1));
}

/** m1 as a follower in term 1, with these entries and this commit index. */
export function follower(entries: readonly Entry[], commitIndex: number): CoreFixture {
  const node = new CoreFixture({ self: 1, hardState: hardStateOf(1) });
  node.receive(0, appendRequest(1, { entries, commitIndex }));
  return node;
}

/** m0 as the leader, with `count` entries committed through m1 and followed by its claim. m2 has received nothing. */
export function leaderWith(count: number): CoreFixture {
  const node = new CoreFixture({ hardState: hardStateOf(1), entries: noops(count - 1) });
  node.elect();
  node.persisted();
  node.receive(1, appendReply(node.view.term, { matchIndex: count }));
  return node;
}
