/**
 * The requests of one session for one lock. The lock protocol sees the process as a single waiter, and this queue
 * passes each grant to the oldest request. After a release the process queues again behind other waiters, so processes
 * take turns.
 *
 * Invariant: a token goes to at most one request. A hold for which a deadline has been issued is never granted again,
 * except to a request that resumes it by its token.
 */
import type { TenureError } from "../../base/errors.ts";
import { MAX_LOCK_KEEP_MS } from "../../base/limits.ts";
import type { FencingToken, Now } from "../../base/types.ts";
import type { LockInterest } from "../../lock-protocol/interest.ts";
import type { AcquireMessage, Obstacle, ReleaseMessage } from "../../ports/session.ts";
import type { Grant, SessionContext, Waiter } from "./context.ts";
import { type OnEnd, Target } from "./target.ts";

interface QueuedRequest extends Waiter {
  readonly isTry: boolean;
}

export class LockQueue extends Target {
  protected readonly interest: LockInterest;
  /** By request ID, oldest first. */
  readonly #waiting = new Map<number, QueuedRequest>();
  /** The grant that is being renewed. */
  #current: Grant | null = null;
  /** By request ID: the current grant, and lost ones that the client has not released. */
  readonly #grants = new Map<number, Grant>();

  constructor(context: SessionContext, name: string, onEnd: OnEnd) {
    super(context, onEnd);
    this.interest = { kind: "lock", name, client: context.client };
  }

  get isEmpty(): boolean {
    return this.#waiting.size === 0 && this.#grants.size === 0;
  }

  add(message: AcquireMessage, now: Now): void {
    const { id, token } = message;
    if (token !== undefined) return this.#resume(id, token, now);
    const request = { id, isTry: message.try === true || message.job !== undefined, reported: null };
    this.#waiting.set(id, request);
    // Only the new request is evaluated, so that its cost does not depend on the length of the queue.
    this.#evaluate([request], now);
  }

  refresh(now: Now): void {
    if (this.#current !== null && this.context.holdOf(this.#current)?.isDraining !== false) this.#lose();
    this.#evaluate(this.#waiting.values(), now);
  }

  renew(now: Now): void {
    if (this.#current !== null && this.context.extend(this.#current, now) === null) this.#lose();
    this.#evaluate(this.#waiting.values(), now, true);
  }

  release({ id, keepMs }: ReleaseMessage, now: Now): void {
    const grant = this.#grants.get(id);
    if (grant === this.#current) this.#current = null;
    if (grant !== undefined) this.context.release(grant, Math.min(keepMs ?? 0, MAX_LOCK_KEEP_MS));
    this.#end(id);
    if (grant !== undefined) this.#evaluate([], now);
  }

  abandon(id: number): void {
    if (this.#current?.id !== id) return;
    this.context.abandon(this.#current);
    this.#current = null;
  }

  protected get grants(): Iterable<Grant> {
    return this.#grants.values();
  }

  #resume(id: number, token: FencingToken, now: Now): void {
    const grant = { id, name: this.interest.name, token };
    const isDuplicate = this.#current?.token === token;
    const isResumable = !isDuplicate && this.context.holdOf(grant)?.share === null;
    // A second request with the same token must not be able to release the hold of the first.
    if (isDuplicate) this.#end(id);
    else this.#grants.set(id, grant);
    if (!isResumable || !this.context.grant(grant, now)) return this.context.lose(grant);
    this.#lose();
    this.#current = grant;
  }

  #lose(): void {
    if (this.#current !== null) this.context.lose(this.#current);
    this.#current = null;
  }

  /**
   * Keeps the process in the lock's queue and passes on a new grant. Those of `requests` that are still waiting are
   * then denied if they are tries, and otherwise notified of the obstacle.
   *
   * @param reportsChanges whether a request is notified again if its obstacle has changed.
   */
  #evaluate(requests: Iterable<QueuedRequest>, now: Now, reportsChanges = false): void {
    if (this.#waiting.size === 0) return this.#withdrawIfLost();
    const { context, interest } = this;
    const error = this.#current === null ? context.host.register(interest, now) : null;
    if (error !== null) return this.#rejectAll(error);
    this.#grantIfHeld(now);
    const status = this.#waiting.size === 0 ? null : this.#status(now);
    if (status === null) return;
    if (status === "refused") return this.#rejectAll(context.host.refuse(interest));
    const { obstacle, isTaken } = status;
    for (const request of requests) {
      if (!this.#waiting.has(request.id)) continue;
      if (isTaken && request.isTry) {
        context.send({ event: "denied", id: request.id, ...obstacle });
        this.#end(request.id);
      } else if (reportsChanges || (isTaken && request.reported === null)) context.reportObstacle(request, obstacle);
    }
  }

  #grantIfHeld(now: Now): void {
    const { name, client } = this.interest;
    const hold = this.context.host.pod.lockRequests.driver?.holdOf(name) ?? null;
    const [id] = this.#waiting.keys();
    if (id === undefined || hold?.client !== client || hold.share !== null || hold.issuedDeadline !== null) return;
    const grant = { id, name, token: hold.token };
    // The hold has a new token, so any earlier one has ended.
    this.#lose();
    if (!this.context.grant(grant, now)) return;
    this.#waiting.delete(id);
    this.#grants.set(id, grant);
    this.#current = grant;
  }

  /** `isTaken` means that the lock is known to be unavailable, as opposed to free or in an unknown state. */
  #status(now: Now): { readonly obstacle: Obstacle; readonly isTaken: boolean } | "refused" {
    const { host, client } = this.context;
    const { driver } = host.pod.lockRequests;
    // The status of the holder itself includes a deadline, which a waiting request must not cause.
    if (driver?.holdOf(this.interest.name)?.client === client) {
      return { obstacle: { holder: host.podName, reason: "other-process" }, isTaken: true };
    }
    const status = driver?.issueStatus(this.interest, now) ?? null;
    if (status?.reason === "too-many-locks") return "refused";
    const holder = status?.holder ?? null;
    const isTaken = status?.isAnswered === true && (holder !== null || status.reason === "kept");
    return { obstacle: { holder, reason: host.lockReasonOf(status, now) }, isTaken };
  }

  #rejectAll(error: TenureError): void {
    for (const id of this.#waiting.keys()) {
      this.context.reject(id, error);
      this.#end(id);
    }
  }

  #end(id: number): void {
    this.#waiting.delete(id);
    this.#grants.delete(id);
    if (this.#waiting.size === 0) this.#withdrawIfLost();
    this.onEnd(id);
  }

  /** A queue without waiters lives on until its lost grants are released, but must not acquire the lock again. */
  #withdrawIfLost(): void {
    if (this.#current !== null || this.#grants.size === 0) return;
    const requests = this.context.host.pod.lockRequests;
    requests.cancel(this.interest);
    for (const hold of requests.holdsOf(this.interest)) if (hold.issuedDeadline === null) requests.release(hold, 0);
  }
}
