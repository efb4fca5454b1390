/** Waiting primitives that any number of concurrent calls can share without a MaxListenersExceededWarning. */

/** Node replaces a longer delay with 1 ms. */
export const MAX_TIMER_MS = 2 ** 31 - 1;

/** Like `setTimeout`, but a very long timer fires early rather than immediately. The callback must check the clock. */
export function startTimer(callback: () => void, ms: number): NodeJS.Timeout {
  return setTimeout(callback, Math.max(1, Math.min(Math.ceil(ms), MAX_TIMER_MS)));
}

/** A condition variable. Waiters must check their condition again after waking up. */
export class Condition {
  readonly #waiters = new Set<() => void>();

  wait(timeoutMs = Infinity): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        clearTimeout(timer);
        this.#waiters.delete(wake);
        resolve();
      };
      const timer = timeoutMs === Infinity ? undefined : startTimer(wake, timeoutMs);
      this.#waiters.add(wake);
    });
  }

  readonly notify = (): void => {
    for (const wake of this.#waiters) wake();
  };
}

const abortCallbacks = new WeakMap<AbortSignal, Set<() => void>>();

/** Calls `callback` when the signal is aborted, or now if it already is. Returns a function that unsubscribes. */
export function onAbort(signal: AbortSignal | undefined, callback: () => void): () => void {
  if (signal?.aborted === true) callback();
  if (signal === undefined || signal.aborted) return () => {};
  const callbacks = abortCallbacks.get(signal) ?? new Set();
  if (!abortCallbacks.has(signal)) {
    abortCallbacks.set(signal, callbacks);
    signal.addEventListener("abort", () => callbacks.forEach((each) => each()), { once: true });
  }
  callbacks.add(callback);
  return () => void callbacks.delete(callback);
}
