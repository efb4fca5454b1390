/** The peer messages of job records (docs/internals/jobs.md). Their field names are part of the peer protocol. */
import type { Term } from "../base/types.ts";
import type { JobOperation, JobResult } from "../job-records/operation.ts";
import type { JobRecord } from "../job-records/table.ts";
import type { InstallSnapshot } from "../raft/message.ts";
import type { Snapshot } from "./storage.ts";

/** A batch of operations from a member to the Raft leader. One batch is in flight at a time. */
export interface JobRequest {
  readonly kind: "jobRequest";
  /** The term and the newest round that the member has seen, which identify the leadership that it addresses. */
  readonly term: Term;
  readonly round: number;
  readonly bootId: number;
  readonly seq: number;
  /** Revision 5. The member's wall clock, in milliseconds since the Unix epoch (J6). */
  readonly wallMs?: number;
  readonly operations: readonly JobOperation[];
}

/** Sent once everything that the results depend on is committed. */
export interface JobReply {
  readonly kind: "jobReply";
  readonly bootId: number;
  readonly seq: number;
  /** One for each operation. */
  readonly results: readonly JobResult[];
  /** Whether the group has a member that ignores job records. */
  readonly isMixed: boolean;
}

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

export type JobMessage = JobRequest | JobReply | SnapshotPart | SnapshotPartAck;

const KINDS: ReadonlySet<string> = new Set(["jobRequest", "jobReply", "snapshotPart", "snapshotPartAck"]);

export function isJobMessage(message: { readonly kind: string }): message is JobMessage {
  return KINDS.has(message.kind);
}

/** Returns the message with a snapshot that has exactly these job records. */
export function withJobs<M extends SnapshotMessage>(message: M, jobs: readonly JobRecord[]): M {
  const { jobs: _, ...snapshot } = message.snapshot;
  return { ...message, snapshot: jobs.length === 0 ? snapshot : { ...snapshot, jobs } };
}
