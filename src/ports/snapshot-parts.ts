/** The messages that carry a large snapshot (J8). Their field names are part of the peer protocol. */
import type { JobRecord } from "../core/job-records/table.ts";
import type { InstallSnapshot } from "../core/raft/message.ts";
import type { Snapshot } from "./storage.ts";

export type SnapshotMessage = InstallSnapshot | { readonly kind: "joinAccepted"; readonly snapshot: Snapshot };

/** Some of the job records of a snapshot that is too large for one frame. */
export interface SnapshotPart {
  readonly kind: "snapshotPart";
  /** Identifies the transfer. */
  readonly transfer: number;
  /** The number of records in the earlier parts. */
  readonly offset: number;
  readonly jobs: readonly JobRecord[];
  /** Only in the last part: the message that is being transferred, without its job records. */
  readonly message?: SnapshotMessage;
}

/** Requests the next part. */
export interface SnapshotPartAck {
  readonly kind: "snapshotPartAck";
  readonly transfer: number;
  /** The number of records received. */
  readonly offset: number;
}

/** Returns the message with a snapshot that has exactly these job records. */
export function withJobs<M extends SnapshotMessage>(message: M, jobs: readonly JobRecord[]): M {
  const { jobs: _, ...snapshot } = message.snapshot;
  return { ...message, snapshot: jobs.length === 0 ? snapshot : { ...snapshot, jobs } };
}
