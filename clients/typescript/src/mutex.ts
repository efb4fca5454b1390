import { inspect } from "node:util";
import { Acquisition } from "./acquisition.ts";
import { LockLostError, LockTimeoutError, LockUnknownError } from "./errors.ts";
import type { Grant } from "./grant.ts";
import { ActiveHold, type Hold, type HoldOptions, unwrap } from "./hold.ts";
import { describeLocalHolder, warnIfNested } from "./local-holds.ts";
import { COMMON_OPTIONS, type OptionNames, rejectUnknownOptions } from "./options.ts";
import { type SidecarOptions, transportFor } from "./sidecar.ts";
import { OLD_VERSION, type RequestSpec, type Transport, TRY_TIMEOUT_MS } from "./transport.ts";
import { checkLockName, checkLockSet, checkPositiveDuration, checkStopTime, invalidArgument } from "./validation.ts";
import { Condition, onAbort } from "./waiting.ts";

const MAX_PERMITS = 64;
/** A session reports the holder only with a renewal, so a waiter requests one this long before its timeout. */
const STATUS_LEAD_MS = 200;
const CANCEL_WAIT_MS = 100;
/** How long a function is delayed at most while the other slots of its semaphore are being released. */
const SURPLUS_WAIT_MS = 1_000;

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
  const { timeoutMs = Infinity, permits = 1, maxHoldMs, signal } = options;
  const stopMs = checkStopTime(options.stopMs);
  const slots = slotNames(name, permits);
  if (typeof timeoutMs !== "number" || !(timeoutMs >= 0)) {
    throw invalidArgument(`timeoutMs is ${inspect(timeoutMs)}; expected a number of milliseconds, 0 or more`);
  }
  checkPositiveDuration("maxHoldMs", maxHoldMs);
  signal?.throwIfAborted();

  const transport = transportFor(options.url);
  if (timeoutMs === Infinity) warnIfNested(transport, name, slots);
  const waiter = new Waiter(transport, { name, stopMs, startedMs: performance.now() }, slots, timeoutMs);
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

/**
 * Acquires a mutex or one slot of a semaphore, with a single request. If the group is too old for that, it queues for
 * all slots at once, or tries one after another if the timeout is 0.
 */
class Waiter {
  readonly changed = new Condition();
  readonly #transport: Transport;
  readonly #spec: RequestSpec;
  readonly #slots: readonly string[];
  readonly #timeoutMs: number;
  readonly #timeoutAtMs: number;
  #statusAtMs: number;
  #acquisitions: readonly Acquisition[];
  #untriedSlots: string[] = [];
  /** The requests for the other slots, once one slot has been granted. */
  #surplus: readonly Acquisition[] | null = null;

  constructor(transport: Transport, spec: RequestSpec, slots: readonly string[], timeoutMs: number) {
    const isTry = timeoutMs === 0;
    const waitMs = isTry ? TRY_TIMEOUT_MS : timeoutMs;
    this.#transport = transport;
    this.#spec = { ...spec, timeoutMs, isTry, isFifo: !isTry };
    this.#slots = slots;
    this.#timeoutMs = timeoutMs;
    this.#timeoutAtMs = spec.startedMs + waitMs;
    this.#statusAtMs = this.#timeoutAtMs - Math.min(STATUS_LEAD_MS, waitMs / 2);
    this.#acquisitions = [this.#open({ permits: slots.length > 1 ? slots.length : undefined })];
  }

  /** Returns a usable grant once no other request is open. Throws if the acquisition has failed. */
  take(): Grant | null {
    const winner = this.#acquisitions.find((acquisition) => acquisition.peek() !== null);
    if (winner !== undefined && this.#acquisitions.length > 1) {
      this.#surplus = this.#acquisitions.filter((other) => other !== winner);
      this.#acquisitions = [winner];
      return null;
    }
    const grant = winner?.take() ?? null;
    if (grant !== null) return grant;
    // The chosen slot has become unusable while the others were being released.
    if (this.#surplus !== null) this.#requestEachSlot();
    for (const acquisition of this.#acquisitions) this.#checkProgress(acquisition);
    return null;
  }

  wait(): Promise<void> {
    // A function that blocks the event loop would otherwise keep the other slots from being released.
    if (this.#surplus !== null) return closeWithin(this.#surplus, SURPLUS_WAIT_MS);
    const nowMs = performance.now();
    if (nowMs >= this.#statusAtMs) {
      this.#statusAtMs = Infinity;
      this.#acquisitions[0]?.request.renew();
    }
    return this.changed.wait(Math.min(this.#statusAtMs, this.#timeoutAtMs) - nowMs);
  }

  close(): Promise<void> {
    return closeAll(this.#acquisitions);
  }

  /** Like `close`, but an unresponsive sidecar does not delay the caller's error noticeably. */
  cancel(): Promise<void> {
    return closeWithin(this.#acquisitions, CANCEL_WAIT_MS);
  }

  #open(target: Partial<RequestSpec>): Acquisition {
    return new Acquisition(this.#transport, { ...this.#spec, ...target }, this.changed);
  }

  #requestEachSlot(slots = this.#slots): void {
    const count = this.#timeoutMs === 0 ? 1 : slots.length;
    void this.close();
    this.#surplus = null;
    this.#untriedSlots = slots.slice(count);
    this.#acquisitions = slots.slice(0, count).map((name) => this.#open({ name }));
  }

  #checkProgress(acquisition: Acquisition): void {
    const { rejection, isDenied, status } = acquisition;
    if (rejection !== null) {
      throw rejection.isTemporary ? new LockUnknownError(rejection.message, { cause: rejection }) : rejection;
    }
    if (performance.now() < this.#timeoutAtMs) {
      if (!isDenied) return;
      if (status?.reason === OLD_VERSION) return this.#requestEachSlot();
      if (this.#untriedSlots.length > 0) return this.#requestEachSlot(this.#untriedSlots);
    }
    const lock = JSON.stringify(this.#spec.name);
    const cause = describeLocalHolder(this.#transport, this.#slots) ?? acquisition.describeWait(this.#slots.length);
    throw new LockTimeoutError(`could not acquire the lock ${lock} within ${this.#timeoutMs} ms: ${cause}`);
  }
}

async function closeAll(acquisitions: readonly Acquisition[]): Promise<void> {
  await Promise.all(acquisitions.map(({ request }) => request.close(false)));
}

function closeWithin(acquisitions: readonly Acquisition[], timeoutMs: number): Promise<void> {
  const closed = new Condition();
  void closeAll(acquisitions).then(closed.notify);
  return closed.wait(timeoutMs);
}
