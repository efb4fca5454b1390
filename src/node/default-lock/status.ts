/**
 * The status of the default lock, as returned by `/leader`, and the record of the deadline issued to the application.
 *
 * Invariants:
 * - `statusOf` is pure. It reports leadership only if the lock is held at `now` and the pod is eligible and not
 *   draining.
 * - Deadlines are on CLOCK_MONOTONIC. An issued deadline cannot be revoked: the application may act until it passes,
 *   unless it confirms that it has stopped.
 */
import { TenureError } from "../../base/errors.ts";
import { type FencingToken, monotonicMs, type MonotonicMs, type Now, term as termOf } from "../../base/types.ts";
import { deadlineOf, IssuedDeadline } from "../../core/lease/issued-deadline.ts";
import type { CommonReason, LeaderResponse } from "../../ports/application.ts";
import type { LockView } from "../../core/raft/view.ts";
import type { ClientSessions } from "../client-sessions.ts";

/** The variable part of a `/leader` response, without the change index. */
export interface LeaderStatus extends Pick<LeaderResponse, "isLeader" | "name" | "token" | "term" | "remainingMs"> {
  /** The token of the pod in `name`. Unlike `token`, it does not imply leadership. */
  readonly holderToken: FencingToken | null;
  /** The expiry of the lease on CLOCK_MONOTONIC. Null unless `isLeader` is true. */
  readonly deadline: MonotonicMs | null;
  readonly reason: CommonReason;
  /** The client ID of the process that owns the token, if any. */
  readonly client: string | null;
}

/** The status of a pod that knows nothing yet. */
export const STARTING: LeaderStatus = {
  isLeader: false,
  name: null,
  holderToken: null,
  token: null,
  term: termOf(0),
  remainingMs: 0,
  deadline: null,
  reason: "starting",
  client: null,
};

/** The first client with an ID that requested the lock during the tenure with this token. */
export interface Owner {
  readonly token: FencingToken;
  readonly name: string;
}

export interface StatusContext {
  readonly owner: Owner | null;
  readonly draining: boolean;
  readonly eligible: boolean;
  readonly member: boolean;
  readonly bootedAt: MonotonicMs;
  /** The most time that the status may grant; see `deadlineOf`. */
  readonly maxLeftMs: number;
}

export function statusOf(view: LockView, context: StatusContext, now: Now): LeaderStatus {
  const { held, term } = view;
  const name = view.current?.holder.name ?? null;
  const holderToken = view.current?.token ?? null;

  if (held === null || context.draining || !context.eligible) {
    return {
      isLeader: false,
      name,
      holderToken,
      token: null,
      term,
      remainingMs: 0,
      deadline: null,
      reason: reasonOf(view, context, now),
      client: null,
    };
  }

  const { owner } = context;
  const { deadline, remainingMs } = deadlineOf(held.end, now, context.maxLeftMs);
  return {
    isLeader: true,
    name,
    holderToken,
    token: held.tenure.token,
    term,
    remainingMs,
    deadline,
    reason: "holder",
    client: owner?.token === held.tenure.token ? owner.name : null,
  };
}

/** The status as seen by one client. Only the owner of the token is reported as the leader. */
export function statusForClient(client: string, status: LeaderStatus): LeaderStatus {
  if (!status.isLeader || status.client === client) return status;
  return { ...status, isLeader: false, token: null, remainingMs: 0, deadline: null, reason: "other-process" };
}

/** Returns the status with its deadline limited to `deadline`. */
export function capDeadline(deadline: MonotonicMs, status: LeaderStatus, now: Now): LeaderStatus {
  if (status.deadline === null || status.deadline <= deadline) return status;
  return { ...status, deadline, remainingMs: Math.max(0, Math.floor(deadline - now.monotonicMs)) };
}

/**
 * The next time at which the status changes without an input, or null if there is none. The core also has a timer for
 * the expiry of its lease, but a hung disk would block that step.
 */
export function nextChangeAt(view: LockView, { bootedAt }: StatusContext, now: Now): MonotonicMs | null {
  const held = view.held === null ? null : deadlineOf(view.held.end, now).deadline;
  const deadlines = [held, view.currentUntil, leaderTimeoutAt(view, bootedAt)];
  const upcoming = deadlines.filter((end) => end !== null).filter((end) => end > now.monotonicMs);
  return upcoming.length === 0 ? null : monotonicMs(Math.min(...upcoming));
}

/** When the Raft leader counts as lost unless another message from it arrives. */
export function leaderTimeoutAt(view: LockView, bootedAt: MonotonicMs): MonotonicMs {
  return monotonicMs((view.leaderSeenAt ?? bootedAt) + view.leaderLeaseMs);
}

/** The error for a request that only the holder can serve. `holder` is the current holder, if known. */
export function notHolderError(holder: string | null): TenureError {
  const hint = holder === null ? "no holder is known" : `send the request to the holder, ${holder}`;
  return new TenureError("not_holder", `this pod does not hold the lock; ${hint}`);
}

/** The error for a request whose token is not the current one. */
export function wrongTokenError(token: FencingToken): TenureError {
  return new TenureError("not_holder", `token ${token} does not match the token of this pod's current tenure`);
}

function reasonOf(view: LockView, context: StatusContext, now: Now): CommonReason {
  if (context.draining) return "draining";
  if (!context.member) return "joining";
  if (!context.eligible) return "ineligible";
  const hasRecentLeader = now.monotonicMs < leaderTimeoutAt(view, context.bootedAt);
  if (view.role === "leader") {
    if (view.revoked) return "follower";
    const hasGroupLease = view.groupLeaseEnd !== null && now.holderMs < view.groupLeaseEnd;
    if (view.isLeaseValid && (!hasGroupLease || view.awaitsRevocation === true)) return "no-group-lease";
    return view.isLeaseValid || hasRecentLeader ? "waiting" : "no-quorum";
  }
  if (!hasRecentLeader) return "no-quorum";
  if (view.isGroupLeaseExpired === true) return "no-group-lease";
  return view.leaderSeenAt === null ? "starting" : "follower";
}

/** Tracks until when the application may act, and which of its processes owns the token. */
export class DeadlineIssuer {
  readonly #sessions: ClientSessions;
  #issued = new IssuedDeadline();
  #owner: Owner | null = null;

  constructor(sessions: ClientSessions) {
    this.#sessions = sessions;
  }

  /** The latest issued deadline, or null if there is none. */
  get until(): MonotonicMs | null {
    return this.#issued.until;
  }

  /** The owner of the most recent token that had one. */
  get owner(): Owner | null {
    return this.#owner;
  }

  /** Records a deadline that is issued during a drain. */
  record(deadline: MonotonicMs): void {
    this.#issued.record(deadline);
  }

  /** Forgets the deadline once the application has stopped. */
  clear(): void {
    this.#issued = new IssuedDeadline();
  }

  /**
   * Records the deadline of a response that is about to be sent. The first client with an ID becomes the owner of the
   * token. Requests from other clients with an ID do not extend the deadline; `statusForClient` hides it from them.
   */
  issue(status: LeaderStatus, client: string | null, now: Now): LeaderStatus {
    const { deadline, token } = status;
    if (deadline === null || token === null) return status;
    const name = status.client ?? client;
    if (name !== null && status.client === null) this.#owner = { token, name };
    if (client !== null && client !== name) return status;
    // Anonymous requests must not outlast the owner's session, or they would keep the lock from the next process.
    const ownerGoneAt = client === null ? this.ownerGoneAt(token) : null;
    const issued = ownerGoneAt === null ? status : capDeadline(ownerGoneAt, status, now);
    this.#issued.record(issued.deadline ?? deadline);
    return issued.client === name ? issued : { ...issued, client: name };
  }

  /** Whether the session of the token's owner has expired and all issued deadlines have passed. */
  isOwnerGone(token: FencingToken | undefined, now: Now): boolean {
    const goneAt = this.ownerGoneAt(token);
    return goneAt !== null && now.monotonicMs >= goneAt;
  }

  /** When `isOwnerGone` becomes true unless the owner sends another request. Null if there is no such time. */
  ownerGoneAt(token: FencingToken | undefined): MonotonicMs | null {
    if (this.#owner === null || this.#owner.token !== token || this.until === null) return null;
    return this.#sessions.expiresAt(this.#owner.name, this.until);
  }
}
