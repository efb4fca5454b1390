/**
 * What the node offers to the APIs: the application's side. `leader()` is computed from the clocks at every call, never
 * cached; a doubt is "not the leader".
 */
import type { ErrorCode } from "../base/errors.ts";
import type { FencingToken, MemberId, Now, Term } from "../base/types.ts";

/** Why this node is, or is not, the leader. */
export const REASONS = [
  "holder",
  "other-process",
  "follower",
  "waiting",
  "no-quorum",
  "no-group-lease",
  "draining",
  "ineligible",
  "joining",
  "starting",
] as const;
export type Reason = (typeof REASONS)[number];

/** The answer of `/leader`. Field names and order are the public contract. */
export interface LeaderResponse {
  readonly isLeader: boolean;
  /** The current holder as far as this node knows. */
  readonly name: string | null;
  readonly self: string;
  readonly group: string;
  readonly token: FencingToken | null;
  readonly term: Term;
  /** What is left of the lease, rounded down to whole milliseconds; 0 unless leader. */
  readonly remainingMs: number;
  /** The end of the lease on this machine's CLOCK_MONOTONIC, in decimal digits; null unless leader. */
  readonly deadlineMonotonicNs: string | null;
  readonly reason: Reason;
  /** Counts the changes of this answer (not of remainingMs and the deadline) in this process. */
  readonly index: number;
  /** The process of this pod that has the lock, if it has named itself. */
  readonly client: string | null;
}

export interface ClusterMember {
  readonly name: string;
  readonly id: MemberId;
  readonly role: "leader" | "follower" | "candidate" | "learner" | "unknown";
  readonly voter: boolean;
  readonly self: boolean;
  readonly connected: boolean;
  /** Since it was last heard of by this node; null when never. */
  readonly lastContactMs: number | null;
  readonly version: string | null;
  /** Known by a leader only. */
  readonly matchIndex: number | null;
  readonly eligible: boolean | null;
}

export interface GroupLeaseState {
  /** For how long this pod may still rely on its group, in ms; null: it has no group lease yet. */
  readonly leftMs: number | null;
  /** Why the group lease is not renewed, in plain words; null when all is well. */
  readonly trouble: string | null;
  /** What `leftMs` is right after a renewal; null: nobody has written the group lease yet. */
  readonly wholeMs?: number | null;
}

/** What keeps this pod and another one apart, until somebody mends it. */
export interface PeerFault {
  /** The name of the pod, or its address; for this pod's own certificates, their directory. */
  readonly peer: string;
  readonly code: ErrorCode;
  readonly message: string;
  readonly agoMs: number;
}

export interface ClusterResponse {
  readonly group: string;
  readonly groupId: string | null;
  readonly self: string;
  readonly term: Term;
  readonly leader: string | null;
  readonly holder: string | null;
  /** For how long this node has known of the holder's tenure, in ms; null when it knows no holder. */
  readonly holderForMs: number | null;
  readonly commitIndex: number;
  readonly lastIndex: number;
  readonly tokenBase: number | null;
  readonly leaseDurationMs: number;
  readonly groupLease: GroupLeaseState;
  /** What stands in the way, in plain words; null when all is well. */
  readonly trouble: string | null;
  /** The present answer of `leader`, for people: it does not count as a question of the application. */
  readonly standing: LeaderResponse;
  readonly members: readonly ClusterMember[];
  /** Newest first. */
  readonly faults?: readonly PeerFault[];
}

export interface PastTenure {
  readonly name: string;
  readonly id: MemberId;
  readonly token: FencingToken;
  readonly term: Term;
  /** How it ended, as the log knows it: "released", or "superseded" by a later claim; "current" for the newest. */
  readonly end: "released" | "superseded" | "current";
  /** How long ago this node first and last knew that it was current, in ms; null: never, since it is in the group. */
  readonly firstSeenMs: number | null;
  readonly lastSeenMs: number | null;
}

export interface HistoryResponse {
  readonly group: string;
  /** Newest first, at most MAX_HISTORY. */
  readonly tenures: readonly PastTenure[];
}

export interface Application {
  /**
   * The application asks. One that does not ask for long loses the lock to one that does.
   *
   * @param client the name of the process that asks: a token is for the first that asks under it. Without one it
   * gets the answer of the pod
   */
  leader(client?: string | null): LeaderResponse;
  /** A connection of that process is open until the returned function is called, once. */
  connects(client: string): () => void;
  /** A question waits for its answer until the returned function is called, once. */
  waits(client: string | null): () => void;
  /** True once this node has been a member of a group and had a group lease; it then stays so. */
  ready(): boolean;
  /** Calls back after each change of `leader().index`. Returns the end of the subscription. */
  onChange(listener: () => void): () => void;
  /**
   * "I have stopped; hand over." Every answer is "no" from the call on. Resolves once released. Rejects with
   * `not_holder`, also when `token` is given and not the present one, `unknown_target` or `shutting_down`.
   */
  resign(to: string | null, token: FencingToken | null): Promise<void>;
  /**
   * "Hand over once the application has stopped." The holder drains first, then releases, and stays eligible. Resolves
   * once released. Rejects with `not_holder`, `unknown_target` or `shutting_down`.
   */
  transfer(to: string | null): Promise<void>;
  /** Resolves once taken in; a holder made ineligible drains first. */
  setEligible(eligible: boolean): Promise<void>;
  eligible(): boolean;
  /** The present answer of `leader`, for people: it does not count as a question of the application. */
  standing(now?: Now): LeaderResponse;
}

/** The group as people look at it. */
export interface Overview {
  cluster(): ClusterResponse;
  history(): HistoryResponse;
}
