/**
 * The operations that an operator can run from any pod of the group, and the peer messages that carry them
 * (docs/internals/peer-protocol.md). The field names are part of the HTTP API and of the peer protocol.
 */
import type { FencingToken } from "../../base/types.ts";
import type { FollowedReport } from "../jobs/api.ts";

/** A named lock that is held, kept or awaited. */
export interface LockDetails {
  readonly name: string;
  /** The pod that holds the lock, if any. */
  readonly pod: string | null;
  /** The holder's client ID. Null if it has none, or if its pod has not reported the hold. */
  readonly client: string | null;
  readonly token: FencingToken | null;
  /** Null unless the holder's pod has reported the hold. */
  readonly heldMs: number | null;
  /** The hold has been revoked, or its pod is draining. */
  readonly draining: boolean;
  /** The remaining keep time. */
  readonly keptMs: number;
  /** The number of waiting processes. */
  readonly waiters: number;
  readonly longestWaitMs: number | null;
}

/** The response of `/cluster/locks`. */
export interface ClusterLocksResponse {
  readonly group: string;
  readonly self: string;
  /** Sorted by name. */
  readonly locks: readonly LockDetails[];
  /** The pods whose processes are missing from the list. */
  readonly unavailable: readonly { readonly pod: string; readonly message: string }[];
}

/** The response of `/cluster/revoke`: the hold that has ended. */
export interface RevokeResponse extends Pick<LockDetails, "name" | "pod" | "client" | "token"> {
  readonly revoked: true;
}

/** The response of `/cluster/transfer`. */
export interface TransferResponse {
  readonly released: true;
  /** The pod that held the default lock. */
  readonly from: string;
}

/** Each method rejects with `too_many_waiters` if too many calls are in progress. */
export interface Operator {
  /** Lists the group's locks whose names start with `prefix`. */
  locks(prefix: string): Promise<ClusterLocksResponse>;
  /**
   * Ends a hold without an overlap, and resolves once it has ended. Rejects with `not_holder` or `pod_unavailable`.
   *
   * @param token the hold to revoke, or null for the current one.
   */
  revoke(name: string, token: FencingToken | null): Promise<RevokeResponse>;
  /** Like `Application.transfer`, in whichever pod holds the default lock. Also rejects with `pod_unavailable`. */
  transfer(to: string | null): Promise<TransferResponse>;
  /** Resets the record of a job, so that any occurrence can run. Rejects with `job_not_found` or `pod_unavailable`. */
  forgetJob(name: string): Promise<void>;
}

/** The maximum number of locks in one response, which keeps a frame well below its size limit. */
export const LOCKS_PER_PAGE = 256;

/**
 * Every command is idempotent and gets an immediate response. A command that changes state names a token, so a delayed
 * or repeated request cannot affect a later holder.
 */
export type OperatorCommand =
  /** The locks after the name `after`, from the pod's own processes or from the Raft leader's table. */
  | {
      readonly kind: "list";
      readonly source: "pod" | "table";
      readonly prefix: string;
      readonly after: string;
      /** Requests the pod's schedules instead of its locks. 0.20 ignores this field, but would reject a new command. */
      readonly schedules?: true;
    }
  | { readonly kind: "revoke"; readonly name: string; readonly token: FencingToken }
  | { readonly kind: "transfer"; readonly token: FencingToken; readonly to: string | null };

export type ListCommand = Extract<OperatorCommand, { readonly kind: "list" }>;

export type OperatorResult =
  /** A page with fewer than LOCKS_PER_PAGE locks is the last one. */
  | { readonly kind: "page"; readonly locks: readonly LockDetails[]; readonly schedules?: FollowedReport }
  /** Whether the hold with the command's token still exists. */
  | { readonly kind: "pending" }
  | { readonly kind: "ended" }
  /** No pod can take over the default lock. */
  | { readonly kind: "rejected"; readonly message: string };

export interface OperatorRequest {
  readonly kind: "operatorRequest";
  readonly id: number;
  readonly command: OperatorCommand;
}

export interface OperatorResponse {
  readonly kind: "operatorResponse";
  readonly id: number;
  readonly result: OperatorResult;
}

export type OperatorMessage = OperatorRequest | OperatorResponse;

export function isOperatorMessage(message: { readonly kind: string }): message is OperatorMessage {
  return message.kind === "operatorRequest" || message.kind === "operatorResponse";
}

/** An operator in the pod `requestedBy` has revoked a hold in this pod. */
interface LockRevoked {
  readonly kind: "lockRevoked";
  readonly name: string;
  readonly token: FencingToken;
  readonly requestedBy: string;
}

declare module "../../ports/transport.ts" {
  interface FeatureMessages {
    readonly operator: OperatorMessage;
  }
}

declare module "../../ports/observer.ts" {
  interface FeatureEvents {
    readonly operator: LockRevoked;
  }
}
