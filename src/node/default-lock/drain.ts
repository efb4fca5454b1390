/**
 * How long a holder that gives up the lock waits for its application.
 *
 * It is over when the application has said that it stopped, or when the drain time is out *and* the last deadline that
 * the application was told has passed. SIGTERM, a closed connection or silence do not say that it stopped.
 *
 * How this pod gives up a lock: from the first moment no answer says "leader", and the lock is released once the
 * application has stopped; see drain.ts.
 */
import type { FencingToken, MonotonicMs, Now } from "../../base/types.ts";
import type { Clock } from "../../ports/clock.ts";
import type { NodeEvent } from "../../ports/observer.ts";
import type { PodState } from "../pod-state.ts";
import { Sleeper } from "../timers.ts";
import type { IssuedDeadline } from "./status.ts";

export interface DrainerOptions {
  readonly clock: Clock;
  readonly pod: PodState;
  readonly told: IssuedDeadline;
  /** The application has stopped. Resolves once the lock is released. */
  readonly release: (drain: Drain, now: Now) => Promise<void>;
  /** From now on this pod may have the lock again. */
  readonly released: () => void;
  readonly observe: (event: NodeEvent) => void;
  readonly changed: () => void;
}

export class Drainer {
  readonly #options: DrainerOptions;
  /** Woken when the drain may be over. */
  readonly #sleeper: Sleeper;
  #drain: Drain | null = null;
  #drained: Promise<void> | null = null;
  #stopped = false;

  constructor(options: DrainerOptions) {
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
  }

  /** The one that has begun and is not over. */
  get drain(): Drain | null {
    return this.#drain;
  }

  /** The drain that has begun, or else a new one. */
  drainOf(cause: DrainCause, token: FencingToken, timeoutMs: number, now: Now): Drain {
    return this.#drain ?? new Drain(cause, token, now, timeoutMs, this.#options.told.until);
  }

  /** Begins this drain, or looks at it again. From here on no answer says "leader". Resolves once released. */
  async begin(drain: Drain): Promise<void> {
    if (this.#drain === drain) {
      this.wake();
    } else {
      this.#drain = drain;
      this.#drained = this.#finish(drain);
      this.#options.changed();
    }
    await this.#drained;
  }

  /** It may be over by now. */
  wake(): void {
    this.#sleeper.wake();
  }

  /** Resolves once the present drain is over, if there is one. */
  async over(): Promise<void> {
    await this.#drained;
  }

  /** Ends the wait of a drain: nobody carries its order out any more. */
  stop(): void {
    this.#stopped = true;
    this.wake();
  }

  async #finish(drain: Drain): Promise<void> {
    const { clock, pod, told, release, released, observe, changed } = this.#options;
    const { cause, timeoutMs, token } = drain;
    if (cause !== "resign") observe({ kind: "draining", cause, timeoutMs });
    let now = clock.now();
    while (!this.#stopped && !drain.isComplete(now) && !told.isOwnerGone(token, now)) {
      const goneMs = (told.goneAt(token) ?? Infinity) - now.monotonicMs;
      await this.#sleeper.sleep(Math.min(drain.wakeMs(now), goneMs));
      now = clock.now();
    }
    if (this.#stopped) return;
    if (cause !== "resign" && drain.isAwaited) observe({ kind: "drained", confirmed: drain.confirmed });
    told.clear();
    // A pod that stops hands over when there is somebody to take over: see shutdown.ts.
    if (pod.stopping) return;
    await release(drain, now);
    if (this.#stopped) return;
    this.#drain = null;
    this.#drained = null;
    released();
    changed();
  }
}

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
