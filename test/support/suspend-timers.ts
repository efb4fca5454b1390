/** Removes the timeouts of code that runs in real time, so that a slow machine cannot trigger them. */
import { onTestFinished, vi } from "vitest";

/** The longest delay that Node.js accepts, which is about 25 days. */
const NEVER_MS = 2 ** 31 - 1;

/**
 * Until the current test ends, a new timer, interval or timeout signal never fires if its delay is at least `fromMs`.
 * Shorter timers and those of node:timers/promises keep working, which fake timers would not allow.
 */
export function suspendTimers(fromMs: number): void {
  const stretch = (delayMs = 0): number => (delayMs < fromMs ? delayMs : NEVER_MS);
  const timeout = AbortSignal.timeout.bind(AbortSignal);
  const spies = [
    vi.spyOn(AbortSignal, "timeout").mockImplementation((delayMs) => timeout(stretch(delayMs))),
    ...(["setTimeout", "setInterval"] as const).map((name) => {
      const start = globalThis[name];
      return vi
        .spyOn(globalThis, name)
        .mockImplementation((callback, delayMs, ...args: unknown[]) => start(callback, stretch(delayMs), ...args));
    }),
  ];
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
  });
}
