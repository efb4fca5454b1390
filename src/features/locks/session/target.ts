/** The base class of a session's state for one lock (lock-queue.ts) or one share (share.ts). */
import type { Now } from "../../../base/types.ts";
import type { Interest } from "../protocol/interest.ts";
import type { ReleaseMessage } from "./api.ts";
import type { Grant, SessionContext } from "./context.ts";

/** Called when a request has ended, whether the client or the sidecar ended it. */
export type OnEnd = (id: number) => void;

export abstract class Target {
  protected readonly context: SessionContext;
  protected readonly onEnd: OnEnd;
  /** Null while the target is paused. */
  #unsubscribe: (() => void) | null = null;

  constructor(context: SessionContext, onEnd: OnEnd) {
    this.context = context;
    this.onEnd = onEnd;
  }

  /** Starts following the lock protocol, or resumes after `pause`. */
  activate(): void {
    const { locks, clock } = this.context;
    this.#unsubscribe ??= locks.subscribe(this.interest, () => this.refresh(clock.now()));
  }

  /** The client is unresponsive, so it is passed over. Its locks are subject to the application timeout from now on. */
  pause(): void {
    this.#unsubscribe?.();
    this.#unsubscribe = null;
    this.context.locks.requests.suspend(this.interest);
  }

  /** Leaves the queue. Locks that have not been released stay held until their issued deadlines. */
  close(): void {
    this.pause();
    this.context.locks.requests.cancel(this.interest);
    for (const grant of this.grants) this.context.detach(grant);
  }

  /** Compares the requests with the state of the lock protocol, and notifies the client of the differences. */
  abstract refresh(now: Now): void;

  /** Whether `reportObstacles` has anything to do, now or after a later change. */
  abstract get isWaiting(): boolean;

  get hasWaitingJob(): boolean {
    return false;
  }

  /** Notifies the client of the obstacles of waiting requests. It is called with a renewal. */
  abstract reportObstacles(now: Now): void;

  /** Notifies the client that the grant is no longer renewed. */
  abstract lose(grant: Grant): void;

  abstract release(message: ReleaseMessage, now: Now): void;

  abstract abandon(id: number, name: string | undefined): void;

  /** False while the target is paused. */
  get isActive(): boolean {
    return this.#unsubscribe !== null;
  }

  protected abstract get interest(): Interest;

  /** Including those that are lost but have not been released. */
  protected abstract get grants(): Iterable<Grant>;
}
