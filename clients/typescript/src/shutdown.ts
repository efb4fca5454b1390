/** One listener for each of SIGTERM and SIGINT, shared by all calls of `run` and `schedule`. */

const SIGNALS = ["SIGTERM", "SIGINT"] as const;
const callbacks = new Set<() => void>();

function notifyAll(): void {
  for (const callback of callbacks) callback();
}

/**
 * Calls `callback` on SIGTERM or SIGINT, and returns a function that unsubscribes. Each listener fires only once, so
 * repeating the signal terminates the process.
 */
export function onShutdown(callback: () => void): () => void {
  callbacks.add(callback);
  for (const signal of SIGNALS) if (!process.listeners(signal).includes(notifyAll)) process.once(signal, notifyAll);
  return () => {
    callbacks.delete(callback);
    if (callbacks.size === 0) for (const signal of SIGNALS) process.off(signal, notifyAll);
  };
}
