/** What a session needs from the node, and the state that a session shares with its lock queues and shares. */
import type { TenureError } from "../../../base/errors.ts";
import { type FencingToken, type MonotonicMs, monotonicMs, type Now } from "../../../base/types.ts";
import type { Clock } from "../../../ports/clock.ts";
import type { JobGrant } from "../../jobs/api.ts";
import type { LocalLocks } from "../pod/local-locks.ts";
import type { LocalHold } from "../protocol/effect.ts";
import { mayKeep } from "../protocol/interest.ts";
import { RenewalGroup } from "../protocol/member/renewal-group.ts";
import type { EchoedDeadline, LossReason, Obstacle, SessionEvent } from "./api.ts";
import type { AdmissionBudget } from "./early-calls.ts";

/** What all sessions of a pod share. */
export interface SessionHost {
  readonly locks: LocalLocks;
  readonly clock: Clock;
  /** The most time that a grant can have left. */
  readonly leaseMs: number;
  readonly isJobPod: boolean;
  readonly admissions: AdmissionBudget;
}

/** A lock that the client has been granted and has not released. */
export interface Grant {
  readonly id: number;
  readonly name: string;
  readonly token: FencingToken;
}

/** A request that has not been granted, with the obstacle that the client was last notified of. */
export interface Waiter {
  readonly id: number;
  reported: Obstacle | null;
}

/**
 * Issues the deadlines of one session.
 *
 * Invariant: every deadline that the client can compute for a grant has first been recorded for the lock's hold, so the
 * lock does not move before it.
 */
export class SessionContext {
  readonly locks: LocalLocks;
  readonly clock: Clock;
  readonly client: string;
  readonly send: (event: SessionEvent) => void;
  /** The client's latest timestamp, and a time on this sidecar's clock that is not before it was taken. */
  #echo = { at: 0, receivedAt: monotonicMs(0) };
  /** The grants that have been sent, and neither lost nor released. */
  readonly #renewed = new RenewalGroup<Grant>();

  constructor({ locks, clock }: SessionHost, client: string, send: (event: SessionEvent) => void) {
    this.locks = locks;
    this.clock = clock;
    this.client = client;
    this.send = send;
  }

  recordTimestamp(at: number, now: Now): void {
    this.#echo = { at, receivedAt: now.monotonicMs };
  }

  /** Returns the hold under which the grant was made, unless it has ended. */
  holdOf({ name, token }: Pick<Grant, "name" | "token">): LocalHold | null {
    const hold = this.locks.holdOf(name);
    return hold?.client === this.client && hold.token === token ? hold : null;
  }

  /** False if the hold has ended or is draining. */
  isRenewable(grant: Grant): boolean {
    return this.holdOf(grant)?.isDraining === false;
  }

  /** Sends `granted`. Returns false, and sends nothing, if no deadline can be issued. */
  grant(grant: Grant, now: Now, job: JobGrant = {}): boolean {
    const deadline = this.locks.joinRenewal(this.#renewed, grant, this.client, now);
    if (deadline === null) return false;
    this.send({ event: "granted", ...grant, ...this.#echoed(deadline), ...job });
    return true;
  }

  /** The grants that can no longer be renewed. Each must be lost before `renew` is called. */
  get dropped(): Iterable<Grant> {
    return this.#renewed.dropped;
  }

  /** Sends a new deadline for all grants. */
  renew(now: Now): void {
    this.send({ event: "renewed", ...this.#echoed(this.locks.renew(this.#renewed, now)) });
  }

  lose(grant: Grant, reason: LossReason = this.#lossReasonOf(grant)): void {
    this.#renewed.remove(grant);
    this.send({ event: "lost", ...grant, reason });
  }

  /** The grant is no longer renewed. Returns its hold, unless that has ended. */
  stopRenewing(grant: Grant): LocalHold | null {
    this.#renewed.remove(grant);
    return this.holdOf(grant);
  }

  /** Stops renewing the grant. Its lock is released at the last deadline. */
  abandon(grant: Grant): void {
    if (this.holdOf(grant) !== null) this.locks.requests.revoke(grant.name);
    this.lose(grant, "abandoned");
  }

  release(grant: Grant, keepMs = 0): void {
    const hold = this.stopRenewing(grant);
    if (hold !== null) this.locks.release(hold, keepMs);
  }

  /** The connection has closed, and the client may be working. It keeps the lock if it resumes it in time. */
  detach(grant: Grant): void {
    const hold = this.stopRenewing(grant);
    if (hold !== null) this.locks.requests.expire(hold);
  }

  /** Sends `waiting` unless the client already knows the obstacle. */
  reportObstacle(waiter: Waiter, { holder, reason }: Obstacle): void {
    const { id, reported } = waiter;
    if (reported?.holder === holder && reported.reason === reason) return;
    waiter.reported = { holder, reason };
    this.send({ event: "waiting", id, holder, reason });
  }

  reject(id: number, { code, message }: TenureError): void {
    this.send({ event: "error", id, code, message });
  }

  /** The client took its timestamp before the sidecar received it, so the client's deadline is never the later one. */
  #echoed(deadline: MonotonicMs | null): EchoedDeadline {
    const { at, receivedAt } = this.#echo;
    return { at, ttlMs: deadline === null ? 0 : Math.max(0, Math.floor(deadline - receivedAt)) };
  }

  #lossReasonOf(grant: Grant): LossReason {
    const hold = this.holdOf(grant);
    if (hold?.isDraining !== true) return "expired";
    return mayKeep(this.locks.requests.rights, hold.purpose) ? "revoked" : "draining";
  }
}
