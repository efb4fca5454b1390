/**
 * The node's durable storage.
 *
 * Once a write has resolved, its data survives a power loss. After a rejected write the storage is unusable: a failed
 * fsync is never retried, so the process must exit and reload the directory.
 */
import type { MemberId } from "../base/types.ts";
import type { Append, HardState } from "../core/raft/effect.ts";
import type { CoreSnapshot, Entry } from "../core/raft/entry.ts";
import type { StoredRelease } from "./group-lease.ts";

export type { Append, HardState } from "../core/raft/effect.ts";

/** The member that a data directory belongs to. Each incarnation has its own. */
export interface Identity {
  readonly id: MemberId;
  readonly name: string;
  /**
   * The UID of the pod that created the directory; a different UID means a different member. Null outside Kubernetes.
   */
  readonly podUid: string | null;
}

/** The state that precedes the log. The snapshot of a new group has one voter, index 0 and term 0. */
export interface Snapshot extends CoreSnapshot {
  readonly groupId: string;
  readonly tokenBase: number;
}

/** The last group recorded in a directory of an older format. It has ended, and this may be the only record of it. */
export interface LegacyGroup {
  readonly tokenBase: number;
  /** The longest lease duration that was promised in that group. */
  readonly promiseMs: number;
}

export interface StoredState {
  readonly legacyGroup?: LegacyGroup;
  readonly identity: Identity | null;
  /** The release of the previous incarnation's group, which may not have reached the Lease. Gone after a snapshot. */
  readonly release?: StoredRelease;
  readonly snapshot: Snapshot | null;
  readonly hardState: HardState;
  /** Contiguous, and starting directly after the snapshot. May be empty. */
  readonly entries: readonly Entry[];
}

export interface Storage {
  /**
   * Reads and verifies the state, truncating a torn final write. Call once, before any other method. Rejects with a
   * `storage_*` error.
   */
  load(): Promise<StoredState>;
  /** Starts a new incarnation, and atomically erases all state of the previous one. */
  saveIdentity(identity: Identity, release?: StoredRelease): Promise<void>;
  /** Replaces the snapshot atomically, and drops log entries up to its index. */
  saveSnapshot(snapshot: Snapshot): Promise<void>;
  append(batch: Append): Promise<void>;
  /** Erases all state. Only `close` may follow. Needs no free space, and works after a failed write. */
  wipe(): Promise<void>;
  close(): Promise<void>;
}

/** Receives the duration of each sync, and the size of a torn write that was truncated. */
export interface StorageObserver {
  synced(durationMs: number): void;
  tornWriteTruncated(bytes: number): void;
}
