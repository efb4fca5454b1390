/** Detects pauses of this process: garbage collection, CPU throttling, SIGSTOP or a blocked event loop. */

const TICK_MS = 100;
/** A shorter gap between two ticks is scheduling noise, and cannot have prevented a renewal. */
const MIN_PAUSE_MS = 400;

let watchers = 0;
let ticker: NodeJS.Timeout | undefined;
let lastTickMs = 0;
let resumedAtMs = -Infinity;

/** Detects pauses until the returned function is called. All callers share one timer. */
export function watchPauses(): () => void {
  watchers += 1;
  if (ticker === undefined) {
    lastTickMs = performance.now();
    ticker = setInterval(tick, TICK_MS).unref();
  }
  return () => {
    watchers -= 1;
  };
}

/** Returns the time at which the latest pause ended. It also detects a pause that no timer has noticed yet. */
export function lastResumeMs(): number {
  const nowMs = performance.now();
  if (nowMs - lastTickMs > MIN_PAUSE_MS) resumedAtMs = nowMs;
  lastTickMs = nowMs;
  return resumedAtMs;
}

function tick(): void {
  lastResumeMs();
  if (watchers > 0) return;
  clearInterval(ticker);
  ticker = undefined;
}
