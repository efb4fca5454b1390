/**
 * Draining the default lock: the holder stops reporting leadership and waits for its application before it releases the
 * lock (L7). `Drain` holds the state of one drain, and `Drainer` runs it.
 *
 * Invariants:
 * - Throughout a drain, no response reports leadership. The application may still extend a deadline that has not
 *   passed, but not beyond the lease or the drain's limit, which may be later than its timeout (L10).
 * - A drain that starts with an outstanding deadline or a live owner ends when the application confirms that it has
 *   stopped. Failing that, it lasts until the deadline has passed *and* either the drain timeout has elapsed or the
 *   owner's session has expired. SIGTERM, a closed connection and inactivity are not confirmations.
 * - An application without a client ID counts as a live owner while it may be working between two slow polls.
 * - The drain of a shutdown can end before a distant deadline, which then stays on record and is passed on (L11).
 */
import { assert } from "../../base/assert.ts";
import { SHUTDOWN_REPLY_TIMEOUT_MS } from "../../base/limits.ts";
import { type FencingToken, type HolderMs, type MonotonicMs, monotonicMs, type Now } from "../../base/types.ts";
import { type Extension, extensionOf } from "../../core/lease/issued-deadline.ts";
import type { Clock } from "../../ports/clock.ts";
import type { NodeEvent } from "../../ports/observer.ts";
import { CAUSES, type Intent } from "../../core/succession/causes.ts";
import type { PodState } from "../pod-state.ts";
import { Sleeper } from "../timers/sleeper.ts";
import type { DeadlineIssuer } from "./status.ts";

/** A stopping pod passes on a deadline that is further beyond its drain timeout, because it may have only 2 s. */
const LATEST_DEADLINE_MS = 1_700;

/** The longest wait for an anonymous caller of `/leader` whose deadline has passed. It may be only a health check. */
const EXPIRED_CALLER_TIMEOUT_MS = 10_000;

/** The causes in the `draining` log line. A resignation has nothing to drain, and is not logged. */
type LoggedCause = Extract<NodeEvent, { kind: "draining" }>["cause"] | "resign";

function loggedCause({ cause, hasStopped = false, isReported = false }: Intent): LoggedCause {
  if (hasStopped || cause === "expiry") return "resign";
  return cause === "idle" || (cause === "failure" && !isReported) ? "silence" : cause;
}

export class Drain {
  /** The token of the tenure that is being drained. */
  readonly token: FencingToken;
  /** How long the application is given to stop without an extension. */
  readonly timeoutMs: number;
  #issuedDeadline: MonotonicMs | null;
  #timeoutAt: number;
  /** No extension exceeds this time. It is never before `#timeoutAt`. */
  #limitAt: number;
  #confirmed = false;
  #isShutdown = false;

  /**
   * @param issuedDeadline The last deadline issued to the application. If there is none or it has passed, the drain is
   *   complete immediately, unless the owner is alive.
   * @param isOwnerAlive The owner's session has not expired. The owner may be blocked in an item of work, which it
   *   could finish under the lock if there were no drain.
   * @param maxMs How far the application may extend the drain.
   */
  constructor(
    token: FencingToken,
    startedAt: Now,
    timeoutMs: number,
    issuedDeadline: MonotonicMs | null,
    isOwnerAlive = false,
    maxMs = timeoutMs,
  ) {
    this.token = token;
    this.#issuedDeadline = isOwnerAlive || (issuedDeadline ?? 0) > startedAt.monotonicMs ? issuedDeadline : null;
    this.timeoutMs = timeoutMs;
    this.#timeoutAt = startedAt.monotonicMs + timeoutMs;
    this.#limitAt = startedAt.monotonicMs + maxMs;
  }

  /** Whether the application could still have been working when the drain started. */
  get mayHaveBeenWorking(): boolean {
    return this.#issuedDeadline !== null;
  }

  get confirmed(): boolean {
    return this.#confirmed;
  }

  confirm(): void {
    this.#confirmed = true;
  }

  /** The pod is shutting down. Makes the timeout and the limit elapse no later than `timeoutMs` from now. */
  onShutdown(now: Now, timeoutMs: number): void {
    this.#isShutdown = true;
    this.#limitAt = Math.min(this.#limitAt, now.monotonicMs + timeoutMs);
    this.#timeoutAt = Math.min(this.#timeoutAt, this.#limitAt);
  }

  /** Records and returns a new deadline. Null if the application has stopped or has run out of time. */
  extend(leaseEnd: HolderMs, now: Now, maxLeftMs: number): Extension | null {
    const previous = this.#issuedDeadline;
    if (this.#confirmed || previous === null || now.monotonicMs >= previous) return null;
    const extension = extensionOf(leaseEnd, this.#limitAt, now, maxLeftMs);
    if (extension !== null) this.#issuedDeadline = monotonicMs(Math.max(previous, extension.deadline));
    return extension;
  }

  isComplete(now: Now): boolean {
    return this.#confirmed || this.remainingMs(now) === 0;
  }

  /** The time until the drain completes without a confirmation, or 0 once it has. */
  remainingMs(now: Now): number {
    if (this.#issuedDeadline === null) return 0;
    const isDistant = this.#isShutdown && this.#issuedDeadline > this.#limitAt + LATEST_DEADLINE_MS;
    const deadline = isDistant ? this.#limitAt + SHUTDOWN_REPLY_TIMEOUT_MS : this.#issuedDeadline;
    return Math.max(0, this.#timeoutAt - now.monotonicMs, deadline - now.monotonicMs);
  }
}

export interface DrainerOptions {
  readonly clock: Clock;
  /** See `NodeOptions`. */
  readonly maxDrainMs: number;
  readonly pod: PodState;
  readonly issued: DeadlineIssuer;
  readonly observe: (event: NodeEvent) => void;
  /** Called when the lock status may have changed. */
  readonly changed: () => void;
}

export class Drainer {
  readonly #options: DrainerOptions;
  readonly #sleeper: Sleeper;
  #drain: Drain | null = null;
  #stopped = false;
  #isWaiting = false;

  constructor(options: DrainerOptions) {
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
  }

  /** The running drain, if any. */
  get drain(): Drain | null {
    return this.#drain;
  }

  /** Whether a drain is still waiting for the application. */
  get isWaiting(): boolean {
    return this.#isWaiting;
  }

  /** Resolves once the application has stopped. The drain continues to hide the lock until `finish` is called. */
  start(intent: Intent, token: FencingToken, now: Now): Promise<void> {
    const { pod, issued, maxDrainMs, changed } = this.#options;
    assert(this.#drain === null, "one drain runs at a time");

    const isAnonymous = issued.owner?.token !== token;
    const isOwnerAlive = isAnonymous ? this.#mayWorkBetweenPolls(intent, now) : !issued.isOwnerGone(token, now);
    const ignoresDeadlines = pod.activity.ignoresDeadlines(now.monotonicMs, intent.drainTimeoutMs);
    const knowsOfExpiry = !ignoresDeadlines && (issued.until ?? 0) <= now.monotonicMs;
    const limitMs = isAnonymous && isOwnerAlive && knowsOfExpiry ? EXPIRED_CALLER_TIMEOUT_MS : Infinity;
    const timeoutMs = Math.min(intent.drainTimeoutMs, limitMs);
    const maxMs = intent.cause === "signal" || timeoutMs === 0 ? timeoutMs : maxDrainMs;

    this.#drain = new Drain(token, now, timeoutMs, issued.until, isOwnerAlive, maxMs);
    if (intent.hasStopped === true) this.#drain.confirm();
    const drained = this.#run(this.#drain, loggedCause(intent));
    changed();
    return drained;
  }

  /** Call this once the lock has been released, or an offer of it has failed. */
  finish(): void {
    this.#drain = null;
    this.#options.changed();
  }

  /** Re-evaluates whether the running drain is complete. */
  wake(): void {
    this.#sleeper.wake();
  }

  /** Abandons the running drain without releasing the lock. */
  stop(): void {
    this.#stopped = true;
    this.wake();
  }

  /**
   * Whether an application without a client ID gets time to stop although its deadline has passed. A caller of
   * `GET /` knows of no deadline. Other callers get it if the handover is automatic, and a timeout shows that they are
   * active. SIGTERM, however, stops the application too.
   */
  #mayWorkBetweenPolls({ cause, drainTimeoutMs }: Intent, now: Now): boolean {
    const { activity } = this.#options.pod;
    if (cause === "signal" || drainTimeoutMs === 0 || !activity.hasOnlyAnonymousRequests(now.monotonicMs)) return false;
    if (activity.ignoresDeadlines(now.monotonicMs, drainTimeoutMs)) return true;
    return CAUSES[cause].isAutomatic === true && !activity.isPollingWithoutTimeout;
  }

  /** Reports nothing for a client that has disconnected, because no setting would have let it keep the lock. */
  #reportTimeout(token: FencingToken, now: Now): void {
    const { pod, issued, observe } = this.#options;
    const client = issued.owner?.token === token ? issued.owner.name : null;
    const setting = pod.activity.exceededTimeout(client, now.monotonicMs);
    if (setting === null) return;
    // An application that has not used this tenure was idle before it, and has not failed as the leader.
    if (issued.until !== null) pod.recordFailure(token);
    observe({ kind: "clientTimedOut", client, lock: null, setting });
  }

  async #run(drain: Drain, cause: LoggedCause): Promise<void> {
    const { clock, issued, observe } = this.#options;
    const { timeoutMs, token } = drain;
    if (cause !== "resign") observe({ kind: "draining", cause, timeoutMs });
    let now = clock.now();
    if (cause === "silence") this.#reportTimeout(token, now);
    this.#isWaiting = true;
    while (!this.#stopped && !drain.isComplete(now) && !issued.isOwnerGone(token, now)) {
      const ownerGoneInMs = (issued.ownerGoneAt(token) ?? Infinity) - now.monotonicMs;
      await this.#sleeper.sleep(Math.min(drain.remainingMs(now), ownerGoneInMs));
      now = clock.now();
    }
    this.#isWaiting = false;
    if (this.#stopped) return;
    if (cause !== "silence" && !drain.isComplete(now)) this.#reportTimeout(token, now);
    if (cause !== "resign" && drain.mayHaveBeenWorking) observe({ kind: "drained", confirmed: drain.confirmed });
    if (drain.confirmed || now.monotonicMs >= (issued.until ?? 0)) issued.clear();
  }
}
