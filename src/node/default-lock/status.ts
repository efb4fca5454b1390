/**
 * The answer of `/leader`, made from the core's view and what the node adds to it.
 *
 * A pure function of its arguments; `isLeader` only if the lock is held at the very instant of `now` and the
 * application has not been told to stop.
 *
 * What the application of this pod was told of the lock: until when it may act, and which of its processes has the
 * token.
 *
 * A deadline compares with CLOCK_MONOTONIC, and counts until it has passed.
 */
import { TenureError } from "../../base/errors.ts";
import { type FencingToken, monotonicMs, type MonotonicMs, type Now, type Term } from "../../base/types.ts";
import type { Reason } from "../../ports/application.ts";
import type { LockView } from "../../raft/view.ts";
import type { ClientSessions } from "../client-sessions.ts";

export class IssuedDeadline {
  readonly #processes: ClientSessions;
  #until: MonotonicMs | null = null;
  #owner: Owner | null = null;

  constructor(processes: ClientSessions) {
    this.#processes = processes;
  }

  /** The latest deadline; null: none. */
  get until(): MonotonicMs | null {
    return this.#until;
  }

  /** The first process that asked by name, under the token that it asked for. */
  get owner(): Owner | null {
    return this.#owner;
  }

  /** The application has stopped. */
  clear(): void {
    this.#until = null;
  }

  /** Notes what an application hears. Of the processes with a name, one is told a deadline. */
  issue(standing: LeaderStatus, client: string | null, now: Now): LeaderStatus {
    const { deadline, token } = standing;
    if (deadline === null || token === null) return standing;
    const name = standing.client ?? client;
    if (name !== null && standing.client === null) this.#owner = { token, name };
    if (client !== null && client !== name) return standing;
    if (client === null && name !== null && this.#until !== null && !this.#processes.isAlive(name)) {
      // Else those who ask without a name would keep the lock from the next process.
      return endingAt(this.#until, standing, now);
    }
    if (this.#until === null || deadline > this.#until) this.#until = deadline;
    return { ...standing, client: name };
  }

  /** The process that has this token is gone, and every deadline that it was told has passed. */
  isOwnerGone(token: FencingToken | undefined, now: Now): boolean {
    const goneAt = this.goneAt(token);
    return goneAt !== null && now.monotonicMs >= goneAt;
  }

  /** When the process that has this token is gone, if nothing is heard of it until then. Null: nobody is waited for. */
  goneAt(token: FencingToken | undefined): MonotonicMs | null {
    if (this.#owner === null || this.#owner.token !== token || this.#until === null) return null;
    return this.#processes.expiresAt(this.#owner.name, this.#until);
  }
}

/** Everything but the counter. */
export interface LeaderStatus {
  readonly isLeader: boolean;
  readonly name: string | null;
  readonly token: FencingToken | null;
  readonly term: Term;
  readonly remainingMs: number;
  /** The end of the lease on CLOCK_MONOTONIC; null unless leader. */
  readonly deadline: MonotonicMs | null;
  readonly reason: Reason;
  /** The process of this pod that has the token, if it has named itself. */
  readonly client: string | null;
}

/** The process that was the first to ask by name under this token. */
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
}

export function statusOf(view: LockView, around: StatusContext, now: Now): LeaderStatus {
  const { held, term } = view;
  const name = view.current?.holder.name ?? null;
  if (held === null || around.draining || !around.eligible) {
    const reason = reasonOf(view, around, now);
    return { isLeader: false, name, token: null, term, remainingMs: 0, deadline: null, reason, client: null };
  }
  const leftMs = held.end - now.holderMs;
  const { owner } = around;
  return {
    isLeader: true,
    name,
    token: held.tenure.token,
    term,
    remainingMs: Math.floor(leftMs),
    deadline: monotonicMs(now.monotonicMs + leftMs),
    reason: "holder",
    client: owner?.token === held.tenure.token ? owner.name : null,
  };
}

/** The standing of this pod, as one of its processes hears it: a token is for one of them. */
export function statusForClient(client: string, standing: LeaderStatus): LeaderStatus {
  if (!standing.isLeader || standing.client === client) return standing;
  return { ...standing, isLeader: false, token: null, remainingMs: 0, deadline: null, reason: "other-process" };
}

/** The same standing, with no later deadline than that. */
export function endingAt(deadline: MonotonicMs, standing: LeaderStatus, now: Now): LeaderStatus {
  if (standing.deadline === null || standing.deadline <= deadline) return standing;
  return { ...standing, deadline, remainingMs: Math.max(0, Math.floor(deadline - now.monotonicMs)) };
}

/**
 * The next instant at which time alone changes the answer; null: none. The core wakes at the end of its own lease, too,
 * but whatever it then does waits for a disk that hangs.
 */
export function nextChangeAt(view: LockView, { bootedAt }: StatusContext, now: Now): MonotonicMs | null {
  const held = view.held === null ? null : monotonicMs(now.monotonicMs + (view.held.end - now.holderMs));
  const ends = [held, view.currentUntil, recentUntil(view, bootedAt)];
  const ahead = ends.filter((end) => end !== null).filter((end) => end > now.monotonicMs);
  return ahead.length === 0 ? null : monotonicMs(Math.min(...ahead));
}

/** Up to then a leader may be about to speak. */
export function recentUntil(view: LockView, bootedAt: MonotonicMs): MonotonicMs {
  return monotonicMs((view.leaderSeenAt ?? bootedAt) + view.leaderLeaseMs);
}

/** The refusal of an order that only the holder can carry out; `holder` is the one that is known instead. */
export function notHolder(holder: string | null): TenureError {
  const instead = holder === null ? "and knows no holder" : `${holder} does: ask the sidecar of ${holder}`;
  return new TenureError("not_holder", `this pod does not hold the lock${holder === null ? " " : "; "}${instead}`);
}

/** The refusal of an application that gives up a tenure which is not the present one. */
export function notHolderOf(token: FencingToken): TenureError {
  return new TenureError("not_holder", `token ${token} is not the one under which this pod holds the lock`);
}

function reasonOf(view: LockView, around: StatusContext, now: Now): Reason {
  if (around.draining) return "draining";
  if (!around.member) return "joining";
  if (!around.eligible) return "ineligible";
  const recently = now.monotonicMs < recentUntil(view, around.bootedAt);
  if (view.role === "leader") {
    if (view.revoked) return "follower";
    const hasGroupLease = view.groupLeaseEnd !== null && now.holderMs < view.groupLeaseEnd;
    if (view.leaseRuns && !hasGroupLease) return "no-group-lease";
    return view.leaseRuns || recently ? "waiting" : "no-quorum";
  }
  if (!recently) return "no-quorum";
  return view.leaderSeenAt === null ? "starting" : "follower";
}
