/**
 * How this pod gives up a lock: from the first moment no answer says "leader", and the lock is released once the
 * application has stopped; see drain.ts.
 */
import type { FencingToken, Now } from "../../base/types.ts";
import type { Clock } from "../../ports/clock.ts";
import type { NodeEvent } from "../../ports/observer.ts";
import { Sleeper } from "../sleeper.ts";
import { Drain, type DrainCause } from "./drain.ts";
import type { PodState } from "./pod.ts";
import type { IssuedDeadline } from "./told.ts";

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
    // A pod that stops hands over when there is somebody to take over: see leaving.ts.
    if (pod.stopping) return;
    await release(drain, now);
    if (this.#stopped) return;
    this.#drain = null;
    this.#drained = null;
    released();
    changed();
  }
}
