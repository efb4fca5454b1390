/**
 * A bounded registry of the requests that wait for a change: long polls and event streams.
 *
 * At most `maxWaiters` are registered at a time, of both kinds together. A removed waiter is not notified again.
 */
import { TenureError } from "../../base/errors.ts";

export interface Waiter {
  /** The status may have changed. */
  changed(): void;
  /** The server is shutting down: send the current status and end the response. */
  closing(): void;
}

export interface Waiters {
  /**
   * Registers a waiter, and returns an idempotent function that removes it. Throws `too_many_waiters` or
   * `shutting_down`.
   *
   * @param subscribe subscribes to the source of changes, and returns a function that unsubscribes.
   */
  add(waiter: Waiter, subscribe: (changed: () => void) => () => void): () => void;
  /** Calls `closing` on every waiter, and rejects new ones. */
  close(): void;
}

export function createWaiters(maxWaiters: number): Waiters {
  const waiting = new Set<Waiter>();
  let closed = false;

  return {
    add(waiter, subscribe) {
      if (closed) throw new TenureError("shutting_down", "the sidecar is stopping");
      if (waiting.size >= maxWaiters) {
        throw new TenureError(
          "too_many_waiters",
          `the limit of ${maxWaiters} waiting requests has been reached; retry later`,
        );
      }

      waiting.add(waiter);
      const unsubscribe = subscribe(() => waiter.changed());
      return () => {
        if (waiting.delete(waiter)) unsubscribe();
      };
    },
    close() {
      if (closed) return;
      closed = true;
      for (const waiter of waiting) waiter.closing();
    },
  };
}
