/**
 * Failures that an overloaded machine can cause. They are the only ones that can be retried (scripts/test/retry.ts).
 */
import { setTimeout as delay } from "node:timers/promises";
import { Violation } from "./violation.ts";

/** A limit that only detects a hang. Even a test at the lowest priority on a busy machine finishes sooner. */
export const HANG_TIMEOUT_MS = 3_600_000;

/** Something that had to happen did not happen in time. Never use this error for something that must not happen. */
export class Timeout extends Error {
  override readonly name = "Timeout";
}

/** Asserts a liveness bound. A bound that mutual exclusion depends on needs an ordinary assertion instead. */
export function expectWithin(what: string, elapsedMs: number, limitMs: number): void {
  if (!Number.isFinite(elapsedMs)) throw new Error(`${what} was not measured: ${elapsedMs}`);
  if (elapsedMs >= limitMs) throw new Timeout(`${what} took ${Math.round(elapsedMs)} ms; the limit is ${limitMs} ms`);
}

/**
 * Calls `attempt` until it stops throwing. Unlike `vi.waitFor`, it fails with a Timeout and never hides a Violation.
 */
export async function waitFor<T>(attempt: () => T | Promise<T>, timeoutMs: number, intervalMs = 100): Promise<T> {
  const endMs = performance.now() + timeoutMs;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (error instanceof Violation) throw error;
      if (performance.now() > endMs) throw new Timeout(`after ${timeoutMs} ms: ${String(error)}`, { cause: error });
    }
    await delay(intervalMs);
  }
}
