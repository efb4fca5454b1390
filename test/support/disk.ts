/**
 * An in-memory disk for one core, on which writes are immediately durable. A snapshot replaces the log up to its index.
 * Later entries are kept only if the log contains the snapshot's last entry (Raft paper, figure 13, step 6).
 */
import { term } from "../../src/base/types.ts";
import type { Effects, HardState } from "../../src/core/raft/effect.ts";
import type { CoreSnapshot, Entry } from "../../src/core/raft/entry.ts";

export interface Disk {
  readonly hardState: HardState;
  /** The entries after the snapshot. */
  readonly entries: readonly Entry[];
  /** Null until the first compaction. */
  readonly snapshot: CoreSnapshot | null;
}

export const EMPTY_DISK: Disk = {
  hardState: { term: term(0), votedFor: null, largestPromiseMs: 0 },
  entries: [],
  snapshot: null,
};

/** The disk after the writes of one step. */
export function applyWrites(disk: Disk, { persist, snapshot }: Pick<Effects, "persist" | "snapshot">): Disk {
  const hardState = persist?.hardState ?? disk.hardState;
  const after = persist?.truncateAfter ?? Number.POSITIVE_INFINITY;
  const kept = disk.entries.filter((entry) => entry.index <= after);
  const entries = [...kept, ...(persist?.entries ?? [])];
  if (snapshot === null) return { hardState, entries, snapshot: disk.snapshot };
  const known = entries.find((entry) => entry.index === snapshot.index)?.term;
  const later = known === snapshot.term ? entries.filter((entry) => entry.index > snapshot.index) : [];
  return { hardState, entries: later, snapshot };
}
