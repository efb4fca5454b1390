/** A member's durable state. A crash loses everything else. */
import { logIndex, term } from "../../../src/base/types.ts";
import type { Effects, HardState } from "../../../src/core/raft/effect.ts";
import type { Configuration, CoreSnapshot, Entry } from "../../../src/core/raft/entry.ts";

export class Disk {
  hardState: HardState;
  snapshot: CoreSnapshot;
  entries: readonly Entry[];

  constructor(snapshot: CoreSnapshot, entries: readonly Entry[], atTerm: number) {
    this.hardState = { term: term(atTerm), votedFor: null, largestPromiseMs: 0 };
    this.snapshot = snapshot;
    this.entries = entries;
  }

  /** The entries after a snapshot are kept only if the log contains its last entry (Raft paper, figure 13). */
  write({ persist, snapshot }: Effects): void {
    if (persist !== null) {
      const { truncateAfter = Infinity } = persist;
      this.hardState = persist.hardState ?? this.hardState;
      this.entries = [...this.entries.filter(({ index }) => index <= truncateAfter), ...persist.entries];
    }
    if (snapshot === null) return;
    const isOwn = this.entries.find(({ index }) => index === snapshot.index)?.term === snapshot.term;
    this.entries = isOwn ? this.entries.filter(({ index }) => index > snapshot.index) : [];
    this.snapshot = snapshot;
  }
}

export function initialSnapshot(configuration: Configuration): CoreSnapshot {
  return { index: logIndex(0), term: term(0), configuration, removed: [], lock: [] };
}

/** A prefix of the initial members' common log. A long one makes the next commits trigger a compaction. */
export function commonLog(length: number): readonly Entry[] {
  return Array.from({ length }, (_, at) => ({ kind: "noop", index: logIndex(at + 1), term: term(1) }));
}
