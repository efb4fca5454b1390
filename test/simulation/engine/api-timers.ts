/**
 * Runs the request handlers of src/adapters/api in simulated time. They use the global timer functions, and the node
 * uses `queueMicrotask`, so those globals are replaced while a seed runs. A seed runs synchronously, so no other code
 * observes the replacement.
 */
import { present } from "../../../src/base/assert.ts";
import type { NodeProcess } from "./node-process.ts";
import type { Environment } from "./environment.ts";

/** Far more than one event causes. An endless chain would block a real sidecar, and the simulator with it. */
const MAX_MICROTASKS = 10_000;

interface Timer {
  callback: (() => void) | null;
}

/** The process whose handler is running, and which therefore owns new timers. */
let current: NodeProcess | null = null;

export function runAs(sidecar: NodeProcess, handler: () => void): void {
  const previous = current;
  current = sidecar;
  try {
    handler();
  } finally {
    current = previous;
  }
}

export function withSimulatedTimers<T>({ scheduler, fail }: Environment, work: () => T): T {
  const { setTimeout, clearTimeout, queueMicrotask } = globalThis;
  let burst = { event: 0, microtasks: 0 };
  Object.assign(globalThis, {
    setTimeout(callback: () => void, delayMs: number): Timer {
      const sidecar = present(current, "only request handlers set global timers");
      const { machine } = sidecar;
      const timer: Timer = { callback };
      const fire = (): void => runAs(sidecar, () => timer.callback?.());
      scheduler.after(delayMs / machine.clock.rate, () => {
        if (timer.callback !== null) machine.whenAwake(sidecar, fire);
      });
      return timer;
    },
    clearTimeout(timer: Timer | undefined): void {
      if (timer !== undefined) timer.callback = null;
    },
    // An exception in a microtask would terminate the simulator instead of failing the seed.
    queueMicrotask(task: () => void): void {
      if (burst.event !== scheduler.events) burst = { event: scheduler.events, microtasks: 0 };
      burst.microtasks += 1;
      if (burst.microtasks > MAX_MICROTASKS) return fail(new Error("endless chain of microtasks"));
      Promise.resolve().then(task).catch(fail);
    },
  });
  try {
    return work();
  } finally {
    Object.assign(globalThis, { setTimeout, clearTimeout, queueMicrotask });
  }
}
