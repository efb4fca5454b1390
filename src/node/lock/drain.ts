/**
 * How long a holder that gives up the lock waits for its application.
 *
 * It is over when the application has said that it stopped, or when the drain time is out *and* the last deadline that
 * the application was told has passed. SIGTERM, a closed connection or silence do not say that it stopped.
 */
import type { FencingToken, MonotonicMs, Now } from "../../base/types.ts";

/**
 * `resign`: the application gives up by itself. `transfer`: a person moves the lock; `silence`: the application does
 * not ask, or the process that had the lock is gone; with either, this node stays eligible.
 */
export type DrainCause = "signal" | "ineligible" | "transfer" | "resign" | "silence";

export class Drain {
  readonly cause: DrainCause;
  /** The one that is given up. */
  readonly token: FencingToken;
  /** How long the application has for itself. */
  readonly timeoutMs: number;
  readonly #told: MonotonicMs | null;
  /** No other process of this pod is to have the lock next. */
  leavesPod = false;
  #timeoutAt: number;
  #confirmed = false;
  #to: string | null = null;

  /**
   * @param told the latest deadline that the application was told; it is told none from here on. Null: none. Without
   * one that is still ahead there is nobody to wait for.
   */
  constructor(cause: DrainCause, token: FencingToken, startedAt: Now, timeoutMs: number, told: MonotonicMs | null) {
    this.cause = cause;
    this.token = token;
    this.#told = told !== null && told > startedAt.monotonicMs ? told : null;
    this.timeoutMs = timeoutMs;
    this.#timeoutAt = startedAt.monotonicMs + timeoutMs;
  }

  /** The application was told a deadline that was still ahead as this began. */
  get isAwaited(): boolean {
    return this.#told !== null;
  }

  get confirmed(): boolean {
    return this.#confirmed;
  }

  /** Who is to take over; null: the best candidate. The last request counts. */
  get to(): string | null {
    return this.#to;
  }

  setTarget(to: string | null): void {
    this.#to = to ?? this.#to;
  }

  confirm(to: string | null): void {
    this.#confirmed = true;
    this.setTarget(to);
  }

  /** The drain time ends after `timeoutMs`, if it would not end sooner. */
  shortenTimeout(now: Now, timeoutMs: number): void {
    this.#timeoutAt = Math.min(this.#timeoutAt, now.monotonicMs + timeoutMs);
  }

  isComplete(now: Now): boolean {
    return this.#confirmed || this.wakeMs(now) === 0;
  }

  /** How long until time alone could end the drain, in ms; 0 once it has. */
  wakeMs(now: Now): number {
    if (this.#told === null) return 0;
    return Math.max(0, this.#timeoutAt - now.monotonicMs, this.#told - now.monotonicMs);
  }
}
