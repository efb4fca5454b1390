/** Polling with a timeout. */
import { setTimeout as delay } from "node:timers/promises";

const POLL_MS = 20;

/** Polls `condition`, and resolves with whether it became true within `timeoutMs`. */
export async function within(
  timeoutMs: number,
  condition: () => boolean | Promise<boolean>,
  pollMs = POLL_MS,
): Promise<boolean> {
  const end = performance.now() + timeoutMs;
  while (performance.now() < end) {
    if (await condition()) return true;
    await delay(pollMs);
  }
  return condition();
}
