/**
 * Runs the request handlers of src/api in simulated time. They use the global timer functions, and the node uses
 * `queueMicrotask`, so those globals are replaced while a seed runs. A seed runs synchronously, so no other code
 * observes the replacement.
 */
import { present } from "../../src/base/assert.ts";
import type { Life } from "./node-process.ts";
import type { Surroundings } from "./environment.ts";

/** Far more than one event causes. An endless chain would block a real sidecar, and the simulator with it. */
const MAX_MICROTASKS = 10_000;

interface Timer {
  callback: (() => void) | null;
}

/** The process whose handler is running, and which therefore owns new timers. */
let current: Life | null = null;

export function runAs(life: Life, handler: () => void): void {
  const previous = current;
  current = life;
  try {
    handler();
  } finally {
    current = previous;
  }
}

export function withSimulatedTimers<T>({ agenda, broken }: Surroundings, work: () => T): T {
  const { setTimeout, clearTimeout, queueMicrotask } = globalThis;
  let burst = { event: 0, microtasks: 0 };
  Object.assign(globalThis, {
    setTimeout(callback: () => void, delayMs: number): Timer {
      const life = present(current, "only request handlers set global timers");
      const { machine } = life;
      const timer: Timer = { callback };
      const fire = (): void => runAs(life, () => timer.callback?.());
      agenda.after(delayMs / machine.clock.rate, () => {
        if (timer.callback !== null) machine.whenAwake(life, fire);
      });
      return timer;
    },
    clearTimeout(timer: Timer | undefined): void {
      if (timer !== undefined) timer.callback = null;
    },
    // An exception in a microtask would terminate the simulator instead of failing the seed.
    queueMicrotask(task: () => void): void {
      if (burst.event !== agenda.events) burst = { event: agenda.events, microtasks: 0 };
      burst.microtasks += 1;
      if (burst.microtasks > MAX_MICROTASKS) return broken(new Error("microtasks queue each other without end"));
      Promise.resolve().then(task).catch(broken);
    },
  });
  try {
    return work();
  } finally {
    Object.assign(globalThis, { setTimeout, clearTimeout, queueMicrotask });
  }
}
