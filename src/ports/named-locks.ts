/**
 * What the node offers to the APIs of named locks. As for the group's own lock, an answer is computed from the clocks
 * at every call, never cached; a doubt is "not the leader".
 */
import type { FencingToken, Term } from "../base/types.ts";
import { type LeaderResponse, REASONS } from "./application.ts";

/** Why a process has, or has not, a named lock. */
export const LOCK_REASONS = [...REASONS, "free", "kept", "old-version"] as const;
export type LockReason = (typeof LOCK_REASONS)[number];

/** The answer of `/locks/NAME/leader`: that of `/leader`, with reasons of its own. */
export type LockResponse = Omit<LeaderResponse, "reason"> & { readonly reason: LockReason };

/** Why a process has, or has not, a share of a set. */
export const SHARE_REASONS = [...REASONS, "old-version", "other-size"] as const;
export type ShareReason = (typeof SHARE_REASONS)[number];

/** The answer of `/shares/SET`: what one process has of the set. */
export interface ShareResponse {
  /** `wanted`: the group wants it back, when that suits. */
  readonly locks: readonly { readonly name: string; readonly token: FencingToken; readonly wanted: boolean }[];
  readonly self: string;
  readonly group: string;
  readonly term: Term;
  /** For all of them, as in the answer of `/leader`. */
  readonly remainingMs: number;
  readonly deadlineMonotonicNs: string | null;
  readonly reason: ShareReason;
  /** Rises with each change of this answer, but for the time that is left. */
  readonly index: number;
}

/** One process, and the lock that it asks for. */
export interface LockRequest {
  /** See `isLockName`; or that of a share, see `shareName`. */
  readonly name: string;
  /** The name that the process has given itself; null: all that have none count as one. */
  readonly client: string | null;
  /** Whether it wants the lock, or to know who has it. Of a share: whether it takes more locks than it has. */
  readonly wants: "lock" | "look";
}

/** The answer of `/locks`. */
export interface LockListResponse {
  readonly group: string;
  readonly self: string;
  /** The pod whose answer has all locks; null: none is known. */
  readonly leader: string | null;
  readonly held: readonly { readonly name: string; readonly token: FencingToken; readonly client: string | null }[];
  readonly waiting: readonly { readonly name: string; readonly client: string | null; readonly waitedMs: number }[];
  /** Null unless this pod leads. */
  readonly locks: readonly GroupLock[] | null;
}

export interface GroupLock {
  readonly name: string;
  /** The pod that has it. */
  readonly holder: string | null;
  readonly token: FencingToken | null;
  /** For how long nobody may have it yet. */
  readonly keptMs: number;
  /** The longest first. */
  readonly waiting: readonly { readonly name: string; readonly waitedMs: number }[];
}

/**
 * What a waiting client is notified of: it holds the lock, the lock's state has changed, a client has its first
 * response from the leader, or the leader has no room for the lock.
 */
export type LockNotification = "turn" | "change" | "answer" | "refusal";

export interface NamedLocks {
  /**
   * A process asks. `isAnswered`: the leader has said who has the lock since this process began to ask. Throws
   * `too_many_locks`, also when a request is repeated, and the client is then no longer in the queue.
   */
  ask(question: LockRequest): { readonly answer: LockResponse; readonly isAnswered: boolean };
  /** The same for a share. */
  share(question: LockRequest): { readonly answer: ShareResponse; readonly isAnswered: boolean };
  /** A connection of that process is open until the returned function is called, once. */
  connects(client: string): () => void;
  /**
   * A question waits for its answer until the returned function is called, once. `tell`: there may be another one.
   */
  waits(question: LockRequest, tell: (news: LockNotification) => void): () => void;
  /**
   * The client has stopped waiting. It keeps its place in the queue but is passed over until its next request, and a
   * grant that it has not received is released. Has no effect while the client has another request pending for the
   * lock.
   */
  suspend(question: LockRequest): void;
  /** The same, and the client also loses its place. */
  leave(question: LockRequest): void;
  /**
   * "I have stopped; the next one may have it." For `keepMs`, nobody may.
   *
   * @param token the one that it gives up; null: whichever it has. Throws `not_holder`
   */
  resign(name: string, client: string | null, token: FencingToken | null, keepMs: number): void;
  list(): LockListResponse;
}
