/**
 * The default lock on this node: reports its status, issues deadlines and drains it. handover-driver.ts decides when.
 *
 * Invariants:
 * - Once a drain has started, no response reports leadership until a new tenure begins; see drain.ts. Only a tenure
 *   for which no deadline was issued can outlast a drain (`Intent.preferred`).
 * - Of the processes that send a client ID, only one owns a given token (docs/guides/leader-election.md). Another
 *   process in the same pod may own the next token.
 */
import type { FencingToken, MonotonicMs, Now } from "../../base/types.ts";
import type { Extension } from "../../core/lease/issued-deadline.ts";
import type { Clock } from "../../ports/clock.ts";
import type { NodeEvent } from "../../ports/observer.ts";
import type { Core } from "../../core/raft/core.ts";
import type { PodState } from "../pod-state.ts";
import { Drainer } from "./drain.ts";
import {
  DeadlineIssuer,
  type LeaderStatus,
  nextChangeAt,
  notHolderError,
  leaderTimeoutAt,
  type StatusContext,
  statusOf,
} from "./status.ts";

export interface DefaultLockOptions {
  readonly core: Core;
  readonly clock: Clock;
  /** The usable part of the configured lease duration. */
  readonly usableMs: number;
  /** See `NodeOptions`. */
  readonly maxDrainMs: number;
  readonly pod: PodState;
  readonly observe: (event: NodeEvent) => void;
  /** Called when the lock status may have changed. */
  readonly changed: () => void;
}

/**
 * A client stops working a quarter of the usable lease before its deadline, whereas a lease that is being renewed has
 * more than half left. A resignation with less than this fraction left therefore preempts an expiry.
 */
const EXPIRING_FRACTION = 1 / 3;

export class DefaultLock {
  readonly #options: DefaultLockOptions;
  readonly #core: Core;
  readonly #pod: PodState;
  readonly #bootedAt: MonotonicMs;
  readonly #issued: DeadlineIssuer;
  readonly drainer: Drainer;
  /** The latest token that ended between two polls of an owner that always polls that slowly. */
  slowPollerToken: FencingToken | null = null;
  /** The latest token whose owner accepts stretched deadlines, as the libraries and the example pollers do. */
  libraryToken: FencingToken | null = null;
  #preemptedToken: FencingToken | null = null;

  constructor(options: DefaultLockOptions) {
    this.#options = options;
    this.#core = options.core;
    this.#pod = options.pod;
    this.#issued = new DeadlineIssuer(options.pod.activity.sessions);
    this.#bootedAt = options.clock.monotonic();
    this.drainer = new Drainer({ ...options, issued: this.#issued });
  }

  get draining(): boolean {
    return this.drainer.drain !== null || this.#pod.stopping;
  }

  /** The most recent token that a client with an ID has owned. */
  get ownedToken(): FencingToken | null {
    return this.#issued.owner?.token ?? null;
  }

  /** Whether the client is the owner of `ownedToken`. */
  isOwner(client: string): boolean {
    return this.#issued.owner?.name === client;
  }

  status(now: Now, acceptsStretch = false): LeaderStatus {
    return statusOf(this.#core.lockView(now), this.#statusContext(acceptsStretch), now);
  }

  /** The reason that follows from the state of the group alone. */
  reasonIfEligible(now: Now): LeaderStatus["reason"] {
    const context = { ...this.#statusContext(false), eligible: true, draining: false };
    return statusOf(this.#core.lockView(now), context, now).reason;
  }

  /**
   * Returns the status for an application request and records its deadline, on which the application may rely until it
   * passes. The first client with an ID to request the lock owns the token, and other clients are issued no deadline.
   */
  issueStatus(now: Now, client: string | null, acceptsStretch = false): LeaderStatus {
    const status = this.#issued.issue(this.status(now, acceptsStretch), client, now);
    if (acceptsStretch && client !== null && status.client === client) this.libraryToken = status.token;
    return status;
  }

  /** Records and returns a new deadline for the tenure that is being drained, or null if it gets no more time (L10). */
  extend(token: FencingToken, now: Now, acceptsStretch: boolean): Extension | null {
    const { drain } = this.drainer;
    const { held } = this.#core.lockView(now);
    if (drain?.token !== token || held?.tenure.token !== token) return null;
    const extension = drain.extend(held.end, now, this.#statusContext(acceptsStretch).maxLeftMs);
    if (extension !== null) this.#issued.record(extension.deadline);
    return extension;
  }

  /** Returns the held token if the session of its owner has expired. A running drain handles that itself. */
  abandonedToken(now: Now): FencingToken | null {
    const token = this.drainer.drain?.token ?? this.#core.lockView(now).held?.tenure.token;
    if (token === undefined || !this.#issued.isOwnerGone(token, now)) return null;
    this.drainer.wake();
    return this.draining ? null : token;
  }

  /** The last deadline on which the application may act, or null if it has passed or the application has stopped. */
  outstandingDeadline(now: Now): MonotonicMs | null {
    const { until } = this.#issued;
    return until === null || now.monotonicMs >= until || this.drainer.drain?.confirmed === true ? null : until;
  }

  /** The next time at which the status changes without an input, or null if there is none. */
  nextChangeAt(now: Now): MonotonicMs | null {
    const statusChangeAt = nextChangeAt(this.#core.lockView(now), this.#statusContext(true), now);
    // During a drain, the drainer has its own timer for the owner's session.
    const ownerGoneAt =
      this.drainer.drain === null ? this.#issued.ownerGoneAt(this.#core.lockView(now).held?.tenure.token) : null;
    return ownerGoneAt === null || (statusChangeAt !== null && statusChangeAt < ownerGoneAt)
      ? statusChangeAt
      : ownerGoneAt;
  }

  /**
   * Whether a lease duration has passed since the last contact with a Raft leader, or else since this replica started.
   */
  isLeaderless(now: Now): boolean {
    return this.leaderlessMs(now) >= 0;
  }

  /** How long ago the Raft leader timed out. Negative if it has not. */
  leaderlessMs(now: Now): number {
    return now.monotonicMs - leaderTimeoutAt(this.#core.lockView(now), this.#bootedAt);
  }

  /** @param isExpiring The application stopped because its deadline was not renewed in time. */
  noteResignation(token: FencingToken, isExpiring: boolean, now: Now): void {
    const isLeaseEnding = this.status(now).remainingMs < EXPIRING_FRACTION * this.#options.usableMs;
    if (!this.draining && (isExpiring || isLeaseEnding)) this.#preemptedToken = token;
  }

  /** Whether the application gave this token up only because it was about to expire. */
  wasPreempted(token: FencingToken): boolean {
    return token === this.#preemptedToken;
  }

  #statusContext(acceptsStretch: boolean): StatusContext {
    return {
      draining: this.draining,
      eligible: this.#pod.eligible,
      member: this.#core.isMember,
      bootedAt: this.#bootedAt,
      owner: this.#issued.owner,
      maxLeftMs: acceptsStretch ? Infinity : this.#options.usableMs,
    };
  }

  /** Returns the token that is held or being drained. Throws `not_holder` if there is none. */
  requireToken(now: Now): FencingToken {
    const { drain } = this.drainer;
    if (drain !== null) return drain.token;
    const { token, name } = this.status(now);
    if (token === null) throw notHolderError(name);
    return token;
  }
}
