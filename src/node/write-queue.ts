/**
 * Performs the writes of the Raft core in the background, one at a time and in order. Appends that are added during a
 * sync share the next one (group commit).
 */
import { logIndex, type MonotonicMs } from "../base/types.ts";
import type { Writes } from "../core/raft/durability.ts";
import type { Effects } from "../core/raft/effect.ts";
import type { CoreSnapshot, Entry } from "../core/raft/entry.ts";
import type { Clock } from "../ports/clock.ts";
import type { Append, HardState, Storage } from "../ports/storage.ts";

export interface WriteQueueOptions {
  readonly clock: Clock;
  /** The hard state on the disk. */
  readonly hardState: HardState;
  readonly storage: Pick<Storage, "append">;
  readonly saveSnapshot: (snapshot: CoreSnapshot) => Promise<void>;
  /** Called after each sync, with the last entry that it made durable. */
  readonly onDurable: (last: Entry | null) => void;
  /** Called when a write has failed. No further write is attempted. */
  readonly fail: (error: unknown) => void;
}

export class WriteQueue {
  readonly #options: WriteQueueOptions;
  readonly #unsynced: Writes[] = [];
  #hardState: HardState;
  #snapshotIndex = 0;
  #syncingSince: MonotonicMs | null = null;
  #lastSyncMs = 0;
  #isWriting = false;
  #writing: Promise<void> = Promise.resolve();

  constructor(options: WriteQueueOptions) {
    this.#options = options;
    this.#hardState = options.hardState;
  }

  /** The durable hard state. */
  get hardState(): HardState {
    return this.#hardState;
  }

  /** The index of the last snapshot that this queue has written, or 0. */
  get snapshotIndex(): number {
    return this.#snapshotIndex;
  }

  /** The writes that are not yet durable, in order. */
  get unsynced(): readonly Writes[] {
    return this.#unsynced;
  }

  /** How long the current sync has been running, or 0 if there is none. */
  syncingMs(now: MonotonicMs): number {
    return this.#syncingSince === null ? 0 : now - this.#syncingSince;
  }

  /** How long the last completed sync took. */
  get lastSyncMs(): number {
    return this.#lastSyncMs;
  }

  /** Queues the writes of one step. A snapshot follows the append of its own step. */
  add({ persist, snapshot, events }: Effects): void {
    if (persist !== null) this.#unsynced.push({ persist, snapshot: null });
    if (snapshot === null) return;
    // Snapshots cannot share a sync, and a quorum of faster disks can cause them faster than this one writes them.
    const isCompaction = events.some((event) => event.kind === "snapshotTaken" && event.from === "self");
    const queuedAt = this.#unsynced.findLastIndex((writes) => writes.snapshot !== null);
    // The disk keeps the entries until the next compaction.
    if (isCompaction && queuedAt >= 0) return;
    // No entries depend on the last write, and a snapshot has not been started unless it is the first.
    if (queuedAt > 0 && queuedAt === this.#unsynced.length - 1) this.#unsynced.pop();
    this.#unsynced.push({ persist: null, snapshot });
  }

  /** Starts the queued writes. Resolves once the queue is empty or a write has failed. */
  flush(): Promise<void> {
    if (!this.#isWriting && this.#unsynced.length > 0) this.#writing = this.#writeAll();
    return this.#writing;
  }

  async #writeAll(): Promise<void> {
    this.#isWriting = true;
    try {
      while (this.#unsynced.length > 0) await this.#writeNext();
      this.#isWriting = false;
    } catch (error) {
      this.#options.fail(error);
    }
  }

  /** Writes the first snapshot, or all the appends that precede it. */
  async #writeNext(): Promise<void> {
    const { clock, storage, saveSnapshot, onDurable } = this.#options;
    const snapshotAt = this.#unsynced.findIndex(({ snapshot }) => snapshot !== null);
    const writes = this.#unsynced.slice(0, snapshotAt < 0 ? undefined : Math.max(1, snapshotAt));
    const append = mergeAppends(writes);
    const snapshot = writes[0]?.snapshot ?? null;
    this.#syncingSince = clock.monotonic();
    if (append !== null) await storage.append(append);
    if (snapshot !== null) await saveSnapshot(snapshot);
    this.#lastSyncMs = this.syncingMs(clock.monotonic());
    this.#syncingSince = null;
    this.#hardState = append?.hardState ?? this.#hardState;
    this.#snapshotIndex = snapshot?.index ?? this.#snapshotIndex;
    this.#unsynced.splice(0, writes.length);
    onDurable(append?.entries.at(-1) ?? null);
  }
}

/** Merges the appends of several steps into one with the same result as persisting each in turn. */
export function mergeAppends(results: readonly Writes[]): Append | null {
  const appends = results.flatMap(({ persist }) => (persist === null ? [] : [persist]));
  const first = appends[0];
  if (first === undefined || appends.length === 1) return first ?? null;

  let entries: readonly Entry[] = [];
  let truncateAfter = Number.POSITIVE_INFINITY;
  for (const append of appends) {
    const { truncateAfter: keepUpTo } = append;
    if (keepUpTo !== undefined) {
      // Entries that this batch added are not on disk yet, so dropping them needs no truncation there.
      const onDisk = (entries[0]?.index ?? Number.POSITIVE_INFINITY) - 1;
      if (keepUpTo < onDisk) truncateAfter = Math.min(truncateAfter, keepUpTo);
      entries = entries.filter((entry) => entry.index <= keepUpTo);
    }
    entries = [...entries, ...append.entries];
  }

  const hardState = appends.findLast((append) => append.hardState !== undefined)?.hardState;
  return {
    ...(hardState === undefined ? {} : { hardState }),
    ...(Number.isFinite(truncateAfter) ? { truncateAfter: logIndex(truncateAfter) } : {}),
    entries,
  };
}
