/**
 * Drains the microtask queue synchronously, so that promise-based code can be simulated in a plain loop.
 *
 * A simulated node has no real timers or I/O: the scheduler resolves everything that it awaits. Yielding through
 * `setImmediate` would also work, but costs 1 µs per event instead of 0.02 µs. `drainMicrotasks` has no effect inside a
 * microtask, so callers enter through `outsideMicrotasks`.
 */
import { setFlagsFromString } from "node:v8";
import { runInThisContext } from "node:vm";
import { assert } from "../../../src/base/assert.ts";

/** Node.js has no API for this, so it uses a long-standing V8 test intrinsic. */
function checkpoint(): () => void {
  setFlagsFromString("--allow-natives-syntax");
  const found: unknown = runInThisContext("() => %PerformMicrotaskCheckpoint()");
  assert(typeof found === "function", "V8 must provide a microtask checkpoint");
  const run = found as () => void;
  // Only this flag lets V8 compile the function. The intrinsic does so, and keeps V8 from discarding the idle bytecode.
  (runInThisContext("(f) => %PrepareFunctionForOptimization(f)") as (f: () => void) => void)(run);
  setFlagsFromString("--no-allow-natives-syntax");
  return run;
}

export const drainMicrotasks = checkpoint();

/** Throws when called inside a microtask, where `drainMicrotasks` would do nothing. */
export function assertOutsideMicrotasks(): void {
  let settled = false;
  void Promise.resolve().then(() => (settled = true));
  drainMicrotasks();
  assert(settled, "a simulation must run outside of microtasks");
}

/** Runs `work` in its own turn of the event loop. */
export function outsideMicrotasks<T>(work: () => T): Promise<T> {
  return new Promise((resolve, reject) => {
    setImmediate(() => {
      try {
        resolve(work());
      } catch (error) {
        reject(error instanceof Error ? error : new Error(String(error)));
      }
    });
  });
}
