import { Acquisition } from "./acquisition.ts";
import { LockLostError, LockTimeoutError, LockUnknownError } from "./errors.ts";
import type { Grant } from "./grant.ts";
import { ActiveHold, type Hold, type HoldOptions, unwrap } from "./hold.ts";
import { COMMON_OPTIONS, type OptionNames, rejectUnknownOptions } from "./options.ts";
import { type SidecarOptions, transportFor } from "./sidecar.ts";
import { type RequestSpec, type Transport, TRY_TIMEOUT_MS } from "./transport.ts";
import { checkLockName, checkLockSet, checkPositiveDuration, invalidArgument } from "./validation.ts";
import { Condition, onAbort } from "./waiting.ts";

const MAX_PERMITS = 64;
/** A session reports the holder only with a renewal, so a waiter requests one this long before its timeout. */
const STATUS_LEAD_MS = 200;
const CANCEL_WAIT_MS = 100;

export interface LockOptions extends HoldOptions, SidecarOptions {
  /** How long to wait for the lock. It does not limit the function. 0 does not queue. The default is no limit. */
  readonly timeoutMs?: number | undefined;
  /** Lets up to this many callers (1 to 64) run at once. With more than 1, each holds one of `NAME/0`, `NAME/1`, … */
  readonly permits?: number | undefined;
  /** Cancels the wait, and the call rejects with the signal's reason. It does not affect a running function. */
  readonly signal?: AbortSignal | undefined;
}

const OPTIONS: OptionNames<LockOptions> = { ...COMMON_OPTIONS, timeoutMs: true, permits: true, signal: true };

/**
 * Acquires the named lock, calls `work` once, and releases the lock. Resolves with the result of `work`, or rejects
 * with its error. The lock is not reentrant.
 *
 * @throws LockTimeoutError if the lock was not acquired within `timeoutMs`
 * @throws LockUnknownError if the sidecar has reached one of its limits
 * @throws LockLostError if `work` finished after the lock's last deadline
 */
export async function withLock<T>(
  name: string,
  work: (hold: Hold) => T | Promise<T>,
  options: LockOptions = {},
): Promise<T> {
  rejectUnknownOptions("withLock", options, OPTIONS);
  const { timeoutMs = Infinity, permits = 1, maxHoldMs, stopMs, signal } = options;
  const slots = slotNames(name, permits);
  if (!(timeoutMs >= 0)) throw invalidArgument(`timeoutMs is ${timeoutMs}; expected 0 or more milliseconds`);
  checkPositiveDuration("maxHoldMs", maxHoldMs);
  signal?.throwIfAborted();

  const waiter = new Waiter(
    transportFor(options.url),
    { name, stopMs, startedMs: performance.now() },
    slots,
    timeoutMs,
  );
  const unsubscribe = onAbort(signal, waiter.changed.notify);
  let grant: Grant | null;
  try {
    while ((grant = waiter.take()) === null) {
      await waiter.wait();
      signal?.throwIfAborted();
    }
  } catch (error) {
    await waiter.cancel();
    throw error;
  } finally {
    unsubscribe();
  }

  const outcome = await new ActiveHold(grant, { maxHoldMs }).execute(work);
  await waiter.close();
  const value = unwrap(outcome);
  if (outcome.wasLate)
    throw new LockLostError(`the lock ${JSON.stringify(name)} was lost before the function finished`);
  return value;
}

function slotNames(name: string, permits: number): readonly string[] {
  if (permits !== 1) checkLockSet(name, "permits", permits, MAX_PERMITS);
  else checkLockName(name);
  return permits === 1 ? [name] : Array.from({ length: permits }, (_, slot) => `${name}/${slot}`);
}

/** Acquires one of several slots. It queues for all of them at once, or tries one after another if the timeout is 0. */
class Waiter {
  readonly changed = new Condition();
  readonly #transport: Transport;
  readonly #spec: RequestSpec;
  readonly #timeoutMs: number;
  readonly #untriedSlots: string[];
  readonly #timeoutAtMs: number;
  #statusAtMs: number;
  #acquisitions: readonly Acquisition[];

  constructor(transport: Transport, spec: RequestSpec, slots: readonly string[], timeoutMs: number) {
    const isTry = timeoutMs === 0;
    const waitMs = isTry ? TRY_TIMEOUT_MS : timeoutMs;
    this.#transport = transport;
    this.#spec = { ...spec, timeoutMs, isTry, isFifo: !isTry };
    this.#timeoutMs = timeoutMs;
    this.#timeoutAtMs = spec.startedMs + waitMs;
    this.#statusAtMs = this.#timeoutAtMs - Math.min(STATUS_LEAD_MS, waitMs / 2);
    this.#untriedSlots = isTry ? slots.slice(1) : [];
    this.#acquisitions = (isTry ? slots.slice(0, 1) : slots).map((slot) => this.#open(slot));
  }

  /** Returns the first usable grant, and leaves the other queues. Throws if the acquisition has failed. */
  take(): Grant | null {
    for (const acquisition of this.#acquisitions) {
      const grant = acquisition.take();
      if (grant === null) continue;
      for (const other of this.#acquisitions) if (other !== acquisition) void other.request.close(false);
      this.#acquisitions = [acquisition];
      return grant;
    }
    for (const acquisition of this.#acquisitions) this.#checkProgress(acquisition);
    return null;
  }

  wait(): Promise<void> {
    const nowMs = performance.now();
    if (nowMs >= this.#statusAtMs) {
      this.#statusAtMs = Infinity;
      this.#acquisitions[0]?.request.renew();
    }
    return this.changed.wait(Math.min(this.#statusAtMs, this.#timeoutAtMs) - nowMs);
  }

  async close(): Promise<void> {
    await Promise.all(this.#acquisitions.map(({ request }) => request.close(false)));
  }

  /** Like `close`, but an unresponsive sidecar does not delay the caller's error noticeably. */
  async cancel(): Promise<void> {
    const closed = new Condition();
    void this.close().then(closed.notify);
    await closed.wait(CANCEL_WAIT_MS);
  }

  #open(slot: string): Acquisition {
    return new Acquisition(this.#transport, { ...this.#spec, name: slot }, this.changed);
  }

  #checkProgress(acquisition: Acquisition): void {
    const { rejection, isDenied } = acquisition;
    if (rejection !== null) {
      throw rejection.isTemporary ? new LockUnknownError(rejection.message, { cause: rejection }) : rejection;
    }
    const hasTimedOut = performance.now() >= this.#timeoutAtMs;
    if (!isDenied && !hasTimedOut) return;
    const nextSlot = hasTimedOut ? undefined : this.#untriedSlots.shift();
    if (nextSlot === undefined) {
      const lock = JSON.stringify(this.#spec.name);
      const cause = acquisition.describeWait();
      throw new LockTimeoutError(`could not acquire the lock ${lock} within ${this.#timeoutMs} ms: ${cause}`);
    }
    void acquisition.request.close(false);
    this.#acquisitions = [this.#open(nextSlot)];
  }
}
