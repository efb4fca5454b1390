/**
 * What outlives the process.
 *
 * When the promise of a writing call resolves, the data survives a power loss. A call that rejects leaves the port
 * unusable: the process must end and read the directory again (a failed fsync is never retried).
 */
import type { MemberId } from "../base/types.ts";
import type { Append, HardState } from "../raft/effect.ts";
import type { CoreSnapshot, Entry } from "../raft/entry.ts";

export type { Append, HardState } from "../raft/effect.ts";

/** Who this data directory is: made once, with an empty directory. */
export interface Identity {
  readonly id: MemberId;
  readonly name: string;
  /** Of the pod that made it. A pod with another UID is somebody else; null outside of Kubernetes. */
  readonly podUid: string | null;
}

/** The state that the log starts from. That of a new group has one voter, index 0 and term 0. */
export interface Snapshot extends CoreSnapshot {
  readonly groupId: string;
  readonly tokenBase: number;
}

/** The last group of a directory that an earlier version wrote. It is over, and nobody else may know of it. */
export interface LegacyGroup {
  readonly tokenBase: number;
  /** The longest time for which its lock was promised. */
  readonly promiseMs: number;
}

export interface StoredState {
  readonly earlier?: LegacyGroup;
  readonly identity: Identity | null;
  readonly snapshot: Snapshot | null;
  readonly hardState: HardState;
  /** Contiguous, beginning right after the snapshot (or empty). */
  readonly entries: readonly Entry[];
}

export interface Storage {
  /** Reads and checks everything; cuts off a torn tail. Throws `storage_*`. To be called once, first. */
  load(): Promise<StoredState>;
  saveIdentity(identity: Identity): Promise<void>;
  /** Replaces the snapshot atomically, and drops log entries up to its index. */
  saveSnapshot(snapshot: Snapshot): Promise<void>;
  append(batch: Append): Promise<void>;
  /**
   * Becomes an empty directory again, for an incarnation that was removed from its group. A crash at any point of it
   * leaves the member as it was or nothing at all.
   */
  wipe(): Promise<void>;
  close(): Promise<void>;
}

/** Tells how long each sync took, in ms, and of a tail that was cut. */
export interface StorageObserver {
  synced(durationMs: number): void;
  tailCut(bytes: number): void;
}
