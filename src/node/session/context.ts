/** What a session needs from the node, and the state that a session shares with its lock queues and shares. */
import type { TenureError } from "../../base/errors.ts";
import { type FencingToken, type MonotonicMs, monotonicMs, type Now } from "../../base/types.ts";
import type { LocalHold, LockStatus, ShareStatus } from "../../lock-protocol/effect.ts";
import type { Interest } from "../../lock-protocol/interest.ts";
import type { Clock } from "../../ports/clock.ts";
import type { LockReason, ShareReason } from "../../ports/named-locks.ts";
import type { NodeEvent } from "../../ports/observer.ts";
import type { EchoedDeadline, LossReason, Obstacle, SessionEvent } from "../../ports/session.ts";
import { releaseWithKeep } from "../locks/keep-time.ts";
import type { PodState } from "../pod-state.ts";

export interface SessionHost {
  readonly pod: PodState;
  readonly podName: string;
  readonly clock: Clock;
  /** The most time that a grant can have left. */
  readonly leaseMs: number;
  /** The longest time for which a crashed holder keeps a lock from the next one. */
  readonly jobWaitMs: number;
  /** By lock name: the jobs that were running when their connection closed, until their grants are resumed. */
  readonly detachedJobs: Map<string, RunningJob>;
  /** The limit on the requests of all sessions together. */
  readonly maxRequests: number;
  /** The current number of those requests. The sessions maintain it. */
  requestCount: number;
  /** Creates or repeats a request. Returns an error instead if the pod has reached its limit. */
  register(interest: Interest): TenureError | null;
  /** Keeps the request alive, and calls `onChange` after its status has changed, until the result is called. */
  subscribe(interest: Interest, onChange: () => void): () => void;
  /** Withdraws a request that the leader has refused, and returns the error for the client. */
  refuse(interest: Interest): TenureError;
  lockReasonOf(status: LockStatus | null, now: Now): LockReason;
  shareReasonOf(status: ShareStatus | null, now: Now): ShareReason;
  observe(event: NodeEvent): void;
}

/** A job that has been granted its lock. */
export interface RunningJob {
  readonly token: FencingToken;
  /** Applies the `keepMs` of the client's release, and returns the time for which the pod must retain the lock. */
  release(keepMs: number | undefined): number;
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
 * Invariant: every deadline that the client can compute for a grant has first been recorded in the lock's hold, so the
 * lock does not move before it. A renewal carries the earliest of the recorded deadlines.
 */
export class SessionContext {
  readonly host: SessionHost;
  readonly client: string;
  readonly send: (event: SessionEvent) => void;
  /** The client's latest timestamp, and a time on this sidecar's clock that is not before it was taken. */
  #echo = { at: 0, receivedAt: monotonicMs(0) };
  /** No grant that is being renewed has an earlier recorded deadline. Null if there has been none since the reset. */
  #earliestDeadline: MonotonicMs | null = null;

  constructor(host: SessionHost, client: string, send: (event: SessionEvent) => void) {
    this.host = host;
    this.client = client;
    this.send = send;
  }

  recordTimestamp(at: number, now: Now): void {
    this.#echo = { at, receivedAt: now.monotonicMs };
  }

  /** Returns the hold under which the grant was made, unless it has ended. */
  holdOf({ name, token }: Pick<Grant, "name" | "token">): LocalHold | null {
    const hold = this.host.pod.lockRequests.driver?.holdOf(name) ?? null;
    return hold?.client === this.client && hold.token === token ? hold : null;
  }

  /** Records a new deadline for the grant. Returns null if its hold has ended or is no longer being renewed. */
  extend(grant: Grant, now: Now): MonotonicMs | null {
    const { name, token } = grant;
    const deadline = this.host.pod.lockRequests.driver?.issueDeadline(name, this.client, token, now) ?? null;
    if (deadline !== null && deadline < (this.#earliestDeadline ?? Infinity)) this.#earliestDeadline = deadline;
    return deadline;
  }

  /** Sends `granted`. Returns false, and sends nothing, if no deadline can be issued. */
  grant(grant: Grant, now: Now): boolean {
    const deadline = this.extend(grant, now);
    if (deadline === null) return false;
    this.host.pod.lockRequests.cancelExpiry(grant.name);
    this.send({ event: "granted", ...grant, ...this.#echoed(deadline) });
    return true;
  }

  /** Must be followed by `extend` or `lose` for every grant that is being renewed. */
  beginRenewal(): void {
    this.#earliestDeadline = null;
  }

  sendRenewal(): void {
    this.send({ event: "renewed", ...this.#echoed(this.#earliestDeadline) });
  }

  lose(grant: Grant, reason: LossReason = this.#lossReasonOf(grant)): void {
    this.send({ event: "lost", ...grant, reason });
  }

  /** Stops renewing the grant. Its lock is released at the last deadline. */
  abandon(grant: Grant): void {
    if (this.holdOf(grant) !== null) this.host.pod.lockRequests.revoke(grant.name);
    this.lose(grant, "abandoned");
  }

  release(grant: Grant, keepMs = 0): void {
    const hold = this.holdOf(grant);
    if (hold !== null) releaseWithKeep(this.host.pod, this.host.clock, hold, keepMs);
  }

  releaseJob(grant: Grant, job: RunningJob, keepMs: number | undefined): void {
    const [retainMs, hold] = [job.release(keepMs), this.holdOf(grant)];
    if (hold !== null) this.host.pod.lockRequests.release(hold, retainMs);
  }

  /** The connection has closed, and the client may be working. It keeps the lock if it resumes it in time. */
  detach(grant: Grant): void {
    const hold = this.holdOf(grant);
    if (hold !== null) this.host.pod.lockRequests.expire(hold);
  }

  /** Sends `waiting` unless the client already knows the obstacle. */
  reportObstacle(waiter: Waiter, obstacle: Obstacle): void {
    const { id, reported } = waiter;
    if (reported?.holder === obstacle.holder && reported.reason === obstacle.reason) return;
    waiter.reported = obstacle;
    this.send({ event: "waiting", id, ...obstacle });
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
    if (this.holdOf(grant)?.isDraining !== true) return "expired";
    return this.host.pod.mayHold ? "revoked" : "draining";
  }
}
