/**
 * The port through which the API serves sessions, which multiplex all named locks of one process over one connection.
 * docs/internals/session-protocol.md specifies the messages. They are serialized directly, so their names are frozen.
 */
import type { ErrorCode } from "../../../base/errors.ts";
import type { FencingToken } from "../../../base/types.ts";
import type { JobGrant, JobRun, JobSkip, ReportedOutcome } from "../../jobs/api.ts";
import type { LockReason, ShareReason } from "../api.ts";

export interface AcquireMessage {
  readonly op: "acquire";
  readonly id: number;
  readonly name: string;
  /** The client's clock before it sent the message. The sidecar only echoes it. */
  readonly at: number;
  readonly try?: boolean;
  /** The request is served in order of arrival, instead of being balanced among the locks of its set. */
  readonly fifo?: boolean;
  /** Requests one of the locks `NAME/0` to `NAME/(permits - 1)`. */
  readonly permits?: number;
  readonly job?: JobRun;
  /** Resumes the hold with this token after a reconnect. */
  readonly token?: FencingToken;
}

export interface ShareMessage {
  readonly op: "share";
  readonly id: number;
  readonly name: string;
  readonly of: number;
  readonly at: number;
  readonly more?: boolean;
  /** The partitions to resume after a reconnect, with their tokens. */
  readonly held?: Readonly<Record<string, FencingToken>>;
  /** After a reconnect, the partitions that are lost but not released, because their work may still be running. */
  readonly stopping?: Readonly<Record<string, FencingToken>>;
}

export interface ReleaseMessage {
  readonly op: "release";
  readonly id: number;
  /** One partition of a share. Without it, the whole request ends. */
  readonly name?: string;
  readonly token?: FencingToken;
  readonly keepMs?: number;
  /** How a job has ended. */
  readonly outcome?: ReportedOutcome;
}

export type ClientMessage =
  | AcquireMessage
  | ShareMessage
  | ReleaseMessage
  | { readonly op: "renew"; readonly at: number }
  | { readonly op: "abandon"; readonly id: number; readonly name?: string };

export type LossReason = "draining" | "revoked" | "abandoned" | "expired";

/** A deadline as the client computes it: `at + ttlMs` on its own clock. */
export interface EchoedDeadline {
  readonly at: number;
  readonly ttlMs: number;
}

interface GrantFields {
  readonly id: number;
  readonly name: string;
  readonly token: FencingToken;
}

/** Why a request has not been granted. */
export interface Obstacle {
  /** The pod that holds the lock, if that is known. */
  readonly holder: string | null;
  readonly reason: LockReason | ShareReason | "already-ran";
}

export type SessionEvent =
  | { readonly event: "hello"; readonly leaseMs: number; readonly isJobPod?: true }
  | ({ readonly event: "granted" } & GrantFields & EchoedDeadline & JobGrant)
  | ({ readonly event: "renewed" } & EchoedDeadline)
  | ({ readonly event: "waiting" | "denied"; readonly id: number } & Obstacle & Partial<JobSkip>)
  | { readonly event: "wanted"; readonly id: number; readonly name: string; readonly wanted: boolean }
  | ({ readonly event: "lost"; readonly reason: LossReason } & GrantFields)
  | { readonly event: "error"; readonly id?: number; readonly code: ErrorCode; readonly message: string };

export interface Session {
  /** Processes messages in order. All `renew` messages of one call share one response. */
  receive(messages: readonly ClientMessage[]): void;
  /** The connection has closed. Waiters leave their queues, and locks stay held until their issued deadlines. */
  close(): void;
}

export interface Sessions {
  /**
   * Starts a session, and sends its `hello`. The client's previous session must have been closed.
   *
   * @param send must not call back into the session.
   */
  openSession(client: string, send: (event: SessionEvent) => void): Session;
}
