/** Waits, and the limits that end them. A test that asserts how long something takes uses `expectWithin`. */
import { setTimeout as delay } from "node:timers/promises";
import { Violation } from "./violation.ts";

/** A limit that only a hang reaches, even on an overloaded machine. The tests of the gate use no shorter one. */
export const HANG_TIMEOUT_MS = 600_000;

/**
 * The limit of a wait outside the gate. It is below the shortest default group lease, so that a test fails if a group
 * needlessly waits for that lease.
 */
export const WAIT_TIMEOUT_MS = 90_000;

/** Asserts a liveness bound. A bound that mutual exclusion depends on needs `assertSafety` instead. */
export function expectWithin(what: string, elapsedMs: number, limitMs: number): void {
  if (!Number.isFinite(elapsedMs)) throw new Error(`${what} was not measured: ${elapsedMs}`);
  if (elapsedMs >= limitMs) throw new Error(`${what} took ${Math.round(elapsedMs)} ms; the limit is ${limitMs} ms`);
}

/** Calls `attempt` until it stops throwing. Unlike `vi.waitFor`, it never hides a Violation. */
export async function waitFor<T>(
  attempt: () => T | Promise<T>,
  timeoutMs = WAIT_TIMEOUT_MS,
  intervalMs = 100,
): Promise<T> {
  const endMs = performance.now() + timeoutMs;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (error instanceof Violation) throw error;
      if (performance.now() > endMs) throw new Error(`after ${timeoutMs} ms: ${String(error)}`, { cause: error });
    }
    await delay(intervalMs);
  }
}
